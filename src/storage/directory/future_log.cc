#include "storage/directory/future_log.h"

#include <algorithm>

#include "storage/log/log_integrity.h"
#include "storage/log/log_move.h"
#include "storage/log/log_tiering.h"
#include "storage/log/tiering.h"
#include "storage/partition_directory.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::task;

namespace {

constexpr uint32_t copy_chunk_bytes = 1 << 20;
constexpr uint64_t max_final_copy_bytes = 4 << 20;  // limit on the bytes copied while appends are blocked

// The start offset for a full copy: the base offset of the first batch, which may be below the local start offset.
task<log_result<Offset>> first_offset_of(Log& current) {
  const Offset start = current.local_start_offset();
  MOLDAU_CO_TRY(const ReadInfo read, co_await current.read(start, 1, true, ReadIsolation::log_end));
  co_return read.file ? std::min(read.first_batch_offset, start) : start;
}

// Advances the future log's high watermark and log start offset to those of the current log, as far as records have
// been copied, and deletes the segments below the log start offset.
task<log_result<>> sync_offsets(Log& current, Log& future) {
  future.update_high_watermark(current.high_watermark());
  const Offset start = std::min(current.log_start_offset(), future.high_watermark());
  if (start <= future.log_start_offset()) co_return log_result<>{};
  MOLDAU_CO_CHECK(co_await future.delete_records_before(start));
  MOLDAU_CO_CHECK(co_await future.delete_old_segments());
  co_return log_result<>{};
}

}  // namespace

static task<log_result<>> reset_future_log(Log& current, Log& future) {
  if (future.config().is_tiered != current.config().is_tiered)
    future.update_config(future_log_config(current.config()));
  MOLDAU_CO_TRY(const Offset first, co_await first_offset_of(current));
  const Offset log_start = std::min(first, current.log_start_offset());
  if (future.log_start_offset() == log_start && future.local_start_offset() == first &&
      future.log_end_offset() == first)
    co_return log_result<>{};
  if (log_start == first) co_return co_await future.truncate_fully_and_start_at(first);
  RemotePrefix prefix{.log_start = log_start, .end = first, .epochs = current.leader_epochs()};
  MOLDAU_CO_TRY(prefix.producer_snapshot, co_await LogTiering::producers_at(current, first));
  co_return co_await LogTiering::start_after(future, prefix);
}

LogConfig future_log_config(LogConfig config) {
  config.has_delete_policy = false;  // segments below the log start offset are still deleted
  config.flush_messages = INT64_MAX;
  config.flush_ms = INT64_MAX;
  return config;
}

bool contains_all_of(const Log& log, const Log& other) {
  if (log.log_end_offset() < other.log_end_offset()) return false;
  const auto epoch = other.latest_epoch();
  if (!epoch) return true;
  const auto end = log.end_offset_for_epoch(*epoch);
  return end && end->epoch == *epoch && end->end_offset >= other.log_end_offset();
}

LogChoice choose_log(const Log& first, const Log& second, bool prefer_second) {
  const bool first_contains_all = contains_all_of(first, second);
  const bool second_contains_all = contains_all_of(second, first);
  const bool either_contains_all = first_contains_all || second_contains_all;
  LogChoice choice;
  choice.use_second = either_contains_all ? second_contains_all && (!first_contains_all || prefer_second)
                                          : second.latest_epoch() > first.latest_epoch();
  // All records may have been deleted before the move. If a crash undid that deletion, the old log has its records
  // again while the future log is empty.
  const Log& discarded = choice.use_second ? first : second;
  choice.loses_records = !either_contains_all && discarded.log_start_offset() < discarded.log_end_offset();
  return choice;
}

task<log_result<>> align_future(Log& current, Log& future) {
  while (!contains_all_of(current, future)) {
    const auto epoch = future.latest_epoch();
    const auto common_epoch_end = epoch ? current.end_offset_for_epoch(*epoch) : std::nullopt;
    if (!common_epoch_end || common_epoch_end->end_offset <= future.local_start_offset())
      co_return co_await reset_future_log(current, future);
    const auto future_epoch_end = future.end_offset_for_epoch(common_epoch_end->epoch);
    const Offset truncation_offset = future_epoch_end
                                         ? std::min(future_epoch_end->end_offset, common_epoch_end->end_offset)
                                         : common_epoch_end->end_offset;
    MOLDAU_CO_TRY(const bool is_truncated, co_await future.truncate_to(truncation_offset));
    if (!is_truncated) co_return co_await reset_future_log(current, future);
  }
  // Nothing has been copied yet, or the current log has since deleted all copied records.
  if (future.local_start_offset() == future.log_end_offset() || future.log_end_offset() < current.local_start_offset())
    co_return co_await reset_future_log(current, future);
  co_return log_result<>{};
}

