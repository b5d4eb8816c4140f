// MetadataLog: the on-disk __cluster_metadata-0 log, its snapshots, and the quorum-state file.
//
// Owned by the MetadataState; runs on the quorum shard. The log stores opaque bytes, which the Raft layer and the
// controller interpret. Nothing is written before open_for_writing(), so a startup that rejects the log's contents
// leaves the files untouched.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/sidecar.h"
#include "quorum/raft/fetch_position.h"
#include "quorum/raft/metadata_batch.h"
#include "quorum/raft/observer.h"
#include "quorum/raft/quorum.h"
#include "quorum/raft/quorum_state.h"
#include "quorum/raft/snapshot_file.h"
#include "storage/log/log.h"
#include "storage/open_files.h"

namespace moldau::quorum {

struct LoadedSnapshot {
  raft::SnapshotId id;
  std::optional<raft::Snapshot> snapshot;  // null if there is no snapshot
};

// A snapshot file, open for reading. It remains readable after the snapshot is deleted.
struct SnapshotFile {
  runtime::FilePtr file;
  uint64_t size_bytes = 0;
};

// Why the log cannot be loaded. The constructors are implicit, so that MOLDAU_CO_TRY converts errors.
struct LoadFailure {
  // NOLINTBEGIN(google-explicit-constructor)
  LoadFailure(std::string text, bool is_corrupt = true) : message(std::move(text)), is_corruption(is_corrupt) {}
  LoadFailure(const storage::Error& error);
  LoadFailure(const runtime::IoError& error) : LoadFailure(storage::Error(error)) {}
  // NOLINTEND(google-explicit-constructor)

  std::string message;  // includes advice for the operator
  bool is_corruption;   // false if the files may be sound, so that they must not be replaced
};
template <class T = void>
using load_result = result<T, LoadFailure>;

struct AppendFailure {
  std::string message;
  bool is_retriable = false;  // the log is unchanged and still writable
};

// metadata.max.retention.bytes and metadata.max.retention.ms; negative means no limit.
struct MetadataRetention {
  int64_t bytes = -1;
  int64_t ms = -1;
};

class MetadataLog {
 public:
  // Opens the log read-only and checks it for corruption. The caller must set all of `options` except `open_files`.
  [[nodiscard]] static runtime::task<load_result<std::unique_ptr<MetadataLog>>> open(storage::LogOptions options,
                                                                                     bool verify_epochs = false);

  // Called with an error message when corruption is found while serving another node.
  std::function<void(const std::string&)> on_corruption;

  [[nodiscard]] runtime::task<load_result<LoadedSnapshot>> latest_snapshot() const;
  [[nodiscard]] runtime::task<load_result<std::optional<raft::QuorumState>>> read_quorum_state_file() const;
  // Calls `apply` with each batch that ends after `from`, in order. Skips a torn final batch left by a crash.
  using BatchCallback = std::function<result<void, std::string>(const raft::MetadataBatch&)>;
  [[nodiscard]] runtime::task<load_result<>> replay(Offset from, const BatchCallback& apply);

  // Opens the log for writing, creating it if needed. The log end offset must equal `end`, the offset at which the
  // replay ended; if the latest snapshot is ahead of the log, the log restarts at the snapshot's end offset. Call this
  // before the functions below.
  [[nodiscard]] runtime::task<result<void, std::string>> open_for_writing(Offset end);

  // Atomically replaces and fsyncs the quorum-state file.
  [[nodiscard]] runtime::task<result<void, std::string>> write_quorum_state_file(std::string text);

  // Markers flag a property of the log in its state file: raft::sole_voter_key and raft::blank_log_key.
  [[nodiscard]] runtime::task<runtime::io_result<bool>> has_marker(StateKey key) const;
  [[nodiscard]] runtime::task<result<void, std::string>> set_marker(StateKey key, bool is_set);

