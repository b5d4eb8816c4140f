#include "cli/quota/quota.h"

#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <memory>

#include "base/text.h"
#include "cli/key_value.h"
#include "cli/session.h"
#include "cli/units.h"
#include "metadata/config/config_tables.h"
#include "tooling/quotas.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

bool is_byte_rate(std::string_view key) { return key.ends_with("_byte_rate"); }

std::string value_text(const std::string& key, double value) {
  if (is_byte_rate(key)) return format_count(static_cast<int64_t>(value)) + " B/s";
  return fmt::format("{}{}", value, key == "request_percentage" ? "%" : "/s");
}

task<ExitCode> list_quotas(const Context& context, client::Cluster& cluster) {
  const auto found = co_await client::describe_client_quotas(cluster);
  if (!found) co_return fail_with(context, found.error());
  tooling::Table table({{"FOR"}, {"QUOTA"}, {"VALUE", tooling::Table::Align::right}});
  for (const auto& [entity, values] : *found)
    for (const auto& [key, value] : values) table.add({describe_quota_entity(entity), key, value_text(key, value)});
  if (context.is_json)
    print_json(tooling::quotas_json(*found));
  else if (table.is_empty())
    print("There are no quotas. Set one: moldau quota set --client ID producer_byte_rate=10MB\n");
  else
    print(table.to_string());
  co_return ExitCode::ok;
}

task<ExitCode> change_quotas(const Context& context, const client::QuotaEntity& entity,
                             std::vector<client::QuotaChange> changes, bool is_dry_run, client::Cluster& cluster) {
  if (changes.empty()) {  // no keys were specified: remove all of the entity's quotas
    const auto found = co_await client::describe_client_quotas(cluster);
    if (!found) co_return fail_with(context, found.error());
    if (const auto existing = found->find(entity); existing != found->end())
      for (const auto& [key, value] : existing->second) changes.push_back({key, std::nullopt});
  }
  if (!changes.empty()) {
    const auto changed = co_await client::alter_client_quotas(cluster, entity, changes, is_dry_run);
    if (!changed) co_return fail_with(context, changed.error());
  }
  if (context.is_json)
    print_json(boost::json::object{
        {"entity", tooling::quota_entity_json(entity)}, {"changed_quotas", changes.size()}, {"dry_run", is_dry_run}});
  else
    print(fmt::format("{} {} of {}.\n", is_dry_run ? "Would change" : "Changed", pluralize(changes.size(), "quota"),
                      describe_quota_entity(entity)));
  co_return ExitCode::ok;
}

std::optional<double> parse_value(const std::string& key, const std::string& text) {
  if (is_byte_rate(key)) {
    const auto bytes = parse_size(text);
    return bytes ? std::optional(static_cast<double>(*bytes)) : std::nullopt;
  }
  return parse_number<double>(text);
}

bool validate_quota_key(const Context& context, const client::QuotaEntity& entity, const std::string& key) {
  const auto table = entity.contains("ip") ? metadata::ConfigTable::ip_quota : metadata::ConfigTable::user_client_quota;
  if (metadata::find_config_key(table, key) != nullptr) return true;
  std::string valid_keys;
  for (const metadata::ConfigKey& entry : metadata::config_keys(table))
    valid_keys += fmt::format("{}{}", valid_keys.empty() ? "" : ", ", entry.name);
  print_error(context, fmt::format("{} has no quota '{}'", describe_quota_entity(entity), printable(key)),
              "Available: " + valid_keys);
  return false;
}

struct QuotaOptions {
  QuotaEntityOptions entity;
  std::vector<std::string> args;
  bool is_dry_run = false;
};

ExitCode run_quota_change(const Context& context, const QuotaOptions& options, bool is_set_command) {
  const auto entity = quota_entity(context, options.entity);
  if (!entity) return ExitCode::usage;
  std::vector<client::QuotaChange> changes;
  for (const std::string& arg : options.args) {
    const auto pair = is_set_command ? parse_key_value(arg) : std::pair(arg, std::string());
    if (pair && !validate_quota_key(context, *entity, pair->first)) return ExitCode::usage;
    const auto value = pair && is_set_command ? parse_value(pair->first, pair->second) : std::nullopt;
    if (is_set_command && !value) {
      print_error(context, fmt::format("invalid quota '{}'", printable(arg)),
                  "Use KEY=VALUE, such as producer_byte_rate=10MB or request_percentage=50");
      return ExitCode::usage;
    }
    changes.push_back({pair->first, value});
  }
  return run_with_cluster(context, [&](client::Cluster& cluster) {
    return change_quotas(context, *entity, std::move(changes), options.is_dry_run, cluster);
  });
}

}  // namespace

void add_quota(Command app, Context& context) {
  Command quota = app.add_command("quota", "Manage per-broker quotas for users, client ids and IP addresses");
  quota.add_command("list", "List quotas").set_handler([&context] {
    return run_with_cluster(context, [&](client::Cluster& cluster) { return list_quotas(context, cluster); });
  });
  const auto add_change_command = [&](std::string_view name, std::string_view description, std::string_view args_help,
                                      bool is_set_command) {
    auto options = std::make_shared<QuotaOptions>();
    Command command = quota.add_command(name, description);
    add_quota_entity_options(command, options->entity);
    Argument argument = command.add_option("quotas QUOTA", options->args, args_help);
    if (is_set_command) argument.required();
    command.add_flag("--dry-run", options->is_dry_run, "Validate the changes without applying them");
    command.set_handler(
        [options, is_set_command, &context] { return run_quota_change(context, *options, is_set_command); });
  };
  add_change_command("set", "Set quotas", "KEY=VALUE, such as producer_byte_rate=10MB", true);
  add_change_command("remove", "Remove quotas", "Quota keys to remove (default: all)", false);
}

}  // namespace moldau::cli
