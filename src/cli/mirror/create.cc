// `moldau mirror create` and `moldau mirror alter`.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text.h"
#include "cli/key_value.h"
#include "cli/mirror/mirror.h"
#include "cli/units.h"
#include "metadata/config/mirror_settings.h"
#include "security/tls/load_stores.h"

namespace moldau::cli {
namespace {

using client::client_result;
using MirrorSettingList = std::vector<protocol::AlterMirrorRequest::Setting>;

struct MirrorOptions {
  std::string name;
  std::string from;
  SourceArguments source;
  std::vector<std::string> topics;
  std::vector<std::string> excluded_topics;
  std::vector<std::string> groups;
  std::vector<std::string> excluded_groups;
  std::vector<std::string> topic_configs;
  std::string throttle;
  std::string sync_interval;
  int16_t replication_factor = 0;
  bool syncs_acls = false;
  bool skips_acls = false;
  bool is_dry_run = false;
};

// The brokers need the certificates themselves, not the names of files on this machine.
task<client_result<>> add_connection_settings(const Context& context, const MirrorOptions& options,
                                              runtime::Environment& environment, MirrorSettingList& settings) {
  MOLDAU_CO_TRY(const ClientProperties properties, options.source.read(context));
  metadata::ConfigMap values = properties.values();
  if (!options.from.empty()) values["bootstrap.servers"] = options.from;
  std::vector<std::string> addresses;
  for (const std::string& entry : list_entries(values["bootstrap.servers"])) {
    const auto address = parse_host_port(entry);
    if (!address)
      co_return fail(client::Error{.message = fmt::format("the source's address {} is not HOST:PORT", entry)});
    addresses.push_back(runtime::Address{address->host, address->port}.to_string());
  }
  if (addresses.empty())
    co_return fail(
        client::Error{.message = "the source's address is missing", .advice = "Give it with --from HOST:PORT"});
  values["bootstrap.servers"] = fmt::format("{}", fmt::join(addresses, ","));
  MOLDAU_CO_CHECK(co_await properties.load_security(environment));
  if (const auto inlined = co_await tls::inline_stores(environment, values); !inlined)
    co_return fail(client::Error{.message = inlined.error()});
  for (auto& [key, value] : values) {
    if (metadata::is_connection_setting(key))
      settings.push_back({key, std::move(value)});
    else if (key.starts_with("sasl.oauthbearer.assertion."))
      co_return fail(
          client::Error{.message = key + " is not supported for a mirror", .advice = "Use a client id and secret"});
  }
  co_return client_result<>{};
}

client_result<> add_other_settings(const MirrorOptions& options, MirrorSettingList& settings) {
  for (const auto& [key, patterns] : {std::pair("topics.include", &options.topics),
                                      {"topics.exclude", &options.excluded_topics},
                                      {"groups.include", &options.groups},
                                      {"groups.exclude", &options.excluded_groups}})
    if (!patterns->empty()) settings.push_back({key, fmt::format("{}", fmt::join(*patterns, "|"))});
  for (const std::string& config : options.topic_configs) {
    const auto parsed = parse_key_value(config);
    if (!parsed) return fail(client::Error{.message = fmt::format("--topic-config {} is not KEY=VALUE", config)});
    settings.push_back(
        {"topic.config." + parsed->first, parsed->second.empty() ? std::nullopt : std::optional(parsed->second)});
  }
  if (!options.throttle.empty()) {
    const auto rate = options.throttle == "none" ? 0 : parse_size(options.throttle);
    if (!rate) return fail(client::Error{.message = "--throttle must be a size per second, such as 50MB, or none"});
    settings.push_back({"throttled.rate", *rate == 0 ? std::nullopt : std::optional(std::to_string(*rate))});
  }
  if (!options.sync_interval.empty()) {
    const auto interval_ms = parse_duration_ms(options.sync_interval);
    if (!interval_ms) return fail(client::Error{.message = "--sync-interval must be a duration, such as 5s"});
    settings.push_back({"sync.interval.ms", std::to_string(*interval_ms)});
  }
  if (options.replication_factor > 0)
    settings.push_back({"replication.factor", std::to_string(options.replication_factor)});
  if (options.syncs_acls || options.skips_acls)
    settings.push_back({"acls.enable", options.skips_acls ? "false" : "true"});
  return {};
}

task<client_result<protocol::AlterMirrorResponse>> send_mirror_options(const Context& context,
                                                                       const MirrorOptions& options, bool is_new,
                                                                       client::Cluster& cluster) {
  protocol::AlterMirrorRequest request{.name = options.name, .validate_only = options.is_dry_run};
  if (is_new || !options.from.empty() || options.source.is_given())
    MOLDAU_CO_CHECK(co_await add_connection_settings(context, options, cluster.environment(), request.settings));
  MOLDAU_CO_CHECK(add_other_settings(options, request.settings));
  if (request.settings.empty())
    co_return fail(client::Error{.message = "there is nothing to change", .advice = "See moldau mirror alter --help"});
  const auto action = is_new ? protocol::MirrorAction::create : protocol::MirrorAction::update;
  co_return co_await client::alter_mirror(cluster, action, std::move(request));
}

task<ExitCode> configure_mirror(const Context& context, const MirrorOptions& options, bool is_new,
                                client::Cluster& cluster) {
  const auto response = co_await send_mirror_options(context, options, is_new, cluster);
  if (!response) co_return fail_with(context, response.error());
  if (context.is_json) {
    print_mirror_change(context, "", *response);
    co_return ExitCode::ok;
  }
  if (options.is_dry_run)
    print("Nothing was changed, because of --dry-run.\n");
  else
    print(fmt::format("{} the mirror {}.\n", is_new ? "Created" : "Changed", options.name));
  print_mirror_notes(response->notes);
  if (is_new)
    print(fmt::format(
        "\nA mirror never copies users and passwords, ACLs on the cluster itself, quotas or group configs.\n"
        "Follow the first copy with: moldau mirror describe {} --wait\n",
        options.name));
  co_return ExitCode::ok;
}

void add_mirror_options(Command command, Context& context, bool is_new) {
  auto options = std::make_shared<MirrorOptions>();
  command.add_option("name", options->name, "The mirror").required();
  command.add_option(
      "--from HOST:PORT", options->from,
      is_new ? "The source's brokers, separated by commas" : "The source's brokers; also give the login again");
  options->source.add_to(command);
  command.add_option("-t,--topic REGEX", options->topics, "Only these topics; may be repeated").one_value_each();
  command.add_option("--exclude-topic REGEX", options->excluded_topics, "Not these topics").one_value_each();
  command.add_option("-g,--group REGEX", options->groups, "Only the offsets of these groups").one_value_each();
  command.add_option("--exclude-group REGEX", options->excluded_groups, "Not the offsets of these groups")
      .one_value_each();
  command.add_flag("--no-acls", options->skips_acls, "Do not copy ACLs");
  if (!is_new) command.add_flag("--acls", options->syncs_acls, "Copy ACLs again");
  command.add_option("--throttle SIZE", options->throttle,
                     "Bytes per second for each broker here, such as 50MB; or none");
  command.add_option("-r,--replication-factor", options->replication_factor, "For the new topics here").positive();
  command
      .add_option("--topic-config KEY=VALUE", options->topic_configs,
                  "A config for the topics here, instead of the source's")
      .one_value_each();
  command.add_option("--sync-interval DURATION", options->sync_interval,
                     "How often to sync topics and group offsets; 5s unless set");
  command.add_flag("--dry-run", options->is_dry_run, "Only check the source, and list what would be left out");
  command.set_handler([=, &context] {
    announce_profile(context);
    return run_with_cluster(
        context, [&](client::Cluster& cluster) { return configure_mirror(context, *options, is_new, cluster); });
  });
}

}  // namespace

void add_mirror_create(Command mirror, Context& context) {
  add_mirror_options(mirror.add_command("create", "Begin to copy a cluster's topics, configs, ACLs and group offsets"),
                     context, true);
  add_mirror_options(mirror.add_command("alter", "Change a mirror's throttle, login or selection"), context, false);
}

}  // namespace moldau::cli
