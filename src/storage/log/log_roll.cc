// Rolls a new active segment.
#include <algorithm>
#include <cerrno>

#include "base/assert.h"
#include "base/log.h"
#include "storage/log/log.h"
#include "storage/log/manifest.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::FilePtr;
using runtime::task;

task<log_result<Offset>> Log::roll() {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  const CheckedLockGuard lock(*this, co_await mutex_.lock());
  if (auto rolled = co_await roll(lock, log_end_.offset); !rolled)
    co_return fail(handle_error(std::move(rolled.error())));
  co_return active().base_offset();
}

task<log_result<>> Log::roll(const LockGuard& lock, Offset min_base_offset) {
  const Offset base = std::max(min_base_offset, log_end_.offset);
  co_await record_aborts_in_manifest(state_, lock);
  if (base == active().base_offset())
    MOLDAU_CO_CHECK(co_await replace_empty_segment(lock));
  else
    MOLDAU_CO_CHECK(co_await create_active_segment(lock, base));
  set_log_end(base);  // as after a restart, in case the append that follows a gap fails
  state_.producers.set_end_offset(base);
  // A failed snapshot is not fatal: after a crash, producer state is rebuilt from the log, which is only slower.
  if (const auto snapshot = co_await state_.producers.write_snapshot(lock, false); !snapshot) {
    state_.options.health->handle_error(snapshot.error());
    log_warning("{} rolled without a producer snapshot: {}", directory(), snapshot.error().message);
  }
  clamp_high_watermark();
  co_await state_.write_manifest(lock);
  background_tasks_.spawn(flush_in_background(base));
  co_return log_result<>{};
}

task<log_result<>> Log::create_active_segment(const LockGuard&, Offset base) {
  MOLDAU_ASSERT(base > active().base_offset());
  MOLDAU_CO_CHECK(co_await active().on_become_inactive());
  // If everything before `base` is already flushed, the background flush after the roll is a no-op. The index entries
  // that on_become_inactive() just wrote must then be synced here.
  const bool is_flushed = state_.durability.recovery_point() >= base;
  if (is_flushed) {
    MOLDAU_CO_TRY(const std::vector<FilePtr> unsynced, co_await active().prepare_flush(config()));
    MOLDAU_CO_CHECK(co_await sync(unsynced));
  }
  for (const FileKind kind : {FileKind::offset_index, FileKind::time_index, FileKind::transaction_index}) {
    const auto removed = co_await files().remove(file_path(directory(), base, kind));
    if (!removed && removed.error().error_number != ENOENT) co_return fail(Error(removed.error()));
  }
  SegmentPtr new_segment = state_.make_segment(base);
  MOLDAU_CO_CHECK(co_await new_segment->create());
  state_.segments.emplace(base, std::move(new_segment));
  co_return log_result<>{};
}

// An empty segment is rolled on explicit request, or when the index is too small for even one entry.
task<log_result<>> Log::replace_empty_segment(const LockGuard& lock) {
  // A nonempty file without valid records is corrupt. That can go undetected at startup, because recovery is skipped
  // after a clean shutdown. Apache Kafka also fails the roll.
  if (active().size_bytes() != 0)
    co_return fail(Error(ErrorCode::corrupt_message, fmt::format("cannot roll {}: it has {} bytes but no records",
                                                                 active().path(FileKind::log), active().size_bytes())));
  MOLDAU_CO_CHECK(co_await leave_journal(lock));
  const SegmentPtr old_segment = state_.segments.rbegin()->second;
  SegmentPtr new_segment = state_.make_segment(old_segment->base_offset());
  MOLDAU_CO_CHECK(co_await old_segment->change_stage(FileStage::deleted));
  if (auto created = co_await new_segment->create(); !created) {
    MOLDAU_CO_CHECK(co_await old_segment->change_stage(FileStage::live));
    co_return created;
  }
  state_.schedule_file_deletion(*old_segment);
  state_.segments[old_segment->base_offset()] = std::move(new_segment);
  co_return log_result<>{};
}

}  // namespace moldau::storage
