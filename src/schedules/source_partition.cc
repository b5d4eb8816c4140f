#include "schedules/source_partition.h"

#include <fmt/format.h>

#include "protocol/legacy_batch.h"
#include "storage/log/log_integrity.h"
#include "storage/segment/segment_verification.h"

namespace moldau::schedules {

using delivery::BatchSlice;
using delivery::OffsetRange;
using delivery::OffsetSet;
using protocol::ErrorCode;
using protocol::RecordBatchHeader;

// Consumes the part of the next range that is below `end`.
static OffsetRange take_below(OffsetSet::Cursor& cursor, int64_t end) {
  const OffsetRange range{cursor->first, std::min(cursor->end, end)};
  cursor.skip_to(range.end);
  return range;
}

runtime::task<void> SourcePartition::stop() {
  stop_.request_stop();
  // Disable retention: a follower deletes records only when the leader's log start offset advances.
  log().allow_retention_before(Offset(0));
  const runtime::Mutex::Guard guard = co_await mutex_.lock();
}

std::string SourcePartition::name() const { return fmt::format("{}-{}", partition_->topic(), index()); }

OffsetSet SourcePartition::untruncated_offsets(const OffsetSet& offsets, int32_t leader_epoch) const {
  const auto end = log().end_offset_for_epoch(LeaderEpoch(leader_epoch));
  int64_t divergence_offset = (end ? end->end_offset : log().log_end_offset()).value();
  // After an unclean leader election, this log may lack `leader_epoch` entirely and have records of an older epoch at
  // the same offsets.
  const auto start = previous_epoch_starts_.upper_bound(end ? end->epoch.value() : INT32_MAX);
  if (start != previous_epoch_starts_.end() && start->first <= leader_epoch)
    divergence_offset = std::min(divergence_offset, start->second);
  return offsets.below(divergence_offset);
}

int64_t SourcePartition::first_unstable_offset(ProducerId producer) const {
  return log().producers().first_unstable_offset(producer).value_or(Offset(INT64_MAX)).value();
}

ScheduleError SourcePartition::read_error(int64_t offset, ErrorCode code) const {
  return {fmt::format("cannot read {} at offset {}: {}", name(), offset, protocol::error_name(code))};
}

AsyncResult<SourcePartition::Chunk> SourcePartition::read(OffsetSet::Cursor& cursor) {
  const runtime::Mutex::Guard guard = co_await mutex_.lock();
  const Offset from(cursor->first);
  if (stop_.is_stopping()) co_return fail(read_error(from.value(), ErrorCode::not_leader_or_follower));
  Chunk chunk;
  if (from < log().log_start_offset()) {
    chunk.skipped.add(take_below(cursor, log().log_start_offset().value()));
    co_return chunk;
  }
  // Grow the readahead only while access is roughly sequential.
  const bool is_sequential =
      from.value() >= last_read_.first && from.value() - last_read_.end <= last_read_.end - last_read_.first;
  readahead_bytes_ = std::clamp<uint64_t>(is_sequential ? 2 * readahead_bytes_ : 0, 4 << 10, 256 << 10);
  const Offset high_watermark = log().high_watermark();
  const replicas::ReadResult read =
      co_await partition_->read(from, {.max_bytes = readahead_bytes_, .min_one_batch = true});
  if (partition_->error_for_consumer(read.error) == ErrorCode::corrupt_message)
    for (const storage::QuarantinedRange& range : storage::LogIntegrity::quarantined_ranges(log()))
      if (range.first_offset <= from && from < range.end_offset) {
        chunk.corrupt = take_below(cursor, range.end_offset.value());
        co_return chunk;
      }
  if (read.error != ErrorCode::none) co_return fail(read_error(from.value(), read.error));
  if (from >= high_watermark) co_return fail(read_error(from.value(), ErrorCode::offset_not_available));
  // The log ends with an offset gap. Treat the gap as corrupt until the next record shows whether it is legitimate.
  if (read.size_bytes == 0) {
    chunk.corrupt = take_below(cursor, high_watermark.value());
    co_return chunk;
  }
  chunk.bytes.resize(read.size_bytes);
  if ((co_await read.file->read_at(read.position, chunk.bytes)) != read.size_bytes)
    co_return fail(read_error(from.value(), ErrorCode::kafka_storage_error));
  MOLDAU_CO_CHECK(co_await slice(chunk, cursor));
  MOLDAU_CO_CHECK(co_await filter_committed(chunk));
  co_return chunk;
}

// Splits the chunk's bytes into batch slices, stopping at the first batch with an invalid CRC or offset. The check is
// needed because the log does not verify every read, and delivery would give corrupt data a valid new CRC. If the very
// first batch is invalid, verifies the segment so that the log quarantines the batch.
AsyncResult<> SourcePartition::slice(Chunk& chunk, OffsetSet::Cursor& cursor) {
  const std::shared_ptr<storage::Log> log = partition_->shared_log();
  const int64_t from = cursor->first;
  const std::vector<storage::SegmentPtr> segments = log->segments_between(Offset(from), Offset(from + 1));
  const bool is_dense =
      !segments.empty() && segments[0]->layout().is_dense && Offset(from) < segments[0]->layout().end_offset;
  int64_t end = from;
  protocol::BatchCursor batches(chunk.bytes);
  for (auto batch = batches.next(); cursor && batch && *batch; batch = batches.next()) {
    const RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
    const int64_t base = header.magic < 2 ? end : header.base_offset.value();
    const int64_t next = header.next_offset().value();
    if (next <= end || (base < end && end > from) || (base > end && is_dense)) break;
    if (cursor->first < next && !protocol::is_crc_valid_any_magic((*batch)->bytes)) break;
    while (cursor && cursor->first < base) chunk.skipped.add(take_below(cursor, base));
    while (cursor && cursor->first < next) {
      chunk.slices.push_back({take_below(cursor, next), (*batch)->bytes});
      chunk.is_expensive = chunk.is_expensive || header.codec() != protocol::Codec::none;
    }
    end = next;
  }
  last_read_ = {from, end};
  if (end > from) co_return result<void, ScheduleError>();
  const storage::SegmentVerificationOptions options{.should_stop = [this] { return stop_.is_stopping(); }};
  for (const storage::SegmentPtr& segment : segments)
    (void)co_await storage::LogIntegrity::verify_segment(*log, segment, options);
  co_return fail(read_error(from, ErrorCode::corrupt_message));
}

// Filters the chunk like a read_committed consumer, but without reading the transaction markers, which may be corrupt
// or far ahead among records that are already done.
AsyncResult<> SourcePartition::filter_committed(Chunk& chunk) const {
  bool has_completed_txn = false;
  std::erase_if(chunk.slices, [&](const BatchSlice& slice) {
    const RecordBatchHeader header = protocol::read_header_any_magic(slice.batch);
    if (header.is_control()) {
      chunk.skipped.add(slice.offsets);
    } else if (header.is_transactional() && slice.offsets.first >= first_unstable_offset(header.producer_id)) {
      chunk.in_open_transaction.emplace_back(header.producer_id, slice.offsets);
    } else {
      has_completed_txn = has_completed_txn || header.is_transactional();
      return false;
    }
    return true;
  });
  if (!has_completed_txn) co_return result<void, ScheduleError>();
  const int64_t from = chunk.slices.front().offsets.first;
  const auto aborted =
      co_await partition_->aborted_transactions_between(Offset(from), Offset(chunk.slices.back().offsets.end));
  if (!aborted) co_return fail(read_error(from, aborted.error().code));
  std::erase_if(chunk.slices, [&](const BatchSlice& slice) {
    const RecordBatchHeader header = protocol::read_header_any_magic(slice.batch);
    const bool is_aborted = std::ranges::any_of(*aborted, [&header](const storage::AbortedTransaction& transaction) {
      return transaction.producer_id == header.producer_id && transaction.first_offset <= header.base_offset &&
             header.base_offset <= transaction.last_offset;
    });
    if (is_aborted) chunk.skipped.add(slice.offsets);
    return is_aborted;
  });
  co_return result<void, ScheduleError>();
}

}  // namespace moldau::schedules
