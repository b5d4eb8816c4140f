#include "storage/compaction/cleanable_log.h"

#include <algorithm>

namespace moldau::storage {

using runtime::task;

namespace {

// The inactive segments, starting with the segment that contains `from`.
std::vector<SegmentPtr> inactive_segments_from(const Log& log, Offset from) {
  return from < log.active_base_offset() ? log.segments_between(from, log.active_base_offset())
                                         : std::vector<SegmentPtr>();
}

uint64_t size_of(const std::vector<SegmentPtr>& segments) {
  uint64_t sum = 0;
  for (const SegmentPtr& segment : segments) sum += segment->size_bytes();
  return sum;
}

// The base offset of the first segment with a record newer than `newest_ms`; null if there is none.
task<log_result<std::optional<Offset>>> first_segment_newer_than(std::vector<SegmentPtr> segments, int64_t newest_ms) {
  for (const SegmentPtr& segment : segments) {
    MOLDAU_CO_TRY(const int64_t largest_ms, co_await segment->largest_timestamp_ms());
    if (largest_ms > newest_ms) co_return segment->base_offset();
  }
  co_return std::optional<Offset>{};
}

task<log_result<int64_t>> compaction_delay_of(std::vector<SegmentPtr> dirty_segments, int64_t due_before_ms) {
  int64_t earliest_ms = INT64_MAX;
  for (const SegmentPtr& segment : dirty_segments) {
    MOLDAU_CO_TRY(const std::optional<int64_t> first_ms, co_await segment->first_batch_timestamp());
    if (first_ms && *first_ms > 0) earliest_ms = std::min(earliest_ms, *first_ms);
  }
  co_return earliest_ms < due_before_ms ? due_before_ms - earliest_ms : 0;
}

}  // namespace

task<log_result<CleanableLog>> measure_cleanable(Log& log, std::optional<Offset> checkpoint, int64_t now_ms) {
  CleanableLog cleanable;
  Offset first_dirty = checkpoint.value_or(log.log_start_offset());
  if (first_dirty < log.log_start_offset() || first_dirty > log.log_end_offset()) {
    first_dirty = log.log_start_offset();
    cleanable.is_checkpoint_invalid = true;
  }
  cleanable.range.first_dirty_offset = first_dirty;
  cleanable.range.truncation_count = log.truncation_count();
  const LogConfig config = log.config();
  // Never clean past the last stable offset: a record there may still be aborted or truncated, so it must not supersede
  // an older value.
  const Offset stable_offset = log.last_stable_offset();
  Offset first_uncleanable_offset = std::min(stable_offset, log.active_base_offset());
  if (config.min_compaction_lag_ms > 0) {
    MOLDAU_CO_TRY(const std::optional<Offset> first_recent,
                  co_await first_segment_newer_than(inactive_segments_from(log, first_dirty),
                                                    now_ms - config.min_compaction_lag_ms));
    if (first_recent) first_uncleanable_offset = std::min(first_uncleanable_offset, *first_recent);
  }
  first_uncleanable_offset = std::max(first_uncleanable_offset, first_dirty);
  MOLDAU_CO_TRY(cleanable.compaction_delay_ms,
                co_await compaction_delay_of(inactive_segments_from(log, first_dirty),
                                             now_ms - std::max<int64_t>(config.max_compaction_lag_ms, 0)));

  // There are no suspension points below, so the sizes are consistent.
  const std::vector<SegmentPtr> uncleanable_segments = inactive_segments_from(log, first_uncleanable_offset);
  const Offset end =
      uncleanable_segments.empty() ? log.active_base_offset() : uncleanable_segments.front()->base_offset();
  cleanable.range.first_uncleanable_offset = std::max(end, first_dirty);
  cleanable.clean_bytes = size_of(log.segments_between(Offset(0), first_dirty));
  if (first_dirty < end) cleanable.cleanable_bytes = size_of(log.segments_between(first_dirty, end));
  co_return cleanable;
}

}  // namespace moldau::storage
