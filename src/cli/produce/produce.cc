#include <fmt/format.h>
#include <unistd.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/key_value.h"
#include "cli/produce/line_encoder.h"
#include "cli/produce/line_source.h"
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
  SchemaArgs schemas;
};

struct ProduceStats {
  int64_t sent = 0;
  int64_t written = 0;
  int64_t bytes = 0;
  int64_t failed = 0;
  std::optional<client::Error> first_error;
};

std::optional<Bytes> bytes_or_null(const ProduceOptions& options, std::string_view text) {
  if (options.has_null_marker && text == options.null_marker) return std::nullopt;
  return to_bytes(text);
}

client::OutgoingRecord record_of(const ProduceOptions& options, const LineEncoder& encoder,
                                 const std::vector<std::pair<std::string, std::string>>& headers,
                                 std::string_view line) {
  client::OutgoingRecord record{.topic = options.topic};
  if (options.partition >= 0) record.partition = options.partition;
  if (!options.key.empty()) record.key = to_bytes(options.key);
  if (!options.key_separator.empty()) {
    // As in kcat, a line without the separator is a value without a key of its own.
    if (const size_t separator = encoder.find_separator(line, options.key_separator);
        separator != std::string_view::npos) {
      record.key = bytes_or_null(options, line.substr(0, separator));
      line.remove_prefix(separator + options.key_separator.size());
    }
  }
  record.value = bytes_or_null(options, line);
  for (const auto& [name, value] : headers) record.headers.emplace_back(name, to_bytes(value));
  return record;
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

task<ExitCode> produce(const Context& context, const ProduceOptions& options, client::ProducerOptions producer_options,
                       std::vector<std::pair<std::string, std::string>> headers, client::Cluster& cluster,
                       StopRequest& stop) {
  const auto encoder = LineEncoder::make(context, options.schemas, options.topic);
  if (!encoder) co_return fail_with(context, encoder.error());
  // Report a missing topic before the user types the first line.
  const auto topic = co_await cluster.topic(options.topic, producer_options.allow_auto_create);
  if (!topic) co_return co_await fail_for_topic(context, cluster, options.topic, topic.error());
  co_await warn_about_ignored_header(context, options.topic, headers, cluster);
  if (::isatty(STDIN_FILENO) == 1 && is_error_terminal())
    fmt::print(stderr, "Producing to {}. Type one record per line; Ctrl-D ends the input.\n", options.topic);

  client::Producer producer(cluster, producer_options);
  LineSource lines(STDIN_FILENO, stop);
  ProduceStats stats;
  Progress progress(!context.is_json && ::isatty(STDIN_FILENO) != 1);
  runtime::Shard& shard = runtime::Shard::current();
  double next_send_us = static_cast<double>(shard.now_us());
  client::client_result<> encoded;
  while (!stats.first_error) {
    const std::optional<std::string> line = co_await lines.next();
    if (!line) break;
    if (options.rate > 0) {
      const auto now_us = static_cast<double>(shard.now_us());
      if (next_send_us > now_us + 1000)
        co_await runtime::sleep_ms(static_cast<int64_t>((next_send_us - now_us) / 1000));
      next_send_us = std::max(next_send_us, now_us - 1e6) + 1e6 / options.rate;
    }
    client::OutgoingRecord record = record_of(options, *encoder, headers, *line);
    encoded = encoder->encode(record, stats.sent + 1);
    if (!encoded) break;
    const auto size = static_cast<int64_t>(line->size());
    const auto queued = co_await producer.send(std::move(record), [&stats, size](const auto& outcome) {
      if (outcome) {
        ++stats.written;
        stats.bytes += size;
      } else {
        ++stats.failed;
        if (!stats.first_error) stats.first_error = outcome.error();
      }
    });
    if (!queued) {
      ++stats.failed;
      if (!stats.first_error) stats.first_error = queued.error();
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
  if (stats.first_error) co_return fail_with(context, *stats.first_error);
  if (!encoded) co_return fail_with(context, encoded.error());
  co_return stop.is_requested ? ExitCode::interrupted : ExitCode::ok;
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
  return producer;
}

}  // namespace

void add_produce(Command app, Context& context) {
  auto options = std::make_shared<ProduceOptions>();
  Command command = app.add_command("produce", "Write each line of standard input as a record");
  command.add_option("topic", options->topic, "The topic").required();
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
