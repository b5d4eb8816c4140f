#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <boost/json/object.hpp>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>

#include "base/text.h"
#include "cli/commands.h"
#include "cli/key_value.h"
#include "cli/produce/line_encoder.h"
#include "cli/produce/line_source.h"
#include "cli/produce/saved_record.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "cli/units.h"
#include "cli/unknown_names.h"
#include "client/producer.h"
#include "doctor/schedule_settings.h"

namespace moldau::cli {

namespace {

struct ProduceOptions {
  std::string topic;
  std::string key;
  std::string key_separator;
  std::string null_marker;
  bool has_null_marker = false;
  std::vector<std::string> headers;
  std::string acks = "all";
  bool disable_idempotence = false;
  std::string codec = "none";
  double rate = 0;
  int32_t partition = -1;
  int64_t batch_bytes = 64 * 1024;
  int64_t linger_ms = 5;
  bool no_create = false;
  std::string format = "value";
  std::vector<std::string> files;
  bool repartitions = false;
  SchemaArgs schemas;
};

struct ProduceStats {
  int64_t sent = 0;
  int64_t written = 0;
  int64_t bytes = 0;
  int64_t failed = 0;
  std::optional<client::Error> first_error;
  size_t failed_number = 0;                // the line or file of `first_error`
  std::map<int32_t, size_t> last_numbers;  // by partition, the last one that was written

