// The read path maps an offset to a file range. Nothing is copied, and only batch headers are parsed. Bytes are
// verified the first time they are read after the log is opened (log_corruption.cc).
#include <algorithm>

#include "runtime/shard.h"
#include "storage/log/log.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::FilePtr;
using runtime::task;

bool Log::is_removed(const SegmentPtr& segment) const {
  return segment->is_deleted() || !contains_segment(state_.segments, segment);
}

task<log_result<Log::OffsetMetadata>> Log::resolve_position(OffsetMetadata metadata) {
  if (metadata.segment_base_offset != no_offset) co_return metadata;
  if (metadata.offset == log_end_.offset) co_return log_end_;
  for (SegmentPtr segment = floor_segment(state_.segments, metadata.offset); segment != nullptr;
       segment = higher_segment(state_.segments, segment->base_offset())) {
    auto found = co_await find_verified_batch(segment, metadata.offset);
    const CorruptRange* corrupt_range = found ? nullptr : segment->integrity().corrupt_range_at(metadata.offset);
    if (!found && corrupt_range == nullptr && is_removed(segment)) continue;
    if (!found && corrupt_range == nullptr) co_return fail(std::move(found.error()));
    if (found && !*found) continue;
    metadata.segment_base_offset = segment->base_offset();
    metadata.position = corrupt_range != nullptr ? corrupt_range->begin : (*found)->position;
    co_return metadata;
  }
  co_return log_end_;
}

task<log_result<ReadInfo>> Log::read(Offset from, uint32_t max_bytes, bool min_one_batch, ReadIsolation isolation) {
  const ReadRequest request{from, max_bytes, min_one_batch, isolation};
  while (true) {
    if (is_offline()) co_return fail(state_.options.health->offline_error());
    if (from < state_.local_start)
      co_return fail(
          Error(ErrorCode::offset_out_of_range, fmt::format("offset {} is below the log start offset of {}-{} ({})",
                                                            from, topic(), partition(), state_.local_start)));
    if (from > log_end_.offset)
      co_return fail(
          Error(ErrorCode::offset_out_of_range, fmt::format("offset {} is beyond the log end offset of {}-{} ({})",
                                                            from, topic(), partition(), log_end_.offset)));
    const uint64_t swap_count = swap_count_;
    const uint64_t truncation_count = truncation_count_;
    auto read = co_await read_once(request);
    // The directory of a deleted or moved replica is renamed without waiting for readers. Its transaction indexes then
    // look empty or corrupt.
    if (state_.options.health->is_of_deleted_log())
      co_return fail(Error(ErrorCode::not_leader_or_follower,
                           fmt::format("this replica of {}-{} was deleted or moved", topic(), partition())));
    // Compaction may have replaced a segment that we read, possibly merging several, so retry.
    if (swap_count_ != swap_count) continue;
    if (!read) co_return fail(std::move(read.error()));
    // A truncation removes abort markers before it moves the last stable offset back below their records.
    if (isolation == ReadIsolation::committed && pending_truncation_ != TruncationStep::none) {
      if (pending_truncation_ == TruncationStep::files || mutex_.is_locked() || is_closed_)
        co_return fail(Error(ErrorCode::not_leader_or_follower,
                             fmt::format("this replica of {}-{} is being truncated", topic(), partition())));
      MOLDAU_CO_CHECK(co_await truncate_to(Offset(INT64_MAX)));  // only finishes it: an idle leader appends nothing
    }
    if (isolation == ReadIsolation::committed && truncation_count_ != truncation_count) continue;
    if (*read) co_return std::move(**read);
    // Let the concurrent segment change finish.
    if (runtime::Shard::current_or_null() != nullptr) co_await runtime::yield();
  }
}

std::optional<Bytes> Log::read_tail(Offset from, size_t max_bytes, ReadIsolation isolation) {
  if (is_offline() || from < state_.local_start || from > log_end_.offset) return std::nullopt;
  const Offset limit = max_readable_offset(isolation).offset;
  if (from >= limit) return Bytes();
  if (last_cached_batch_ == TailCache::Handle::none || has_corruption_) return std::nullopt;
  if (pending_truncation_ != TruncationStep::none) return std::nullopt;
  // Cached batches are in the active segment, and so are the markers of their transactions. The tail cache cannot list
  // aborted transactions, so read from the file if the active segment may contain any.
  if (isolation == ReadIsolation::committed && active().transaction_index().may_have_entries()) return std::nullopt;
  Bytes records = tail_cache_->read(last_cached_batch_, from, limit, max_bytes, now_ms());
  return records.empty() ? std::nullopt : std::optional(std::move(records));
}

// Returns the upper bound for reads at this isolation level. Its file position may be unresolved.
Log::OffsetMetadata& Log::max_readable_offset(ReadIsolation isolation) {
  if (isolation == ReadIsolation::log_end) return log_end_;
  const bool is_limited_by_lso = isolation == ReadIsolation::committed && first_unstable_offset_ &&
                                 *first_unstable_offset_ < high_watermark_.offset;
  return is_limited_by_lso ? first_unstable_metadata_ : high_watermark_;
}

