#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <memory>

#include "base/base64.h"
#include "cli/commands.h"
#include "cli/context.h"
#include "cli/log/check.h"
#include "cli/log/files.h"
#include "cli/units.h"
#include "protocol/legacy_batch.h"
#include "protocol/record_batch.h"
#include "storage/producers/producer_snapshot.h"
#include "storage/segment/offset_index.h"
#include "storage/segment/time_index.h"
#include "storage/segment/transaction_index.h"
#include "tooling/internal_records.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

struct LogDumpOptions {
  std::vector<std::string> paths;
  bool with_records = false;
  std::string decoder = "auto";
  int64_t from_offset = 0;
  int64_t limit = -1;  // maximum batches or entries per file; -1 for no limit
};

// Prints each line as text or JSON, and tracks whether any corruption was found.
class DumpPrinter {
 public:
  explicit DumpPrinter(const Context& context) : is_json_(context.is_json) {}
  void begin_file(const std::string& path) {
    path_ = path;
    if (!is_json_) print(fmt::format("{}\n", path));
  }
  // Prints `json` in JSON mode and `text` otherwise. Both must describe the same entry.
  void print_entry(const std::string& text, boost::json::object json) {
    if (!is_json_) return print("  " + text + "\n");
    json["file"] = path_;
    print_json(json);
  }
  void report_corruption(uint64_t position, const std::string& reason) {
    has_corruption_ = true;
    print_entry(fmt::format("@{}: CORRUPT: {}", position, reason), {{"position", position}, {"damage", reason}});
  }
  [[nodiscard]] bool has_corruption() const { return has_corruption_; }

 private:
  bool is_json_;
  bool has_corruption_ = false;
  std::string path_;
};

std::string display_bytes(const std::optional<ByteView>& bytes) {
  if (!bytes) return "null";
  return is_utf8(as_text(*bytes)) ? printable(as_text(*bytes)) : "0x" + to_hex(*bytes);
}

// Sets json[name] to the text or null, or json[name + "_base64"] if the bytes are not UTF-8.
void put_bytes(boost::json::object& json, std::string_view name, const std::optional<ByteView>& bytes) {
  if (!bytes)
    json[name] = nullptr;
  else if (is_utf8(as_text(*bytes)))
    json[name] = as_text(*bytes);
  else
    json[std::string(name) + "_base64"] = to_base64(*bytes);
}

void dump_record(DumpPrinter& printer, tooling::RecordDecoder decoder, const protocol::RecordBatchHeader& batch,
                 const protocol::Record& record) {
  boost::json::object json{{"offset", record.offset.value()}, {"timestamp", record.timestamp_ms}};
  std::string text = fmt::format("    {} {}", record.offset.value(), format_timestamp(record.timestamp_ms));
  const boost::json::object decoded = batch.is_control()
                                          ? tooling::decode_control_record_to_json(record.key, record.value)
                                          : tooling::decode_record_to_json(decoder, record.key, record.value);
  if (!decoded.empty()) {
    text += " " + boost::json::serialize(decoded);
    json["decoded"] = decoded;
  } else {
    text += fmt::format(" key: {} value: {}", display_bytes(record.key), display_bytes(record.value));
    put_bytes(json, "key", record.key);
    put_bytes(json, "value", record.value);
  }
  boost::json::array headers;
  for (const auto& header : record.headers) {
    text += fmt::format(" {}: {}", printable(header.key), display_bytes(header.value));
    boost::json::object entry{{"name", header.key}};
    put_bytes(entry, "value", header.value);
    headers.push_back(std::move(entry));
  }
  if (!headers.empty()) json["headers"] = std::move(headers);
  printer.print_entry(text, std::move(json));
}

