// Log support for compaction: creates a cleaned segment next to the live segments, then swaps it in.
//
// The rename order matches Kafka's, and both log loaders rely on it: a cleaned segment is complete before it becomes
// `.swap`, and no replaced segment is deleted before then. See docs/internals/compaction.md.
#include "storage/log/log_swap.h"

#include <algorithm>

#include "base/assert.h"
#include "base/log.h"
#include "storage/log/log.h"
#include "storage/log/log_integrity.h"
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

task<log_result<SegmentPtr>> LogSwap::create_cleaned_segment(Log& log, Offset base_offset) {
  if (log.is_offline()) co_return fail(log.state_.options.health->offline_error());
  auto segment = std::make_shared<Segment>(*log.state_.options.open_files, log.state_.options.directory, base_offset,
                                           log.now_ms(), 0, false, FileStage::cleaned);
  if (auto removed = co_await segment->remove_files(); !removed)
    co_return fail(log.handle_error(std::move(removed.error())));
  if (auto created = co_await segment->create(); !created) co_return fail(log.handle_error(std::move(created.error())));
  co_return segment;
}

task<> LogSwap::discard_cleaned_segment(Log& log, SegmentPtr segment) {
  if (log.is_offline()) {
    segment->close_files();
    co_return;
  }
  // Leftover files are removed when the log is next opened or another cleaned segment reuses the name.
  if (const auto removed = co_await segment->remove_files(); !removed)
    log_warning("{}: cannot remove an incomplete .cleaned segment yet: {}", log.directory(), removed.error().message);
}

// Flushes the cleaned segment before it is renamed to `.swap`. It inherits the modification time of the newest replaced
// segment, so that compaction does not extend retention.
task<log_result<>> LogSwap::flush_cleaned_segment(Log& log, SegmentPtr cleaned, SegmentPtr last_replaced) {
  MOLDAU_CO_CHECK(co_await cleaned->on_become_inactive());
  MOLDAU_CO_TRY(const std::vector<FilePtr> unsynced, co_await cleaned->prepare_flush(log.config()));
  for (const FilePtr& file : unsynced) MOLDAU_CO_CHECK(co_await file->sync());
  MOLDAU_CO_TRY(const int64_t modified_ms, co_await last_replaced->modified_ms());
  co_return co_await cleaned->set_modified_ms(modified_ms);
}

task<log_result<bool>> LogSwap::replace_segments(Log& log, SegmentPtr cleaned, std::vector<SegmentPtr> replaced) {
  MOLDAU_ASSERT(!replaced.empty() && cleaned->base_offset() == replaced.front()->base_offset());
  if (log.is_offline()) co_return fail(log.state_.options.health->offline_error());
  if (auto finished = co_await flush_cleaned_segment(log, cleaned, replaced.back()); !finished) {
    co_await discard_cleaned_segment(log, std::move(cleaned));
    co_return fail(log.handle_error(std::move(finished.error())));
  }
  const Log::CheckedLockGuard lock(log, co_await log.mutex_.lock());
  const bool is_unchanged = !log.is_closed_ && log.pending_truncation_ == Log::TruncationStep::none &&
                            std::ranges::all_of(replaced, [&log](const SegmentPtr& segment) {
                              return contains_segment(log.state_.segments, segment) && segment.get() != &log.active();
                            });
  if (!is_unchanged) {
    co_await discard_cleaned_segment(log, std::move(cleaned));
    co_return false;
  }
  log_result<> prepared = co_await log.leave_journal(lock);
  for (const SegmentPtr& segment : replaced)
    if (prepared) prepared = co_await segment->pin_files();
  if (!prepared) {
    co_await discard_cleaned_segment(log, std::move(cleaned));
    co_return fail(log.handle_error(std::move(prepared.error())));
  }
  if (auto swapped = co_await replace_segments(log, lock, std::move(cleaned), std::move(replaced)); !swapped) {
    // After any error, the files may no longer match the in-memory segments. The next startup completes the swap.
    log.state_.options.health->set_offline(swapped.error().message);
    co_return fail(std::move(swapped.error()));
  }
  co_return true;
}

task<log_result<>> LogSwap::replace_segments(Log& log, const Log::LockGuard& lock, SegmentPtr cleaned,
                                             std::vector<SegmentPtr> replaced) {
  MOLDAU_CO_CHECK(co_await remove_from_manifest(log.state_, lock, replaced));
  // A repair may add batches whose leader epochs are not in this replica's leader epoch history, so the segment cannot
  // be validated against that history.
  if (log.config().is_compacted) cleaned->layout().is_dense = false;
  cleaned->integrity().record_full_scan(cleaned->size_bytes(), {});
  cleaned->record_own_write(log.now_ms());
  MOLDAU_CO_CHECK(co_await cleaned->change_stage(FileStage::swap));
  MOLDAU_CO_CHECK(co_await log.files().sync_directory(log.directory()));
  // Commit point: after a crash, recovery completes the swap.
  for (const SegmentPtr& segment : replaced) {
    MOLDAU_CO_CHECK(co_await segment->change_stage(FileStage::deleted));
    log.state_.schedule_file_deletion(*segment);
  }
  MOLDAU_CO_CHECK(co_await cleaned->change_stage(FileStage::live));
  for (const SegmentPtr& segment : replaced) log.state_.segments.erase(segment->base_offset());
  log.state_.segments.emplace(cleaned->base_offset(), std::move(cleaned));
  log.invalidate_positions_in(replaced);
  if (log.has_corruption_) log.has_corruption_ = !LogIntegrity::quarantined_ranges(log).empty();
  ++log.swap_count_;
  MOLDAU_CO_CHECK(co_await log.files().sync_directory(log.directory()));
  co_await log.state_.write_manifest(lock);
  replaced.erase(replaced.begin());  // keep the first segment's producer snapshot for the cleaned segment
  co_return co_await log.state_.delete_snapshots_of(lock, replaced);
}

// Clears the cached file positions that point into these segments; resolve_position() recomputes them.
void Log::invalidate_positions_in(const std::vector<SegmentPtr>& segments) {
  for (OffsetMetadata* metadata : {&high_watermark_, &first_unstable_metadata_})
    for (const SegmentPtr& segment : segments)
      if (metadata->segment_base_offset == segment->base_offset()) *metadata = {metadata->offset};
}

}  // namespace moldau::storage
