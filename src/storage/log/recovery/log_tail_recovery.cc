// Fast recovery after a process crash without a reboot. The page cache holds everything the process wrote, so all
// segments but the last are intact, including their indexes. In the last segment, batch headers are scanned from the
// last index entry and from the latest producer snapshot. Only the tail is verified in full, because a write can be
// torn but cannot leave a gap.
#include <algorithm>

#include "base/log.h"
#include "protocol/legacy_batch.h"
#include "storage/log/recovery/log_loader.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

// Batches that end within this many bytes of the end of the file are verified in full.
static constexpr uint64_t verified_tail_bytes = 4096;

task<log_result<>> LogLoader::recover_after_process_crash() {
  const SegmentPtr last = log_.segments.rbegin()->second;
  // Unflushed closed segments are flushed at the next roll, so their indexes must be loaded.
  const Offset first_unflushed = std::max(log_.options.recovery_point - 1, Offset(0));
  for (const SegmentPtr& segment : segments_between(log_.segments, first_unflushed, last->base_offset()))
    MOLDAU_CO_CHECK(co_await segment->load_indexes());
  const auto outcome = co_await recover_tail(last);
  if (!outcome && outcome.error().io_error_number != 0) co_return fail(outcome.error());
  MOLDAU_CO_TRY(const Offset end, co_await last->read_next_offset());
  if (outcome && *outcome != RecoveryOutcome::overflowed && log_.producers.end_offset() == end)
    co_return log_result<>{};
  // A snapshot is past the log end offset, or a process crash cannot explain the segment's state. Fall back to full
  // recovery.
  log_warning("{}: unexpected log tail after an unclean shutdown; recovering all unflushed segments", log_.directory());
  log_.options.crashed_without_reboot = false;
  log_.producers.clear(Offset(0));
  co_return co_await recover_unflushed();
}

task<log_result<LogLoader::RecoveryOutcome>> LogLoader::recover_tail(SegmentPtr last) {
  MOLDAU_CO_TRY(const Segment::ResumePoint indexed_end, co_await last->resume_indexes());
  const Offset first = log_.segments.begin()->first;
  const std::vector<Offset> snapshot_offsets = log_.producers.snapshots();
  for (const Offset snapshot : snapshot_offsets)
    if (snapshot < first) MOLDAU_CO_CHECK(co_await log_.producers.remove_snapshot(lock_, snapshot));
  MOLDAU_CO_CHECK(co_await log_.producers.load_snapshot(lock_, first));
  log_.producers.mark_snapshot_interim();
  const Offset producer_state_end = log_.producers.end_offset();
  MOLDAU_CO_CHECK(co_await last->truncate_transaction_index(std::max(producer_state_end, last->base_offset())));
  for (const SegmentPtr& segment : segments_between(log_.segments, producer_state_end, indexed_end.base_offset)) {
    const Offset from = std::max(segment->base_offset(), log_.producers.end_offset());
    MOLDAU_CO_CHECK(co_await log_.producers.replay(lock_, segment, from, indexed_end.base_offset, segment == last));
    const SegmentPtr next = higher_segment(log_.segments, segment->base_offset());
    log_.producers.set_end_offset(next != nullptr ? next->base_offset() : indexed_end.base_offset);
  }
  log_.producers.set_end_offset(std::max(producer_state_end, indexed_end.base_offset));
  ++report_.segments_recovered;
  MOLDAU_CO_TRY(const Segment::ResumePoint scanned_end, co_await scan_headers(last, indexed_end));
  report_.bytes_checked = last->size_bytes() - scanned_end.position;
  // Record the unverified offset range even if no producer was found, because a corrupt header may hide the log's only
  // producer.
  if (log_.options.keeps_manifest) {
    log_.unverified_replay_start = producer_state_end;
    log_.unverified_replay_end = scanned_end.base_offset;
  }
  co_return co_await recover(last, scanned_end);
}

// Indexes the remaining batches from their headers alone. Stops at the first batch that is invalid or may be torn, and
// returns its position.
task<log_result<Segment::ResumePoint>> LogLoader::scan_headers(SegmentPtr last, Segment::ResumePoint from) {
  const Offset producer_state_end = log_.producers.end_offset();
  MOLDAU_CO_TRY(const FilePtr file, co_await last->log_file());
  BatchScanner headers(file, from.position, last->size_bytes());
  Offset next = from.base_offset;
  Bytes control;
  while (true) {
    const auto position = static_cast<uint32_t>(headers.next_position());
    MOLDAU_CO_TRY(const bool has_batch, co_await headers.next());
    const protocol::RecordBatchHeader& batch = headers.header();
    if (!has_batch || headers.next_position() + verified_tail_bytes > last->size_bytes() || batch.base_offset < next ||
        (last->layout().is_dense && batch.base_offset != next) || batch.last_offset_delta < 0 ||
        !last->can_index_offset(batch.last_offset()))
      co_return Segment::ResumePoint{next, position};
    if (batch.has_producer_id() && batch.base_offset >= producer_state_end) {
      control.resize(batch.is_control() ? batch.size_bytes() : 0);
      MOLDAU_CO_TRY(const size_t bytes_read, co_await file->read_at(position, control));
      if (batch.is_control() && (bytes_read < control.size() || !protocol::is_crc_valid_any_magic(control)))
        co_return Segment::ResumePoint{next, position};
      MOLDAU_CO_CHECK(co_await replay_recovered_batch(last, batch, control));
    }
    record_epoch(batch);
    MOLDAU_CO_CHECK(co_await last->index_recovered_batch(batch, position, log_.config()));
    log_.producers.add_replay_cost(batch);
    next = batch.next_offset();
    log_.producers.set_end_offset(std::max(next, producer_state_end));
  }
}

}  // namespace moldau::storage
