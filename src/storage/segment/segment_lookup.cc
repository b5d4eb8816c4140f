// Offset and timestamp lookup within a segment.
#include "storage/segment/segment.h"

namespace moldau::storage {

using protocol::ErrorCode;
using protocol::RecordBatchHeader;
using runtime::FilePtr;
using runtime::task;

BatchLocation BatchLocation::of(const RecordBatchHeader& batch, uint32_t position, uint32_t scan_start) {
  return {batch.base_offset,  batch.last_offset(),    position,  static_cast<uint32_t>(batch.size_bytes()),
          batch.leader_epoch, batch.max_timestamp_ms, scan_start};
}

task<log_result<std::optional<BatchLocation>>> Segment::find(Offset offset, bool is_strict) {
  if (newest_batch_ && offset >= newest_batch_->base_offset && offset <= newest_batch_->last_offset &&
      !integrity_.has_corruption())
    co_return newest_batch_;
  MOLDAU_CO_CHECK(co_await ensure_offset_index());
  MOLDAU_CO_TRY(const OffsetPosition index_entry, co_await offset_index_.lookup(path(FileKind::offset_index), offset));
  const auto index_error = [&](std::string reason) {
    return fail(Error(ErrorCode::corrupt_message,
                      fmt::format("{} has an invalid entry (position {}, offset {}): {}", path(FileKind::offset_index),
                                  index_entry.position, index_entry.offset, reason)));
  };
  uint32_t begin = index_entry.position;
  if (is_strict && begin > 0 && begin >= size_bytes_)
    co_return index_error("the position is past the end of the segment");
  if (integrity_.has_corruption()) {
    MOLDAU_CO_TRY(begin, scan_start_after_corruption(offset, begin));
  }
  MOLDAU_CO_TRY(FilePtr file, co_await log_file());
  const uint32_t end = integrity_.intact_end(begin, size_bytes_);
  BatchScanner scanner(std::move(file), begin, end);
  MOLDAU_FOR_EACH_BATCH (scanner) {
    const RecordBatchHeader& header = scanner.header();
    // The batch that an index entry points to must not end above the entry's offset. Otherwise the index is
    // corrupt.
    if (is_strict && scanner.position() == index_entry.position && index_entry.position > 0 &&
        header.last_offset() > index_entry.offset)
      co_return index_error(fmt::format("the batch at that position ends at offset {}", header.last_offset()));
    if (header.last_offset() < offset) continue;
    co_return BatchLocation::of(header, static_cast<uint32_t>(scanner.position()), begin);
  }
  if (scanner.is_corrupt())
    co_return fail(
        Error(ErrorCode::corrupt_message, fmt::format("{} contains {}", path(FileKind::log), scanner.corruption())));
  if (is_strict && scanner.next_position() != end)
    co_return index_error(fmt::format("no batch at position {}", scanner.next_position()));
  co_return std::optional<BatchLocation>{};
}

// Returns the position from which to scan for `offset`, skipping earlier corrupt ranges.
log_result<uint32_t> Segment::scan_start_after_corruption(Offset offset, uint32_t position) const {
  if (const CorruptRange* range = integrity_.corrupt_range_at(offset))
    return fail(Error(ErrorCode::corrupt_message,
                      fmt::format("offsets {} to {} are corrupt at position {} of {}: {}", range->first_offset,
                                  range->end_offset - 1, range->begin, path(FileKind::log), range->reason)));
  for (const CorruptRange& range : integrity_.corrupt_ranges())
    if (range.end_offset <= offset) position = std::max(position, range.end);
  return position;
}

task<log_result<std::optional<RecordBatchHeader>>> Segment::header_at(uint32_t position) {
  if (position >= size_bytes_) co_return std::nullopt;
  MOLDAU_CO_TRY(FilePtr file, co_await log_file());
  BatchScanner scanner(std::move(file), position, size_bytes_);
  const auto has_batch = co_await scanner.next();
  if (!has_batch && has_batch.error().code != ErrorCode::corrupt_message) co_return fail(has_batch.error());
  if (!has_batch.value_or(false)) co_return std::nullopt;
  co_return scanner.header();
}

task<log_result<Offset>> Segment::read_next_offset() {
  MOLDAU_CO_CHECK(co_await ensure_offset_index());
  MOLDAU_CO_TRY(const OffsetPosition index_entry,
                co_await offset_index_.lookup(path(FileKind::offset_index), offset_index_.last_offset()));
  MOLDAU_CO_TRY(FilePtr file, co_await log_file());
  Offset next = base_offset_;
  BatchScanner scanner(std::move(file), std::min(index_entry.position, size_bytes_), size_bytes_);
  MOLDAU_FOR_EACH_BATCH (scanner) {
    next = scanner.header().next_offset();
  }
  // Fail on a batch in a newer format: records appended after it would reuse its offsets.
  if (const NewerBatch* newer = scanner.newer_batch(next); newer != nullptr && can_index_offset(newer->offset))
    co_return fail(newer_format_error(path(FileKind::log), *newer));
  co_return next;
}

task<log_result<TimestampOffset>> Segment::max_timestamp() {
  if (!max_timestamp_ || rebuild_mutex_.is_locked()) {
    MOLDAU_CO_CHECK(co_await ensure_time_index());
    // With a wrong time index, retention would delete the segment too early and timestamp lookups would skip it.
    const TimestampOffset last = time_index_.last_entry();
    const bool is_beyond_end = size_bytes_ > 0 && layout_.end_offset != no_offset && last.offset >= layout_.end_offset;
    const bool is_index_invalid = !max_timestamp_ && expected_max_timestamp_ms_ != SegmentSummary::unknown_timestamp &&
                                  (expected_max_timestamp_ms_ != last.timestamp_ms || is_beyond_end);
    if (is_index_invalid) MOLDAU_CO_CHECK(co_await rebuild_indexes(LogConfig()));
    if (!max_timestamp_) max_timestamp_ = time_index_.last_entry();
  }
  co_return *max_timestamp_;
}

task<log_result<int64_t>> Segment::largest_timestamp_ms() {
  MOLDAU_CO_TRY(const TimestampOffset newest, co_await max_timestamp());
  if (newest.timestamp_ms >= 0) co_return newest.timestamp_ms;
  co_return co_await modified_ms();
}

task<log_result<int64_t>> Segment::modified_ms() {
  MOLDAU_CO_TRY(const runtime::FileStatus status, co_await log_.files().status(path(FileKind::log)));
  co_return status.modified_ms;
}

task<log_result<uint32_t>> Segment::scan_start_position(Offset offset) {
  MOLDAU_CO_CHECK(co_await ensure_offset_index());
  MOLDAU_CO_TRY(const OffsetPosition index_entry, co_await offset_index_.lookup(path(FileKind::offset_index), offset));
  co_return std::min(index_entry.position, size_bytes_);
}

task<log_result<std::optional<Offset>>> Segment::upper_bound_offset(uint32_t position, uint32_t size_bytes) {
  MOLDAU_CO_CHECK(co_await ensure_offset_index());
  MOLDAU_CO_TRY(
      const std::optional<OffsetPosition> found,
      co_await offset_index_.first_at_or_after(path(FileKind::offset_index), uint64_t{position} + size_bytes));
  if (!found) co_return std::nullopt;
  MOLDAU_CO_TRY(const std::optional<RecordBatchHeader> batch, co_await header_at(found->position));
  const bool is_valid = batch && batch->base_offset >= base_offset_ && batch->last_offset() == found->offset;
  co_return is_valid ? std::optional(found->offset) : std::nullopt;
}

task<log_result<uint32_t>> Segment::position_for_timestamp(int64_t timestamp_ms, Offset start) {
  MOLDAU_CO_CHECK(co_await ensure_time_index());
  MOLDAU_CO_CHECK(co_await ensure_offset_index());
  MOLDAU_CO_TRY(TimestampOffset time_entry, co_await time_index_.lookup(path(FileKind::time_index), timestamp_ms - 1));
  if (time_entry.offset > start) {  // use the time index entry only if its batch has the same timestamp
    const auto batch = co_await find(time_entry.offset);
    if (!batch || !*batch || (*batch)->max_timestamp_ms != time_entry.timestamp_ms) time_entry.offset = base_offset_;
  }
  MOLDAU_CO_TRY(const OffsetPosition index_entry,
                co_await offset_index_.lookup(path(FileKind::offset_index), std::max(time_entry.offset, start)));
  co_return index_entry.position;
}

}  // namespace moldau::storage
