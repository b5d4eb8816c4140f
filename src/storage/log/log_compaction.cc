// Log support for compaction: creates a cleaned segment next to the live segments, then swaps it in.
//
// The rename order matches Kafka's, and both log loaders rely on it: a cleaned segment is complete before it becomes
// `.swap`, and no replaced segment is deleted before then. See docs/internals/compaction.md.
#include <algorithm>

#include "base/assert.h"
#include "base/log.h"
#include "storage/log/log.h"
#include "storage/log/manifest.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

task<log_result<std::vector<AbortedTransaction>>> Log::aborted_transactions_between(Offset from, Offset to) {
  std::vector<AbortedTransaction> aborted;
  SegmentPtr segment = floor_segment(state_.segments, from);
  if (segment == nullptr) segment = state_.segments.begin()->second;
  for (; segment != nullptr; segment = higher_segment(state_.segments, segment->base_offset())) {
    MOLDAU_CO_TRY(const bool is_complete, co_await collect_aborted_in_segment(segment, from, to, aborted));
    if (is_complete) break;
  }
  co_return aborted;
}

task<log_result<SegmentPtr>> Log::create_cleaned_segment(Offset base_offset) {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  auto segment = std::make_shared<Segment>(*state_.options.open_files, state_.options.directory, base_offset, now_ms(),
                                           0, false, FileStage::cleaned);
  if (auto removed = co_await segment->remove_files(); !removed)
    co_return fail(handle_error(std::move(removed.error())));
  if (auto created = co_await segment->create(); !created) co_return fail(handle_error(std::move(created.error())));
  co_return segment;
}

task<> Log::discard_cleaned_segment(SegmentPtr segment) {
  if (is_offline()) {
    segment->close_files();
    co_return;
  }
  // Leftover files are removed when the log is next opened or another cleaned segment reuses the name.
  if (const auto removed = co_await segment->remove_files(); !removed)
    log_warning("{}: cannot remove an incomplete .cleaned segment yet: {}", directory(), removed.error().message);
}

// Flushes the cleaned segment before it is renamed to `.swap`. It inherits the modification time of the newest replaced
// segment, so that compaction does not extend retention.
task<log_result<>> Log::flush_cleaned_segment(SegmentPtr cleaned, SegmentPtr last_replaced) {
  MOLDAU_CO_CHECK(co_await cleaned->on_become_inactive());
  MOLDAU_CO_TRY(const std::vector<FilePtr> unsynced, co_await cleaned->prepare_flush(config()));
  for (const FilePtr& file : unsynced) MOLDAU_CO_CHECK(co_await file->sync());
  MOLDAU_CO_TRY(const int64_t modified_ms, co_await last_replaced->modified_ms());
  co_return co_await cleaned->set_modified_ms(modified_ms);
}

task<log_result<bool>> Log::replace_segments(SegmentPtr cleaned, std::vector<SegmentPtr> replaced) {
  MOLDAU_ASSERT(!replaced.empty() && cleaned->base_offset() == replaced.front()->base_offset());
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  if (auto finished = co_await flush_cleaned_segment(cleaned, replaced.back()); !finished) {
    co_await discard_cleaned_segment(std::move(cleaned));
    co_return fail(handle_error(std::move(finished.error())));
  }
  const CheckedLockGuard lock(*this, co_await mutex_.lock());
  const bool is_unchanged =
      !is_closed_ && !is_truncation_unfinished_ && std::ranges::all_of(replaced, [this](const SegmentPtr& segment) {
        return contains_segment(state_.segments, segment) && segment.get() != &active();
      });
  if (!is_unchanged) {
    co_await discard_cleaned_segment(std::move(cleaned));
    co_return false;
  }
  for (const SegmentPtr& segment : replaced)
    if (auto pinned = co_await segment->pin_files(); !pinned) {
      co_await discard_cleaned_segment(std::move(cleaned));
      co_return fail(handle_error(std::move(pinned.error())));
    }
  if (auto swapped = co_await replace_segments(lock, std::move(cleaned), std::move(replaced)); !swapped) {
    // After any error, the files may no longer match the in-memory segments. The next startup completes the swap.
    state_.options.health->set_offline(swapped.error().message);
    co_return fail(std::move(swapped.error()));
  }
  co_return true;
}

task<log_result<>> Log::replace_segments(const LockGuard& lock, SegmentPtr cleaned, std::vector<SegmentPtr> replaced) {
  MOLDAU_CO_CHECK(co_await remove_from_manifest(state_, lock, replaced));
  // A repair may add batches whose leader epochs are not in this replica's leader epoch history, so the segment cannot
  // be validated against that history.
  if (config().is_compacted) cleaned->layout().is_dense = false;
  cleaned->integrity().record_full_scan(cleaned->size_bytes(), {});
  cleaned->record_own_write(now_ms());
  MOLDAU_CO_CHECK(co_await cleaned->change_stage(FileStage::swap));
  MOLDAU_CO_CHECK(co_await files().sync_directory(directory()));
  // Commit point: after a crash, recovery completes the swap.
  for (const SegmentPtr& segment : replaced) {
    MOLDAU_CO_CHECK(co_await segment->change_stage(FileStage::deleted));
    state_.schedule_file_deletion(*segment);
  }
  MOLDAU_CO_CHECK(co_await cleaned->change_stage(FileStage::live));
  for (const SegmentPtr& segment : replaced) state_.segments.erase(segment->base_offset());
  state_.segments.emplace(cleaned->base_offset(), std::move(cleaned));
  invalidate_positions_in(replaced);
  if (has_corruption_) has_corruption_ = !quarantined_ranges().empty();
  ++swap_count_;
  MOLDAU_CO_CHECK(co_await files().sync_directory(directory()));
  co_await state_.write_manifest(lock);
  replaced.erase(replaced.begin());  // keep the first segment's producer snapshot for the cleaned segment
  co_return co_await state_.delete_snapshots_of(lock, replaced);
}

// Clears the cached file positions that point into these segments; resolve_position() recomputes them.
void Log::invalidate_positions_in(const std::vector<SegmentPtr>& segments) {
  for (OffsetMetadata* metadata : {&high_watermark_, &first_unstable_metadata_})
    for (const SegmentPtr& segment : segments)
      if (metadata->segment_base_offset == segment->base_offset()) *metadata = {metadata->offset};
}

}  // namespace moldau::storage
