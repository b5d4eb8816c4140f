// Retention and DeleteRecords: advances the log start offset and deletes old segments.
#include <cerrno>

#include "base/assert.h"
#include "base/log.h"
#include "storage/log/log.h"
#include "storage/log/log_integrity.h"
#include "storage/log/manifest.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::task;

task<log_result<bool>> Log::delete_records_before(Offset offset) {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  const CheckedLockGuard lock(*this, co_await mutex_.lock());
  if (is_closed_) co_return fail(closed_error());
  if (offset > high_watermark_.offset)
    co_return fail(Error(ErrorCode::offset_out_of_range,
                         fmt::format("cannot advance the log start offset of {}-{} to {}: the high watermark is {}",
                                     topic(), partition(), offset, high_watermark_.offset)));
  if (offset <= log_start_offset()) co_return false;
  // DeleteRecords is also a way to free a full disk, so it then leaves the offset to the next checkpoint.
  if (auto recorded = co_await state_.record_log_start(lock, offset); !recorded) {
    if (!recorded.error().is_disk_full()) co_return fail(handle_error(std::move(recorded.error())));
    log_warning("{}: a crash could restore the deleted records: {}", directory(), recorded.error().message);
  }
  if (auto moved = co_await advance_log_start(lock, offset); !moved)
    co_return fail(handle_error(std::move(moved.error())));
  co_return true;
}

task<log_result<>> Log::advance_log_start(const LockGuard& lock, Offset to) {
  if (to <= log_start_offset()) co_return log_result<>{};
  advance_local_start(lock, to);
  state_.set_start_offsets(to, state_.local_start);
  if (state_.epochs.truncate_from_start(to)) state_.epochs_changed = true;
  if (observer_) observer_();  // readers see the new offset before the files are updated
  co_return co_await state_.write_epochs_if_possible(lock);
}

void Log::advance_local_start(const LockGuard& lock, Offset to) {
  if (to <= state_.local_start) return;
  MOLDAU_ASSERT_MSG(to <= high_watermark_.offset, "the log start offset must not exceed the high watermark");
  state_.set_start_offsets(log_start_offset(), to);
  // Do not advance the recovery point. The deleted records must still be flushed: if a power loss leaves an older log
  // start offset in the checkpoint, recovery would find them torn and truncate the log there.
  state_.producers.advance_log_start(lock, to);
  update_first_unstable_offset();
}

task<log_result<>> Log::remove_deleted_files(int64_t now_ms) {
  std::vector<LogState::DeletedFile>& deleted = state_.deleted_files;
  while (!deleted.empty() && deleted.front().due_ms <= now_ms) {
    const std::string path = deleted.front().path;
    deleted.erase(deleted.begin());
    const auto removed = co_await files().remove(path);
    if (!removed && removed.error().error_number != ENOENT) co_return fail(handle_error(Error(removed.error())));
  }
  co_return log_result<>{};
}

// Deletes the `count` oldest segments, rolling first if that would leave none. A producer snapshot is flushed
// beforehand. If the disk is too full to write the snapshot, the segment files are removed without waiting for
// file.delete.delay.ms, and the snapshot is written immediately afterwards.
task<log_result<int>> Log::delete_oldest_segments(const LockGuard& lock, size_t count) {
  if (count == 0) co_return 0;
  if (count == state_.segments.size()) MOLDAU_CO_CHECK(co_await roll(lock, log_end_.offset));
  MOLDAU_ASSERT(count < state_.segments.size());
  std::vector<SegmentPtr> removed;
  auto it = state_.segments.begin();
  for (size_t i = 0; i < count; ++i, ++it) removed.push_back(it->second);
  const Offset first_retained_offset = it->first;
  auto persisted = co_await state_.producers.persist_before_deletion(lock, first_retained_offset);
  const bool is_disk_full = !persisted && persisted.error().is_disk_full();
  if (!persisted && !is_disk_full) co_return fail(std::move(persisted.error()));
  if (config().is_tiered)
    advance_local_start(lock, first_retained_offset);
  else
    MOLDAU_CO_CHECK(co_await advance_log_start(lock, first_retained_offset));
  state_.durability.on_removal(first_retained_offset);
  MOLDAU_CO_CHECK(co_await remove_from_manifest(state_, lock, removed));
  MOLDAU_CO_CHECK(co_await state_.remove_segments(lock, removed));
  MOLDAU_CO_CHECK(co_await state_.delete_snapshots_of(lock, removed));
  if (is_disk_full) {
    MOLDAU_CO_CHECK(co_await remove_deleted_files(INT64_MAX));
    if (persisted = co_await state_.producers.persist_before_deletion(lock, first_retained_offset); !persisted) {
      if (!persisted.error().is_transient()) co_return fail(std::move(persisted.error()));
      log_warning("{}: cannot write a producer snapshot after deleting segments: {}", directory(),
                  persisted.error().message);
    }
    MOLDAU_CO_CHECK(co_await state_.write_epochs_if_possible(lock));
  }
  if (has_corruption_) has_corruption_ = !LogIntegrity::quarantined_ranges(*this).empty();
  co_await state_.write_manifest(lock);
  co_return static_cast<int>(count);
}

