#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/positions.h"
#include "cli/session.h"
#include "cli/units.h"
#include "tooling/seek_plan.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

struct GroupSeekOptions {
  std::string group;
  std::vector<std::string> topics;
  bool to_earliest = false;
  bool to_latest = false;
  int64_t to_offset = -1;
  std::string to_time;
  std::string rewind_duration;
  int64_t shift = 0;
  bool has_shift = false;
  bool is_dry_run = false;
};

std::optional<tooling::SeekTarget> target_of(const Context& context, const GroupSeekOptions& options) {
  const int target_count = options.to_earliest + options.to_latest + (options.to_offset >= 0) +
                           !options.to_time.empty() + !options.rewind_duration.empty() + options.has_shift;
  if (target_count != 1) {
    print_error(
        context, target_count == 0 ? "missing target" : "more than one target specified",
        "Specify exactly one of --to-earliest, --to-latest, --to-offset N, --to-time TIME, --back DURATION, --by N");
    return std::nullopt;
  }
  if (options.to_earliest) return tooling::SeekTarget{tooling::SeekTarget::Kind::earliest};
  if (options.to_latest) return tooling::SeekTarget{tooling::SeekTarget::Kind::latest};
  if (options.to_offset >= 0) return tooling::SeekTarget{tooling::SeekTarget::Kind::offset, options.to_offset};
  if (options.has_shift) return tooling::SeekTarget{tooling::SeekTarget::Kind::shift, options.shift};
  if (!options.to_time.empty()) {
    if (const auto instant = parse_instant_ms(options.to_time))
      return tooling::SeekTarget{tooling::SeekTarget::Kind::time, *instant};
    print_error(
        context, fmt::format("invalid time '{}'", options.to_time),
        "Use --to-time 2026-11-22T16:00:00Z (UTC if no zone is given), or @ followed by Unix time in milliseconds");
    return std::nullopt;
  }
  const auto duration = parse_duration_ms(options.rewind_duration);
  if (duration && *duration > 0) return tooling::SeekTarget{tooling::SeekTarget::Kind::time, -*duration};
  print_error(context, fmt::format("invalid duration '{}'", options.rewind_duration),
              "Use --back 90s, 2h, 1d12h or PT2H");
  return std::nullopt;
}

void show_offset_changes(const Context& context, const GroupSeekOptions& options,
                         const std::vector<tooling::OffsetChange>& changes) {
  if (context.is_json) {
    print_json(boost::json::object{
        {"group", options.group}, {"dry_run", options.is_dry_run}, {"offsets", tooling::offset_changes_json(changes)}});
    return;
  }
  using enum tooling::Table::Align;
  tooling::Table table({{"TOPIC"}, {"PARTITION", right}, {"BEFORE", right}, {"AFTER", right}, {"SHIFT", right}});
  for (const tooling::OffsetChange& change : changes) {
    const int64_t delta = change.new_offset - change.old_offset;
    table.add({change.partition.topic, std::to_string(change.partition.partition),
               change.old_offset < 0 ? "-" : format_count(change.old_offset), format_count(change.new_offset),
               change.old_offset < 0 ? "-" : (delta > 0 ? "+" : "") + format_count(delta)});
  }
  print(table.to_string());
  if (options.is_dry_run)
    print("Nothing was changed. Without --dry-run, the group would continue at the offsets in column AFTER.\n");
}

task<ExitCode> seek(const Context& context, const GroupSeekOptions& options, tooling::SeekTarget target,
                    std::vector<tooling::PartitionList> partition_lists, client::Cluster& cluster) {
  const auto changes = co_await tooling::plan_seek(cluster, options.group, target, std::move(partition_lists));
  if (!changes) co_return fail_with(context, changes.error());
  announce_profile(context);
  if (!options.is_dry_run)
    if (const auto done = co_await tooling::seek_group(cluster, options.group, *changes); !done)
      co_return fail_with(context, done.error());
  show_offset_changes(context, options, *changes);
  co_return ExitCode::ok;
}

}  // namespace

void add_group_seek(Command group, Context& context) {
  auto options = std::make_shared<GroupSeekOptions>();
  Command command = group.add_command("seek", "Reset the committed offsets of a group that has no members");
  command.add_option("name GROUP", options->group, "The group").required();
  command.add_option("--topic TOPIC[:PARTITIONS]", options->topics,
                     "Topic, or topic:0,2,5-7, to change; may be repeated (default: all with committed offsets)");
  command.add_flag("--to-earliest", options->to_earliest, "Reset to the earliest offset");
  command.add_flag("--to-latest", options->to_latest, "Reset to the latest offset");
  command.add_option("--to-offset OFFSET", options->to_offset, "Reset to this offset").non_negative();
  command.add_option("--to-time TIME", options->to_time,
                     "Reset to the first record at or after this time, such as 2026-11-22T16:00:00Z");
  command.add_option("--back DURATION", options->rewind_duration,
                     "Reset to the current time minus this duration, such as 2h or 90s");
  const Argument shift = command.add_option("--by", options->shift, "Shift the offsets by N, which may be negative");
  command.add_flag("--dry-run", options->is_dry_run, "Show the changes without applying them");
  command.set_handler([options, shift, &context] {
    options->has_shift = shift.is_given();
    const auto target = target_of(context, *options);
    if (!target) return ExitCode::usage;
    std::vector<tooling::PartitionList> partition_lists;
    for (const std::string& topic : options->topics) {
      auto list = parse_topic_argument(topic, "");
      if (!list) return fail_with(context, list.error());
      partition_lists.push_back(std::move(*list));
    }
    return run_with_cluster(
        context, [&](client::Cluster& cluster) { return seek(context, *options, *target, partition_lists, cluster); });
  });
}

}  // namespace moldau::cli
