#include "storage/compaction/batch_filter.h"

#include <algorithm>

#include "protocol/batch_builder.h"
#include "protocol/decompressed_bytes.h"
#include "protocol/reader.h"

namespace moldau::storage {

using protocol::Codec;
using protocol::ControlRecordType;
using protocol::RecordBatchHeader;
using protocol::TimestampType;

namespace {

int64_t wrapping_difference(int64_t a, int64_t b) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) - static_cast<uint64_t>(b));
}

int64_t timestamp_of(const RecordBatchHeader& header, const RawRecord& record) {
  return header.timestamp_type() == TimestampType::log_append_time
             ? header.max_timestamp_ms
             : protocol::wrapping_sum(header.base_timestamp_ms, record.timestamp_delta);
}

// Reserves space for a new batch header and returns the batch's start position.
size_t begin_batch(FilteredBatches& output) {
  const size_t begin = output.bytes.size();
  output.bytes.resize(begin + protocol::record_batch_header_bytes);
  return begin;
}

void end_batch(RecordBatchHeader header, size_t begin, FilteredBatches& output) {
  const MutableByteView batch = MutableByteView(output.bytes).subspan(begin);
  header.length = static_cast<int32_t>(batch.size() - protocol::batch_overhead_bytes);
  protocol::write_batch_header(batch, header);
  header.crc = protocol::batch_crc(batch);
  protocol::write_batch_header(batch, header);
  output.headers.push_back(header);
}

}  // namespace

Error corrupt_batch_error(const RecordBatchHeader& header, std::string_view reason) {
  return Error(protocol::ErrorCode::corrupt_message,
               fmt::format("batch at offsets {} to {}: {}", header.base_offset, header.last_offset(), reason));
}

std::optional<int> CompressionLevels::for_codec(Codec codec) const {
  switch (codec) {
    case Codec::gzip:
      return gzip;
    case Codec::lz4:
      return lz4;
    case Codec::zstd:
      return zstd;
    case Codec::none:
    case Codec::snappy:
      break;
  }
  return std::nullopt;
}

log_result<std::optional<ControlRecordType>> control_type_of(ByteView batch) {
  protocol::RecordIterator records(batch);
  const auto first = records.next();
  if (!first) return fail(corrupt_batch_error(records.header(), first.error().message));
  if (*first == nullptr) return std::optional<ControlRecordType>{};
  const auto type = (*first)->key ? protocol::control_record_type(*(*first)->key) : std::nullopt;
  if (!type) return fail(corrupt_batch_error(records.header(), "control record without a type"));
  return type;
}

log_result<ByteView> uncompressed_records(const RecordBatchHeader& header, ByteView batch, size_t memory_limit_bytes,
                                          Bytes& decompressed) {
  const ByteView payload = batch.subspan(protocol::record_batch_header_bytes);
  const auto codec = header.codec();
  if (!codec) return fail(corrupt_batch_error(header, "unknown compression codec"));
  if (*codec == Codec::none || header.count == 0) return payload;
  constexpr size_t initial_bytes = 64U << 10;
  const size_t max_bytes = protocol::max_decompressed_bytes(header, memory_limit_bytes);
  const auto decompressor = protocol::open_decompressor(*codec, payload, memory_limit_bytes);
  for (size_t size = 0; size <= max_bytes;) {
    if (size == decompressed.size()) {
      const size_t new_size = std::min(std::max(initial_bytes, size * 2), max_bytes + 1);
      decompressed.reserve(new_size);  // resize() alone would double the capacity
      decompressed.resize(new_size);
    }
    const auto bytes_read = decompressor->read(MutableByteView(decompressed).subspan(size));
    if (!bytes_read) return fail(corrupt_batch_error(header, bytes_read.error().message));
    if (*bytes_read == 0) return ByteView(decompressed).first(size);
    size += *bytes_read;
  }
  return fail(corrupt_batch_error(
      header, fmt::format("decompressed size exceeds the per-batch memory limit of {} bytes", memory_limit_bytes)));
}

log_result<RawRecord> next_record(const RecordBatchHeader& header, ByteView& rest, int32_t max_record_bytes) {
  if (header.codec() != Codec::none) {
    const auto size_check = protocol::check_record_size(protocol::Reader(rest).varint(), max_record_bytes);
    if (!size_check) return fail(corrupt_batch_error(header, size_check.error().message));
  }
  auto record = parse_raw_record(rest);
  if (!record) return fail(corrupt_batch_error(header, record.error().message));
  return std::move(*record);
}

log_result<protocol::LegacyBatch> legacy_records(const RecordBatchHeader& header, ByteView batch,
                                                 size_t memory_limit_bytes) {
  auto legacy_batch = protocol::read_convertible_batch(batch, memory_limit_bytes);
  if (!legacy_batch) return fail(corrupt_batch_error(header, legacy_batch.error().message));
  return std::move(*legacy_batch);
}

