// Makes writes durable. A flush syncs records, indexes and producer snapshots, and advances the recovery point. For
// records alone, see log_journal.cc.
#include <algorithm>
#include <cerrno>

#include "base/log.h"
#include "storage/log/log.h"
#include "storage/run_file.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

task<> Log::flush_in_background(Offset below) {
  if (const auto flushed = co_await flush_below(below); !flushed)
    log_error("cannot flush {}: {}", directory(), flushed.error().message);
}

task<log_result<>> Log::flush() {
  const Offset end = log_end_.offset;
  co_return co_await flush_below(end);
}

bool Log::is_flush_due(int64_t now_ms) const {
  return log_end_.offset > recovery_point() && state_.durability.is_flush_due(now_ms, config().flush_ms);
}

task<Error> Log::handle_flush_error(runtime::IoError error) {
  // Out of file descriptors: no sync was attempted, so nothing was lost.
  if (error.is_resource_exhausted()) co_return Error(error);
  co_await record_failed_flush(files(), state_.options.health, error.message());
  co_return Error(error);
}

task<log_result<>> Log::sync(const std::vector<FilePtr>& unsynced) {
  for (const FilePtr& file : unsynced) {
    auto synced = co_await file->sync();
    if (!synced) co_return fail(co_await handle_flush_error(synced.error()));
  }
  co_return log_result<>{};
}

task<log_result<>> Log::sync_directory() {
  const auto synced = co_await files().sync_directory(directory());
  if (!synced) co_return fail(co_await handle_flush_error(synced.error()));
  co_return log_result<>{};
}

// The caller may sync the returned files without holding the mutex: only truncation changes data below `offset`, and
// truncation lowers the recovery point itself.
task<log_result<Log::UnsyncedFiles>> Log::unsynced_files(Offset from, Offset offset) {
  const CheckedLockGuard lock(*this, co_await mutex_.lock());
  if (is_closed_) co_return UnsyncedFiles{};
  UnsyncedFiles unsynced{.has_new_files = state_.durability.has_removals_after(from),
                         .active_base_offset = active().base_offset()};
  for (const SegmentPtr& segment : segments_between(from, offset)) {
    auto segment_files = co_await segment->prepare_flush(config());
    if (!segment_files) co_return fail(handle_error(std::move(segment_files.error())));
    unsynced.files.insert(unsynced.files.end(), segment_files->begin(), segment_files->end());
    unsynced.has_new_files = unsynced.has_new_files || segment->base_offset() >= from;
  }
  for (const Offset snapshot : state_.producers.snapshots()) {
    if (snapshot <= from || snapshot > offset) continue;
    auto opened = co_await state_.open_file(file_path(directory(), snapshot, FileKind::producer_snapshot),
                                            runtime::OpenMode::read_write);
    if (!opened && opened.error().error_number != ENOENT) co_return fail(handle_error(Error(opened.error())));
    if (opened) unsynced.files.push_back(std::move(*opened));
  }
  co_return unsynced;
}

task<log_result<>> Log::flush_below(Offset offset) {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  const auto flush_lock = co_await flush_mutex_.lock();
  // The previous flush may have failed while we waited for the lock. After a failed fsync the kernel marks the dirty
  // pages clean, so another fsync would succeed without writing them.
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  // The log may have been truncated while we waited for the lock. This flush does not cover records that replace the
  // truncated records.
  offset = std::min(offset, log_end_.offset);
  const uint64_t truncation_count = truncation_count_;
  const Offset from = recovery_point();
  while (offset > recovery_point()) {
    MOLDAU_CO_TRY(const UnsyncedFiles unsynced, co_await unsynced_files(from, offset));
    MOLDAU_CO_CHECK(co_await sync(unsynced.files));
    if (unsynced.has_new_files) MOLDAU_CO_CHECK(co_await sync_directory());
    const CheckedLockGuard lock(*this, co_await mutex_.lock());
    if (is_closed_ || truncation_count != truncation_count_) break;
    // If the active segment was rolled concurrently, flush again: its final index entries and the new snapshot would
    // fall below the recovery point, where no later flush covers them.
    const bool was_rolled =
        unsynced.active_base_offset < offset && active().base_offset() != unsynced.active_base_offset;
    if (was_rolled) continue;
    if (offset > recovery_point()) state_.durability.on_flush(std::min(offset, log_end_.offset), now_ms());
    break;
  }
  co_return log_result<>{};
}

}  // namespace moldau::storage
