// Log recovery. Data after the recovery point may have reached the disk only partially, so it is read in full, verified
// and reindexed. A torn tail is truncated. Data below the recovery point was flushed and is never discarded.
#include <algorithm>
#include <cerrno>

#include "base/log.h"
#include "protocol/legacy_batch.h"
#include "runtime/shard.h"
#include "storage/log/recovery/log_loader.h"
#include "storage/producers/prepared_append.h"

namespace moldau::storage {

using namespace recovery;  // NOLINT(google-build-using-namespace)
using runtime::FilePtr;
using runtime::task;

task<log_result<>> LogLoader::recover_unflushed() {
  // The segment that ends at the recovery point may have been rolled just before the crash, with its records flushed
  // but not its last index entries. Recover it too.
  const Offset first_unflushed = std::max(log_.options.recovery_point - 1, Offset(0));
  const std::vector<SegmentPtr> unflushed = segments_between(log_.segments, first_unflushed, Offset(INT64_MAX));
  report_.segments_recovered = 0;
  if (unflushed.empty()) co_return log_result<>{};
  // Restore the producer state up to the first unflushed segment.
  MOLDAU_CO_CHECK(co_await rebuild_producers(unflushed.front()->base_offset()));
  for (const SegmentPtr& segment : unflushed) {
    ++report_.segments_recovered;
    MOLDAU_CO_CHECK(co_await segment->reset_indexes());
    MOLDAU_CO_TRY(const RecoveryOutcome outcome, co_await recover(segment, {segment->base_offset(), 0}));
    if (outcome == RecoveryOutcome::overflowed) {
      MOLDAU_CO_CHECK(co_await split(segment));
      co_return co_await recover_unflushed();  // the set of segments has changed
    }
    MOLDAU_CO_CHECK(co_await log_.producers.write_snapshot(lock_, true));
    if (outcome == RecoveryOutcome::truncated) break;
  }
  co_return log_result<>{};
}

task<log_result<LogLoader::RecoveryOutcome>> LogLoader::recover(SegmentPtr segment, Segment::ResumePoint from) {
  const Offset producer_state_end = log_.producers.end_offset();
  MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
  const uint32_t size_bytes = segment->size_bytes();
  BatchScanner scanner(file, from.position, size_bytes, ScanDepth::whole_batches);
  Offset next = from.base_offset;
  uint32_t valid_bytes = from.position;
  bool is_dense = segment->layout().is_dense;
  std::string reason = "the file ends inside a batch";
  MOLDAU_FOR_EACH_BATCH (scanner) {
    const protocol::RecordBatchHeader& batch = scanner.header();
    // A compressed magic 0 or 1 message carries only its last offset, which looks like a gap.
    if (is_dense && batch.magic < 2 && batch.codec() != protocol::Codec::none &&
        protocol::is_crc_valid_any_magic(scanner.bytes()))
      is_dense = segment->layout().is_dense = false;
    const bool is_in_order =
        batch.last_offset_delta >= 0 && (is_dense ? batch.base_offset == next : batch.base_offset >= next);
    if (is_in_order && segment->overflows_index(batch.last_offset())) co_return RecoveryOutcome::overflowed;
    if (!is_in_order || !segment->can_index_offset(batch.last_offset())) {
      reason = fmt::format("batch has offsets {} to {}, expected next offset {}", batch.base_offset,
                           batch.last_offset(), next);
      break;
    }
    if (!protocol::is_crc_valid_any_magic(scanner.bytes())) {
      reason = fmt::format("CRC mismatch in the batch at offset {}", batch.base_offset);
      Evidence evidence = evidence_of(Finding::wrong_crc, batch.last_offset());
      evidence.is_last = scanner.next_position() == size_bytes;
      if (decide(evidence).verdict == Verdict::truncate) break;
      judge(evidence, next, fmt::format("{} in {}", reason, segment->path(FileKind::log)));
    } else if (batch.has_producer_id() && batch.base_offset >= producer_state_end) {
      MOLDAU_CO_CHECK(co_await replay_recovered_batch(segment, batch, scanner.bytes()));
    }
    record_epoch(batch);
    MOLDAU_CO_CHECK(co_await segment->index_recovered_batch(batch, valid_bytes, log_.config()));
    next = batch.next_offset();
    log_.producers.set_end_offset(std::max(next, producer_state_end));
    log_.producers.add_replay_cost(batch);
    valid_bytes = static_cast<uint32_t>(scanner.next_position());
  }
  if (scanner.is_corrupt()) reason = scanner.corruption();
  if (const NewerBatch* newer = scanner.newer_batch(next); newer != nullptr && segment->can_index_offset(newer->offset))
    co_return fail(newer_format_error(segment->path(FileKind::log), *newer));
  MOLDAU_CO_CHECK(co_await segment->finish_recovery());
  log_.producers.set_end_offset(std::max(log_.producers.end_offset(), next));
  segment->layout().end_offset = std::max(segment->layout().end_offset, next);
  if (valid_bytes == size_bytes) co_return RecoveryOutcome::intact;
  MOLDAU_CO_CHECK(co_await log_.remove_manifest(lock_));
  const Verdict verdict = judge(
      evidence_of(Finding::unreadable_bytes, next), no_offset,
      fmt::format("{} of {} bytes of {} starting at offset {} cannot be read ({}); the log was flushed up to "
                  "offset {}",
                  size_bytes - valid_bytes, size_bytes, segment->path(FileKind::log), next, reason, flushed_end()));
  const bool keeps_copies = verdict == Verdict::incomplete;
  MOLDAU_ASSERT_MSG(keeps_copies || next >= flushed_end(), "flushed bytes must be copied before a truncation");
  if (keeps_copies) MOLDAU_CO_CHECK(co_await copy_to_damaged_file(segment, valid_bytes));
  // Drop later segments first. Otherwise a power loss could leave them after a truncated segment that looks intact.
  MOLDAU_CO_CHECK(co_await drop_segments_after(segment->base_offset(), keeps_copies));
  MOLDAU_ASSERT(segment.get() == &log_.active());
  report_.bytes_truncated += size_bytes - valid_bytes;
  MOLDAU_CO_CHECK(co_await segment->truncate_file(valid_bytes));
  // Without a sync, the torn tail could reappear after the next power loss, and recovery would then drop all segments
  // rolled since.
  MOLDAU_CO_CHECK(co_await file->sync());
  co_return RecoveryOutcome::truncated;
}

task<log_result<>> LogLoader::replay_recovered_batch(SegmentPtr segment, const protocol::RecordBatchHeader& batch,
                                                     ByteView bytes) {
  ProducerAppend producer = log_.producers.prepare(batch.producer_id, AppendOrigin::replication);
  MOLDAU_CO_TRY(const auto completed, apply_producer_batch(producer, batch, bytes, -1));
  log_.producers.apply(producer);
  if (!completed) co_return log_result<>{};
  if (completed->is_aborted)
    co_await segment->append_aborted({completed->producer_id, completed->first_offset, completed->last_offset,
                                      log_.producers.last_stable_offset(*completed)});
  log_.producers.complete(*completed);
  co_return log_result<>{};
}

void LogLoader::record_epoch(const protocol::RecordBatchHeader& batch) {
  const auto latest = log_.epochs.latest();
  // Moldau checkpoints each leader epoch before writing its first batch. Prefer the checkpoint, because the batch CRC
  // does not cover the leader epoch field.
  if (log_.options.seal && has_epoch_checkpoint_) return;
  if (batch.leader_epoch > log_.options.leader_epoch) return;
  if (batch.leader_epoch <= no_leader_epoch || (latest && batch.leader_epoch <= latest->epoch)) return;
  log_.epochs.assign(batch.leader_epoch, batch.base_offset);
  log_.epochs_changed = true;
}

task<log_result<>> LogLoader::copy_bytes(SegmentPtr segment, uint32_t begin, uint32_t end, std::string path) {
  MOLDAU_CO_TRY(const FilePtr from, co_await segment->log_file());
  MOLDAU_CO_TRY(const FilePtr to, co_await log_.open_file(path, runtime::OpenMode::truncate));
  Bytes block(256 * 1024);
  for (uint64_t position = begin; position < end; position += block.size()) {
    block.resize(std::min<uint64_t>(block.size(), end - position));
    MOLDAU_CO_TRY(const size_t bytes_read, co_await from->read_at(position, block));
    if (bytes_read < block.size()) co_return fail(Error(runtime::IoError{EIO, "read", from->path()}));
    const ByteView parts[] = {block};
    MOLDAU_CO_CHECK(co_await to->write_at(position - begin, parts));
    if (runtime::Shard::current_or_null() != nullptr) co_await runtime::yield();
  }
  MOLDAU_CO_CHECK(co_await to->sync());
  co_return log_result<>{};
}

// Copies the unreadable remainder of a segment to a `.damaged` file, which both Moldau and Kafka ignore.
task<log_result<>> LogLoader::copy_to_damaged_file(SegmentPtr segment, uint32_t from_position) {
  const std::string path = fmt::format("{}.{}.damaged", segment->path(FileKind::log), from_position);
  report_corruption(fmt::format("moving {} bytes to {}", segment->size_bytes() - from_position, path));
  MOLDAU_CO_CHECK(co_await copy_bytes(segment, from_position, segment->size_bytes(), path));
  MOLDAU_CO_CHECK(co_await log_.files().sync_directory(log_.directory()));
  co_return log_result<>{};
}

task<log_result<>> LogLoader::drop_segments_after(Offset base_offset, bool keep_copies) {
  std::vector<SegmentPtr> dropped;
  for (auto it = log_.segments.upper_bound(base_offset); it != log_.segments.end(); ++it) dropped.push_back(it->second);
  for (const SegmentPtr& segment : dropped) {
    if (keep_copies && segment->size_bytes() > 0) MOLDAU_CO_CHECK(co_await copy_to_damaged_file(segment, 0));
    log_warning("{}: deleting {} bytes that follow a truncated segment", segment->path(FileKind::log),
                segment->size_bytes());
    report_.bytes_truncated += segment->size_bytes();
    ++report_.segments_dropped;
  }
  co_return co_await drop_segments(dropped);
}

// The deletion must be durable. Otherwise a power loss could restore segments that follow or overlap new records.
task<log_result<>> LogLoader::drop_segments(const std::vector<SegmentPtr>& segments) {
  if (segments.empty()) co_return log_result<>{};
  MOLDAU_ASSERT_MSG(segments.back().get() == &log_.active(), "recovery must not leave a gap");
  MOLDAU_CO_CHECK(co_await log_.remove_manifest(lock_));
  MOLDAU_CO_CHECK(co_await log_.remove_segments(lock_, segments));
  MOLDAU_CO_CHECK(co_await log_.delete_snapshots_of(lock_, segments));
  MOLDAU_CO_CHECK(co_await log_.files().sync_directory(log_.directory()));
  co_return log_result<>{};
}

}  // namespace moldau::storage
