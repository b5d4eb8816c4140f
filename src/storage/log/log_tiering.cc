// The log's part in tiered storage (KIP-405): preparing uploads, local retention, and starting after remote segments.
#include "storage/log/log_tiering.h"

#include <cerrno>

#include "base/log.h"
#include "storage/checkpoints.h"
#include "storage/log/log.h"
#include "storage/log/log_integrity.h"
#include "storage/log/tiering.h"
#include "storage/segment/segment_verification.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::task;

static LeaderEpochs epochs_below(LeaderEpochs epochs, Offset end) {
  (void)epochs.truncate_from_end(end);
  return epochs;
}

static task<log_result<>> read_index_files(runtime::FileSystem& files, Segment& segment, SegmentIndexFiles& indexes) {
  MOLDAU_CO_CHECK(co_await segment.on_become_inactive());  // after a crash, the files may still be preallocated
  MOLDAU_CO_TRY(indexes.offset_index, co_await runtime::read_file(files, segment.path(FileKind::offset_index)));
  MOLDAU_CO_TRY(indexes.time_index, co_await runtime::read_file(files, segment.path(FileKind::time_index)));
  MOLDAU_CO_TRY(const std::vector<AbortedTransaction> aborted, co_await segment.read_aborted());
  for (const AbortedTransaction& transaction : aborted) {
    const auto entry = TransactionIndex::encode(transaction);
    indexes.transaction_index.insert(indexes.transaction_index.end(), entry.begin(), entry.end());
  }
  co_return log_result<>{};
}

task<log_result<SegmentUpload>> LogTiering::prepare_upload(Log& log, SegmentPtr segment,
                                                           const SegmentVerificationOptions& options) {
  const uint64_t truncations = log.truncation_count_;
  const auto has_changed = [&] {
    return log.is_closed_ || log.health()->is_of_deleted_log() || truncations != log.truncation_count_ ||
           log.is_removed(segment) || segment.get() == &log.active();
  };
  const Error changed(ErrorCode::not_leader_or_follower,
                      log.directory() + " changed while an upload was being prepared");
  if (has_changed()) co_return fail(Error(changed));
  SegmentUpload upload{.base_offset = segment->base_offset(),
                       .end_offset = higher_segment(log.state_.segments, segment->base_offset())->base_offset()};
  // Otherwise a power loss could make the log end below uploaded records, and reuse their offsets.
  MOLDAU_CO_CHECK(co_await log.flush_below(upload.end_offset));
  const auto verified = co_await LogIntegrity::verify_segment(log, segment, options);
  if (has_changed() || (verified && !*verified)) co_return fail(Error(changed));
  if (!verified) co_return fail(log.handle_error(verified.error()));
  if (const auto& corrupt = segment->integrity().corrupt_ranges(); !corrupt.empty())
    co_return fail(Error(ErrorCode::corrupt_message,
                         fmt::format("offsets {} to {} in {} are corrupt. Unless another replica repairs them, salvage "
                                     "the log or delete the records before offset {}",
                                     corrupt.front().first_offset, corrupt.front().end_offset - 1,
                                     segment->path(FileKind::log), upload.end_offset)));
  auto snapshot = co_await producers_at(log, upload.end_offset);

  const Log::CheckedLockGuard lock(log, co_await log.mutex_.lock());
  if (has_changed()) co_return fail(Error(changed));
  MOLDAU_CO_TRY(upload.indexes.producer_snapshot, std::move(snapshot));
  MOLDAU_CO_CHECK(co_await read_index_files(log.files(), *segment, upload.indexes));
  MOLDAU_CO_TRY(upload.max_timestamp_ms, co_await segment->largest_timestamp_ms());
  MOLDAU_CO_TRY(upload.file, co_await segment->log_file());
  upload.size_bytes = segment->size_bytes();
  upload.is_dense = segment->layout().is_dense;
  upload.epochs = epochs_below(log.state_.epochs, upload.end_offset);
  upload.indexes.leader_epochs = encode_leader_epochs(upload.epochs);
  (void)upload.epochs.truncate_from_start(upload.base_offset);
  co_return upload;
}

task<log_result<Offset>> LogTiering::find_local_retention_start(Log& log) {
  if (log.is_offline()) co_return fail(log.state_.options.health->offline_error());
  const Log::CheckedLockGuard lock(log, co_await log.mutex_.lock());
  if (log.is_closed_ || !log.config().is_tiered) co_return log.state_.local_start;
  MOLDAU_CO_TRY(const size_t oversized, co_await log.count_oversized(log.config().local_retention_bytes));
  MOLDAU_CO_TRY(const size_t expired, co_await log.count_expired(log.config().local_retention_ms));
  const size_t count = std::max(oversized, expired);
  if (expired == log.state_.segments.size())
    if (auto rolled = co_await log.roll(lock, log.log_end_.offset); !rolled)
      co_return fail(log.handle_error(std::move(rolled.error())));
  co_return std::next(log.state_.segments.begin(),
                      static_cast<ptrdiff_t>(std::min(count, log.state_.segments.size() - 1)))
      ->first;
}

