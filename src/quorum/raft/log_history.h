// LogHistory: an in-memory summary of the metadata log: its end offset, leader epochs, kraft.version and voter set, and
// when the next snapshot is due.
//
// Leaders and followers pass it every batch in their log, in order. kraft.version and voter changes take effect when
// appended, and are reverted by truncation (KIP-853). Plain data; single-threaded.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "quorum/raft/metadata_batch.h"
#include "quorum/raft/snapshot_file.h"
#include "quorum/raft/voters.h"

namespace moldau::raft {

struct SnapshotPolicy {
  int64_t max_bytes_between_snapshots = 20971520;  // metadata.log.max.record.bytes.between.snapshots
  int64_t max_interval_ms = 3600000;               // metadata.log.max.snapshot.interval.ms; 0: no limit
};

class LogHistory {
 public:
  // The kraft.version and voter set from the latest control records. Values that are not in the log come from the
  // bootstrap snapshot (offset 0, epoch 0).
  struct Quorum {
    int16_t kraft_version = 0;
    std::vector<Voter> voters;
    bool is_version_in_log = false;
    bool are_voters_in_log = false;
  };

  // `snapshot` is the latest snapshot, or null. Fails if its kraft.version is unsupported.
  [[nodiscard]] static result<LogHistory, std::string> open(SnapshotPolicy policy, const Snapshot* snapshot,
                                                            SnapshotId id);

  // Records the next batch, unless the snapshot already covers it. Fails on an offset gap, a decreasing epoch or an
  // unsupported kraft.version.
  [[nodiscard]] result<void, std::string> append(const MetadataBatch& batch);
  // Discards all state at or above offset `end`.
  void truncate(Offset end);

  [[nodiscard]] Offset end() const { return end_; }
  // The epoch of the last record; 0 if the log is empty.
  [[nodiscard]] LeaderEpoch last_epoch() const;
  [[nodiscard]] const Quorum& quorum() const { return changes_.back().quorum; }
  // Whether the replica is in the voter set as of offset `committed` or in any later voter set. There may be several
  // later voter sets, because the high watermark is unknown after a restart.
  [[nodiscard]] bool may_be_voter(const ReplicaKey& replica, Offset committed) const;
  // The offset of the batch that last changed quorum().
  [[nodiscard]] Offset quorum_change_offset() const { return changes_.back().offset; }

  // Starts the snapshot interval timer, unless it is already running.
  void start_snapshot_timer(int64_t now_ms) {
    if (!snapshot_time_ms_) snapshot_time_ms_ = now_ms;
  }
  // Whether a snapshot up to offset `committed` is due, based on the bytes appended or the time elapsed since the last
  // snapshot.
  [[nodiscard]] bool is_snapshot_due(Offset committed, int64_t now_ms) const;
  // The ID of a snapshot of all records below `end`, which must be a batch boundary.
  [[nodiscard]] SnapshotId snapshot_id(Offset end) const;
  // Encodes a snapshot file. `records` are the image's encoded records.
  [[nodiscard]] Bytes encode_snapshot(SnapshotId id, std::vector<Bytes> records, int64_t last_timestamp_ms,
                                      int64_t now_ms) const;
  // Call this once the snapshot is on disk under its final name.
  void on_snapshot_written(SnapshotId id, int64_t now_ms);

 private:
  struct EpochStart {
    LeaderEpoch epoch;
    Offset offset;
  };
  struct Change {
    Offset offset;
    Quorum quorum;  // effective from this offset
  };

  explicit LogHistory(SnapshotPolicy policy) : policy_(policy) {}
  // Returns the voter set that results from the records before `end`.
  [[nodiscard]] const Quorum& quorum_before(Offset end) const;

  SnapshotPolicy policy_;
  Offset end_{0};
  int64_t last_timestamp_ms_ = 0;
  std::vector<EpochStart> epoch_starts_;          // ascending
  std::vector<Change> changes_{{Offset(0), {}}};  // ascending, never empty
  SnapshotId latest_snapshot_{};
  int64_t bytes_since_snapshot_ = 0;
  std::optional<int64_t> snapshot_time_ms_;
};

}  // namespace moldau::raft
