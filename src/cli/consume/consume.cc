#include "cli/consume/consume.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>

#include "cli/commands.h"
#include "cli/schema_options.h"
#include "cli/session.h"
#include "cli/units.h"

namespace moldau::cli {

namespace {

using client::Error;
using client::TopicPartition;

struct ConsumeRange {
  int64_t start_offset = 0;
  int64_t end_offset = 0;  // end offset at the time of the lookup
};

// Looks up the starting offset and the current end offset of each partition.
task<client::client_result<std::map<TopicPartition, ConsumeRange>>> find_consume_ranges(const ConsumeOptions& options,
                                                                                        client::Cluster& cluster) {
  MOLDAU_CO_TRY(const auto topic, co_await cluster.topic(options.source.topic));
  std::vector<int32_t> partitions = options.source.partitions;
  if (partitions.empty()) {
    for (size_t i = 0; i < topic->partitions.size(); ++i) partitions.push_back(static_cast<int32_t>(i));
  }
  std::vector<client::OffsetQuery> queries;
  int64_t timestamp_ms = client::latest_offset;
  if (options.since_ms) {
    timestamp_ms = *options.since_ms >= 0
                       ? *options.since_ms
                       : std::max<int64_t>(0, cluster.environment().wall_clock_ms() + *options.since_ms);
  }
  for (const int32_t partition : partitions) {
    const TopicPartition topic_partition{options.source.topic, partition};
    queries.push_back({topic_partition, client::earliest_offset});
    queries.push_back({topic_partition, client::latest_offset});
    queries.push_back({topic_partition, timestamp_ms});
  }
  MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, queries, options.isolation));
  std::map<TopicPartition, ConsumeRange> ranges;
  for (size_t i = 0; i < partitions.size(); ++i) {
    for (size_t j = 0; j < 3; ++j) {
      if (found[3 * i + j].error) co_return fail(*found[3 * i + j].error);
    }
    const int64_t log_start_offset = found[3 * i].offset;
    const int64_t end = found[3 * i + 1].offset;
    int64_t offset = end;
    if (options.from_beginning)
      offset = log_start_offset;
    else if (options.offset)
      offset = *options.offset >= 0 ? *options.offset : std::max(log_start_offset, end + *options.offset);
    else if (options.tail)
      offset = std::max(log_start_offset, end - *options.tail);
    else if (options.since_ms)
      offset = found[3 * i + 2].offset < 0 ? end : found[3 * i + 2].offset;
    ranges[found[3 * i].partition] = {offset, end};
  }
  co_return ranges;
}

task<ExitCode> consume(const Context& context, const ConsumeOptions& options, RecordOutput& output,
                       client::Cluster& cluster, StopRequest& stop) {
  const auto ranges = co_await find_consume_ranges(options, cluster);
  if (!ranges) co_return fail_with(context, ranges.error());
  client::Fetcher fetcher(cluster, {.isolation = options.isolation});
  for (const auto& [partition, range] : *ranges) {
    if (!options.until_end || range.start_offset < range.end_offset) fetcher.assign(partition, range.start_offset);
  }
  runtime::Shard& shard = runtime::Shard::current();
  int64_t last_record_us = shard.now_us();
  std::optional<int64_t> deadline_us;  // retry deadline; set while fetches are failing
  bool keep_running = !options.max_records || *options.max_records > 0;
  while (keep_running && !stop.is_requested && !fetcher.positions().empty()) {
    const int32_t wait_ms = static_cast<int32_t>(std::min<int64_t>(500, options.idle_ms.value_or(500)));
    const auto fetched = co_await fetcher.poll(wait_ms);
    if (!fetched) {
      // The partition leader may have failed. Retry until it restarts or a new leader is elected.
      if (!deadline_us) deadline_us = cluster.retry_deadline_us();
      if (client::should_retry(fetched.error()) && co_await cluster.back_off(*deadline_us)) continue;
      output.print_summary();
      co_return fail_with(context, fetched.error());
    }
    deadline_us.reset();
    for (const auto& entry : *fetched) {
      const int64_t end = ranges->at(entry.partition).end_offset;
      for (const auto& record : entry.records) {
        if (!keep_running || (options.until_end && record.offset >= end)) break;
        keep_running = output.print_record(entry.partition, record);
        last_record_us = shard.now_us();
      }
      if (entry.error && !client::should_retry(*entry.error)) {
        output.print_summary();
        co_return fail_with(context, *entry.error);
      }
      if (options.until_end && entry.next_offset >= end) fetcher.unassign(entry.partition);
    }
    keep_running = output.flush() && keep_running;
    if (options.idle_ms && shard.now_us() - last_record_us >= *options.idle_ms * 1000) break;
  }
  output.print_summary();
  co_return stop.is_requested ? ExitCode::interrupted : output.final_exit_code(context);
}

struct ConsumeArgs {
  std::string from;
  std::string group;
  int64_t offset = 0;
  std::string since;
  int64_t tail = 0;
  bool from_beginning = false;
  int64_t count = 0;
  bool until_end = false;
  std::string idle;
  std::string format = "value";
  std::string isolation = "read_uncommitted";
  bool is_quiet = false;
  SchemaArgs schemas;
  bool is_raw = false;
};