  // Appends batches and flushes them.
  [[nodiscard]] runtime::task<result<void, AppendFailure>> append(ByteView batches, LeaderEpoch epoch);
  // Appends without flushing, for observers, whose logs do not count toward the high watermark.
  [[nodiscard]] runtime::task<result<void, AppendFailure>> append_without_flush(ByteView batches, LeaderEpoch epoch);
  [[nodiscard]] Offset end() const { return log_->log_end_offset(); }
  // The offset at which this log diverges from the leader's, given the leader's diverging epoch and its end offset.
  [[nodiscard]] Offset truncation_offset(raft::Observer::Truncate diverging) const;
  // Returns the new log end offset.
  [[nodiscard]] runtime::task<result<Offset, std::string>> truncate_to(Offset offset);
  // Truncates the log fully and restarts it at the end offset of a snapshot, which must be on disk.
  [[nodiscard]] runtime::task<result<void, std::string>> truncate_to_snapshot(raft::SnapshotId id);
  // Lets other nodes fetch records below `end`. Those records must already be flushed, unless only observers fetch from
  // this node.
  void set_fetchable_end(Offset end) { log_->update_high_watermark(end); }

  [[nodiscard]] runtime::task<result<void, std::string>> write_snapshot(raft::SnapshotId id, Bytes bytes);
  // Deletes old snapshots and the log below the oldest retained snapshot (KIP-630). Always retains the latest snapshot.
  [[nodiscard]] runtime::task<result<void, std::string>> apply_retention(MetadataRetention retention, int64_t now_ms);

  // The view of the log that is served to followers. Unflushed records are never exposed, because a failed append is
  // rolled back and its offsets are reused in the same epoch, so a follower could not detect the divergence.
  [[nodiscard]] raft::LeaderLog leader_view() const;
  [[nodiscard]] runtime::task<storage::log_result<storage::ReadInfo>> read(Offset from, uint32_t max_bytes);
  // The header of the batch that contains `offset`; null if the log does not have it, or cannot be read.
  [[nodiscard]] runtime::task<std::optional<protocol::RecordBatchHeader>> read_header(Offset offset);
  // Null if there is no such snapshot.
  [[nodiscard]] runtime::task<std::optional<SnapshotFile>> open_snapshot(raft::SnapshotId id) const;
  // Reads and parses the snapshot, and calls on_corruption if it is unreadable or corrupt.
  [[nodiscard]] runtime::task<void> verify_snapshot(raft::SnapshotId id) const;

  // The latency of append(), in milliseconds.
  struct AppendLatency {
    int64_t pending_ms = 0;        // elapsed time of the append in progress
    int64_t last_duration_ms = 0;  // duration of the last completed append
    int64_t since_last_append_ms = 0;
    Offset last_end_offset{0};
  };
  [[nodiscard]] AppendLatency append_latency() const;
  [[nodiscard]] bool is_disk_hung() const { return options_.health->is_hung(); }

  [[nodiscard]] runtime::task<void> close();

 private:
  explicit MetadataLog(storage::LogOptions options)
      : files_(options.environment->files()), open_files_(files_, max_open_files), options_(std::move(options)) {}
  [[nodiscard]] const std::string& directory() const { return options_.directory; }
  // Replays one segment and advances `next`, the next expected offset. Returns false if the segment has an invalid
  // tail.
  [[nodiscard]] runtime::task<load_result<bool>> replay_segment(std::string path, Offset from, Offset& next,
                                                                const BatchCallback& apply);
  [[nodiscard]] runtime::task<result<raft::SnapshotInfo, std::string>> describe_snapshot(raft::SnapshotId id) const;
  [[nodiscard]] runtime::task<runtime::io_result<std::vector<raft::SnapshotId>>> list_snapshots() const;
  [[nodiscard]] std::string path_of(raft::SnapshotId id) const;

  [[nodiscard]] runtime::task<result<void, AppendFailure>> append_and_flush(ByteView batches, LeaderEpoch epoch);

  static constexpr size_t max_open_files = 16;

  runtime::FileSystem& files_;
  storage::OpenFiles open_files_;
  storage::LogOptions options_;
  std::shared_ptr<storage::Log> log_;           // null before open_for_writing()
  std::vector<raft::SnapshotId> snapshot_ids_;  // on disk, ascending; empty before open_for_writing()
  std::optional<int64_t> append_start_ms_;      // uptime at which the append in progress started
  int64_t last_append_end_ms_ = 0;
  AppendLatency append_latency_;
  Offset replayed_end_{0};                          // the log end offset found by replay()
  std::vector<raft::SnapshotInfo> snapshot_infos_;  // cached snapshot sizes and timestamps
};

}  // namespace moldau::quorum