void dump_batch(DumpPrinter& printer, const LogDumpOptions& options, tooling::RecordDecoder decoder, uint64_t position,
                ByteView bytes) {
  const protocol::RecordBatchHeader header = protocol::read_batch_header(bytes);
  const auto codec = header.codec();
  const std::string codec_text =
      codec ? std::string(protocol::codec_name(*codec)) : fmt::format("codec {}", header.attributes & 7);
  std::string text =
      fmt::format("@{} offsets {}..{} {} record{} {} {} {} epoch {}", position, header.base_offset.value(),
                  header.last_offset().value(), header.count, header.count == 1 ? "" : "s", format_size(bytes.size()),
                  codec_text, format_timestamp(header.max_timestamp_ms), header.leader_epoch.value());
  boost::json::object json{
      {"position", position},
      {"size", bytes.size()},
      {"base_offset", header.base_offset.value()},
      {"last_offset", header.last_offset().value()},
      {"count", header.count},
      {"magic", header.magic},
      {"crc", header.crc},
      {"codec", codec_text},
      {"leader_epoch", header.leader_epoch.value()},
      {"base_timestamp", header.base_timestamp_ms},
      {"max_timestamp", header.max_timestamp_ms},
      {"timestamp_type",
       header.timestamp_type() == protocol::TimestampType::log_append_time ? "log_append_time" : "create_time"},
      {"producer_id", header.producer_id.value()},
      {"producer_epoch", header.producer_epoch.value()},
      {"base_sequence", header.base_sequence},
      {"transactional", header.is_transactional()},
      {"control", header.is_control()}};
  if (header.has_producer_id())
    text += fmt::format(" producer {}:{} sequence {}..{}", header.producer_id.value(), header.producer_epoch.value(),
                        header.base_sequence, header.last_sequence());
  if (header.is_transactional()) text += " transactional";
  if (header.is_control()) text += " control";
  if (header.timestamp_type() == protocol::TimestampType::log_append_time) text += " log-append-time";
  if (const auto horizon = header.delete_horizon_ms()) {
    text += " delete-horizon " + format_timestamp(*horizon);
    json["delete_horizon"] = *horizon;
  }
  printer.print_entry(text, std::move(json));
  if (!protocol::is_batch_crc_valid(bytes)) {
    printer.report_corruption(
        position, fmt::format("CRC mismatch: stored {:08x}, computed {:08x}", header.crc, protocol::batch_crc(bytes)));
    return;
  }
  if (!options.with_records) return;
  protocol::RecordIterator records(bytes, 1U << 30);
  while (true) {
    const auto record = records.next();
    if (!record) return printer.report_corruption(position, record.error().message);
    if (*record == nullptr) return;
    if ((*record)->offset.value() >= options.from_offset) dump_record(printer, decoder, header, **record);
  }
}

void dump_legacy(DumpPrinter& printer, const LogDumpOptions& options, uint64_t position, ByteView bytes) {
  const auto batch = protocol::read_legacy_batch(bytes, 1U << 30);
  if (!batch) return printer.report_corruption(position, batch.error().message);
  printer.print_entry(fmt::format("@{} magic {} {} records {} {}", position, batch->magic, batch->records.size(),
                                  format_size(bytes.size()), protocol::codec_name(batch->codec)),
                      {{"position", position},
                       {"size", bytes.size()},
                       {"magic", batch->magic},
                       {"count", batch->records.size()},
                       {"codec", protocol::codec_name(batch->codec)},
                       {"max_timestamp", batch->max_timestamp_ms}});
  if (!batch->is_crc_valid) printer.report_corruption(position, "CRC mismatch");
  for (const auto& record : batch->records) {
    if (!options.with_records || record.offset.value() < options.from_offset) continue;
    boost::json::object json{{"offset", record.offset.value()}, {"timestamp", record.timestamp_ms}};
    put_bytes(json, "key", record.key);
    put_bytes(json, "value", record.value);
    printer.print_entry(
        fmt::format("    {} {} key: {} value: {}", record.offset.value(), format_timestamp(record.timestamp_ms),
                    display_bytes(record.key), display_bytes(record.value)),
        std::move(json));
  }
  if (batch->records_error) printer.report_corruption(position, batch->records_error->message);
}

