// Timestamp-to-offset lookup for ListOffsets. Scans batch headers, and decodes only batches that may contain the target
// record.
#include <algorithm>

#include "protocol/legacy_batch.h"
#include "protocol/record_timestamp_iterator.h"
#include "runtime/shard.h"
#include "storage/log/log.h"
#include "storage/log/search_batches.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::FilePtr;
using runtime::task;

namespace {

log_result<std::optional<OffsetLookupResult>> find_legacy_record(ByteView bytes, int64_t timestamp_ms, Offset start,
                                                                 size_t max_bytes) {
  const auto batch = protocol::read_legacy_batch(bytes, max_bytes);
  if (!batch) return fail(Error(ErrorCode::corrupt_message, batch.error().message));
  for (const protocol::LegacyRecord& record : batch->records)
    if (record.timestamp_ms >= timestamp_ms && record.offset >= start)
      return OffsetLookupResult{record.timestamp_ms, record.offset, no_leader_epoch};
  return std::nullopt;
}

// Returns the first record in the batch with timestamp >= `timestamp_ms` and offset >= `start`.
log_result<std::optional<OffsetLookupResult>> find_record(ByteView batch, int64_t timestamp_ms, Offset start) {
  protocol::RecordTimestampIterator records(batch);
  const LeaderEpoch epoch = records.header().leader_epoch;
  while (true) {
    const auto record = records.next();
    if (!record) return fail(Error(ErrorCode::corrupt_message, record.error().message));
    if (!*record) return std::nullopt;
    if ((*record)->timestamp_ms >= timestamp_ms && (*record)->offset >= start)
      return OffsetLookupResult{(*record)->timestamp_ms, (*record)->offset, epoch};
  }
}

}  // namespace

// Compressed batches are searched off the shard because their decompressed size is unknown.
task<log_result<std::optional<OffsetLookupResult>>> search_batches(runtime::Environment& environment, FilePtr file,
                                                                   uint32_t position, uint32_t end,
                                                                   int64_t timestamp_ms, Offset start) {
  BatchScanner scanner(file, position, end);
  MOLDAU_FOR_EACH_BATCH (scanner) {
    if (scanner.header().max_timestamp_ms < timestamp_ms || scanner.header().last_offset() < start) continue;
    Bytes batch(scanner.header().size_bytes());
    MOLDAU_CO_TRY(const size_t bytes_read, co_await file->read_at(scanner.position(), batch));
    if (bytes_read < batch.size()) co_return std::optional<OffsetLookupResult>{};
    log_result<std::optional<OffsetLookupResult>> found;
    const auto search_batch = [&] {
      found = scanner.header().magic < 2
                  ? find_legacy_record(batch, timestamp_ms, start, environment.memory_plan().max_batch_bytes)
                  : find_record(batch, timestamp_ms, start);
    };
    if (scanner.header().codec() == protocol::Codec::none)
      search_batch();
    else
      co_await environment.run_off_shard(search_batch);
    if (!found || *found) co_return found;
  }
  if (scanner.is_corrupt()) co_return fail(Error(ErrorCode::corrupt_message, scanner.corruption()));
  co_return std::optional<OffsetLookupResult>{};
}

// Verifies and searches the segment one chunk at a time, skipping corrupt ranges.
task<log_result<std::optional<OffsetLookupResult>>> Log::verify_and_search(SegmentPtr segment, uint32_t position,
                                                                           int64_t timestamp_ms, Offset start) {
  constexpr uint32_t step_bytes = 256 * 1024;
  while (position < segment->size_bytes()) {
    const uint32_t size = segment->size_bytes();
    const uint32_t chunk_end = position + std::min(step_bytes, size - position);
    if (!segment->integrity().is_checked(position, chunk_end))
      MOLDAU_CO_CHECK(co_await ensure_verified(segment, position, chunk_end));
    SegmentIntegrity& trust = segment->integrity();
    // A concurrent read may have marked the start of this chunk unverified while the rest was being verified. If so,
    // retry.
    if (!trust.is_checked(position, position + 1) && !is_removed(segment)) {
      if (runtime::Shard::current_or_null() != nullptr) co_await runtime::yield();
      continue;
    }
    const uint32_t end = std::min(std::max(trust.verified_end(position), position), trust.intact_end(position, size));
    MOLDAU_CO_TRY(const FilePtr file, co_await segment->log_file());
    MOLDAU_CO_TRY(const auto found,
                  co_await search_batches(*state_.options.environment, file, position, end, timestamp_ms, start));
    if (found) co_return found;
    const uint32_t next = segment->integrity().corruption_end(end);
    if (next == position) break;  // the segment was truncated
    position = next;
  }
  co_return std::optional<OffsetLookupResult>{};
}

