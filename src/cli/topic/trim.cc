// `moldau topic trim`: deletes the oldest records of a topic, after showing what will be lost.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/positions.h"
#include "cli/session.h"
#include "cli/topic/trim_plan.h"
#include "cli/unknown_names.h"
#include "client/admin/delete_records.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

struct TopicTrimOptions {
  std::string topic;
  std::string partitions;
  bool trim_all = false;
  std::string before;
  std::string offset;
  bool is_forced = false;
  bool is_dry_run = false;
  bool assume_yes = false;
};

client::client_result<TrimTarget> trim_target_of(const TopicTrimOptions& options, int64_t now_ms) {
  if (options.trim_all + !options.before.empty() + !options.offset.empty() != 1)
    return fail(client::Error{.message = "missing or conflicting options for the records to delete",
                              .advice = "Specify one of --before TIME, --offset OFFSET or --all"});
  TrimTarget target;
  if (!options.before.empty()) {
    MOLDAU_TRY(target.time_ms, parse_time_argument(options.before, now_ms));
  } else if (!options.offset.empty()) {
    const auto position = parse_position(options.offset, now_ms);
    if (position && position->kind == Position::Kind::offset)
      target.offset = position->value;
    else if (position && position->kind == Position::Kind::time)
      target.time_ms = position->value;
    else if (position != Position{Position::Kind::before_end, 0})
      return fail(client::Error{.message = fmt::format("invalid offset '{}'", options.offset),
                                .advice = "Use the first offset to keep, such as --offset 1200"});
  }
  if (target.time_ms > now_ms)
    return fail(client::Error{.message = fmt::format("{} is in the future", format_timestamp(*target.time_ms)),
                              .advice = "Times are UTC unless they name a zone. To delete all records, use --all"});
  return target;
}

client::RecordTotal deleted_records(const TrimPlan& plan) {
  client::RecordTotal total;
  for (const PartitionTrim& trim : plan.partitions) total.add(trim.deleted.records, trim.deleted.is_estimate);
  return total;
}

std::string deleted_records_text(const TrimPlan& plan) {
  const client::RecordTotal total = deleted_records(plan);
  return (total.is_estimate ? "about " : "") + pluralize(static_cast<size_t>(total.records), "record");
}

bool deletes_nothing(const TrimPlan& plan) { return std::ranges::all_of(plan.partitions, &PartitionTrim::is_empty); }

// Deleting the first part of an open transaction would let the rest commit alone.
std::optional<client::Error> open_transaction_error(const TrimPlan& plan) {
  for (const PartitionTrim& trim : plan.partitions)
    if (!trim.is_empty() && trim.new_start > trim.stable_end)
      return client::Error{
          .kind = client::Error::Kind::server,
          .message =
              fmt::format("{} has an open transaction at offset {}, which would lose records and could still commit",
                          name_of(trim.partition), trim.stable_end),
          .advice = "Wait until it ends (see: moldau transaction list --open), trim less, or add --force"};
  return std::nullopt;
}

void print_trim_plan(const TrimPlan& plan, const std::vector<UnreadRecords>& unread) {
  constexpr size_t max_listed_groups = 10;
  using enum tooling::Table::Align;
  tooling::Table table(
      {{"PARTITION", right}, {"START", right}, {"NEW START", right}, {"END", right}, {"TO DELETE", right}});
  for (const PartitionTrim& trim : plan.partitions)
    table.add({std::to_string(trim.partition.partition), format_count(trim.start), format_count(trim.new_start),
               format_count(trim.end), trim.deleted.to_string()});
  print(table.to_string());
  if (plan.is_compacted) print("The topic is compacted: a key disappears if its latest value is deleted.\n");
  for (size_t i = 0; i < std::min(unread.size(), max_listed_groups); ++i)
    print(fmt::format("Group {} has not read {} of these records.\n", printable(unread[i].group),
                      format_count(unread[i].count)));
  if (unread.size() > max_listed_groups)
    print(fmt::format("The same goes for {}; --json lists them.\n",
                      pluralize(unread.size() - max_listed_groups, "more group")));
  if (!unread.empty())
    print(
        "A consumer whose offset is deleted follows its auto.offset.reset; with latest, it also skips the records that "
        "remain.\n");
}

void print_trim_json(const TopicTrimOptions& options, const TrimPlan& plan, const std::vector<UnreadRecords>& unread) {
  boost::json::array partitions;
  for (const PartitionTrim& trim : plan.partitions)
    partitions.push_back(boost::json::object{{"partition", trim.partition.partition},
                                             {"before", trim.start},
                                             {"after", trim.new_start},
                                             {"end_offset", trim.end}});
  boost::json::object groups;
  for (const auto& [group, count] : unread) groups[group] = count;
  print_json(boost::json::object{{"topic", plan.partitions.empty() ? "" : plan.partitions.front().partition.topic},
                                 {"dry_run", options.is_dry_run},
                                 {"deleted", deleted_records(plan).records},
                                 {"partitions", std::move(partitions)},
                                 {"unread", std::move(groups)}});
}