void dump_segment(DumpPrinter& printer, const LogDumpOptions& options, tooling::RecordDecoder decoder, ByteView bytes) {
  protocol::BatchCursor cursor(bytes);
  for (int64_t shown_count = 0; options.limit < 0 || shown_count < options.limit;) {
    const uint64_t position = cursor.position();
    const auto next = cursor.next();
    if (!next)
      return printer.report_corruption(position, describe_framing_error(bytes.subspan(position), next.error()));
    if (!*next) {
      if (position < bytes.size())
        printer.report_corruption(position,
                                  fmt::format("the last {} bytes are an incomplete batch", bytes.size() - position));
      return;
    }
    const ByteView batch = (*next)->bytes;
    const bool is_legacy = (*next)->magic < 2;
    if (!is_legacy && protocol::read_batch_header(batch).last_offset().value() < options.from_offset) continue;
    ++shown_count;
    if (is_legacy)
      dump_legacy(printer, options, position, batch);
    else
      dump_batch(printer, options, decoder, position, batch);
  }
}

bool is_zero_padding(ByteView bytes) {
  return std::ranges::all_of(bytes, [](std::byte b) { return b == std::byte{0}; });
}

// Dumps entries of a fixed size. An active segment's index ends in preallocated zeros, which are not entries.
template <class DumpEntry>
void dump_entries(DumpPrinter& printer, const LogDumpOptions& options, ByteView bytes, size_t entry_bytes,
                  bool may_end_in_zeros, DumpEntry dump_entry) {
  int64_t shown_count = 0;
  for (size_t position = 0;
       position + entry_bytes <= bytes.size() && (options.limit < 0 || shown_count < options.limit);
       position += entry_bytes, ++shown_count) {
    if (may_end_in_zeros && is_zero_padding(bytes.subspan(position))) {
      printer.print_entry(fmt::format("@{}: {} bytes preallocated", position, bytes.size() - position),
                          {{"position", position}, {"set_aside", bytes.size() - position}});
      return;
    }
    dump_entry(position, bytes.data() + position);
  }
  if (bytes.size() % entry_bytes != 0)
    printer.report_corruption(bytes.size() - bytes.size() % entry_bytes, "the last entry is incomplete");
}

void dump_indexes(DumpPrinter& printer, const LogDumpOptions& options, const LogFile& file, ByteView bytes) {
  if (file.kind == LogFile::Kind::offset_index) {
    return dump_entries(printer, options, bytes, storage::OffsetIndex::entry_size, true,
                        [&](size_t, const std::byte* entry) {
                          const int64_t offset = file.base_offset + load_be<int32_t>(entry);
                          const auto position = load_be<int32_t>(entry + 4);
                          printer.print_entry(fmt::format("offset {} at {}", offset, position),
                                              {{"offset", offset}, {"position", position}});
                        });
  }
  if (file.kind == LogFile::Kind::time_index) {
    return dump_entries(printer, options, bytes, storage::TimeIndex::entry_size, true,
                        [&](size_t, const std::byte* entry) {
                          const auto timestamp = load_be<int64_t>(entry);
                          const int64_t offset = file.base_offset + load_be<int32_t>(entry + 8);
                          printer.print_entry(fmt::format("{} offset {}", format_timestamp(timestamp), offset),
                                              {{"timestamp", timestamp}, {"offset", offset}});
                        });
  }
  dump_entries(
      printer, options, bytes, storage::TransactionIndex::entry_size, false, [&](size_t, const std::byte* entry) {
        const storage::AbortedTransaction aborted = storage::TransactionIndex::decode(entry);
        printer.print_entry(
            fmt::format("producer {} aborted {}..{} last stable offset {}", aborted.producer_id.value(),
                        aborted.first_offset.value(), aborted.last_offset.value(), aborted.last_stable_offset.value()),
            {{"producer_id", aborted.producer_id.value()},
             {"first_offset", aborted.first_offset.value()},
             {"last_offset", aborted.last_offset.value()},
             {"last_stable_offset", aborted.last_stable_offset.value()}});
      });
}

