// `moldau mirror stop`: a cut-over, or with --force a failover.
#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "base/human_readable.h"
#include "cli/mirror/mirror.h"
#include "cli/units.h"
#include "tooling/mirror_output.h"
#include "tooling/table.h"

namespace moldau::cli {
namespace {

struct StopMirrorArguments {
  MirrorSelection selection;
  std::string wait = "10m";
  bool is_forced = false;
  bool assume_yes = false;
};

void print_failover_losses(const client::MirrorStatus& before) {
  constexpr auto right = tooling::Table::Align::right;
  tooling::Table table(
      {{"PARTITION"}, {"END", right}, {"NOT COPIED", right}, {"COMPLETE UNTIL", right}, {"TRANSACTIONS"}});
  for (const client::MirrorTopic& topic : before.topics)
    for (const client::MirrorPartition& partition : topic.partitions) {
      if (partition.state == "STOPPED" || (partition.state == "MIRRORING" && client::lag_of(partition) == 0 &&
                                           partition.lag_ms == 0 && !partition.has_open_transaction))
        continue;
      const bool is_known = partition.source_end_offset >= 0;
      table.add({fmt::format("{}-{}", topic.name, partition.partition_index), format_count(partition.end_offset),
                 is_known ? "at least " + format_count(client::lag_of(partition)) : "unknown",
                 is_known ? format_duration(partition.lag_ms) + " ago" : "unknown",
                 partition.has_open_transaction ? "aborted" : ""});
    }
  if (!table.is_empty()) print("\n" + table.to_string());
  for (const client::MirrorTopic& topic : before.topics)
    for (const client::MirrorPartition& partition : topic.partitions)
      if (partition.state == "FAILED" && partition.recovery_offset >= 0)
        print(fmt::format(
            "{}-{} was FAILED. Its groups may skip records from offset {} on, which the source lacks. See: moldau "
            "group seek\n",
            topic.name, partition.partition_index, std::max(partition.recovery_offset, partition.start_offset)));
  print(
      "\nWhat the source has received since is not here. A transaction may be committed in one partition and missing\n"
      "in another. Kafka Streams applications must delete their local state before they start here.\n");
}

task<ExitCode> stop_mirror(const Context& context, const StopMirrorArguments& arguments, int64_t wait_ms,
                           client::Cluster& cluster) {
  const MirrorSelection& selection = arguments.selection;
  auto before = co_await selection.describe(cluster);
  if (before && !arguments.is_forced) {
    const auto on_wait = [&context, next_us = int64_t{0}](const std::string& obstacle) mutable {
      if (context.is_json || runtime::Shard::current().now_us() < next_us) return;
      next_us = runtime::Shard::current().now_us() + 5'000'000;
      fmt::print(stderr, "Waiting: {}\n", printable(obstacle));
    };
    before = co_await client::await_cut_over(cluster, selection.name, selection.topics,
                                             runtime::Shard::current().now_us() + wait_ms * 1000, on_wait);
  }
  if (!before) co_return fail_with(context, before.error());
  const auto action = arguments.is_forced ? protocol::MirrorAction::fail_over : protocol::MirrorAction::stop;
  auto stopped = co_await client::alter_mirror(cluster, action, selection.request());
  if (!stopped) co_return fail_with(context, stopped.error());
  if (context.is_json) {
    print_json(boost::json::object{
        {"topics", boost::json::array(stopped->changed_topics.begin(), stopped->changed_topics.end())},
        {"before", tooling::mirror_json(*before, tooling::MirrorDetail::partitions)}});
    co_return ExitCode::ok;
  }
  stopped->notes = before->notes;
  print_mirror_change(context, "Producers can now write to", *stopped);
  if (arguments.is_forced && !stopped->changed_topics.empty()) print_failover_losses(*before);
  co_return ExitCode::ok;
}

}  // namespace

void add_mirror_stop(Command mirror, Context& context) {
  auto arguments = std::make_shared<StopMirrorArguments>();
  Command stop = mirror.add_command("stop", "Wait until everything is copied, then make the topics writable");
  arguments->selection.add_to(stop);
  stop.add_flag("--force", arguments->is_forced, "Do not wait, and do without what is not copied: a failover");
  stop.add_option("--wait DURATION", arguments->wait, "How long to wait for writes to the source to end")
      .show_default();
  stop.add_flag("-y,--yes", arguments->assume_yes, "Do not ask for confirmation");
  stop.set_handler([arguments, &context] {
    const std::optional<int64_t> wait_ms = parse_duration_ms(arguments->wait);
    if (!wait_ms || *wait_ms < 0 || *wait_ms > INT32_MAX)
      return fail_with(context, {.message = "--wait must be a duration, such as 10m"});
    if (!confirm(context, arguments->assume_yes || !arguments->is_forced,
                 "Stop the mirror now, without the records that are not copied yet?"))
      return ExitCode::failed;
    return run_with_cluster(
        context, [&](client::Cluster& cluster) { return stop_mirror(context, *arguments, *wait_ms, cluster); });
  });
}

}  // namespace moldau::cli
