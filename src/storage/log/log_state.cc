#include "storage/log/log_state.h"

#include <array>

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/events.h"
#include "base/log.h"
#include "storage/checkpoints.h"

namespace moldau::storage {

using runtime::task;

SegmentPtr LogState::make_segment(Offset base_offset, bool has_transaction_index) const {
  MOLDAU_ASSERT(base_offset >= Offset(0));
  const int64_t bound_ms = std::min(config().segment_jitter_ms, config().segment_ms);
  const int64_t jitter_ms =
      bound_ms > 0 ? static_cast<int64_t>(options.environment->random() % static_cast<uint64_t>(bound_ms)) : 0;
  return std::make_shared<Segment>(*options.open_files, options.directory, base_offset, options.now_ms(), jitter_ms,
                                   has_transaction_index);
}

void LogState::schedule_file_deletion(const Segment& segment) {
  const int64_t due_ms = options.now_ms() + config().file_delete_delay_ms;
  for (const FileKind kind : {FileKind::log, FileKind::offset_index, FileKind::time_index, FileKind::transaction_index})
    deleted_files.push_back({due_ms, file_path(directory(), segment.base_offset(), kind, FileStage::deleted)});
}

task<log_result<>> LogState::remove_segments(const LockGuard&, std::vector<SegmentPtr> removed) {
  for (const SegmentPtr& segment : removed) {
    MOLDAU_ASSERT(contains_segment(segments, segment));
    MOLDAU_CO_CHECK(co_await segment->change_stage(FileStage::deleted));
    schedule_file_deletion(*segment);
    segments.erase(segment->base_offset());
  }
  if (!removed.empty()) events::emit(events::LocalSegmentsDeleted{});
  co_return log_result<>{};
}

task<log_result<>> LogState::delete_snapshots_of(const LockGuard& lock, const std::vector<SegmentPtr>& removed) {
  MOLDAU_CO_TRY(std::vector<std::string> deleted, co_await producers.delete_snapshots_of(lock, removed));
  const int64_t due_ms = options.now_ms() + config().file_delete_delay_ms;
  for (std::string& path : deleted) deleted_files.push_back({due_ms, std::move(path)});
  co_return log_result<>{};
}

task<log_result<>> LogState::write_epochs(const LockGuard&) {
  if (!epochs_changed) co_return log_result<>{};
  const std::string path = fmt::format("{}/{}", directory(), leader_epoch_file);
  epochs_changed = false;  // clear first: a new epoch may be assigned during the write
  const auto written = co_await runtime::write_file_atomically(files(), path, encode_leader_epochs(epochs));
  if (written) co_return log_result<>{};
  epochs_changed = true;
  co_return fail(Error(written.error()));
}

task<log_result<>> LogState::write_epochs_if_possible(const LockGuard& lock) {
  auto written = co_await write_epochs(lock);
  if (written || !written.error().is_transient()) co_return written;
  log_warning("{}: cannot write leader-epoch-checkpoint; retrying on the next append: {}", directory(),
              written.error().message);
  co_return log_result<>{};
}

task<log_result<runtime::FilePtr>> LogState::write_recorded_offsets(const LockGuard&) {
  if (!end_offset_file_handle) end_offset_file_handle.emplace(*options.open_files, FileUse::index);
  runtime::FilePtr file = end_offset_file_handle->get_if_open();
  if (file == nullptr) {
    MOLDAU_CO_TRY(file, co_await end_offset_file_handle->open(fmt::format("{}/{}", directory(), end_offset_file),
                                                              runtime::OpenMode::create));
  }
  const std::string text = encode_offsets(recorded);
  const ByteView parts[] = {as_bytes(text)};
  MOLDAU_CO_CHECK(co_await file->write_at(0, parts));
  co_return file;
}

task<> LogState::record_end_offset(const LockGuard& lock, Offset end) {
  // A higher offset is the evidence of the loss, which the seal may not have yet.
  recorded.end = corruption.is_incomplete ? std::max(recorded.end, end) : end;
  (void)co_await write_recorded_offsets(lock);
}

task<log_result<>> LogState::record_log_start(const LockGuard& lock, Offset offset) {
  if (!options.keeps_manifest) co_return log_result<>{};
  recorded.log_start = offset;
  MOLDAU_CO_TRY(const runtime::FilePtr file, co_await write_recorded_offsets(lock));
  MOLDAU_CO_CHECK(co_await file->sync());
  MOLDAU_CO_CHECK(co_await files().sync_directory(directory()));
  co_return log_result<>{};
}

task<log_result<>> LogState::clear_recorded_offsets(const LockGuard& lock, Offset offset) {
  if (!options.keeps_manifest) co_return log_result<>{};
  recorded = {.log_start = recorded.log_start <= offset ? recorded.log_start : Offset(0)};
  if (recorded.log_start > Offset(0)) {
    const auto written = co_await write_recorded_offsets(lock);
    if (written) co_return log_result<>{};
    if (!written.error().is_disk_full()) co_return fail(written.error());
  }
  end_offset_file_handle.reset();
  const auto removed = co_await files().remove(fmt::format("{}/{}", directory(), end_offset_file));
  if (!removed && removed.error().error_number != ENOENT) co_return fail(Error(removed.error()));
  co_return log_result<>{};
}

uint32_t LogState::epochs_crc(Offset end) const {
  uint32_t crc = 1;
  for (const EpochEntry& entry : epochs.entries()) {
    if (entry.start_offset >= end) break;
    std::array<std::byte, 12> fields;
    store_be(fields.data(), entry.start_offset.value());
    store_be(fields.data() + 8, entry.epoch.value());
    crc = crc32c(fields, crc);
  }
  return crc;
}

void LogState::record_corruption(LogCorruption found, std::string reason) {
  if (found.needs_truncation()) {
    const bool is_first = !corruption.needs_truncation();
    corruption.is_suspected = found.is_suspected && (is_first || corruption.is_suspected);
    corruption.truncation_offset =
        is_first ? found.truncation_offset : std::min(corruption.truncation_offset, found.truncation_offset);
  }
  corruption.is_incomplete = corruption.is_incomplete || found.is_incomplete;
  corruption.lost_tail_end = std::max(corruption.lost_tail_end, found.lost_tail_end);
  corruption.has_lost_journal = corruption.has_lost_journal || found.has_lost_journal;
  if (reason != corruption_reason) {
    if (found.is_suspected || (found.has_lost_tail() && !found.is_corrupt()))
      log_warning("{}: {}", directory(), reason);
    else
      log_error("{}: {}", directory(), reason);
  }
  corruption_reason = std::move(reason);
}

}  // namespace moldau::storage
