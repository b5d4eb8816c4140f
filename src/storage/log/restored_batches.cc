#include "storage/log/restored_batches.h"

#include "protocol/legacy_batch.h"

namespace moldau::storage {

using runtime::task;

static task<log_result<>> append_to_one_segment(Log& log, ByteView batches, LeaderEpoch leader_epoch) {
  if (batches.empty()) co_return log_result<>{};
  if (LogConfig config = log.config(); batches.size() > config.segment_bytes) {
    config.segment_bytes = static_cast<uint32_t>(batches.size());  // it was lowered after the batch was written
    log.update_config(config);
  }
  MOLDAU_CO_CHECK(co_await log.append_as_follower(batches, leader_epoch));
  co_return log_result<>{};
}

static ByteView skip_batches_below(ByteView batches, Offset offset) {
  size_t begin = 0;
  protocol::BatchCursor cursor(batches);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    if (protocol::read_header_any_magic((*batch)->bytes).next_offset() > offset) break;
    begin = cursor.position();
  }
  return batches.subspan(begin);
}

// DeleteRecords can leave a log start offset within a batch. Returns the batches that remain to be appended.
static task<log_result<ByteView>> start_within_first(Log& log, ByteView batches, LeaderEpoch leader_epoch) {
  const Offset log_start = log.log_start_offset();
  const auto first = protocol::BatchCursor(batches).next();
  if (!first || !*first) co_return batches;
  const ByteView batch = (*first)->bytes;
  const Offset base_offset = protocol::read_header_any_magic(batch).base_offset;
  if (log_start != log.log_end_offset() || log_start <= base_offset) co_return batches;
  MOLDAU_CO_CHECK(co_await log.truncate_fully_and_start_at(base_offset, leader_epoch));
  MOLDAU_CO_CHECK(co_await append_to_one_segment(log, batch, leader_epoch));
  log.update_high_watermark(log.log_end_offset());
  MOLDAU_CO_CHECK(co_await log.delete_records_before(log_start));
  co_return batches.subspan(batch.size());
}

task<log_result<>> append_restored_batches(Log& log, ByteView batches, LeaderEpoch leader_epoch) {
  batches = skip_batches_below(batches, log.log_end_offset());
  MOLDAU_CO_TRY(batches, co_await start_within_first(log, batches, leader_epoch));
  const size_t max_append_bytes = std::min<size_t>(1 << 20, log.config().segment_bytes / 4);
  size_t begin = 0;
  Offset base_offset;
  protocol::BatchCursor cursor(batches);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
    const size_t position = cursor.position() - (*batch)->bytes.size();
    // A segment's index holds 32-bit relative offsets.
    if (cursor.position() - begin > max_append_bytes || header.next_offset() - base_offset > INT32_MAX) {
      MOLDAU_CO_CHECK(co_await append_to_one_segment(log, batches.subspan(begin, position - begin), leader_epoch));
      begin = position;
    }
    if (begin == position) base_offset = header.base_offset;
  }
  co_return co_await append_to_one_segment(log, batches.subspan(begin), leader_epoch);
}

}  // namespace moldau::storage
