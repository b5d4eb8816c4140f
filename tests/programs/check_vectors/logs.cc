// logs.jsonl: sequences of operations on a partition log. The result and log state after each step, and the final
// contents of all files, must match Kafka's. If the leader recompresses batches, only their records are compared,
// because codecs may produce different bytes.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <set>

#include "check_vectors/json_lines.h"
#include "check_vectors/kinds.h"
#include "protocol/record_batch.h"
#include "storage/compaction/cleanable_log.h"
#include "storage/log/log_for_test.h"

namespace moldau::vectors {

namespace json = boost::json;
using namespace moldau::storage;
using storage::test::LogWorld;
using storage::test::now;

namespace {

struct Scenario {
  LogWorld world;
  uint64_t verification_guard = 0;
  bool manual_high_watermark = false;
};

int64_t number(std::string_view text) { return std::stoll(std::string(text)); }

std::string set_config(LogConfig& config, std::string_view key, std::string_view value) {
  if (key == "cleanup.policy") {
    config.is_compacted = value.find("compact") != std::string_view::npos;
    config.has_delete_policy = value.find("delete") != std::string_view::npos;
  } else if (key == "internal.segment.bytes" || key == "segment.bytes") {
    config.segment_bytes = static_cast<uint32_t>(number(value));
  } else if (key == "segment.ms") {
    config.segment_ms = number(value);
  } else if (key == "segment.jitter.ms") {
    config.segment_jitter_ms = number(value);
  } else if (key == "segment.index.bytes") {
    config.segment_index_bytes = static_cast<uint32_t>(number(value));
  } else if (key == "index.interval.bytes") {
    config.index_interval_bytes = static_cast<uint32_t>(number(value));
  } else if (key == "retention.bytes") {
    config.retention_bytes = number(value);
  } else if (key == "retention.ms") {
    config.retention_ms = number(value);
  } else if (key == "max.message.bytes") {
    config.max_message_bytes = static_cast<int32_t>(number(value));
  } else if (key == "message.timestamp.type") {
    config.timestamp_type = value == "LogAppendTime" ? TimestampType::log_append_time : TimestampType::create_time;
  } else if (key == "message.timestamp.before.max.ms") {
    config.timestamp_before_max_ms = number(value);
  } else if (key == "message.timestamp.after.max.ms") {
    config.timestamp_after_max_ms = number(value);
  } else if (key == "compression.type") {
    config.codec = protocol::parse_codec(value);
  } else if (key == "delete.retention.ms") {
    config.delete_retention_ms = number(value);
  } else {
    return fmt::format("unknown setting {}", key);
  }
  return {};
}

json::object error_result(const Error& error) {
  json::object step_result{{"ok", false}, {"errorCode", static_cast<int>(error.code)}};
  if (error.record_errors.empty()) return step_result;
  json::array records;
  for (const RecordError& record : error.record_errors) records.push_back(record.batch_index);
  step_result["recordErrors"] = std::move(records);
  return step_result;
}

json::object describe(const log_result<AppendInfo>& info) {
  if (!info) return error_result(info.error());
  return {{"ok", true},
          {"firstOffset", info->first_offset.value()},
          {"lastOffset", info->last_offset.value()},
          {"maxTimestamp", info->max_timestamp_ms},
          {"logAppendTime", info->log_append_time_ms},
          {"logStartOffset", info->log_start_offset.value()}};
}

json::object append(Scenario& scenario, const json::object& step) {
  Bytes records = hex_of(step, "hex");
  LeaderAppend append;
  append.records = records;
  append.leader_epoch = LeaderEpoch(static_cast<int32_t>(number_of(step, "leaderEpoch")));
  append.verification_guard = scenario.verification_guard;
  if (string_of(step, "origin") == "coordinator") {
    append.origin = AppendOrigin::coordinator;
    append.transaction_version = static_cast<int>(number_of(step, "transactionVersion"));
  }
  const auto info = now(scenario.world.log->append_as_leader(append));
  if (info && !scenario.manual_high_watermark)
    scenario.world.log->update_high_watermark(scenario.world.log->log_end_offset());
  return describe(info);
}

json::object read(Scenario& scenario, const json::object& step) {
  const std::string isolation = string_of(step, "isolation");
  const auto info =
      now(scenario.world.log->read(Offset(number_of(step, "offset")),
                                   static_cast<uint32_t>(number_of(step, "maxBytes")), bool_of(step, "minOneMessage"),
                                   isolation == "log_end"          ? ReadIsolation::log_end
                                   : isolation == "high_watermark" ? ReadIsolation::high_watermark
                                                                   : ReadIsolation::committed));
  if (!info) return error_result(info.error());
  json::object step_result{{"ok", true},
                           {"size", int64_t{info->size_bytes}},
                           {"firstEntryIncomplete", info->is_first_batch_incomplete},
                           {"hex", to_hex(storage::test::bytes_of(*info))}};
  if (isolation == "txn_committed") {
    json::array aborted;
    for (const AbortedRange& range : info->aborted)
      aborted.push_back({{"producerId", range.producer_id.value()}, {"firstOffset", range.first_offset.value()}});
    step_result["abortedTransactions"] = std::move(aborted);
  }
  return step_result;
}

json::object run_step(Scenario& scenario, const json::object& step) {
  Log& log = *scenario.world.log;
  const std::string operation = string_of(step, "do");
  const json::object done{{"ok", true}};
  if (operation == "append") return append(scenario, step);
  if (operation == "read") return read(scenario, step);
  if (operation == "follow") {
    const Bytes records = hex_of(step, "hex");
    return describe(
        now(log.append_as_follower(records, LeaderEpoch(static_cast<int32_t>(number_of(step, "leaderEpoch"))))));
  }
  if (operation == "advance-clock") {
    scenario.world.environment.advance_ms(number_of(step, "ms"));
    return done;
  }
  if (operation == "become-leader") {
    const auto status = now(log.assign_epoch_start(LeaderEpoch(static_cast<int32_t>(number_of(step, "leaderEpoch"))),
                                                   log.log_end_offset()));
    return status ? done : error_result(status.error());
  }
  if (operation == "high-watermark")
    return {{"ok", true}, {"highWatermark", log.update_high_watermark(Offset(number_of(step, "offset"))).value()}};
  if (operation == "roll") {
    const auto base = now(log.roll());
    return base ? json::object{{"ok", true}, {"baseOffset", base->value()}} : error_result(base.error());
  }
  if (operation == "truncate") {
    const auto truncated = now(log.truncate_to(Offset(number_of(step, "offset"))));
    return truncated ? json::object{{"ok", true}, {"truncated", *truncated}} : error_result(truncated.error());
  }
  if (operation == "delete-records") {
    const auto moved = now(log.delete_records_before(Offset(number_of(step, "offset"))));
    return moved ? json::object{{"ok", true}, {"moved", *moved}} : error_result(moved.error());
  }
  if (operation == "retention") {
    const auto deleted = now(log.delete_old_segments());
    return deleted ? json::object{{"ok", true}, {"deletedSegments", *deleted}} : error_result(deleted.error());
  }
  if (operation == "compact") {
    const Offset stable_end = std::min(log.last_stable_offset(), log.active_base_offset());
    const auto found =
        now(measure_cleanable(log, Offset(number_of(step, "firstDirtyOffset")), scenario.world.environment.clock_ms));
    if (!found) return error_result(found.error());
    const auto cleaned = now(clean_log(log, found->range, CleaningOptions()));
    if (!cleaned) return error_result(cleaned.error());
    // Kafka's cleaner returns 0 if there was nothing to compact.
    const bool is_empty = found->range.first_dirty_offset == found->range.first_uncleanable_offset;
    return {{"ok", true},
            {"firstUncleanableOffset", stable_end.value()},
            {"cleanedUpTo", is_empty ? 0 : cleaned->next_dirty_offset.value()}};
  }
  if (operation == "take-producer-snapshot") {
    const auto status = now(log.take_producer_snapshot());
    return status ? done : error_result(status.error());
  }
  if (operation == "expire-producers") {
    log.expire_producers();
    return done;
  }
  if (operation == "offset-for-time") {
    const auto found = now(log.offset_for_timestamp(number_of(step, "timestamp")));
    if (!found) return error_result(found.error());
    const OffsetLookupResult offset = found->value_or(OffsetLookupResult{});
    return {{"ok", true},
            {"offset", offset.offset.value()},
            {"timestamp", offset.timestamp_ms},
            {"leaderEpoch", offset.leader_epoch.value()}};
  }
  if (operation == "end-offset-for-epoch") {
    const auto end = log.end_offset_for_epoch(LeaderEpoch(static_cast<int32_t>(number_of(step, "epoch"))));
    return {{"ok", true}, {"epoch", end ? end->epoch.value() : -1}, {"endOffset", end ? end->end_offset.value() : -1}};
  }
  if (operation == "start-verification") {
    scenario.verification_guard = log.start_verification(
        ProducerId(number_of(step, "producerId")), static_cast<int32_t>(number_of(step, "sequence")),
        ProducerEpoch(static_cast<int16_t>(number_of(step, "epoch"))), false);
    return {{"ok", true}, {"guard", scenario.verification_guard != 0}};
  }
  return {{"ok", false}, {"unknown step", operation}};
}

json::object state(const Log& log) {
  json::array segments;
  for (const SegmentInfo& segment : log.segments()) segments.push_back(segment.base_offset.value());
  std::vector<ActiveProducer> active = log.active_producers();
  std::ranges::sort(active, {}, &ActiveProducer::producer_id);
  json::array producers;
  for (const ActiveProducer& producer : active)
    producers.push_back({{"producerId", producer.producer_id.value()},
                         {"epoch", producer.epoch.value()},
                         {"lastSequence", producer.last_sequence},
                         {"lastTimestamp", producer.last_timestamp_ms},
                         {"coordinatorEpoch", producer.coordinator_epoch},
                         {"currentTxnStartOffset", producer.transaction_start_offset.value()}});
  return {{"logStartOffset", log.log_start_offset().value()},
          {"logEndOffset", log.log_end_offset().value()},
          {"highWatermark", log.high_watermark().value()},
          {"lastStableOffset", log.last_stable_offset().value()},
          {"segments", std::move(segments)},
          {"producers", std::move(producers)}};
}

// Removes error messages from Kafka's result, because Moldau words them differently.
json::object strip_error_messages(const json::object& expected) {
  json::object normalized = expected;
  normalized.erase("error");
  if (const json::value* records = expected.if_contains("recordErrors")) {
    json::array indexes;
    for (const json::value& record : records->as_array()) indexes.push_back(record.at("batchIndex"));
    normalized["recordErrors"] = std::move(indexes);
  }
  return normalized;
}

// Describes the batches and records of a log file, independent of compression.
std::string records_of(ByteView file) {
  std::string output;
  protocol::BatchCursor cursor(file);
  while (true) {
    const auto batch = cursor.next();
    if (!batch || !*batch) return output;
    protocol::RecordIterator records((*batch)->bytes);
    const protocol::RecordBatchHeader& header = records.header();
    output += fmt::format("{} {} {} {} {}|", header.base_offset.value(), header.last_offset_delta, header.attributes,
                          header.max_timestamp_ms, header.leader_epoch.value());
    while (true) {
      const auto record = records.next();
      if (!record || *record == nullptr) break;
      output += fmt::format("{} {} {} {};", (*record)->offset.value(), (*record)->timestamp_ms,
                            to_hex((*record)->key.value_or(ByteView())), to_hex((*record)->value.value_or(ByteView())));
    }
  }
}

std::string compare_files(LogWorld& world, const json::object& expected, bool compares_records) {
  std::set<std::string> names;
  for (const auto& [name, bytes] : expected) names.insert(name);
  for (const auto& [path, node] : world.environment.disk.files) {
    const std::string name = path.substr(path.rfind('/') + 1);
    if (!name.ends_with(".deleted")) names.insert(name);
  }
  for (const std::string& name : names) {
    const auto actual_file = world.environment.disk.files.find("/data/t-0/" + name);
    if (actual_file == world.environment.disk.files.end()) return fmt::format("missing file {}", name);
    const json::value* expected_file = expected.if_contains(name);
    if (expected_file == nullptr) return fmt::format("unexpected file {}", name);
    const Bytes bytes = from_hex(expected_file->as_string());
    if (compares_records && name.ends_with(".log")) {
      if (records_of(actual_file->second->bytes) != records_of(bytes))
        return fmt::format("record mismatch in {}", name);
      continue;
    }
    if (std::string mismatch = difference(actual_file->second->bytes, bytes); !mismatch.empty())
      return fmt::format("{}: {}", name, mismatch);
  }
  return {};
}

std::string check_scenario(const json::object& line) {
  Scenario scenario;
  scenario.world.producers.verify_transactions = bool_of(line, "transactionVerification");
  const json::object& config = object_of(line, "config");
  for (const auto& [key, value] : config)
    if (std::string mismatch = set_config(scenario.world.config, key, value.as_string()); !mismatch.empty())
      return mismatch;
  scenario.world.open(scenario.world.options());
  const json::array& steps = line.at("steps").as_array();
  for (const json::value& step : steps)
    scenario.manual_high_watermark =
        scenario.manual_high_watermark || string_of(step.as_object(), "do") == "high-watermark";
  size_t number = 0;
  for (const json::value& value : steps) {
    const json::object& step = value.as_object();
    ++number;
    const auto where = [&] { return fmt::format("step {} ({})", number, string_of(step, "do")); };
    const json::object step_result = run_step(scenario, step);
    if (std::string mismatch = difference(step_result, strip_error_messages(object_of(step, "answer")));
        !mismatch.empty())
      return fmt::format("{}: result {}", where(), mismatch);
    if (std::string mismatch = difference(state(*scenario.world.log), object_of(step, "state")); !mismatch.empty())
      return fmt::format("{}: state {}", where(), mismatch);
  }
  const auto closed = now(scenario.world.log->close());
  if (!closed) return closed.error().message;
  scenario.world.log.reset();
  const json::value* compression = config.if_contains("compression.type");
  return compare_files(scenario.world, object_of(line, "files"),
                       compression != nullptr && compression->as_string() != "uncompressed");
}

}  // namespace

void check_logs(const std::filesystem::path& path, std::string_view file, Report& report) {
  for_each_line(path, [&](const json::object& line) {
    if (line.contains("file")) return;
    report.add(file, string_of(line, "scenario"), check_scenario(line));
  });
}

}  // namespace moldau::vectors