task<log_result<int>> LogTiering::delete_local_segments(Log& log, UploadedRange uploaded) {
  if (log.is_offline()) co_return fail(log.state_.options.health->offline_error());
  const Log::CheckedLockGuard lock(log, co_await log.mutex_.lock());
  if (log.is_closed_ || !log.config().is_tiered || log.state_.local_start < uploaded.from ||
      log.log_end_.offset < uploaded.to || log.state_.epochs.epoch_of(uploaded.to - 1) != uploaded.last_epoch)
    co_return 0;
  size_t count = 0;
  for (auto it = log.state_.segments.cbegin(); std::next(it) != log.state_.segments.cend(); ++it, ++count)
    if (std::next(it)->first > std::min(uploaded.to, log.last_stable_offset())) break;
  if (count == 0) co_return 0;
  // The name of the first remaining segment is all that records where the log continues.
  MOLDAU_CO_CHECK(co_await log.sync_directory());
  auto deleted = co_await log.delete_oldest_segments(lock, count);
  if (!deleted) co_return fail(log.handle_error(std::move(deleted.error())));
  log_info("{}: deleted {} local segments that are in remote storage; the local log starts at offset {}",
           log.directory(), count, log.state_.local_start);
  co_return *deleted;
}

task<log_result<>> LogTiering::start_after(Log& log, const RemotePrefix& prefix,
                                           std::optional<LeaderEpoch> leader_epoch) {
  MOLDAU_ASSERT(prefix.log_start < prefix.end);
  if (log.is_offline()) co_return fail(log.state_.options.health->offline_error());
  const Log::CheckedLockGuard lock(log, co_await log.mutex_.lock());
  if (log.is_closed_) co_return fail(log.closed_error());
  if (leader_epoch) MOLDAU_CO_CHECK(log.check_leader_epoch(*leader_epoch));
  if (!log.config().is_tiered) co_return fail(Error(ErrorCode::invalid_config, "remote.storage.enable is not set"));
  if (auto started = co_await start_after(log, lock, prefix); !started)
    co_return fail(log.handle_error(std::move(started.error())));
  co_return log_result<>{};
}

// The epochs and the producer snapshot are written while the log still ends below them, so that loading would discard
// them. Renaming the empty segment then makes everything take effect at once.
task<log_result<>> LogTiering::start_after(Log& log, const Log::LockGuard& lock, const RemotePrefix& prefix) {
  MOLDAU_CO_CHECK(co_await log.truncate_fully(lock, prefix.log_start));
  LeaderEpochs epochs = epochs_below(prefix.epochs, prefix.end);
  (void)epochs.truncate_from_start(prefix.log_start);
  // After a failure, the next append discards the files too.
  log.pending_truncation_ = Log::TruncationStep::producer_state;
  log.state_.epochs_changed = true;
  MOLDAU_CO_CHECK(co_await runtime::write_file_atomically(
      log.files(), fmt::format("{}/{}", log.directory(), leader_epoch_file), encode_leader_epochs(epochs)));
  if (!prefix.producer_snapshot.empty())
    MOLDAU_CO_CHECK(co_await log.state_.producers.import_snapshot(lock, prefix.end, prefix.producer_snapshot));
  const SegmentPtr empty = log.state_.segments.begin()->second;
  SegmentPtr moved = log.state_.make_segment(prefix.end);
  empty->close_files();
  for (const FileKind kind : {FileKind::offset_index, FileKind::time_index})
    (void)co_await log.files().remove(empty->path(kind));
  MOLDAU_CO_CHECK(co_await log.files().rename(empty->path(FileKind::log), moved->path(FileKind::log)));
  const auto opened = co_await moved->create();
  // The log cannot continue without an active segment file, whatever the cause.
  if (!opened) log.state_.options.health->set_offline(opened.error().message);
  log.state_.segments = {{prefix.end, std::move(moved)}};
  log.state_.epochs = std::move(epochs);
  log.set_log_end(prefix.end);
  log.state_.durability.on_truncation(prefix.end, prefix.end);
  log.state_.set_start_offsets(log.config().is_tiered ? prefix.log_start : prefix.end, prefix.end);
  log.set_high_watermark(log.log_end_);
  ++log.truncation_count_;
  if (!opened) co_return opened;
  log_info("{}: offsets {} to {} are in remote storage; the local log starts after them", log.directory(),
           prefix.log_start, prefix.end - 1);
  co_return co_await log.finish_truncation(lock);
}

task<log_result<>> LogTiering::replace_remote_epochs(Log& log, LeaderEpochs history) {
  if (log.is_offline()) co_return fail(log.state_.options.health->offline_error());
  const Log::CheckedLockGuard lock(log, co_await log.mutex_.lock());
  if (log.is_closed_) co_return fail(log.closed_error());
  (void)history.truncate_from_end(log.state_.local_start);
  (void)log.state_.epochs.truncate_from_start(log.state_.local_start);
  for (const EpochEntry& entry : log.state_.epochs.entries()) (void)history.assign(entry.epoch, entry.start_offset);
  (void)history.truncate_from_start(log.log_start_offset());
  log.state_.epochs = std::move(history);
  log.state_.epochs_changed = true;
  if (auto written = co_await log.state_.write_epochs_if_possible(lock); !written)
    co_return fail(log.handle_error(std::move(written.error())));
  co_return log_result<>{};
}

}  // namespace moldau::storage