task<log_result<int>> Log::delete_old_segments() {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  const CheckedLockGuard lock(*this, co_await mutex_.lock());
  if (is_closed_) co_return 0;
  auto deleted = co_await delete_old_segments(lock);
  if (!deleted) co_return fail(handle_error(std::move(deleted.error())));
  co_return *deleted;
}

task<log_result<int>> Log::delete_old_segments(const LockGuard& lock) {
  MOLDAU_CO_TRY(const int below_start, co_await delete_below_log_start(lock));
  if (!config().has_delete_policy || config().is_tiered) co_return below_start;
  MOLDAU_CO_TRY(const int by_size, co_await delete_by_size(lock));
  MOLDAU_CO_TRY(const int by_age, co_await delete_by_age(lock));
  co_return below_start + by_size + by_age;
}

// Segments are deleted oldest first, and only if they are entirely below the high watermark. This keeps the log start
// offset from passing the high watermark.
bool Log::may_be_deleted(SegmentMap::const_iterator it) const {
  const auto next = std::next(it);
  const bool is_active = next == state_.segments.end();
  if (is_active && log_end_.offset == it->first) return false;  // an empty active segment cannot be rolled
  return high_watermark_.offset >= (is_active ? log_end_.offset : next->first);
}

bool Log::may_expire(SegmentMap::const_iterator it) const {
  if (!may_be_deleted(it)) return false;
  if (config().is_tiered) return true;  // local retention loses nothing
  const auto next = std::next(it);
  return !config().has_retention_limit ||
         (next == state_.segments.end() ? log_end_.offset : next->first) <= retention_limit_offset_;
}

task<log_result<int>> Log::delete_below_log_start(const LockGuard& lock) {
  size_t count = 0;
  for (auto it = state_.segments.cbegin(); it != state_.segments.cend() && may_be_deleted(it); ++it, ++count) {
    const auto next = std::next(it);
    // As in Kafka, the active segment stays, unless that would keep a full disk full.
    const bool is_active = next == state_.segments.cend();
    if (is_active && health()->has_free_space()) break;
    if ((is_active ? log_end_.offset : next->first) > state_.local_start) break;
  }
  if (count > 0) log_info("{}: deleting {} segments below log start offset {}", directory(), count, state_.local_start);
  co_return co_await delete_oldest_segments(lock, count);
}

// The number of oldest segments that a limit of `retention_bytes` deletes.
task<log_result<size_t>> Log::count_oversized(int64_t retention_bytes) {
  auto excess = static_cast<int64_t>(size_bytes()) - retention_bytes;
  if (retention_bytes < 0 || excess < 0) co_return size_t{0};
  // Unlike Apache Kafka, do not count uncommitted records toward retention.bytes. They may still be truncated, so they
  // must not cause committed records to be deleted.
  if (const Offset committed = high_watermark_.offset; committed < log_end_.offset) {
    for (const SegmentPtr& segment : segments_between(committed, log_end_.offset)) {
      MOLDAU_CO_TRY(const uint32_t committed_bytes, co_await segment->scan_start_position(committed));
      excess -= segment->size_bytes() - committed_bytes;
    }
  }
  size_t count = 0;
  for (auto it = state_.segments.cbegin(); it != state_.segments.cend() && may_expire(it); ++it, ++count) {
    if (excess < it->second->size_bytes()) break;
    excess -= it->second->size_bytes();
  }
  co_return count;
}

task<log_result<int>> Log::delete_by_size(const LockGuard& lock) {
  MOLDAU_CO_TRY(const size_t count, co_await count_oversized(config().retention_bytes));
  if (count > 0)
    log_info("{}: deleting {} segments to enforce retention.bytes {}", directory(), count, config().retention_bytes);
  co_return co_await delete_oldest_segments(lock, count);
}

// The number of oldest segments that a limit of `retention_ms` deletes.
task<log_result<size_t>> Log::count_expired(int64_t retention_ms) {
  if (retention_ms < 0) co_return size_t{0};
  const int64_t now = state_.options.expiry_now_ms();
  size_t count = 0;
  for (auto it = state_.segments.cbegin(); it != state_.segments.cend() && may_expire(it); ++it, ++count) {
    const SegmentPtr segment = it->second;
    MOLDAU_CO_TRY(int64_t largest_ms, co_await segment->largest_timestamp_ms());
    // For local retention, no timestamp keeps a segment beyond the time of its last write, or closes the active one.
    if (config().is_tiered) {
      MOLDAU_CO_TRY(const int64_t written_ms, co_await segment->modified_ms());
      largest_ms = segment.get() == &active() ? written_ms : std::min(largest_ms, written_ms);
    }
    if (now - largest_ms <= retention_ms) break;
  }
  co_return count;
}

task<log_result<int>> Log::delete_by_age(const LockGuard& lock) {
  MOLDAU_CO_TRY(const size_t count, co_await count_expired(config().retention_ms));
  if (count > 0)
    log_info("{}: deleting {} segments older than retention.ms {}", directory(), count, config().retention_ms);
  co_return co_await delete_oldest_segments(lock, count);
}

}  // namespace moldau::storage