  void record_failure(size_t number, const client::Error& error) {
    if (failed++ > 0) return;
    first_error = error;
    failed_number = number;
  }
};

std::string name_of_input(const ProduceOptions& options, size_t number) {
  return options.files.empty() ? fmt::format("line {}", number) : options.files[number - 1];
}

// Partitions are written side by side, so others may have got further than the failure.
client::Error explain_failure(const ProduceOptions& options, const ProduceStats& stats) {
  client::Error error = *stats.first_error;
  error.message = fmt::format("{}: {}", name_of_input(options, stats.failed_number), error.message);
  if (stats.written == 0) return error;
  std::vector<std::string> ends;
  for (const auto& [partition, number] : stats.last_numbers)
    ends.push_back(fmt::format("partition {} up to {}", partition, name_of_input(options, number)));
  error.advice = fmt::format("Written: {}{}{}", fmt::join(ends, ", "), error.advice.empty() ? "" : ". ", error.advice);
  return error;
}

using RecordHeaders = decltype(client::OutgoingRecord::headers);

result<client::OutgoingRecord, std::string> parse_line(const ProduceOptions& options, const LineEncoder& encoder,
                                                       std::string_view line) {
  if (options.format == "json") return parse_saved_record(line, encoder);
  const auto is_null = [&options](std::string_view text) {
    return options.has_null_marker && text == options.null_marker;
  };
  client::OutgoingRecord record;
  std::optional<std::string_view> key;
  if (!options.key.empty()) key = options.key;
  // As in kcat, a line without the separator is a value without a key of its own.
  if (const size_t separator =
          options.key_separator.empty() ? std::string_view::npos : encoder.find_separator(line, options.key_separator);
      separator != std::string_view::npos) {
    key = is_null(line.substr(0, separator)) ? std::nullopt : std::optional(line.substr(0, separator));
    line.remove_prefix(separator + options.key_separator.size());
  }
  if (key) {
    MOLDAU_TRY(record.key, encoder.encode(serde::Side::key, *key));
  }
  if (!is_null(line)) {
    MOLDAU_TRY(record.value, encoder.encode(serde::Side::value, line));
  }
  return record;
}

result<std::string, std::string> read_record_file(const std::string& path) {
  constexpr size_t max_bytes = 1 << 30;
  std::ifstream file(path == "-" ? "/dev/stdin" : path, std::ios::binary);
  std::string content;
  for (std::string chunk(1 << 16, 0); file && content.size() <= max_bytes;)
    content.append(chunk, 0, static_cast<size_t>(file.read(chunk.data(), std::ssize(chunk)).gcount()));
  if (content.size() > max_bytes) return fail(std::string("it is larger than 1 GiB"));
  if (!file.eof() || file.bad()) return fail(fmt::format("cannot read it: {}", std::strerror(errno)));
  return content;
}

// A mistyped name must not pass unnoticed.
task<client::client_result<client::TopicPtr>> find_or_create_topic(const Context& context,
                                                                   const ProduceOptions& options,
                                                                   client::Cluster& cluster) {
  const auto existing = co_await cluster.topic(options.topic, false, false);
  const bool is_missing = !existing && existing.error().code == protocol::ErrorCode::unknown_topic_or_partition;
  if (!existing && (!is_missing || options.no_create)) co_return existing;
  MOLDAU_CO_TRY(auto topic, co_await cluster.topic(options.topic, !options.no_create));
  if (is_missing)
    warn(context, fmt::format("topic {} did not exist, and was created with {}; --no-create prevents that",
                              options.topic, pluralize(topic->partitions.size(), "partition")));
  co_return topic;
}

void print_produce_summary(const Context& context, const ProduceOptions& options, const ProduceStats& stats,
                           double seconds) {
  if (context.is_json) {
    print_json(boost::json::object{{"topic", options.topic},
                                   {"written", stats.written},
                                   {"failed", stats.failed},
                                   {"bytes", stats.bytes},
                                   {"seconds", seconds}});
  } else if (is_error_terminal() || stats.failed > 0) {
    fmt::print(stderr, "Wrote {} record{} ({}) to {} in {}.\n", format_count(stats.written),
               stats.written == 1 ? "" : "s", format_size(static_cast<uint64_t>(stats.bytes)), options.topic,
               format_duration(static_cast<int64_t>(seconds * 1000)));
  }
}

// Warns if a scheduled-delivery header would have no effect on this topic. Skips the check if the user is not
// authorized to describe the topic's configs.
task<void> warn_about_ignored_header(const Context& context, const std::string& topic,
                                     std::vector<std::pair<std::string, std::string>> headers,
                                     client::Cluster& cluster) {
  std::erase_if(headers, [](const auto& header) { return !doctor::is_delivery_header(header.first); });
  if (headers.empty()) co_return;
  const auto configs = co_await client::describe_topic_configs(cluster, {topic}, doctor::schedule_config_names());
  if (!configs || !configs->contains(topic)) co_return;
  const doctor::ScheduleSettings settings = doctor::schedule_settings(configs->at(topic));
  for (const auto& [name, value] : headers)
    if (const auto advice = doctor::advice_if_ignored(name, topic, settings))
      co_return warn(context, fmt::format("topic {} ignores the header {}. {}", topic, name, *advice));
}

task<void> warn_about_replaced_timestamps(const Context& context, const std::string& topic, client::Cluster& cluster) {
  const std::vector<std::string> names{"message.timestamp.type"};
  const auto configs = co_await client::describe_topic_configs(cluster, {topic}, names);
  if (configs && configs->contains(topic) && configs->at(topic).contains(names[0]) &&
      configs->at(topic).at(names[0]).value == "LogAppendTime")
    warn(context,
         fmt::format("topic {} replaces the saved timestamps, because its {} is LogAppendTime", topic, names[0]));
}

task<ExitCode> produce(const Context& context, const ProduceOptions& options, client::ProducerOptions producer_options,
                       std::vector<std::pair<std::string, std::string>> headers, client::Cluster& cluster,
                       StopRequest& stop) {
  const auto encoder = LineEncoder::make(context, options.schemas, options.topic);
  if (!encoder) co_return fail_with(context, encoder.error());
  RecordHeaders added_headers;
  for (const auto& [name, text] : headers) {
    auto value = encoder->encode_header(name, text);
    if (!value) co_return fail_with(context, {.kind = client::Error::Kind::invalid, .message = value.error()});
    added_headers.emplace_back(name, *std::move(value));
  }
  for (const std::string& path : options.files)
    if (path != "-" && ::access(path.c_str(), R_OK) != 0)
      co_return fail_with(context, {.kind = client::Error::Kind::server,
                                    .message = fmt::format("{}: cannot read it: {}", path, std::strerror(errno)),
                                    .advice = "Nothing was sent"});
  // Report a missing topic before the user types the first line.
  const auto topic = co_await find_or_create_topic(context, options, cluster);
  if (!topic) co_return co_await fail_for_topic(context, cluster, options.topic, topic.error());
  co_await warn_about_ignored_header(context, options.topic, headers, cluster);
  if (options.format == "json") co_await warn_about_replaced_timestamps(context, options.topic, cluster);
  if (options.files.empty() && ::isatty(STDIN_FILENO) == 1 && is_error_terminal())
    fmt::print(stderr, "Producing to {}. Type one record per line; Ctrl-D ends the input.\n", options.topic);

  client::Producer producer(cluster, producer_options);
  std::optional<LineSource> lines;
  if (options.files.empty()) lines.emplace(STDIN_FILENO, stop);
  ProduceStats stats;
  Progress progress(!context.is_json && ::isatty(STDIN_FILENO) != 1);
  runtime::Shard& shard = runtime::Shard::current();
  double next_send_us = static_cast<double>(shard.now_us());
  std::string input_error;
  bool has_warned_of_partition = false;
  for (size_t number = 1; !stats.first_error && !stop.is_requested; ++number) {
    result<std::string, std::string> line;
    if (lines) {
      std::optional<std::string> next = co_await lines->next();
      if (!next) break;
      line = *std::move(next);
    } else {
      if (number > options.files.size()) break;
      line = read_record_file(options.files[number - 1]);
    }
    if (options.format == "json" && trimmed(*line).empty()) continue;
    auto parsed = line ? parse_line(options, *encoder, *line) : fail(line.error());
    if (!parsed) {
      input_error = fmt::format("{}: {}", name_of_input(options, number), parsed.error());
      break;
    }
    if (options.rate > 0) {
      const auto now_us = static_cast<double>(shard.now_us());
      if (next_send_us > now_us + 1000)
        co_await runtime::sleep_ms(static_cast<int64_t>((next_send_us - now_us) / 1000));
      next_send_us = std::max(next_send_us, now_us - 1e6) + 1e6 / options.rate;
    }
    client::OutgoingRecord& record = *parsed;
    record.topic = options.topic;
    record.headers.insert(record.headers.end(), added_headers.begin(), added_headers.end());
    const bool lacks_partition = record.partition.value_or(0) >= std::ssize((*topic)->partitions);
    if (lacks_partition && options.partition < 0 && !options.repartitions &&
        !std::exchange(has_warned_of_partition, true))
      warn(context, fmt::format("topic {} has no partition {}; records of missing partitions are placed by their keys",
                                options.topic, *record.partition));
    if (lacks_partition || options.repartitions) record.partition.reset();
    if (options.partition >= 0) record.partition = options.partition;
    const auto size = static_cast<int64_t>(options.format == "json" ? (record.key ? record.key->size() : 0) +
                                                                          (record.value ? record.value->size() : 0)
                                                                    : line->size());
    const auto queued = co_await producer.send(std::move(record), [&stats, size, number](const auto& outcome) {
      if (!outcome) return stats.record_failure(number, outcome.error());
      ++stats.written;
      stats.bytes += size;
      size_t& last_number = stats.last_numbers[outcome->partition];
      last_number = std::max(last_number, number);
    });
    if (!queued) {
      stats.record_failure(number, queued.error());
      break;
    }
    // When the input is a file, lines are available without suspending. Yield periodically; otherwise, no produce
    // responses would be processed.
    if (++stats.sent % 64 == 0) co_await runtime::yield();
    if (progress.is_due())
      progress.show(fmt::format(
          "{} records, {}, {}/s", format_count(stats.written), format_size(static_cast<uint64_t>(stats.bytes)),
          format_count(static_cast<int64_t>(static_cast<double>(stats.written) / progress.elapsed_seconds()))));
  }
  co_await producer.close();
  progress.clear();
  print_produce_summary(context, options, stats, progress.elapsed_seconds());
  if (stats.first_error) co_return fail_with(context, explain_failure(options, stats));
  if (!input_error.empty())
    co_return fail_with(
        context, {.kind = client::Error::Kind::server,
                  .message = input_error,
                  .advice = stats.written == 0 ? "Nothing was sent"
                                               : fmt::format("The {} before it {} written; continue from this one",
                                                             pluralize(static_cast<size_t>(stats.written), "record"),
                                                             stats.written == 1 ? "was" : "were")});
  co_return stop.is_requested ? ExitCode::interrupted : ExitCode::ok;
}

// Empty unless an option would have no effect.
std::string_view find_input_conflict(const ProduceOptions& options) {
  const bool splits_lines = !options.key_separator.empty() || options.has_null_marker;
  if (options.format != "value" && options.format != "json") return "--format must be value or json";
  if (options.format == "json" && (splits_lines || !options.key.empty() || !options.files.empty()))
    return "--format json reads whole records from standard input, so it takes no --key, --key-separator, --null or "
           "--file";
  if (!options.files.empty() && splits_lines) return "a --file is one value, so it takes no --key-separator or --null";
  if (options.repartitions && (options.format != "json" || options.partition >= 0))
    return "--repartition needs --format json, and no --partition";
  if (options.format == "json") return "";
  const serde::SchemaChoice& key = options.schemas.key;
  if ((!key.schema.empty() || !key.type.empty()) && options.key.empty() && options.key_separator.empty())
    return "--key-schema and --key-type need keys, from --key or --key-separator";
  const auto name_in = [](std::string_view text) { return text.substr(0, text.find('=')); };
  for (const std::string& type : options.schemas.header_types)
    if (std::ranges::find(options.headers, name_in(type), name_in) == options.headers.end())
      return "--header-type needs a --header of that name";
  return "";
}

// Builds the producer options. Prints an error and returns nullopt if an option is invalid.
std::optional<client::ProducerOptions> producer_options_of(const Context& context, const ProduceOptions& options) {
  client::ProducerOptions producer;
  if (options.acks == "all" || options.acks == "-1")
    producer.acks = -1;
  else if (options.acks == "1" || options.acks == "0")
    producer.acks = static_cast<int16_t>(options.acks.front() - '0');
  else {
    print_error(context, fmt::format("invalid acks '{}'", options.acks), "Use --acks all, 1 or 0");
    return std::nullopt;
  }
  const auto codec = protocol::parse_codec(options.codec);
  if (!codec) {
    print_error(context, fmt::format("unknown codec '{}'", options.codec),
                "Use --codec none, gzip, snappy, lz4 or zstd");
    return std::nullopt;
  }
  producer.codec = *codec;
  producer.idempotent = producer.acks == -1 && !options.disable_idempotence;
  producer.batch_max_bytes = static_cast<size_t>(options.batch_bytes);
  producer.linger_ms = options.linger_ms;
  // An invalid --timeout is reported later, by cluster_options().
  producer.delivery_timeout_ms = parse_duration_ms(context.timeout).value_or(producer.delivery_timeout_ms);
  producer.allow_auto_create = !options.no_create;
  producer.stops_at_failure = true;
  return producer;
}

}  // namespace

void add_produce(Command app, Context& context) {
  auto options = std::make_shared<ProduceOptions>();
  Command command = app.add_command("produce", "Write each line of standard input as a record");
  command.add_option("topic", options->topic, "The topic").required();
  command.add_option("-f,--format", options->format, "value, or json for the records that consume -f json has saved")
      .show_default();
  command.add_option("--file FILE", options->files,
                     "Write this file as one record instead; - is all of standard input; may be repeated");
  command.add_flag("--repartition", options->repartitions,
                   "Place saved records by their keys, not in the partitions that they came from");
  command.add_option("-k,--key", options->key, "The key of the records that get none from --key-separator")
      .may_be_empty();
  command.add_option("-K,--key-separator SEPARATOR", options->key_separator,
                     "Separator between the key and the value in each line");
  const Argument null_marker =
      command.add_option("--null MARKER", options->null_marker, "Send null for keys and values equal to this string")
          .may_be_empty();
  command.add_option("-H,--header NAME=VALUE", options->headers,
                     "Add the header name=value to each record; may be repeated");
  command
      .add_option("-p,--partition", options->partition,
                  "Write to this partition only (default: chosen by the key, as Java clients do)")
      .non_negative();
  command
      .add_option("-a,--acks all|1|0", options->acks,
                  "Acknowledgments to wait for: all (in-sync replicas), 1 (the leader) or 0 (none)")
      .show_default();
  command.add_flag("--no-idempotence", options->disable_idempotence,
                   "Disable idempotence, so that retries may write duplicates (implied by --acks 1 and 0)");
  command.add_option("-z,--codec", options->codec, "Compression: none, gzip, snappy, lz4 or zstd").show_default();
  command.add_option("--rate N", options->rate, "Maximum number of records per second").positive();
  command.add_option("--batch-bytes BYTES", options->batch_bytes, "Maximum size of a batch before compression")
      .between(1, 1 << 30)
      .show_default();
  command.add_option("--linger-ms MS", options->linger_ms, "How long a batch waits for more records, in milliseconds")
      .between(0, 60'000)
      .show_default();
  command.add_flag("--no-create", options->no_create,
                   "Fail if the topic does not exist, even if the broker would create it");
  add_schema_sources(command, options->schemas);
  add_schema_choices(command, options->schemas, "latest, an id, SUBJECT[:VERSION] or a file; the input is JSON");
  command.set_handler([options, null_marker, &context] {
    options->has_null_marker = null_marker.is_given();
    if (const std::string_view conflict = find_input_conflict(*options); !conflict.empty()) {
      print_error(context, conflict, "See moldau produce --help");
      return ExitCode::usage;
    }
    const auto producer = producer_options_of(context, *options);
    if (!producer) return ExitCode::usage;
    std::vector<std::pair<std::string, std::string>> headers;
    for (const std::string& header : options->headers) {
      auto parsed = parse_key_value(header);
      if (!parsed) {
        print_error(context, fmt::format("invalid header '{}'", header), "Use --header name=value");
        return ExitCode::usage;
      }
      headers.push_back(std::move(*parsed));
    }
    return run_until_stopped(context, [&](client::Cluster& cluster, StopRequest& stop) {
      return produce(context, *options, *producer, headers, cluster, stop);
    });
  });
}

}  // namespace moldau::cli
