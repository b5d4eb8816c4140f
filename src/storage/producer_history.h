// ProducerHistory: what a log knows of its producers, with the snapshots that let a start know it again.
//
// ProducerState is the state itself. This adds the files `NNN.snapshot` in the log's directory, and the replay of
// batches from the log where no snapshot says enough. Owned by the log, on its shard; what changes files or state takes
// the log's mutex. docs/internals/producer-state.md.
#pragma once

#include <string>
#include <vector>

#include "runtime/signal.h"
#include "storage/log_types.h"
#include "storage/producer_state.h"
#include "storage/segment_map.h"

namespace moldau::storage {

struct SnapshotProducer;

class ProducerHistory : public ProducerState {
 public:
  using Held = runtime::Mutex::Held;

  // Both are the log's and outlive this.
  ProducerHistory(const LogOptions& options, const SegmentMap& segments)
      : ProducerState(options.producers), options_(options), segments_(segments) {}
  ProducerHistory(const ProducerHistory&) = delete;

  // --- snapshots ---
  // The offsets at which there is one, rising.
  [[nodiscard]] const std::vector<Offset>& snapshots() const { return snapshots_; }
  // The one that was written or loaded last; for the seal.
  [[nodiscard]] SnapshotDigest newest_snapshot() const { return newest_snapshot_; }
  // A start found the file. To be called in the order of the offsets.
  void found_snapshot(Offset offset) { snapshots_.push_back(offset); }
  // Writes the state as it is now, unless the newest snapshot says the same.
  runtime::task<log_result<>> write_snapshot(const Held& held, bool sync);
  // Writes one in passing, so that a start after a kill need not read the whole segment. Errors are logged.
  runtime::task<> write_passing_snapshot(const Held& held);
  runtime::task<log_result<>> remove_snapshot(const Held& held, Offset offset);
  // Renames the snapshots at the segments' base offsets to `.deleted`; gives their new paths.
  runtime::task<log_result<std::vector<std::string>>> delete_snapshots_of(const Held& held,
                                                                          const std::vector<SegmentPtr>& segments);
  // Called before the records below `first_kept` go: puts on stable storage what they said of their producers, because
  // a repeat of one of them must be recognised after a power cut too.
  runtime::task<log_result<>> keep_producers(const Held& held, Offset first_kept);

  // After load_snapshot(): the snapshot was written in passing, unless a segment begins there.
  void note_passing_snapshot() {
    if (!segments_.contains(last_snapshot_)) passing_snapshot_ = last_snapshot_;
  }
  // Counts what a start after a kill would read of this batch.
  void note_replay_cost(const protocol::RecordBatchHeader& batch);
  [[nodiscard]] bool is_far_from_snapshot() const;

  // --- building the state again ---
  // Takes the newest readable snapshot, and removes those that cannot be read. Without one the state begins at `first`.
  runtime::task<log_result<>> load_snapshot(const Held& held, Offset first);
  // Makes the state that of a log which ends at `end`. corrupt_message: it can be trusted only up to end_offset().
  runtime::task<log_result<>> rebuild(const Held& held, Offset end, bool after_clean_stop);
  // Feeds the batches of a segment in [from, end). `notes_aborted`: also completes the segment's transaction index.
  runtime::task<log_result<>> replay(const Held& held, SegmentPtr segment, Offset from, Offset end,
                                     bool notes_aborted = false);

  // --- what the log does ---
  // The log begins at `offset` now.
  void forget_below(const Held& held, Offset offset);
  // The log is empty now and goes on at `offset`: forgets every producer and every snapshot.
  runtime::task<log_result<>> begin_anew(const Held& held, Offset offset);
  // Takes over the state of another log of the same records, which ends at `end`, and writes it down.
  runtime::task<log_result<>> take(const Held& held, const ProducerState& other, Offset end);

 private:
  [[nodiscard]] std::string snapshot_path(Offset offset) const {
    return file_path(options_.directory, offset, FileKind::producer_snapshot);
  }
  [[nodiscard]] runtime::FileSystem& files() const { return options_.environment->files(); }
  // False: there was none.
  bool forget_snapshot(Offset offset);
  runtime::task<log_result<>> end_cleaned_transaction(ProducerEntry& entry);
  runtime::task<log_result<>> reload(const Held& held, Offset first, Offset end);
  void load_gone_before(Offset first, ByteView snapshot);

  const LogOptions& options_;
  const SegmentMap& segments_;
  std::vector<Offset> snapshots_;  // rising
  Offset last_snapshot_{0};
  SnapshotDigest newest_snapshot_;
  bool has_loaded_ = false;                  // the seal speaks only of what the start has found
  Offset passing_snapshot_ = no_offset;      // between the segments' base offsets; goes when the next one is written
  uint64_t replay_cost_since_snapshot_ = 0;  // bytes that a replay would read
};

}  // namespace moldau::storage
