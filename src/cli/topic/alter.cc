#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/config_changes.h"
#include "cli/session.h"
#include "cli/topic/key_order.h"
#include "cli/unknown_names.h"
#include "client/admin/topics.h"
#include "doctor/schedule_settings.h"

namespace moldau::cli {

namespace {

struct TopicAlterOptions {
  std::string name;
  int32_t partitions = 0;
  int32_t added_partitions = 0;  // instead of `partitions`
  std::string target;
  std::vector<std::string> set;
  std::vector<std::string> unset;
  bool is_dry_run = false;
  bool assume_yes = false;
};

task<ExitCode> alter(const Context& context, TopicAlterOptions options, std::vector<client::ConfigChange> changes,
                     client::Cluster& cluster) {
  std::string warning;
  if (options.partitions > 0 || options.added_partitions > 0) {
    const auto topic = co_await cluster.topic(options.name, false, false);
    // The topic may be too new for this broker's metadata. Unless the count is needed, the controller decides.
    if (!topic && (options.added_partitions > 0 || topic.error().kind != client::Error::Kind::server))
      co_return co_await fail_for_topic(context, cluster, options.name, topic.error());
    const int32_t count = topic ? static_cast<int32_t>((*topic)->partitions.size()) : 0;
    if (options.added_partitions > 0) options.partitions = count + options.added_partitions;
    if (topic && options.partitions > count) warning = co_await key_order_warning(cluster, *topic, options.partitions);
  }
  if (!warning.empty()) warn(context, warning);
  if (!confirm(context, warning.empty() || options.assume_yes || options.is_dry_run, "Add the partitions?"))
    co_return ExitCode::failed;
  const size_t change_count = changes.size();
  if (!changes.empty()) {
    const auto altered =
        co_await client::alter_topic_configs(cluster, options.name, std::move(changes), options.is_dry_run);
    if (!altered)
      co_return co_await fail_for_topic(
          context, cluster, options.name,
          with_config_suggestion(altered.error(), metadata::ConfigTable::topic, options.set));
  }
  if (options.partitions > 0) {
    const auto expanded =
        co_await client::set_partition_count(cluster, options.name, options.partitions, options.is_dry_run);
    if (!expanded) co_return co_await fail_for_topic(context, cluster, options.name, expanded.error());
  }
  if (context.is_json) {
    boost::json::object json{
        {"topic", options.name}, {"changed_settings", change_count}, {"dry_run", options.is_dry_run}};
    if (options.partitions > 0) json["partitions"] = options.partitions;
    print_json(json);
    co_return ExitCode::ok;
  }
  std::string summary;
  if (change_count > 0) summary = fmt::format("{} setting{}", change_count, change_count == 1 ? "" : "s");
  if (options.partitions > 0)
    summary += fmt::format("{}the partition count (to {})", summary.empty() ? "" : " and ", options.partitions);
  print(fmt::format("{} {} of topic {}.\n", options.is_dry_run ? "Would change" : "Changed", summary, options.name));
  co_return ExitCode::ok;
}

}  // namespace

void add_topic_alter(Command topic, Context& context) {
  auto options = std::make_shared<TopicAlterOptions>();
  Command command = topic.add_command("alter", "Change a topic's settings, or add partitions");
  command.add_option("name TOPIC", options->name, "The topic").required();
  command.add_option("-p,--partitions", options->partitions, "New number of partitions, higher than the current one")
      .between(1, 1'000'000);
  command.add_option("--deliver-to TOPIC", options->target,
                     "Target topic that receives each record once the record is due; also applies to existing records");
  command.add_option("--set KEY=VALUE", options->set, "Change a setting, key=value; may be repeated");
  command.add_option("--unset KEY", options->unset, "Reset a setting to its default; may be repeated");
  command.add_flag("--dry-run", options->is_dry_run, "Validate the changes without applying them");
  command.add_flag("-y,--yes", options->assume_yes,
                   "Do not ask before adding partitions to a topic with keyed records");
  command.set_handler([options, &context] {
    auto changes = parse_config_changes(context, options->set, options->unset);
    if (!changes) return ExitCode::usage;
    if (!options->target.empty()) changes->push_back({doctor::schedule_target_config, options->target});
    if (changes->empty() && options->partitions == 0) {
      print_error(context, "nothing to change",
                  "Specify --set key=value, --unset key, --deliver-to TOPIC or --partitions N");
      return ExitCode::usage;
    }
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return alter(context, *options, *changes, cluster); });
  });
}

void add_topic_add_partitions(Command topic, Context& context) {
  auto options = std::make_shared<TopicAlterOptions>();
  Command command =
      topic.add_command("add-partitions", "Add partitions; first says what that does to the order of keys");
  command.add_option("name TOPIC", options->name, "The topic").required();
  command.add_option("-n,--count", options->added_partitions, "Number of partitions to add")
      .required()
      .between(1, 1'000'000);
  command.add_flag("--dry-run", options->is_dry_run, "Validate the change without applying it");
  command.add_flag("-y,--yes", options->assume_yes, "Do not ask for confirmation");
  command.set_handler([options, &context] {
    return run_with_cluster(context, [&](client::Cluster& cluster) { return alter(context, *options, {}, cluster); });
  });
}

}  // namespace moldau::cli