// Returns null if a segment changed concurrently and the read must be retried.
task<log_result<std::optional<ReadInfo>>> Log::read_once(const ReadRequest& request) {
  ReadInfo info;
  info.log_start_offset = log_start_offset();
  info.high_watermark = high_watermark_.offset;
  info.last_stable_offset = last_stable_offset();
  info.log_end_offset = log_end_.offset;
  OffsetMetadata& cached_limit = max_readable_offset(request.isolation);
  OffsetMetadata limit = cached_limit;
  if (request.from >= limit.offset || (request.max_bytes == 0 && !request.min_one_batch)) co_return info;
  if (limit.segment_base_offset == no_offset) {
    auto resolved = co_await resolve_position(limit);
    if (!resolved) co_return fail(handle_error(std::move(resolved.error())));
    limit = *resolved;
    if (cached_limit.offset == limit.offset) cached_limit = limit;
  }
  for (SegmentPtr segment = floor_segment(state_.segments, request.from);
       segment != nullptr && segment->base_offset() <= limit.segment_base_offset;
       segment = higher_segment(state_.segments, segment->base_offset())) {
    auto found = co_await find_verified_batch(segment, request.from);
    if (found && *found && maybe_mark_unverified(*segment, **found, request.max_bytes))
      found = co_await find_verified_batch(segment, request.from);
    if (!found) co_return handle_read_error(segment, request, info, std::move(found.error()));
    if (!*found) continue;
    const uint32_t end = segment->base_offset() == limit.segment_base_offset ? limit.position : segment->size_bytes();
    auto is_current = co_await read_segment(segment, **found, end, request, info);
    if (!is_current) co_return handle_read_error(segment, request, info, std::move(is_current.error()));
    if (!*is_current) co_return std::nullopt;
    break;
  }
  co_return info;
}

// Retention and truncation rename files without waiting for readers. The resulting read errors are not disk failures.
log_result<std::optional<ReadInfo>> Log::handle_read_error(const SegmentPtr& segment, const ReadRequest& request,
                                                           const ReadInfo& info, Error error) const {
  if (!is_removed(segment)) return fail(handle_error(std::move(error)));
  if (request.from < state_.local_start)
    return fail(
        Error(ErrorCode::offset_out_of_range,
              fmt::format("offset {} of {}-{} was deleted during the read; the log start offset moved from {} to {}",
                          request.from, topic(), partition(), info.log_start_offset, state_.local_start)));
  return std::nullopt;  // an empty result would mean that compaction has left no records from here on
}

// Fills `info` with the range that starts at `batch` and ends no later than `end`. Returns false if the segment
// changed.
task<log_result<bool>> Log::read_segment(SegmentPtr segment, BatchLocation batch, uint32_t end,
                                         const ReadRequest& request, ReadInfo& info) {
  const uint32_t read_size = request.min_one_batch ? std::max(request.max_bytes, batch.size_bytes) : request.max_bytes;
  const uint32_t position = batch.position;
  info.is_first_batch_incomplete = read_size < batch.size_bytes;
  info.position = position;
  info.first_batch_offset = batch.base_offset;
  info.size_bytes = position < end ? std::min(end - position, read_size) : 0;
  if (info.size_bytes == 0) co_return true;
  SegmentIntegrity& trust = segment->integrity();
  const bool is_checked = trust.is_verified(position, position + info.size_bytes);
  if (!is_checked) {
    MOLDAU_CO_CHECK(co_await ensure_verified(segment, position, position + info.size_bytes));
    if (!trust.is_verified(position, position + batch.size_bytes)) co_return false;
    info.size_bytes = std::min(info.size_bytes, trust.intact_end(position, segment->size_bytes()) - position);
  }
  MOLDAU_CO_TRY(info.file, co_await segment->log_file());
  if (request.isolation != ReadIsolation::committed) co_return true;
  MOLDAU_CO_CHECK(co_await collect_aborted(request.from, segment, info));
  // If the segment was deleted concurrently, its renamed transaction index looked empty, which would expose aborted
  // records. Retry the read in that case.
  co_return !is_removed(segment);
}

task<log_result<>> Log::collect_aborted(Offset from, SegmentPtr segment, ReadInfo& info) {
  const auto may_have_aborted = [](const auto& entry) { return entry.second->transaction_index().may_have_entries(); };
  if (std::none_of(state_.segments.lower_bound(segment->base_offset()), state_.segments.end(), may_have_aborted))
    co_return log_result<>{};
  MOLDAU_CO_TRY(const std::optional<Offset> bound,
                co_await segment->upper_bound_offset(static_cast<uint32_t>(info.position), info.size_bytes));
  const SegmentPtr next = higher_segment(state_.segments, segment->base_offset());
  const Offset upper = bound ? *bound : next != nullptr ? next->base_offset() : log_end_.offset;
  std::vector<AbortedTransaction> aborted;
  for (; segment != nullptr; segment = higher_segment(state_.segments, segment->base_offset())) {
    MOLDAU_CO_TRY(const bool is_complete, co_await collect_aborted_in_segment(segment, from, upper, aborted));
    if (is_complete) break;
  }
  info.aborted.reserve(aborted.size());
  for (const AbortedTransaction& transaction : aborted)
    info.aborted.push_back({transaction.producer_id, transaction.first_offset});
  co_return log_result<>{};
}

}  // namespace moldau::storage
