// Log truncation: partial, when a follower has diverged from its leader (KIP-101), and full, when a log restarts at a
// new offset.
//
// A truncation is made durable before anything new is appended. Otherwise a power loss could resurrect truncated
// batches after the new records, with plausible offsets and valid CRCs. Segments are deleted from last to first, so
// that a crash midway leaves no gap.
#include "base/log.h"
#include "storage/log/log.h"
#include "storage/log/log_integrity.h"

namespace moldau::storage {

using runtime::task;

task<log_result<bool>> Log::truncate_to(Offset offset, std::optional<LeaderEpoch> leader_epoch) {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  const CheckedLockGuard lock(*this, co_await mutex_.lock());
  if (leader_epoch) MOLDAU_CO_CHECK(check_leader_epoch(*leader_epoch));
  auto outcome = co_await truncate_to(lock, offset);
  // If `offset` was inside a batch or an offset gap, the log end offset is now past the last record. Truncate a
  // follower further, to the end of that record; otherwise it would never fetch the offsets in between.
  if (const Offset records_end = active().layout().end_offset;
      outcome && *outcome && leader_epoch && records_end < log_end_.offset)
    outcome = co_await truncate_to(lock, records_end);
  if (!outcome) co_return fail(handle_error(std::move(outcome.error())));
  co_return *outcome;
}

// Returns the segments in reverse order, from the last down to `first`.
static std::vector<SegmentPtr> segments_from_end(const SegmentMap& segments, SegmentMap::const_iterator first) {
  std::vector<SegmentPtr> found;
  for (auto it = segments.cend(); it != first;) found.push_back((--it)->second);
  return found;
}

task<log_result<>> Log::sync_active_segment(const LockGuard&) {
  MOLDAU_CO_TRY(runtime::FilePtr file, co_await active().log_file());
  const std::vector<runtime::FilePtr> unsynced{std::move(file)};
  co_return co_await sync(unsynced);
}

task<log_result<bool>> Log::truncate_to(const LockGuard& lock, Offset offset) {
  if (pending_truncation_ == TruncationStep::producer_state) MOLDAU_CO_CHECK(co_await finish_truncation(lock));
  if (offset >= log_end_.offset) {
    if (pending_truncation_ != TruncationStep::none) MOLDAU_CO_CHECK(co_await finish_truncation(lock));
    if (state_.epochs.truncate_from_end(log_end_.offset)) state_.epochs_changed = true;
    MOLDAU_CO_CHECK(co_await state_.write_epochs(lock));
    co_return false;
  }
  log_info("{}: truncating from log end offset {} to {}", directory(), log_end_.offset, offset);
  if (state_.segments.begin()->first > offset) {
    // Restarting at `offset` would also make it the log start offset, and discard the remote history below it.
    if (state_.remote_start) offset = std::min(offset, log_start_offset());
    MOLDAU_CO_CHECK(co_await truncate_fully(lock, offset));
    co_return true;
  }
  MOLDAU_CO_CHECK(co_await leave_journal(lock));
  ++truncation_count_;
  MOLDAU_CO_CHECK(co_await state_.remove_manifest(lock));
  MOLDAU_CO_CHECK(co_await state_.clear_recorded_offsets(lock, offset));
  const std::vector<SegmentPtr> removed = segments_from_end(state_.segments, state_.segments.upper_bound(offset));
  // NOLINTNEXTLINE(*-capturing-lambda-coroutines): the closure outlives the task
  const auto truncate_files = [&]() -> task<log_result<Offset>> {
    MOLDAU_CO_CHECK(co_await state_.remove_segments(lock, removed));
    if (!removed.empty()) MOLDAU_CO_CHECK(co_await sync_directory());
    MOLDAU_CO_TRY(const uint32_t truncated_bytes, co_await active().truncate_to(offset, now_ms()));
    MOLDAU_CO_CHECK(co_await sync_active_segment(lock));
    log_info("{}: truncation removed {} segments and {} bytes", directory(), removed.size(), truncated_bytes);
    co_return co_await active().read_next_offset();
  };
  pending_truncation_ = TruncationStep::files;  // after a failure, the whole truncation must be repeated
  MOLDAU_CO_TRY(Offset records_end, co_await truncate_files());
  pending_truncation_ = TruncationStep::producer_state;
  // The last remaining batch may be corrupt, in which case the end offset in its header cannot be trusted.
  const bool is_suspect = records_end > offset || active().integrity().corrupt_range_at(offset - 1) != nullptr;
  if (is_suspect) records_end = offset;
  rewind_offsets(offset, records_end);
  active().layout().end_offset = records_end;
  MOLDAU_CO_CHECK(co_await state_.delete_snapshots_of(lock, removed));
  MOLDAU_CO_CHECK(co_await finish_truncation(lock));
  co_return true;
}

// Updates all offsets without suspending, so that readers never see them in an inconsistent state.
void Log::rewind_offsets(Offset end, Offset records_end) {
  ++truncation_count_;  // also invalidates operations that started mid-truncation and saw the old log end offset
  set_log_end(end);
  state_.durability.on_truncation(end, records_end);
  state_.set_start_offsets(std::min(log_start_offset(), end), std::min(state_.local_start, end));
  state_.unverified_replay_end = std::min(state_.unverified_replay_end, end);
  if (has_corruption_) has_corruption_ = !LogIntegrity::quarantined_ranges(*this).empty();
  if (high_watermark_.offset >= end) set_high_watermark(log_end_);
  if (observer_) observer_();
}

// Truncates the leader epochs and producer state to the log end offset. If this fails for lack of disk space or file
// descriptors, the next append, truncation or read_committed read retries.
task<log_result<>> Log::finish_truncation(const LockGuard& lock) {
  if (state_.epochs.truncate_from_end(log_end_.offset)) state_.epochs_changed = true;
  MOLDAU_CO_CHECK(co_await state_.write_epochs(lock));
  if (auto rebuilt = co_await state_.producers.rebuild(lock, log_end_.offset, false); !rebuilt) {
    if (rebuilt.error().code != protocol::ErrorCode::corrupt_message) co_return rebuilt;
    record_corruption({.truncation_offset = state_.producers.end_offset()},
                      "cannot rebuild producer state: " + rebuilt.error().message);
    state_.producers.set_end_offset(log_end_.offset);
  }
  co_await state_.write_manifest(lock);
  if (persist_end_offset_) co_await state_.record_end_offset(lock, active().layout().end_offset);
  // Make the snapshot deletions durable. A stale snapshot would look valid once the log reaches its offset again.
  MOLDAU_CO_CHECK(co_await sync_directory());
  pending_truncation_ = TruncationStep::none;
  ++truncation_count_;  // invalidates operations that saw the old last stable offset
  // Replayed transactions whose markers are already replicated must not hold back the last stable offset.
  state_.producers.on_high_watermark_updated(high_watermark_.offset);
  update_first_unstable_offset();
  // The cached file positions may point into the truncated range.
  if (high_watermark_.offset < log_end_.offset) high_watermark_ = {high_watermark_.offset};
  first_unstable_metadata_ = {first_unstable_offset_.value_or(Offset{0})};
  co_return log_result<>{};
}

task<log_result<>> Log::truncate_fully_and_start_at(Offset offset, std::optional<LeaderEpoch> leader_epoch) {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  const CheckedLockGuard lock(*this, co_await mutex_.lock());
  if (leader_epoch) MOLDAU_CO_CHECK(check_leader_epoch(*leader_epoch));
  if (auto outcome = co_await truncate_fully(lock, offset); !outcome)
    co_return fail(handle_error(std::move(outcome.error())));
  co_return log_result<>{};
}

task<log_result<>> LogIntegrity::truncate_corruption(Log& log, LeaderEpoch leader_epoch) {
  if (log.is_offline()) co_return fail(log.state_.options.health->offline_error());
  const Log::CheckedLockGuard lock(log, co_await log.mutex_.lock());
  if (log.is_closed_) co_return fail(log.closed_error());
  MOLDAU_CO_CHECK(log.check_leader_epoch(leader_epoch));
  MOLDAU_ASSERT(log.corruption().needs_truncation());
  log.state_.corruption.is_incomplete = true;
  log.state_.corruption.is_suspected = false;
  // A compacted log is truncated fully. One replica may have dropped a tombstone while the other still has the deleted
  // value, so mixing their records could resurrect the key.
  const SegmentPtr first = floor_segment(log.state_.segments, log.corruption().truncation_offset);
  if (first == nullptr || first->base_offset() <= log.state_.local_start || log.config().is_compacted) {
    if (auto outcome = co_await log.truncate_fully(lock, Offset(0)); !outcome)
      co_return fail(log.handle_error(std::move(outcome.error())));
  } else if (auto outcome = co_await log.truncate_to(lock, first->base_offset()); !outcome) {
    co_return fail(log.handle_error(std::move(outcome.error())));
  }
  if (log.corruption().truncation_offset >= log.log_end_.offset)
    // Clear the corruption state, unless the truncation found more corruption at an earlier offset.
    log.state_.corruption.truncation_offset = no_offset;
  co_return log_result<>{};
}

// Reuses a deleted segment's file when the disk is too full to create even an empty file. The old records must be
// durably erased before the rename, or they could reappear in the new segment after a power loss.
static task<log_result<>> reuse_segment_file(Segment& deleted, Segment& new_segment, runtime::FileSystem& files) {
  MOLDAU_CO_TRY(const runtime::FilePtr file, co_await deleted.log_file());
  MOLDAU_CO_CHECK(co_await file->truncate(0));
  MOLDAU_CO_CHECK(co_await file->sync());
  MOLDAU_CO_CHECK(co_await files.rename(deleted.path(FileKind::log), new_segment.path(FileKind::log)));
  co_return co_await new_segment.create();
}

task<log_result<>> Log::truncate_fully(const LockGuard& lock, Offset offset) {
  log_info("{}: truncating fully from log end offset {} and starting at offset {}", directory(), log_end_.offset,
           offset);
  MOLDAU_CO_CHECK(co_await leave_journal(lock));
  ++truncation_count_;
  MOLDAU_CO_CHECK(co_await state_.remove_manifest(lock));
  MOLDAU_CO_CHECK(co_await state_.clear_recorded_offsets(lock, offset));
  std::vector<SegmentPtr> removed = segments_from_end(state_.segments, state_.segments.begin());
  // Readers access the segment map without the mutex, so keep one segment in the map until the new segment is ready.
  const SegmentPtr last = removed.back();
  removed.pop_back();
  MOLDAU_CO_CHECK(co_await state_.remove_segments(lock, std::move(removed)));
  MOLDAU_CO_CHECK(co_await last->change_stage(FileStage::deleted));
  SegmentPtr new_segment = state_.make_segment(offset);
  auto created = co_await new_segment->create();
  if (!created && created.error().is_disk_full())
    created = co_await reuse_segment_file(*last, *new_segment, state_.files());
  // The log cannot continue without an active segment file, whatever the cause.
  if (!created) state_.options.health->set_offline(created.error().message);
  state_.schedule_file_deletion(*last);
  state_.segments.erase(last->base_offset());
  state_.segments.emplace(offset, std::move(new_segment));
  rewind_offsets(offset, offset);
  state_.set_start_offsets(offset, offset);
  set_high_watermark(log_end_);
  if (observer_) observer_();
  if (!created) co_return created;
  MOLDAU_CO_CHECK(co_await sync_directory());
  MOLDAU_CO_CHECK(co_await state_.producers.truncate_fully_and_start_at(lock, offset));
  update_first_unstable_offset();
  pending_truncation_ = TruncationStep::none;
  state_.epochs.clear();
  state_.epochs_changed = true;
  co_return co_await state_.write_epochs(lock);
}

}  // namespace moldau::storage
