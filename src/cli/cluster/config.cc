#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/config_changes.h"
#include "cli/session.h"
#include "cli/units.h"
#include "client/admin/configs.h"
#include "metadata/config/config_tables.h"
#include "tooling/settings.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

struct ClusterConfigOptions {
  int32_t broker = -1;  // -1 selects the cluster-wide default configs
  std::vector<std::string> set;
  std::vector<std::string> unset;
  bool with_defaults = false;
  bool is_dry_run = false;

  [[nodiscard]] std::optional<int32_t> broker_id() const { return broker < 0 ? std::nullopt : std::optional(broker); }
};

// Rejects unknown config names. The CLI checks this itself because brokers accept any name, so that Apache Kafka
// plugins can define their own configs.
bool validate_config_names(const Context& context, const std::vector<client::ConfigChange>& changes) {
  for (const client::ConfigChange& change : changes) {
    const bool is_known = metadata::find_node_key(change.name) != nullptr ||
                          metadata::find_config_key(metadata::ConfigTable::broker_dynamic, change.name) != nullptr;
    if (is_known || !change.value) continue;
    const std::string_view nearest = metadata::nearest_node_key(change.name);
    print_error(context, fmt::format("unknown setting '{}'", printable(change.name)),
                nearest.empty() ? "See configuration.md in the manual for valid settings"
                                : fmt::format("Did you mean {}?", nearest));
    return false;
  }
  return true;
}

void show_settings(const Context& context, const ClusterConfigOptions& options, const client::ConfigEntries& entries) {
  tooling::Table table({{"SETTING"}, {"VALUE"}, {"SOURCE"}});
  boost::json::object json;
  for (const auto& [name, entry] : entries) {
    if (entry.source == client::ConfigEntry::Source::default_config && !options.with_defaults) continue;
    table.add({name, tooling::value_of(entry), std::string(tooling::source_name(entry.source))});
    json[name] = boost::json::object{{"value", entry.value ? boost::json::value(*entry.value) : nullptr},
                                     {"source", tooling::source_name(entry.source)}};
  }
  if (context.is_json)
    print_json(json);
  else if (!table.is_empty())
    print(table.to_string());
  else if (options.broker_id())
    print(fmt::format("Broker {} has only defaults (--all lists them).\n", options.broker));
  else
    print("No cluster-wide dynamic settings. To see a single broker's settings, use --broker ID\n");
}

task<ExitCode> config_command(const Context& context, const ClusterConfigOptions& options,
                              std::vector<client::ConfigChange> changes, client::Cluster& cluster) {
  if (changes.empty()) {
    const auto entries = co_await client::describe_broker_configs(cluster, options.broker_id(), std::nullopt);
    if (!entries) co_return fail_with(context, entries.error());
    show_settings(context, options, *entries);
    co_return ExitCode::ok;
  }
  announce_profile(context);
  const size_t count = changes.size();
  const auto altered =
      co_await client::alter_broker_configs(cluster, options.broker_id(), std::move(changes), options.is_dry_run);
  if (!altered) co_return fail_with(context, altered.error());
  if (context.is_json)
    print_json(boost::json::object{{"changed_settings", count}, {"dry_run", options.is_dry_run}});
  else
    print(fmt::format("{} {} of {}.\n", options.is_dry_run ? "Would change" : "Changed", pluralize(count, "setting"),
                      options.broker_id() ? fmt::format("broker {}", options.broker) : "all brokers"));
  co_return ExitCode::ok;
}

}  // namespace

void add_cluster_config(Command cluster, Context& context) {
  auto options = std::make_shared<ClusterConfigOptions>();
  Command command = cluster.add_command(
      "config", "Show or change dynamic broker settings, cluster-wide or for one broker with --broker");
  command.add_option("--broker ID", options->broker, "Broker id").non_negative();
  command.add_option("--set KEY=VALUE", options->set, "Change a setting, key=value; may be repeated");
  command.add_option("--unset KEY", options->unset,
                     "Remove a setting, so that server.properties or the default applies");
  command.add_flag("--all", options->with_defaults, "Also list defaults");
  command.add_flag("--dry-run", options->is_dry_run, "Validate the changes without applying them");
  command.set_handler([options, &context] {
    auto changes = parse_config_changes(context, options->set, options->unset);
    if (!changes || !validate_config_names(context, *changes)) return ExitCode::usage;
    return run_with_cluster(context, [&](client::Cluster& cluster_client) {
      return config_command(context, *options, std::move(*changes), cluster_client);
    });
  });
}

}  // namespace moldau::cli