void dump_producers(DumpPrinter& printer, const LogDumpOptions& options, ByteView bytes) {
  const auto producers = storage::decode_snapshot(bytes);
  if (!producers) return printer.report_corruption(0, producers.error());
  int64_t shown_count = 0;
  for (const auto& [id, entry] : *producers) {
    if (options.limit >= 0 && shown_count++ >= options.limit) return;
    const int64_t last_offset = entry.last_data_offset().value();
    const int64_t current_txn_first_offset = entry.transaction_first_offset.value();
    printer.print_entry(
        fmt::format(
            "producer {}:{} last sequence {} offsets {}..{} {}{}", id.value(), entry.epoch.value(),
            entry.last_sequence(), last_offset - entry.last_offset_delta(), last_offset,
            format_timestamp(entry.last_timestamp_ms),
            current_txn_first_offset >= 0 ? fmt::format(" open transaction from {}", current_txn_first_offset) : ""),
        {{"producer_id", id.value()},
         {"producer_epoch", entry.epoch.value()},
         {"last_sequence", entry.last_sequence()},
         {"last_offset", last_offset},
         {"offset_delta", entry.last_offset_delta()},
         {"timestamp", entry.last_timestamp_ms},
         {"coordinator_epoch", entry.coordinator_epoch},
         {"current_transaction_first_offset", current_txn_first_offset}});
  }
}

void dump_text(DumpPrinter& printer, ByteView bytes) {
  std::string_view text = as_text(bytes);
  while (!text.empty()) {
    const size_t end = text.find('\n');
    const std::string line(text.substr(0, end));
    printer.print_entry(printable(line), {{"line", line}});
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  }
}

ExitCode dump_all(const Context& context, const LogDumpOptions& options) {
  DumpPrinter printer(context);
  for (const std::string& path : options.paths) {
    const auto files = find_log_files(path);
    if (!files) {
      print_error(context, files.error(),
                  "Specify a segment, an index, a snapshot, a partition directory or a log directory");
      return ExitCode::usage;
    }
    for (const LogFile& file : *files) {
      const auto mapped = MappedFile::open(file.path);
      if (!mapped) {
        print_error(context, mapped.error(), "Check the file's type and permissions");
        return ExitCode::failed;
      }
      printer.begin_file(file.path);
      tooling::RecordDecoder decoder = tooling::decoder_for(file.topic);
      if (options.decoder == "metadata") decoder = tooling::RecordDecoder::metadata;
      if (options.decoder == "groups") decoder = tooling::RecordDecoder::groups;
      if (options.decoder == "transactions") decoder = tooling::RecordDecoder::transactions;
      if (options.decoder == "shares") decoder = tooling::RecordDecoder::shares;
      if (options.decoder == "remote") decoder = tooling::RecordDecoder::remote;
      if (options.decoder == "none") decoder = tooling::RecordDecoder::none;
      switch (file.kind) {
        case LogFile::Kind::segment:
          dump_segment(printer, options, decoder, mapped->bytes());
          break;
        case LogFile::Kind::producer_snapshot:
          dump_producers(printer, options, mapped->bytes());
          break;
        case LogFile::Kind::text:
          dump_text(printer, mapped->bytes());
          break;
        default:
          dump_indexes(printer, options, file, mapped->bytes());
      }
      if (std::ferror(stdout) != 0) return ExitCode::ok;  // the reader closed the pipe
    }
  }
  return printer.has_corruption() ? ExitCode::corrupt : ExitCode::ok;
}

}  // namespace

void add_log_dump(Command log, Context& context) {
  auto options = std::make_shared<LogDumpOptions>();
  Command command = log.add_command("dump", "Print the content of segments, indexes, snapshots and checkpoints");
  command.add_option("path", options->paths, "Files, partition directories or log directories").required();
  command.add_flag("-r,--records", options->with_records, "Print the records of each batch as well");
  command
      .add_option("--decode KIND", options->decoder,
                  "Decode records of Kafka's internal topics: metadata, groups, transactions, shares, remote or none; "
                  "auto chooses by the topic's name")
      .one_of({"auto", "metadata", "groups", "transactions", "shares", "remote", "none"})
      .show_default();
  command.add_option("--from-offset OFFSET", options->from_offset, "Skip everything before this offset").non_negative();
  command.add_option("-n,--limit", options->limit, "Print at most N batches or entries of each file").non_negative();
  command.set_handler([options, &context] { return dump_all(context, *options); });
}

}  // namespace moldau::cli
