// Rolls a new active segment.
#include <algorithm>
#include <cerrno>

#include "base/assert.h"
#include "base/log.h"
#include "base/mutant.h"
#include "storage/log/log.h"
#include "storage/log/manifest.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::FilePtr;
using runtime::task;

task<log_result<Offset>> Log::roll() {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  const Locked held(*this, co_await mutex_.lock());
  if (auto rolled = co_await roll(held, end_.offset); !rolled) co_return fail(handle_error(std::move(rolled.error())));
  co_return active().base_offset();
}

task<log_result<>> Log::roll(const Held& held, Offset min_base_offset) {
  const Offset base = std::max(min_base_offset, end_.offset);
  co_await record_aborts_in_manifest(state_, held);
  if (base == active().base_offset())
    MOLDAU_CO_CHECK(co_await replace_empty_segment(held));
  else
    MOLDAU_CO_CHECK(co_await begin_segment(held, base));
  set_end(end_.offset);
  state_.producers.set_end_offset(base);
  // A failed snapshot is not fatal: after a crash, producer state is rebuilt from the log, which is only slower.
  if (const auto snapshot = co_await state_.producers.write_snapshot(held, false); !snapshot) {
    state_.options.health->handle_error(snapshot.error());
    log_warning("{} rolled without a producer snapshot: {}", directory(), snapshot.error().message);
  }
  clamp_high_watermark();
  co_await state_.write_manifest(held);
  background_.spawn(flush_in_background(base));
  co_return log_result<>{};
}

task<log_result<>> Log::begin_segment(const Held&, Offset base) {
  MOLDAU_ASSERT(base > active().base_offset());
  MOLDAU_CO_CHECK(co_await active().finish());
  // If everything before `base` is already flushed, the background flush after the roll is a no-op. The index entries
  // that finish() just wrote must then be synced here.
  bool is_flushed = state_.durability.recovery_point() >= base;
  if (MOLDAU_MUTANT("rolled-index-unsynced")) is_flushed = false;
  if (is_flushed) {
    MOLDAU_CO_TRY(const std::vector<FilePtr> unsynced, co_await active().prepare_flush(config()));
    MOLDAU_CO_CHECK(co_await sync(unsynced));
  }
  for (const FileKind kind : {FileKind::offset_index, FileKind::time_index, FileKind::transaction_index}) {
    const auto removed = co_await files().remove(file_path(directory(), base, kind));
    if (!removed && removed.error().error_number != ENOENT) co_return fail(Error(removed.error()));
  }
  SegmentPtr fresh = state_.make_segment(base);
  MOLDAU_CO_CHECK(co_await fresh->create());
  state_.segments.emplace(base, std::move(fresh));
  co_return log_result<>{};
}

// An empty segment is rolled on explicit request, or when the index is too small for even one entry.
task<log_result<>> Log::replace_empty_segment(const Held&) {
  // A nonempty file without valid records is corrupt. That can go undetected at startup, because recovery is skipped
  // after a clean shutdown. Apache Kafka also fails the roll.
  if (active().size_bytes() != 0)
    co_return fail(Error(ErrorCode::corrupt_message, fmt::format("cannot roll {}: it has {} bytes but no records",
                                                                 active().path(FileKind::log), active().size_bytes())));
  const SegmentPtr old = state_.segments.rbegin()->second;
  SegmentPtr fresh = state_.make_segment(old->base_offset());
  MOLDAU_CO_CHECK(co_await old->change_stage(FileStage::deleted));
  if (auto created = co_await fresh->create(); !created) {
    MOLDAU_CO_CHECK(co_await old->change_stage(FileStage::live));
    co_return created;
  }
  state_.schedule_file_deletion(*old);
  state_.segments[old->base_offset()] = std::move(fresh);
  co_return log_result<>{};
}

}  // namespace moldau::storage
