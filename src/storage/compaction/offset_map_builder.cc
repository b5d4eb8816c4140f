#include "storage/compaction/offset_map_builder.h"

namespace moldau::storage {

log_result<> OffsetMapBuilder::hash_legacy_records(const protocol::RecordBatchHeader& header, ByteView batch) {
  MOLDAU_TRY(const protocol::LegacyBatch legacy_batch, legacy_records(header, batch, limits_.batch_memory_bytes));
  for (const protocol::LegacyRecord& record : legacy_batch.records)
    if (record.key && record.offset >= first_dirty_) records_.push_back({map_.hash(*record.key), record.offset});
  return {};
}

log_result<bool> OffsetMapBuilder::add_batch(ByteView batch) {
  const protocol::RecordBatchHeader header = protocol::read_header_any_magic(batch);
  if (header.magic < 2) {
    records_.clear();
    MOLDAU_CHECK(hash_legacy_records(header, batch));
    for (const HashedRecord& record : records_)
      if (!map_.put(record.key, record.offset)) return false;
  } else if (header.is_control()) {
    MOLDAU_TRY(const auto type, control_type_of(batch));
    (void)transactions_.on_control_batch(header, type);
  } else if (!transactions_.on_data_batch(header)) {
    records_.clear();
    MOLDAU_TRY(ByteView rest, uncompressed_records(header, batch, limits_.batch_memory_bytes, decompressed_));
    for (int32_t i = 0; i < header.count; ++i) {
      MOLDAU_TRY(const RawRecord record, next_record(header, rest, limits_.max_record_bytes));
      const Offset offset(protocol::wrapping_sum(header.base_offset.value(), record.offset_delta));
      if (offset < Offset(0)) return fail(corrupt_batch_error(header, "record with a negative offset"));
      if (!record.key || offset < first_dirty_) continue;
      records_.push_back({map_.hash(*record.key), offset});
    }
    for (const HashedRecord& record : records_)
      if (!map_.put(record.key, record.offset)) return false;
  }
  if (header.last_offset() >= first_dirty_) map_.set_latest_offset(header.last_offset());
  return true;
}

}  // namespace moldau::storage
