#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/config_changes.h"
#include "cli/session.h"
#include "cli/unknown_names.h"
#include "client/admin/topics.h"
#include "doctor/schedule_settings.h"

namespace moldau::cli {

namespace {

struct TopicAlterOptions {
  std::string name;
  int32_t partitions = 0;
  std::string target;
  std::vector<std::string> set;
  std::vector<std::string> unset;
  bool is_dry_run = false;
};

task<ExitCode> alter(const Context& context, const TopicAlterOptions& options,
                     std::vector<client::ConfigChange> changes, client::Cluster& cluster) {
  announce_profile(context);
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

}  // namespace moldau::cli
