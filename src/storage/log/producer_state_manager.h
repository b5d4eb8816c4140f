// ProducerStateManager holds a log's producer state together with the snapshots that restore that state at startup.
//
// This class extends the in-memory ProducerState with the `NNN.snapshot` files in the partition directory, and with log
// replay for batches that no snapshot covers. Owned by the log and used on its shard. Functions that modify files or
// state require the log's mutex. See docs/internals/producer-state.md.
#pragma once

#include <string>
#include <vector>

#include "runtime/signal.h"
#include "storage/log/log_types.h"
#include "storage/producers/producer_state.h"
#include "storage/segment/segment_map.h"

namespace moldau::storage {

struct SnapshotProducer;

class ProducerStateManager : public ProducerState {
 public:
  using LockGuard = runtime::Mutex::Guard;

  // Both arguments are owned by the log and must outlive this object.
  ProducerStateManager(const LogOptions& options, const SegmentMap& segments)
      : ProducerState(options.producers), options_(options), segments_(segments) {}
  ProducerStateManager(const ProducerStateManager&) = delete;

  // --- snapshots ---
  // Snapshot offsets in ascending order.
  [[nodiscard]] const std::vector<Offset>& snapshots() const { return snapshots_; }
  // The offset and CRC of the most recently written or loaded snapshot, to be stored in the seal (integrity
  // checkpoint).
  [[nodiscard]] SnapshotDigest latest_snapshot_digest() const { return latest_snapshot_digest_; }
  // Registers a snapshot file found at startup. Call in ascending offset order.
  void register_snapshot(Offset offset) { snapshots_.push_back(offset); }
  // Snapshots the current state, unless the latest snapshot is up to date.
  runtime::task<log_result<>> write_snapshot(const LockGuard& lock, bool sync);
  // Writes an interim (mid-segment) snapshot, so that recovery after a process crash need not replay the whole segment.
  // Errors are logged.
  runtime::task<> write_interim_snapshot(const LockGuard& lock);
  runtime::task<log_result<>> remove_snapshot(const LockGuard& lock, Offset offset);
  // Renames the snapshots at the segments' base offsets to `.deleted`, and returns their new paths.
  runtime::task<log_result<std::vector<std::string>>> delete_snapshots_of(const LockGuard& lock,
                                                                          const std::vector<SegmentPtr>& segments);
  // Makes the producer state durable before the records below `first_retained_offset` are deleted, so that duplicates
  // of those records are still detected after a power loss.
  runtime::task<log_result<>> persist_before_deletion(const LockGuard& lock, Offset first_retained_offset);

  // Call after load_snapshot(). Unless the loaded snapshot is at a segment base offset, marks it as interim, so that it
  // is deleted when the next snapshot is written.
  void mark_snapshot_interim() {
    if (!segments_.contains(last_snapshot_offset_)) interim_snapshot_offset_ = last_snapshot_offset_;
  }
  // Accounts for the bytes that recovery would read to replay this batch after a process crash. The total determines
  // is_snapshot_due().
  void add_replay_cost(const protocol::RecordBatchHeader& batch);
  [[nodiscard]] bool is_snapshot_due() const;

  // --- rebuilding ---
  // Loads the latest readable snapshot, deleting any newer, unreadable snapshots. If no snapshot is readable, the state
  // starts at offset `first`.
  runtime::task<log_result<>> load_snapshot(const LockGuard& lock, Offset first);
  // Rebuilds the state for the log end offset `end`. On corrupt_message, the state is reliable only up to end_offset().
  runtime::task<log_result<>> rebuild(const LockGuard& lock, Offset end, bool after_clean_shutdown);
  // Replays the segment's batches in [from, end). If `update_transaction_index` is set, also updates its transaction
  // index.
  runtime::task<log_result<>> replay(const LockGuard& lock, SegmentPtr segment, Offset from, Offset end,
                                     bool update_transaction_index = false);

  // The snapshot at the segment boundary `offset`, for an upload. A missing or corrupt one is rebuilt in memory.
  runtime::task<log_result<Bytes>> snapshot_at(Offset offset) const;
  // Durably writes a snapshot file that came from remote storage. It takes effect with the next rebuild().
  runtime::task<log_result<>> import_snapshot(const LockGuard& lock, Offset offset, Bytes contents);

  // --- log events ---
  // The log start offset has advanced to `offset`.
  void advance_log_start(const LockGuard& lock, Offset offset);
  // Corrupt records were replaced. Closes the transactions that the corruption kept open, see load_snapshot().
  runtime::task<log_result<>> close_compacted_transactions(const LockGuard& lock);
  // The log was truncated fully and restarts at `offset`. Drops all producers and snapshots.
  runtime::task<log_result<>> truncate_fully_and_start_at(const LockGuard& lock, Offset offset);
  // Copies the state from another log that has the same records up to `end`, and snapshots it.
  runtime::task<log_result<>> copy_from(const LockGuard& lock, const ProducerState& other, Offset end);

 private:
  runtime::task<log_result<>> repair_snapshot(const LockGuard& lock, Offset offset);
  [[nodiscard]] std::string snapshot_path(Offset offset) const {
    return file_path(options_.directory, offset, FileKind::producer_snapshot);
  }
  [[nodiscard]] runtime::FileSystem& files() const { return options_.environment->files(); }
  // Returns false if there was no snapshot at `offset`.
  bool unregister_snapshot(Offset offset);
  runtime::task<log_result<>> close_transaction_if_compacted(ProducerEntry& entry);
  runtime::task<log_result<>> reload(const LockGuard& lock, Offset first, Offset end);
  void load_producers_below(Offset first, ByteView snapshot);

  const LogOptions& options_;
  const SegmentMap& segments_;
  std::vector<Offset> snapshots_;  // snapshot offsets in ascending order
  Offset last_snapshot_offset_{0};
  SnapshotDigest latest_snapshot_digest_;
  bool has_loaded_ = false;                     // only the first snapshot load is checked against the seal
  Offset interim_snapshot_offset_ = no_offset;  // mid-segment snapshot; deleted when the next one is written
  uint64_t replay_cost_since_snapshot_ = 0;     // bytes that a replay would read
};

}  // namespace moldau::storage