// Deletes the records, reports the first partition that kept some, and changes `plan` to what was done.
task<ExitCode> execute_trim(const Context& context, TrimPlan& plan, client::Cluster& cluster) {
  std::map<client::TopicPartition, int64_t> offsets;
  for (const PartitionTrim& trim : plan.partitions)
    if (!trim.is_empty()) offsets[trim.partition] = trim.new_start;
  const client::NewStartOffsets results = co_await client::delete_records(cluster, std::move(offsets));
  std::optional<client::Error> first_error;
  for (PartitionTrim& trim : plan.partitions) {
    if (trim.is_empty()) continue;
    const auto& new_start = results.at(trim.partition);
    if (new_start && *new_start >= trim.new_start) continue;
    const int64_t planned_start = std::exchange(trim.new_start, std::max(trim.start, new_start.value_or(trim.start)));
    const std::vector<client::CountQuery> rest{{trim.partition, trim.new_start, planned_start}};
    trim.deleted.records = trim.is_empty() ? 0 : trim.deleted.records;
    if (!trim.is_empty())
      if (const auto kept = co_await client::count_records(cluster, rest); kept && kept->front())
        trim.deleted.add(-kept->front()->records, kept->front()->is_estimate);
    if (first_error) continue;
    if (!new_start) {
      first_error = new_start.error();
      if (should_retry(*first_error))
        first_error->advice = "The records may or may not have been deleted; run the command again";
      continue;
    }
    first_error = {
        .kind = client::Error::Kind::server,
        .message = fmt::format("{} keeps its records from offset {} on, because that one is still to be delivered",
                               name_of(trim.partition), trim.new_start),
        .advice = fmt::format("Cancel pending records first: moldau topic cancel {} --all", trim.partition.topic)};
  }
  co_return first_error ? fail_with(context, *first_error) : ExitCode::ok;
}

task<ExitCode> trim_topic(const Context& context, const TopicTrimOptions& options, tooling::PartitionList source,
                          TrimTarget target, client::Cluster& cluster) {
  auto plan = co_await plan_trim(cluster, source, target);
  if (!plan) co_return co_await fail_for_topic(context, cluster, source.topic, plan.error());
  if (const auto error = open_transaction_error(*plan); error && !options.is_forced)
    co_return fail_with(context, *error);
  if (deletes_nothing(*plan)) {
    if (context.is_json)
      print_trim_json(options, *plan, {});
    else
      print(fmt::format("Topic {} has no such records; nothing was deleted.\n", source.topic));
    co_return ExitCode::ok;
  }
  const auto found = co_await find_unread_records(cluster, *plan);
  if (!found) warn(context, "cannot tell which groups have not read these records: " + found.error().message);
  const std::vector<UnreadRecords> unread = found.value_or(std::vector<UnreadRecords>());
  if (!context.is_json) print_trim_plan(*plan, unread);
  ExitCode exit_code = ExitCode::ok;
  if (!options.is_dry_run) {
    if (!confirm(context, options.assume_yes,
                 fmt::format("Permanently delete {} of {}?", deleted_records_text(*plan), source.topic)))
      co_return ExitCode::failed;
    exit_code = co_await execute_trim(context, *plan, cluster);
  }
  if (context.is_json)
    print_trim_json(options, *plan, unread);
  else if (!deletes_nothing(*plan))
    print(fmt::format("{} {} of {}.\n", options.is_dry_run ? "Would delete" : "Deleted", deleted_records_text(*plan),
                      source.topic));
  co_return exit_code;
}

}  // namespace

void add_topic_trim(Command topic, Context& context) {
  auto options = std::make_shared<TopicTrimOptions>();
  Command command =
      topic.add_command("trim", "Delete the oldest records of a topic, or all of them, and keep the topic");
  command.add_option("name TOPIC", options->topic, "The topic; orders:0,2,5-7 trims only these partitions").required();
  command.add_option("--before TIME", options->before,
                     "Delete the records before a time, such as 7d (ago) or 2026-11-22T16:00:00Z");
  command.add_option("-o,--offset OFFSET", options->offset, "Delete the records before this offset");
  command.add_flag("--all", options->trim_all, "Delete all records");
  command.add_option("-p,--partitions LIST", options->partitions, "Trim only these partitions, such as 0,2,5-7");
  command.add_flag("--force", options->is_forced, "Also delete records of open transactions");
  command.add_flag("--dry-run", options->is_dry_run,
                   "Only show what would be deleted, and which groups have not read it");
  command.add_flag("-y,--yes", options->assume_yes, "Do not ask for confirmation; required without a terminal");
  command.set_handler([options, &context] {
    const auto source = parse_topic_argument(options->topic, options->partitions);
    if (!source) return fail_with(context, source.error());
    const auto target = trim_target_of(*options, current_time_ms());
    if (!target) return fail_with(context, target.error());
    if (!options->is_dry_run && !options->assume_yes && !can_prompt()) {
      print_error(context, "cannot ask for confirmation without a terminal",
                  "Add --yes, or --dry-run to see what would be deleted");
      return ExitCode::usage;
    }
    return run_with_cluster(
        context, [&](client::Cluster& cluster) { return trim_topic(context, *options, *source, *target, cluster); });
  });
}

}  // namespace moldau::cli