// Up-converts messages with magic 0 and 1 to magic 2 and sets a delete horizon for their tombstones, as Apache Kafka 4
// does. (If a round's last batch loses all its records, Kafka fails the round; Moldau retains an empty batch, as for
// magic 2.)
log_result<> BatchFilter::filter_legacy(const RecordBatchHeader& header, ByteView batch, FilteredBatches& output) {
  MOLDAU_TRY(const protocol::LegacyBatch legacy_batch, legacy_records(header, batch, rules_.limits.batch_memory_bytes));
  counts_.records_read += legacy_batch.records.size();
  std::vector<const protocol::LegacyRecord*> retained;
  bool has_tombstones = false;
  for (const protocol::LegacyRecord& record : legacy_batch.records) {
    const KeyHash key = record.key ? map_.hash(*record.key) : KeyHash();
    if (!should_retain(
            {record.offset, record.key ? &key : nullptr, record.value.has_value(), rules_.keeps_legacy_tombstones}))
      continue;
    retained.push_back(&record);
    has_tombstones = has_tombstones || !record.value;
  }
  const size_t begin = output.bytes.size();
  if (!retained.empty()) {
    protocol::BatchBuilder builder({.codec = legacy_batch.codec,
                                    .level = rules_.levels.for_codec(legacy_batch.codec),
                                    .base_offset = retained.front()->offset,
                                    .timestamp_type = legacy_batch.timestamp_type == TimestampType::none
                                                          ? TimestampType::create_time
                                                          : legacy_batch.timestamp_type,
                                    .log_append_time_ms = legacy_batch.max_timestamp_ms,
                                    .delete_horizon_ms = has_tombstones ? new_delete_horizon_ms() : std::nullopt});
    for (const protocol::LegacyRecord* record : retained)
      builder.append_at(record->offset, record->timestamp_ms, record->key, record->value);
    const Bytes cleaned = builder.finish();
    output.bytes.insert(output.bytes.end(), cleaned.begin(), cleaned.end());
    output.headers.push_back(protocol::read_batch_header(cleaned));
  } else if (header.next_offset() == rules_.upper_bound) {
    RecordBatchHeader cleaned;
    cleaned.base_offset = legacy_batch.last_offset;
    cleaned.max_timestamp_ms = legacy_batch.max_timestamp_ms;
    retain_empty_batch(cleaned, output);
  }
  counts_.records_written += retained.size();
  counts_.bytes_written += output.bytes.size() - begin;
  return {};
}

// Returns null if the delete horizon would overflow; the batch is then written without a delete horizon.
std::optional<int64_t> BatchFilter::new_delete_horizon_ms() const {
  const int64_t horizon_ms = protocol::wrapping_sum(rules_.now_ms, rules_.delete_retention_ms);
  return horizon_ms < 0 ? std::nullopt : std::optional(horizon_ms);
}

log_result<> BatchFilter::filter(ByteView batch, FilteredBatches& output) {
  const RecordBatchHeader header = protocol::read_header_any_magic(batch);
  counts_.bytes_read += batch.size();
  if (header.magic < 2) return filter_legacy(header, batch, output);
  const size_t initial_output_bytes = output.bytes.size();
  MOLDAU_TRY(const BatchRetention retention, check_batch_retention(header, batch));
  if (retention.drops_records && !retention.retains_empty_batch) return {};

  MOLDAU_CHECK(parse_records(header, batch));
  retained_.clear();
  bool has_tombstones = false;
  const auto horizon = header.delete_horizon_ms();
  const bool keeps_tombstones = !horizon || rules_.now_ms < *horizon;
  for (size_t i = 0; i < records_.size() && !retention.drops_records; ++i) {
    const RawRecord& record = records_[i];
    const Offset offset(protocol::wrapping_sum(header.base_offset.value(), record.offset_delta));
    if (!header.is_control() &&
        !should_retain({offset, record.key ? &keys_[i] : nullptr, record.has_value, keeps_tombstones}))
      continue;
    retained_.push_back(&record);
    has_tombstones = has_tombstones || !record.has_value;
  }

  if (!retained_.empty()) {
    // KIP-534: the first pass that sees a tombstone or removable marker sets the delete horizon. Later passes must not
    // reset the horizon; otherwise the tombstone or marker would never expire.
    const bool sets_horizon = (has_tombstones || retention.is_removable_marker) && !header.delete_horizon_ms();
    if (std::ssize(retained_) == header.count && !sets_horizon) {
      output.bytes.insert(output.bytes.end(), batch.begin(), batch.end());
      output.headers.push_back(header);
    } else {
      rewrite(header, sets_horizon ? new_delete_horizon_ms() : header.delete_horizon_ms(), output);
    }
  } else if (retention.retains_empty_batch) {
    retain_empty_batch(header, output);
  }
  counts_.records_written += retained_.size();
  counts_.bytes_written += output.bytes.size() - initial_output_bytes;
  return {};
}