task<log_result<uint64_t>> copy_to_future(Log& current, Log& future, uint32_t max_bytes, Bytes& buffer) {
  // Local retention may delete more during a reset. The future log would then have a gap above its log start offset.
  for (Offset start = no_offset; std::max(start, future.log_end_offset()) < current.local_start_offset();) {
    start = current.local_start_offset();
    MOLDAU_CO_CHECK(co_await reset_future_log(current, future));
    if (!current.config().is_tiered) break;
  }
  // The future log may start below the log start offset, with the batch that contains that offset.
  const Offset fetch_offset = std::max(future.log_end_offset(), current.local_start_offset());
  const uint32_t limit = std::min(max_bytes, future.config().segment_bytes);
  MOLDAU_CO_TRY(const ReadInfo read, co_await current.read(fetch_offset, limit, true, ReadIsolation::log_end));
  if (!read.file || read.size_bytes == 0) {
    MOLDAU_CO_CHECK(co_await sync_offsets(current, future));
    co_return uint64_t{0};
  }
  buffer.resize(read.size_bytes);
  const auto bytes_read = co_await read.file->read_at(read.position, buffer);
  if (!bytes_read) {
    current.health()->handle_error(Error(bytes_read.error()));
    co_return fail(Error(bytes_read.error()));
  }
  buffer.resize(*bytes_read);
  // Like client appends, copies to a future log must not use the reserved disk space.
  if (!future.health()->try_reserve_space(static_cast<int64_t>(buffer.size())))
    co_return fail(future.health()->full_error());
  if (buffer.size() > future.config().segment_bytes) {  // the batch predates a reduction of segment.bytes
    LogConfig config = future.config();
    config.segment_bytes = static_cast<uint32_t>(buffer.size());
    future.update_config(config);
  }
  MOLDAU_CO_TRY(const AppendInfo info, co_await future.append_as_follower(buffer, LeaderEpoch(INT32_MAX)));
  if (future.log_end_offset() <= fetch_offset || future.log_end_offset() != info.last_offset + 1)
    co_return fail(Error(ErrorCode::corrupt_message, fmt::format("{} has no complete batch at or after offset {}",
                                                                 current.directory(), fetch_offset)));
  MOLDAU_CO_CHECK(co_await sync_offsets(current, future));
  co_return uint64_t{info.size_bytes};
}

task<log_result<bool>> promote_future(Log& current, Log& future, const std::optional<runtime::Mutex::Guard>& write_lock,
                                      const std::function<void()>& swap) {
  if (current.is_closed()) co_return false;
  Bytes buffer;
  uint64_t copied_bytes = 0;
  while (future.log_end_offset() < current.log_end_offset()) {
    if (copied_bytes > max_final_copy_bytes) co_return false;
    MOLDAU_CO_TRY(const uint64_t bytes, co_await copy_to_future(current, future, copy_chunk_bytes, buffer));
    if (!write_lock) co_return false;
    copied_bytes += bytes;
    // The current log was truncated mid-batch, so there is a gap between its last record and its log end offset.
    if (bytes == 0) MOLDAU_CO_CHECK(co_await LogMove::advance_end_offset(future, current.log_end_offset()));
  }
  MOLDAU_CO_CHECK(co_await sync_offsets(current, future));
  if (!write_lock) co_return false;
  MOLDAU_CO_CHECK(co_await LogMove::copy_producer_state(future, current));
  MOLDAU_CO_CHECK(co_await future.flush());
  if (!write_lock) co_return false;
  const std::string future_name = future.directory().substr(future.directory().rfind('/') + 1);
  MOLDAU_CO_CHECK(
      co_await LogMove::rename_directory(future, partition_directory_name(current.topic(), current.partition())));
  MOLDAU_CO_CHECK(co_await LogMove::sync_parent_directory(future));
  if (!write_lock) {
    MOLDAU_CO_CHECK(co_await LogMove::rename_directory(future, future_name));
    MOLDAU_CO_CHECK(co_await LogMove::sync_parent_directory(future));
    co_return false;
  }
  future.update_config(current.config());
  LogMove::adopt_verifications(future, current);
  LogMove::close_for_writes(current);
  swap();
  co_return true;
}

// --- Log member functions for directory moves ---

task<log_result<>> LogMove::copy_producer_state(Log& log, const Log& current) {
  const Log::CheckedLockGuard lock(log, co_await log.mutex_.lock());
  if (current.log_end_offset() > log.log_end_.offset)
    co_return log_result<>{};  // the promotion was called off meanwhile
  auto outcome = co_await log.state_.producers.copy_from(lock, current.producers(), log.log_end_.offset);
  log.state_.corruption = current.corruption();
  log.state_.corruption_reason = current.corruption_reason();
  log.last_caught_up_ = current.last_caught_up_;
  LogIntegrity::set_persist_end_offset(log, current.persist_end_offset_);
  log.update_first_unstable_offset();
  if (!outcome) co_return fail(log.handle_error(std::move(outcome.error())));
  co_return log_result<>{};
}

task<log_result<>> LogMove::advance_end_offset(Log& log, Offset offset) {
  const Log::CheckedLockGuard lock(log, co_await log.mutex_.lock());
  if (offset <= log.log_end_.offset) co_return log_result<>{};
  if (auto rolled = co_await log.roll(lock, offset); !rolled)
    co_return fail(log.handle_error(std::move(rolled.error())));
  co_return log_result<>{};
}

task<log_result<>> LogMove::sync_parent_directory(Log& log) {
  auto synced = co_await log.files().sync_directory(
      log.state_.options.directory.substr(0, log.state_.options.directory.rfind('/')));
  if (!synced) co_return fail(log.handle_error(Error(synced.error())));
  co_return log_result<>{};
}

}  // namespace moldau::storage
