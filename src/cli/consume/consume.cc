#include "cli/consume/consume.h"

#include <fmt/format.h>

#include <memory>

#include "cli/commands.h"
#include "cli/consume/selected_partitions.h"
#include "cli/schema_options.h"
#include "cli/session.h"
#include "cli/units.h"
#include "cli/unknown_names.h"

namespace moldau::cli {

namespace {

task<ExitCode> consume(const Context& context, const ConsumeOptions& options, RecordOutput& output,
                       client::Cluster& cluster, StopRequest& stop) {
  const Selection& selection = options.selection;
  std::string missing_topic;
  auto partitions = co_await find_selected_partitions(cluster, selection, missing_topic);
  if (!partitions) co_return co_await fail_for_topic(context, cluster, missing_topic, partitions.error());
  const bool follows = !selection.has_ended(current_time_ms()) && !selection.until_offset;
  if (partitions->empty() && !follows)
    co_return fail_with(context, {.kind = client::Error::Kind::server,
                                  .message = "no topic matches the pattern",
                                  .advice = "It must match the whole name, as in 'orders-.*'. See: moldau topic list"});
  if (partitions->empty())
    warn(context, "no topic matches the pattern with its whole name; waiting for one");
  else if (!selection.is_start_given && selection.start == Position() && options.group.empty() && can_prompt() &&
           !context.is_json)
    fmt::print(stderr, "Waiting for new records; --from-beginning or --tail 10 would show older ones. Ctrl-C stops.\n");
  const auto reader = options.group.empty() ? consume_partitions : consume_as_group;
  co_return co_await reader(context, options, *std::move(partitions), output, cluster, stop);
}

struct ConsumeArgs {
  SelectionArguments selection;
  std::string group;
  int64_t tail = 0;
  int64_t count = 0;
  std::string idle;
  std::string format = "value";
  std::string isolation = "read_uncommitted";
  bool is_quiet = false;
  SchemaArgs schemas;
  bool is_raw = false;
  std::string where;
  std::string delimiter;
  bool has_delimiter = false;
};

ExitCode fail_with_usage(const Context& context, std::string_view message, std::string_view advice) {
  print_error(context, message, advice);
  return ExitCode::usage;
}

// kcat writes %s and %S for a value and its size.
std::string without_kcat_placeholders(std::string format) {
  for (size_t i = 0; i + 1 < format.size(); ++i) {
    if (format[i] != '%') continue;
    char& code = format[++i];
    if (code == 's') code = 'v';
    if (code == 'S') code = 'V';
  }
  return format;
}

ExitCode run_consume(const Context& context, const ConsumeArgs& args, bool has_count) {
  ConsumeOptions options;
  auto selection = parse_selection(args.selection, current_time_ms());
  if (!selection) return fail_with(context, selection.error());
  options.selection = *std::move(selection);
  options.group = args.group;
  if (has_count) options.max_records = args.count;
  options.is_quiet = args.is_quiet;
  if (!args.idle.empty()) {
    options.idle_ms = parse_duration_ms(args.idle);
    if (!options.idle_ms || *options.idle_ms <= 0)
      return fail_with_usage(context, fmt::format("invalid duration '{}'", args.idle),
                             "Use --idle 500ms or --idle 10s");
  }
  if (args.isolation == "read_committed")
    options.isolation = client::Isolation::read_committed;
  else if (args.isolation != "read_uncommitted")
    return fail_with_usage(context, fmt::format("invalid isolation level '{}'", args.isolation),
                           "Use read_committed or read_uncommitted");
  if (args.has_delimiter && (context.is_json || args.format == "json"))
    return fail_with_usage(context, "JSON has one record on each line", "Leave out --delimiter");
  const SchemaArgs& schemas = args.schemas;
  if (args.is_raw && !(schemas.key.type.empty() && schemas.value.type.empty() && schemas.header_types.empty() &&
                       schemas.key.schema.empty() && schemas.value.schema.empty()))
    return fail_with_usage(context, "--raw decodes nothing, so it takes no schema or type", "Leave out one of them");
  auto types = header_types_of(schemas);
  if (!types) return fail_with(context, types.error());
  options.types = *std::move(types);
  auto filter = tooling::FieldFilter::parse(args.where);
  if (!filter) return fail_with_usage(context, filter.error(), "Correct --where");
  options.filter = *std::move(filter);
  auto format = tooling::RecordFormat::parse(context.is_json ? "json" : args.format,
                                             args.has_delimiter ? std::optional(args.delimiter) : std::nullopt);
  if (!format)
    return fail_with_usage(context, fmt::format("invalid format '{}'", args.format),
                           "Use value, key-value, full, json, or a template such as '%t-%p@%o %k=%v\\n'");
  client::client_result<std::unique_ptr<serde::RecordCodec>> codec;
  if (!args.is_raw) codec = make_codec(context, args.schemas);
  if (!codec) return fail_with(context, codec.error());
  RecordOutput output(context, options, std::move(*format), std::move(*codec), args.is_quiet || !is_output_terminal());
  return run_until_stopped(context, [&](client::Cluster& cluster, StopRequest& stop) {
    return consume(context, options, output, cluster, stop);
  });
}

}  // namespace

void add_consume(Command app, Context& context) {
  auto args = std::make_shared<ConsumeArgs>();
  SelectionArguments& selection = args->selection;
  Command command = app.add_command("consume", "Print the records of topics");
  command.add_option("topic", selection.topics, "Topics to read; orders:0,2,5-7 reads only these partitions");
  command.add_option("--regex PATTERN", selection.regex,
                     "Also read the topics whose whole name matches, including those created later");
  command.add_option("-p,--partitions LIST", selection.partitions,
                     "Read only these partitions of each topic, such as 0,2,5-7");
  command.add_option("-g,--group", args->group, "Join this consumer group, and commit the offsets of printed records");
  command.add_flag(
      "--from-beginning", selection.from_beginning,
      "Start at the first record (default: print only new records; with -e or a past --until, start at the first)");
  command.add_flag("--prefer-beginning", selection.prefers_beginning, "");  // for `topic consume`; see aliases.cc
  command
      .add_option("-o,--offset OFFSET", selection.offsets,
                  "Start here: beginning, end, an offset, -N before the end, or +N after the start; 10:20 also stops "
                  "before offset 20")
      .one_value_each();
  command.add_option("--since TIME", selection.since, "Start at a time, such as 2h (ago) or 2026-11-22T16:00:00Z");
  const Argument tail =
      command.add_option("--tail", args->tail, "Start N records before the end of each partition").non_negative();
  const Argument count = command.add_option("-n,--count", args->count, "Stop after N records").non_negative();
  command.add_flag("-e,--until-end", selection.until_end, "Stop at the current end of the partitions");
  command.add_option("--until TIME", selection.until,
                     "Stop before a time, such as 1h (ago), +10m (from now) or 2026-11-22T17:00:00Z");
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
  const Argument delimiter =
      command
          .add_option("-D,--delimiter SEPARATOR", args->delimiter,
                      "Print this after each record instead of a newline; '' saves one record's exact bytes")
          .may_be_empty();
  command.add_option("--where CONDITIONS", args->where,
                     "Print only records whose JSON fits, such as 'status=PAID and total>100'");
  command.add_flag("--quiet", args->is_quiet, "Count the records without printing them");
  add_schema_sources(command, args->schemas);
  add_schema_choices(command, args->schemas, "a file ending in .avsc, .proto or .json");
  command.add_flag("--raw", args->is_raw, "Do not decode keys and values");
  command.set_handler([args, tail, count, delimiter, &context] {
    args->has_delimiter = delimiter.is_given();
    args->format = without_kcat_placeholders(std::move(args->format));
    args->selection.has_group = !args->group.empty();
    if (tail.is_given()) args->selection.tail = args->tail;
    return run_consume(context, *args, count.is_given());
  });
}

}  // namespace moldau::cli