// Parses all records of a batch and hashes their keys.
log_result<> BatchFilter::parse_records(const RecordBatchHeader& header, ByteView batch) {
  records_.clear();
  keys_.clear();
  MOLDAU_TRY(ByteView rest, uncompressed_records(header, batch, rules_.limits.batch_memory_bytes, decompressed_));
  for (int32_t i = 0; i < header.count; ++i) {
    MOLDAU_TRY(const RawRecord record, next_record(header, rest, rules_.limits.max_record_bytes));
    records_.push_back(record);
    keys_.push_back(record.key && !header.is_control() ? map_.hash(*record.key) : KeyHash());
  }
  if (header.count < 0 || !rest.empty())
    return fail(corrupt_batch_error(header, "record count does not match the batch header"));
  counts_.records_read += records_.size();
  return {};
}

log_result<BatchFilter::BatchRetention> BatchFilter::check_batch_retention(const RecordBatchHeader& header,
                                                                           ByteView batch) {
  BatchRetention retention;
  if (header.is_control()) {
    MOLDAU_TRY(const std::optional<ControlRecordType> type, control_type_of(batch));
    retention.is_removable_marker = transactions_.on_control_batch(header, type);
    const auto horizon_ms = header.delete_horizon_ms();
    retention.drops_records = retention.is_removable_marker && horizon_ms && *horizon_ms <= rules_.now_ms;
  } else {
    retention.drops_records = transactions_.on_data_batch(header);
  }
  const bool is_last = is_last_producer_batch(header);
  retention.retains_empty_batch = is_last || header.next_offset() == rules_.upper_bound;
  return retention;
}

bool BatchFilter::is_last_producer_batch(const RecordBatchHeader& header) const {
  if (!header.has_producer_id()) return false;
  const auto last_record = last_records_.find(header.producer_id);
  if (last_record == last_records_.end()) return false;
  if (last_record->second.last_data_offset >= Offset(0))
    return header.last_offset() == last_record->second.last_data_offset;
  // If the producer wrote only transaction markers, retain the markers of its latest epoch. They preserve the producer
  // epoch, which is needed to fence zombie producers.
  return header.is_control() && header.producer_epoch == last_record->second.epoch;
}

bool BatchFilter::should_retain(const RecordInfo& record) {
  if (record.offset > map_.latest_offset()) return true;
  if (record.key == nullptr) {
    ++counts_.records_without_key;
    return false;
  }
  const std::optional<Offset> latest_key_offset = map_.find(*record.key);
  if (latest_key_offset && record.offset < *latest_key_offset) return false;
  if (record.has_value) return true;
  return record.keeps_tombstones;
}

void BatchFilter::rewrite(const RecordBatchHeader& header, std::optional<int64_t> delete_horizon_ms,
                          FilteredBatches& output) {
  const Codec codec = *header.codec();
  RecordBatchHeader cleaned = header;
  cleaned.attributes = static_cast<int16_t>(header.attributes & (protocol::codec_mask | protocol::log_append_time_bit |
                                                                 protocol::transactional_bit | protocol::control_bit));
  if (delete_horizon_ms) cleaned.attributes |= protocol::delete_horizon_bit;
  cleaned.base_timestamp_ms = delete_horizon_ms.value_or(timestamp_of(header, *retained_.front()));
  cleaned.count = static_cast<int32_t>(retained_.size());
  if (header.timestamp_type() != TimestampType::log_append_time) cleaned.max_timestamp_ms = protocol::no_timestamp_ms;
  const size_t begin = begin_batch(output);
  rewritten_.clear();
  Bytes& records = codec == Codec::none ? output.bytes : rewritten_;
  for (const RawRecord* record : retained_) {
    const int64_t timestamp_ms = timestamp_of(header, *record);
    cleaned.max_timestamp_ms = std::max(cleaned.max_timestamp_ms, timestamp_ms);
    append_raw_record(records, *record, wrapping_difference(timestamp_ms, cleaned.base_timestamp_ms));
  }
  if (codec != Codec::none) {
    const Bytes compressed = protocol::compress(codec, rewritten_, rules_.levels.for_codec(codec));
    output.bytes.insert(output.bytes.end(), compressed.begin(), compressed.end());
  }
  end_batch(cleaned, begin, output);
}

void BatchFilter::retain_empty_batch(const RecordBatchHeader& header, FilteredBatches& output) const {
  RecordBatchHeader cleaned = header;
  cleaned.attributes = static_cast<int16_t>(
      header.attributes & (protocol::log_append_time_bit | protocol::transactional_bit | protocol::control_bit));
  cleaned.base_timestamp_ms = protocol::no_timestamp_ms;
  cleaned.count = 0;
  end_batch(cleaned, begin_batch(output), output);
}

}  // namespace moldau::storage
