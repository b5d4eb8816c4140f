#include "protocol/record_checks.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/decompressed_bytes.h"
#include "protocol/partial_record.h"

namespace moldau::protocol {

namespace {

constexpr size_t max_record_errors = 1000;

[[gnu::cold]] void add_error(RecordCheckSummary& summary, int32_t index, std::string_view message) {
  ++summary.error_count;
  if (summary.errors.size() < max_record_errors) summary.errors.push_back({index, std::string(message)});
}

[[gnu::cold]] void reject_timestamp(const ValidationSettings& settings, int64_t now_ms, int32_t index,
                                    int64_t timestamp_ms, int64_t offset, RecordCheckSummary& summary) {
  summary.has_timestamp_error = true;
  add_error(summary, index,
            fmt::format("timestamp {} of the record at offset {} is outside the range [{}, {}] allowed by "
                        "message.timestamp.before.max.ms = {} and message.timestamp.after.max.ms = {}",
                        timestamp_ms, offset, wrapping_sum(now_ms, wrapping_sum(~settings.timestamp_before_max_ms, 1)),
                        wrapping_sum(now_ms, settings.timestamp_after_max_ms), settings.timestamp_before_max_ms,
                        settings.timestamp_after_max_ms));
}

[[gnu::always_inline]] inline void check_record(const RecordBatchHeader& header, const ValidationSettings& settings,
                                                int64_t now_ms, int32_t index, int64_t timestamp_ms,
                                                PartialRecord record, RecordCheckSummary& summary) {
  summary.max_timestamp_ms = std::max(summary.max_timestamp_ms, timestamp_ms);
  summary.has_consecutive_offsets &= record.offset_delta == index;
  if (settings.is_compacted && !record.has_key)
    return add_error(summary, index, "the record has no key, but the topic is compacted (cleanup.policy)");
  if (settings.timestamp_type == TimestampType::create_time && timestamp_ms != no_timestamp_ms) {
    const int64_t age_ms = wrapping_sum(now_ms, wrapping_sum(~timestamp_ms, 1));
    const int64_t ahead_ms = wrapping_sum(~age_ms, 1);
    if (age_ms <= settings.timestamp_before_max_ms && ahead_ms <= settings.timestamp_after_max_ms) return;
    return reject_timestamp(settings, now_ms, index, timestamp_ms,
                            wrapping_sum(header.base_offset.value(), record.offset_delta), summary);
  }
  if (header.timestamp_type() == TimestampType::log_append_time) {
    summary.has_timestamp_error = true;
    add_error(summary, index, "a producer may not set the timestamp type to LogAppendTime");
  }
}

int64_t timestamp_of(const RecordBatchHeader& header, const PartialRecord& record) {
  return header.timestamp_type() == TimestampType::log_append_time
             ? header.max_timestamp_ms
             : wrapping_sum(header.base_timestamp_ms, record.timestamp_delta);
}

// Re-parses a batch that failed the fast scan, to get a precise error.
BatchError diagnose_malformed_batch(ByteView batch) {
  RecordIterator records(batch);
  while (true) {
    auto record = records.next();
    if (!record) return std::move(record.error());
    if (*record == nullptr) return {BatchError::Reason::malformed, "the batch's records are not well formed"};
  }
}

result<RecordCheckSummary, BatchError> check_uncompressed(ByteView batch, const ValidationSettings& settings,
                                                          int64_t now_ms) {
  RecordCheckSummary summary;
  const RecordBatchHeader header = read_batch_header(batch);
  if (header.count < 0) return fail(diagnose_malformed_batch(batch));
  ByteView rest = batch.subspan(record_batch_header_bytes);
  for (int32_t index = 0; index < header.count; ++index) {
    const auto record = read_partial_record(rest);
    if (!record) return fail(diagnose_malformed_batch(batch));
    check_record(header, settings, now_ms, index, timestamp_of(header, *record), *record, summary);
  }
  if (!rest.empty()) return fail(diagnose_malformed_batch(batch));
  return summary;
}

}  // namespace

// For compressed batches, keys, values and headers are skipped in the stream, so no whole record is ever held in
// memory.
result<RecordCheckSummary, BatchError> check_records(ByteView batch, Codec codec, const ValidationSettings& settings,
                                                     int64_t now_ms, size_t decompressed_limit_bytes) {
  if (codec == Codec::none) return check_uncompressed(batch, settings, now_ms);
  RecordCheckSummary summary;
  const RecordBatchHeader header = read_batch_header(batch);
  DecompressedBytes bytes(codec, batch.subspan(record_batch_header_bytes), decompressed_limit_bytes,
                          settings.batch_memory_bytes);
  for (int32_t index = 0; index < header.count; ++index) {
    MOLDAU_TRY(const PartialRecord record, read_partial_record(bytes, settings.max_decompressed_message_bytes));
    check_record(header, settings, now_ms, index, timestamp_of(header, record), record, summary);
  }
  MOLDAU_TRY(const bool at_end, bytes.is_exhausted());
  if (!at_end)
    return fail(BatchError{BatchError::Reason::malformed, "the batch has extra bytes after its last record"});
  return summary;
}

result<RecordCheckSummary, BatchError> check_and_copy_records(ByteView batch, const ValidationSettings& settings,
                                                              int64_t now_ms, size_t decompressed_limit_bytes,
                                                              size_t max_copied_bytes, BatchBuilder& builder) {
  RecordCheckSummary summary;
  RecordIterator records(batch, decompressed_limit_bytes, settings.max_decompressed_message_bytes);
  const RecordBatchHeader& header = records.header();
  for (int32_t index = 0;; ++index) {
    MOLDAU_TRY(const Record* record, records.next());
    if (record == nullptr) return summary;
    const PartialRecord partial{record->timestamp_delta, record->offset_delta, record->key.has_value()};
    check_record(header, settings, now_ms, index, record->timestamp_ms, partial, summary);
    if (summary.error_count > 0 || builder.uncompressed_size_bytes() > max_copied_bytes) continue;
    Record renumbered = *record;
    renumbered.offset = builder.next_offset();
    builder.append_record(renumbered);
  }
}

}  // namespace moldau::protocol
