// batches.jsonl: parses batch sequences and validates them as the leader does on append.
//
// A Produce request may only contain a single batch of magic 2, so append results are compared only for such batches.
// Where Kafka fails with UNKNOWN_SERVER_ERROR because of an unhandled exception, any error is accepted.
#include <fmt/format.h>

#include <algorithm>

#include "base/base64.h"
#include "check_vectors/json_lines.h"
#include "check_vectors/kinds.h"
#include "check_vectors/sha256.h"
#include "protocol/batch_validation.h"
#include "protocol/control_record.h"
#include "protocol/legacy_batch.h"
#include "protocol/record_batch.h"
#include "protocol/record_timestamp_iterator.h"

namespace moldau::vectors {

namespace json = boost::json;
using namespace moldau::protocol;

namespace {

// COMMIT, LEADER_CHANGE, ..., as Kafka's tools print them.
std::string_view control_record_name(ControlRecordType type) {
  switch (type) {
    case ControlRecordType::abort:
      return "ABORT";
    case ControlRecordType::commit:
      return "COMMIT";
    case ControlRecordType::leader_change:
      return "LEADER_CHANGE";
    case ControlRecordType::snapshot_header:
      return "SNAPSHOT_HEADER";
    case ControlRecordType::snapshot_footer:
      return "SNAPSHOT_FOOTER";
    case ControlRecordType::kraft_version:
      return "KRAFT_VERSION";
    case ControlRecordType::kraft_voters:
      return "KRAFT_VOTERS";
    case ControlRecordType::unknown:
      break;
  }
  return "UNKNOWN";
}

// Returns the offset of the first record with the batch's max timestamp, using the broker's timestamp lookup code.
result<std::optional<Offset>, BatchError> offset_of_max_timestamp(ByteView batch) {
  RecordTimestampIterator positions(batch);
  while (true) {
    MOLDAU_TRY(const std::optional<OffsetAndTimestamp> position, positions.next());
    if (!position) return std::nullopt;
    if (position->timestamp_ms == positions.header().max_timestamp_ms) return position->offset;
  }
}

constexpr LeaderEpoch leader_epoch{3};
constexpr size_t max_inline_value_bytes = 1024;

void put_bytes(json::object& out, std::string_view name, std::optional<ByteView> bytes) {
  if (bytes && bytes->size() > max_inline_value_bytes) {
    out[std::string(name) + "Size"] = bytes->size();
    out[std::string(name) + "Sha256"] = sha256_hex(*bytes);
  } else {
    out[name] = bytes ? json::value(json::string(to_base64(*bytes))) : json::value(nullptr);
  }
}

size_t utf8_length(unsigned char first) {
  return first < 0x80 ? 1 : first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : first >= 0xc2 ? 2 : 0;
}

// Replaces each invalid byte by U+FFFD, as Java does when it decodes UTF-8.
std::string java_string(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const size_t length = utf8_length(static_cast<unsigned char>(text.front()));
    const auto is_continuation = [](char c) { return (static_cast<unsigned char>(c) & 0xc0) == 0x80; };
    const bool is_complete =
        length > 0 && length <= text.size() && std::ranges::all_of(text.substr(1, length - 1), is_continuation);
    out += is_complete ? text.substr(0, length) : std::string_view("\xef\xbf\xbd");
    text.remove_prefix(is_complete ? length : 1);
  }
  return out;
}

json::object describe(const RecordBatchHeader& header, const Record& record) {
  json::object out;
  out["offset"] = record.offset.value();
  out["timestamp"] = record.timestamp_ms;
  if (record.offset_delta >= 0)
    out["sequence"] = header.base_sequence < 0 ? -1 : advance_sequence(header.base_sequence, record.offset_delta);
  out["sizeInBytes"] = record.size_bytes;
  put_bytes(out, "key", record.key);
  put_bytes(out, "value", record.value);
  json::array headers;
  for (const RecordHeader& record_header : record.headers) {
    json::object description{{"key", java_string(record_header.key)}};
    put_bytes(description, "value", record_header.value);
    headers.push_back(std::move(description));
  }
  out["headers"] = std::move(headers);
  if (header.is_control() && record.key) {
    if (const auto type = control_record_type(*record.key)) out["controlType"] = control_record_name(*type);
  }
  return out;
}

// The readable records of a batch.
struct ParsedBatchRecords {
  json::array records;
  bool is_complete = true;  // all records were parsed
};

ParsedBatchRecords read_records(ByteView batch) {
  ParsedBatchRecords parsed;
  RecordIterator records(batch);
  while (true) {
    const auto record = records.next();
    parsed.is_complete = record.has_value();
    if (!record || *record == nullptr) return parsed;
    parsed.records.push_back(describe(records.header(), **record));
  }
}

std::string compare_fields(const json::object& actual, const json::object& expected) {
  for (const auto& [name, value] : actual) {
    const json::value* expected_value = expected.if_contains(name);
    if (std::string mismatch = difference(value, expected_value == nullptr ? json::value(nullptr) : *expected_value);
        !mismatch.empty())
      return std::string(name) + mismatch;
  }
  return {};
}

std::string compare_records(const ParsedBatchRecords& actual, const json::object& expected) {
  if (actual.is_complete == expected.contains("recordsError"))
    return actual.is_complete ? "expected a record error, but all records were parsed" : "cannot parse a record";
  const json::array& expected_records = expected.at("records").as_array();
  if (expected_records.size() != actual.records.size())
    return fmt::format("got {} records, expected {}", actual.records.size(), expected_records.size());
  for (size_t i = 0; i < expected_records.size(); ++i) {
    json::object record = expected_records[i].as_object();
    record.erase("controlError");  // the control record key is too short, so controlType is absent too
    const json::object& actual_record = actual.records[i].as_object();
    if (!actual_record.contains("sequence")) record.erase("sequence");  // undefined for a negative offset delta
    if (std::string mismatch = difference(json::value(actual_record), json::value(record)); !mismatch.empty())
      return fmt::format("record {}: {}", i, mismatch);
  }
  return {};
}

std::string check_batch(ByteView batch, const json::object& expected) {
  const RecordBatchHeader header = read_batch_header(batch);
  const bool is_append_time = header.timestamp_type() == TimestampType::log_append_time;
  json::object actual{{"magic", header.magic},
                      {"baseOffset", header.base_offset.value()},
                      {"lastOffset", header.last_offset().value()},
                      {"nextOffset", header.next_offset().value()},
                      {"sizeInBytes", batch.size()},
                      {"crc", header.crc},
                      {"partitionLeaderEpoch", header.leader_epoch.value()},
                      {"timestampType", is_append_time ? "LogAppendTime" : "CreateTime"},
                      {"maxTimestamp", header.max_timestamp_ms},
                      {"baseTimestamp", header.base_timestamp_ms},
                      {"transactional", header.is_transactional()},
                      {"control", header.is_control()},
                      {"producerId", header.producer_id.value()},
                      {"producerEpoch", header.producer_epoch.value()},
                      {"baseSequence", header.base_sequence},
                      {"lastSequence", header.last_sequence()},
                      {"count", header.count},
                      {"valid", is_batch_crc_valid(batch)}};
  actual["deleteHorizonMs"] =
      header.delete_horizon_ms() ? json::value(*header.delete_horizon_ms()) : json::value(nullptr);
  if (const auto codec = header.codec()) actual["compression"] = codec_name(*codec);
  if (std::string mismatch = compare_fields(actual, expected); !mismatch.empty()) return mismatch;

  if (std::string mismatch = compare_records(read_records(batch), expected); !mismatch.empty()) return mismatch;
  if (expected.contains("offsetOfMaxTimestamp")) {
    const auto offset = offset_of_max_timestamp(batch);
    if (!offset) return expected.contains("recordsError") ? "" : "cannot find the offset of the max timestamp";
    const json::value actual_offset = *offset ? json::value((*offset)->value()) : json::value(nullptr);
    if (std::string mismatch = difference(actual_offset, expected.at("offsetOfMaxTimestamp")); !mismatch.empty())
      return "offsetOfMaxTimestamp" + mismatch;
  }
  return {};
}

std::string check_legacy_batch(const LegacyBatch& batch, ByteView bytes, const json::object& expected) {
  static constexpr std::string_view time_types[] = {"NoTimestampType", "CreateTime", "LogAppendTime"};
  json::object actual{{"magic", batch.magic},
                      {"sizeInBytes", bytes.size()},
                      {"crc", batch.crc},
                      {"timestampType", time_types[static_cast<int>(batch.timestamp_type) + 1]},
                      {"maxTimestamp", batch.max_timestamp_ms},
                      {"compression", codec_name(batch.codec)},
                      {"valid", batch.is_crc_valid}};
  if (!batch.records_error) {
    actual["baseOffset"] = batch.base_offset().value();
    actual["lastOffset"] = batch.last_offset.value();
  }
  if (std::string mismatch = compare_fields(actual, expected); !mismatch.empty()) return mismatch;
  ParsedBatchRecords parsed;
  parsed.is_complete = !batch.records_error;
  for (const LegacyRecord& record : batch.records) {
    json::object description{
        {"offset", record.offset.value()}, {"timestamp", record.timestamp_ms}, {"sizeInBytes", record.size_bytes}};
    put_bytes(description, "key", record.key);
    put_bytes(description, "value", record.value);
    parsed.records.push_back(std::move(description));
  }
  return compare_records(parsed, expected);
}

std::string check_reading(ByteView bytes, const json::object& line) {
  const json::array& expected = line.at("batches").as_array();
  BatchCursor cursor(bytes);
  for (size_t index = 0;; ++index) {
    const auto next = cursor.next();
    std::optional<LegacyBatch> legacy;
    bool is_rejected = !next.has_value();
    if (next && *next && (*next)->magic < 2) {
      auto parsed = read_legacy_batch((*next)->bytes);
      is_rejected = !parsed.has_value();
      if (parsed) legacy = std::move(*parsed);
    }
    if (is_rejected || !*next) {
      if (index < expected.size()) return fmt::format("got {} batches, expected {}", index, expected.size());
      if (is_rejected != line.contains("batchesError"))
        return is_rejected ? "next batch rejected" : "expected a batch error";
      return {};
    }
    if (index == expected.size()) return "more batches than expected";
    const json::object& expected_batch = expected[index].as_object();
    const std::string mismatch = legacy ? check_legacy_batch(*legacy, (*next)->bytes, expected_batch)
                                        : check_batch((*next)->bytes, expected_batch);
    if (!mismatch.empty()) return fmt::format("batch {}: {}", index, mismatch);
  }
}

std::string compare_rejection(const BatchRejection& actual, const json::object& expected) {
  const int64_t code = number_of(expected, "errorCode");
  if (code != -1 && static_cast<int64_t>(actual.code) != code)
    return fmt::format("got error {} ({}), expected {}", static_cast<int16_t>(actual.code), actual.message, code);
  if (const json::value* expected_errors = find(expected, "recordErrors")) {
    const json::array& errors = expected_errors->as_array();
    if (errors.size() != actual.record_errors.size())
      return fmt::format("unexpected number of record errors: {}", actual.record_errors.size());
    for (size_t i = 0; i < errors.size(); ++i)
      if (number_of(errors[i].as_object(), "batchIndex") != actual.record_errors[i].batch_index)
        return "record error index mismatch";
  }
  return {};
}

std::string compare_written(ByteView actual, const ValidatedBatch& validated, const Bytes& original,
                            const json::object& expected) {
  if (number_of(expected, "firstOffset") != validated.header.base_offset.value() ||
      number_of(expected, "lastOffset") != validated.header.last_offset().value())
    return "offset mismatch";
  if (number_of(expected, "maxTimestamp") != validated.header.max_timestamp_ms) return "max timestamp mismatch";
  if (number_of(expected, "writtenSize") != static_cast<int64_t>(actual.size())) return "size mismatch";
  if (expected.contains("written")) return difference(actual, hex_of(expected, "written"));
  if (original.size() > max_inline_value_bytes / 2) return {};  // the vector omits long batches
  return difference(actual, original);
}

std::string check_append(Bytes bytes, AppendOrigin origin, int64_t clock_ms, const json::object& expected) {
  const Bytes original = bytes;
  BatchCursor cursor(bytes);
  const auto next = cursor.next();
  if (!next || !*next || (*next)->magic != 2) return bool_of(expected, "ok") ? "not a magic 2 batch" : "";
  const MutableByteView batch = MutableByteView(bytes).first((*next)->bytes.size());
  const auto validated = validate_batch(batch, origin, ValidationSettings{}, Offset(0), leader_epoch, clock_ms);
  if (validated.has_value() != bool_of(expected, "ok"))
    return validated ? "unexpectedly accepted" : fmt::format("unexpectedly rejected: {}", validated.error().message);
  if (!validated) return compare_rejection(validated.error(), expected);
  return compare_written(validated->rewritten ? ByteView(*validated->rewritten) : ByteView(batch), *validated, original,
                         expected);
}

// Checks both stages of the produce path: request validation, then append validation.
std::string check_produce(const Bytes& bytes, int64_t clock_ms, const json::object& line) {
  constexpr int16_t produce_version = 13;
  const json::object& expected_request = object_of(line, "produceCheck");
  const json::object& expected_append = object_of(line, "append");
  const auto single_batch = extract_single_batch(bytes, produce_version);
  if (!bool_of(expected_request, "ok"))
    return single_batch ? "request unexpectedly accepted" : compare_rejection(single_batch.error(), expected_request);
  if (!single_batch) {
    if (bool_of(expected_append, "ok")) return "request unexpectedly rejected: " + single_batch.error().message;
    return compare_rejection(single_batch.error(), expected_append);
  }
  return check_append(to_bytes(*single_batch), AppendOrigin::client, clock_ms, expected_append);
}

}  // namespace

void check_batches(const std::filesystem::path& path, std::string_view file, Report& report) {
  int64_t clock_ms = 0;
  for_each_line(path, [&](const json::object& line) {
    if (line.contains("clock")) {
      clock_ms = number_of(line, "clock");
      return;
    }
    const std::string name = string_of(line, "case");
    const Bytes bytes = hex_of(line, "hex");
    report.add(file, name + ":read", check_reading(bytes, line));
    report.add(file, name + ":produce", check_produce(bytes, clock_ms, line));
    if (find(line, "appendAsCoordinator") != nullptr)
      report.add(file, name + ":coordinator",
                 check_append(bytes, AppendOrigin::coordinator, clock_ms, object_of(line, "appendAsCoordinator")));
    if (find(line, "appendAsRaftLeader") != nullptr)
      report.add(file, name + ":raft-leader",
                 check_append(bytes, AppendOrigin::raft_leader, clock_ms, object_of(line, "appendAsRaftLeader")));
  });
}

}  // namespace moldau::vectors