// Returns the first record in the segment with timestamp >= `timestamp_ms` that is not below the log start offset.
task<log_result<std::optional<OffsetLookupResult>>> Log::search_segment(SegmentPtr segment, int64_t timestamp_ms) {
  MOLDAU_CO_TRY(const int64_t largest_ms, co_await segment->largest_timestamp_ms());
  if (largest_ms < timestamp_ms) co_return std::optional<OffsetLookupResult>{};
  MOLDAU_CO_TRY(uint32_t position, co_await segment->position_for_timestamp(timestamp_ms, state_.local_start));
  if (position < segment->size_bytes() && !segment->integrity().is_checked(position, position + 1)) {
    // Verification rebuilds the index if it was wrong, so repeat the lookup.
    MOLDAU_CO_CHECK(co_await ensure_verified(segment, position, position + 1));
    MOLDAU_CO_TRY(position, co_await segment->position_for_timestamp(timestamp_ms, state_.local_start));
  }
  co_return co_await verify_and_search(segment, position, timestamp_ms, state_.local_start);
}

task<log_result<std::optional<OffsetLookupResult>>> Log::find_first_record_since(int64_t timestamp_ms) {
  for (const SegmentPtr& segment : all_segments(state_.segments)) {
    auto found = co_await search_segment(segment, timestamp_ms);
    if (!found && is_removed(segment)) continue;
    if (!found) co_return fail(handle_error(std::move(found.error())));
    // A segment yields no match if its candidate records are all below the log start offset, so keep searching.
    if (*found) co_return *found;
  }
  co_return std::optional<OffsetLookupResult>{};
}

task<log_result<std::optional<OffsetLookupResult>>> Log::find_max_timestamp_record() {
  SegmentPtr newest;
  TimestampOffset best{-1, Offset(0)};
  for (const SegmentPtr& segment : all_segments(state_.segments)) {
    auto segment_max = co_await segment->max_timestamp();
    if (!segment_max && is_removed(segment)) continue;
    if (!segment_max) co_return fail(handle_error(std::move(segment_max.error())));
    if (newest == nullptr || segment_max->timestamp_ms > best.timestamp_ms) {
      newest = segment;
      best = *segment_max;
    }
  }
  if (best.timestamp_ms < 0) co_return std::optional<OffsetLookupResult>{};
  auto location = co_await newest->find(best.offset);
  if (location && !*location) co_return std::optional<OffsetLookupResult>{};
  log_result<std::optional<OffsetLookupResult>> found;
  if (location)
    found = co_await verify_and_search(newest, (*location)->position, best.timestamp_ms, Offset(0));
  else
    found = fail(std::move(location.error()));
  if (!found && is_removed(newest))
    co_return co_await find_max_timestamp_record();  // retry with the remaining segments
  if (!found) co_return fail(handle_error(std::move(found.error())));
  co_return *found;
}

task<log_result<std::optional<OffsetLookupResult>>> Log::offset_for_timestamp(int64_t timestamp_ms) {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  if (timestamp_ms == latest_timestamp)
    co_return OffsetLookupResult{-1, log_end_.offset, latest_epoch().value_or(no_leader_epoch)};
  if (timestamp_ms == earliest_timestamp || timestamp_ms == earliest_local_timestamp) {
    const Offset start = timestamp_ms == earliest_timestamp ? log_start_offset() : local_start_offset();
    co_return OffsetLookupResult{-1, start, state_.epochs.epoch_of(start).value_or(no_leader_epoch)};
  }
  if (timestamp_ms == latest_tiered_timestamp || timestamp_ms == earliest_pending_upload_timestamp)
    co_return OffsetLookupResult{};  // the log does not know what has been uploaded
  if (timestamp_ms == max_timestamp) co_return co_await find_max_timestamp_record();
  co_return co_await find_first_record_since(timestamp_ms);
}

}  // namespace moldau::storage