ExitCode fail_with_usage(const Context& context, std::string_view message, std::string_view advice) {
  print_error(context, message, advice);
  return ExitCode::usage;
}

ExitCode run_consume(const Context& context, const ConsumeArgs& args, bool has_offset, bool has_tail, bool has_count) {
  ConsumeOptions options;
  const auto from = tooling::parse_partition_list(args.from);
  if (!from)
    return fail_with_usage(context, fmt::format("invalid topic or partition list '{}'", args.from),
                           "Use TOPIC or TOPIC:PARTITIONS, such as orders:0,2,5-7");
  options.source = *from;
  options.group = args.group;
  options.from_beginning = args.from_beginning;
  if (has_offset) options.offset = args.offset;
  if (has_tail) options.tail = args.tail;
  if (has_count) options.max_records = args.count;
  options.until_end = args.until_end;
  options.is_quiet = args.is_quiet;
  if (!args.since.empty()) {
    options.since_ms = parse_instant_ms(args.since);
    if (const auto age_ms = parse_duration_ms(args.since); !options.since_ms && age_ms)
      options.since_ms = -std::abs(*age_ms);
    if (!options.since_ms)
      return fail_with_usage(context, fmt::format("invalid time '{}'", args.since),
                             "Use --since 2h, or --since 2026-11-22T16:00:00Z");
  }
  if (!args.idle.empty()) {
    options.idle_ms = parse_duration_ms(args.idle);
    if (!options.idle_ms || *options.idle_ms <= 0)
      return fail_with_usage(context, fmt::format("invalid duration '{}'", args.idle),
                             "Use --idle 500ms or --idle 10s");
  }
  if (args.from_beginning + has_offset + has_tail + !args.since.empty() > 1)
    return fail_with_usage(context, "more than one start position specified",
                           "Specify only one of --from-beginning, --offset, --since, --tail");
  if (args.isolation == "read_committed")
    options.isolation = client::Isolation::read_committed;
  else if (args.isolation != "read_uncommitted")
    return fail_with_usage(context, fmt::format("invalid isolation level '{}'", args.isolation),
                           "Use read_committed or read_uncommitted");
  auto format = tooling::RecordFormat::parse(context.is_json ? "json" : args.format);
  if (!format)
    return fail_with_usage(context, fmt::format("invalid format '{}'", args.format),
                           "Use value, key-value, full, json, or a template such as '%t-%p@%o %k=%v\\n'");
  client::client_result<std::unique_ptr<schemas::RecordCodec>> codec;
  if (!args.is_raw) codec = make_codec(context, args.schemas);
  if (!codec) return fail_with(context, codec.error());
  RecordOutput output(context, options, std::move(*format), std::move(*codec), args.is_quiet || !is_output_terminal());
  if (!options.group.empty()) {
    if (has_offset || has_tail || !args.since.empty() || !options.source.partitions.empty())
      return fail_with_usage(
          context, "--group starts from the group's committed offsets and assigns partitions automatically",
          "Change the offsets first with: moldau group seek. Only --from-beginning is allowed, for a new group");
  }
  return run_until_stopped(context, [&](client::Cluster& cluster, StopRequest& stop) {
    return options.group.empty() ? consume(context, options, output, cluster, stop)
                                 : consume_as_group(context, options, output, cluster, stop);
  });
}

}  // namespace

void add_consume(Command app, Context& context) {
  auto args = std::make_shared<ConsumeArgs>();
  Command command = app.add_command("consume", "Print the records of a topic");
  command.add_option("topic", args->from, "Topic to read; topic:0,2,5-7 reads only these partitions").required();
  command.add_option("-g,--group", args->group, "Join this consumer group, and commit the offsets of printed records");
  command.add_flag("--from-beginning", args->from_beginning,
                   "Start at the first record (default: print only new records)");
  const Argument offset = command.add_option("-o,--offset OFFSET", args->offset,
                                             "Start at this offset; -N starts N records before the end");
  command.add_option("--since TIME", args->since, "Start at a time, such as 2h (ago) or 2026-11-22T16:00:00Z");
  const Argument tail =
      command.add_option("--tail", args->tail, "Start N records before the end of each partition").non_negative();
  const Argument count = command.add_option("-n,--count", args->count, "Stop after N records").non_negative();
  command.add_flag("-e,--until-end", args->until_end, "Stop at the current end of the partitions");
  command.add_option("--idle DURATION", args->idle, "Stop if no record arrives for this long, such as 10s");
  command
      .add_option("-f,--format", args->format,
                  "value, key-value, full, json, or a template: %t topic, %p partition, %o offset, "
                  "%T timestamp in ms, %I timestamp as text, %k key, %v value, %h headers, \\n, \\t")
      .show_default();
  command
      .add_option("--isolation LEVEL", args->isolation,
                  "read_uncommitted, or read_committed to skip open and aborted transactions")
      .show_default();
  command.add_flag("-q,--quiet", args->is_quiet, "Count the records without printing them");
  add_schema_sources(command, args->schemas);
  add_schema_choices(command, args->schemas, "a file ending in .avsc, .proto or .json");
  command.add_flag("--raw", args->is_raw, "Do not decode keys and values");
  command.set_handler([args, offset, tail, count, &context] {
    return run_consume(context, *args, offset.is_given(), tail.is_given(), count.is_given());
  });
}

}  // namespace moldau::cli
