// MetadataLog: __cluster_metadata-0 on disk, its snapshots, and the file quorum-state.
//
// Owned by the ActiveController or the MetadataReplica, on the quorum's shard. Bytes in, bytes out: what they mean is
// raft's and the controller's business. Nothing is written before begin(), so that a start can be refused for what the
// log says and leave it untouched.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raft/fetch_position.h"
#include "raft/metadata_batch.h"
#include "raft/observer.h"
#include "raft/quorum.h"
#include "raft/quorum_state.h"
#include "raft/snapshot_file.h"
#include "storage/log.h"
#include "storage/open_files.h"

namespace moldau::quorum {

struct SnapshotRead {
  raft::SnapshotId id;
  std::optional<raft::Snapshot> snapshot;  // null: there is none
};

// A snapshot's file, open for reading. It stays readable when the snapshot is deleted.
struct SnapshotFile {
  runtime::FilePtr file;
  uint64_t size_bytes = 0;
};

struct AppendFailure {
  std::string message;
  bool is_undone = false;  // the log is as it was before, and takes further batches
};

// metadata.max.retention.bytes and .ms; negative: no limit.
struct MetadataRetention {
  int64_t bytes = -1;
  int64_t ms = -1;
};

class MetadataLog {
 public:
  // Checks an existing log for damage. `options` is complete but for its open files. The error is a sentence that says
  // what to do.
  [[nodiscard]] static runtime::task<result<std::unique_ptr<MetadataLog>, std::string>> open(
      storage::LogOptions options, bool compares_epochs = false);

  // Called with a sentence when another node asks for something that turns out to be damaged.
  std::function<void(const std::string&)> on_damage;

  [[nodiscard]] runtime::task<result<SnapshotRead, std::string>> newest_snapshot() const;
  [[nodiscard]] runtime::task<result<std::optional<raft::QuorumState>, std::string>> read_state() const;
  // Calls `apply` with each batch that ends behind `from`, in order. A last batch that a crash has torn is left out.
  using Apply = std::function<result<void, std::string>(const raft::MetadataBatch&)>;
  [[nodiscard]] runtime::task<result<void, std::string>> replay(Offset from, const Apply& apply);

  // Opens the log for writing, and makes it if there is none. It must end at `end`, which is what was replayed; if the
  // newest snapshot reaches further than the log, the log begins anew behind the snapshot. The rest of the functions
  // need this.
  [[nodiscard]] runtime::task<result<void, std::string>> begin(Offset end);

  // Replaces quorum-state atomically and syncs it.
  [[nodiscard]] runtime::task<result<void, std::string>> write_state(std::string text);

  // Whether this log may lack what its node has acknowledged, because the disk was replaced (see raft::Elections).
  // Files without content, which say something of the log: raft::blank_log_file_name, raft::sole_voter_file_name.
  [[nodiscard]] runtime::task<bool> has_mark(std::string_view file_name) const;
  [[nodiscard]] runtime::task<result<void, std::string>> remove_mark(std::string_view file_name);
  [[nodiscard]] runtime::task<result<void, std::string>> set_mark(std::string_view file_name);

  // Appends batches and flushes them.
  [[nodiscard]] runtime::task<result<void, AppendFailure>> append(ByteView batches, LeaderEpoch epoch);
  // The same without the flush: a broker's copy commits nothing.
  [[nodiscard]] runtime::task<result<void, AppendFailure>> append_copy(ByteView batches, LeaderEpoch epoch);
  [[nodiscard]] Offset end() const { return log_->log_end_offset(); }
  // Where this log begins to differ from the leader's, which ends `epoch` at `end_offset`.
  [[nodiscard]] Offset truncation_offset(raft::Observer::Truncate leader) const;
  // Returns the new end.
  [[nodiscard]] runtime::task<result<Offset, std::string>> truncate_to(Offset offset);
  // Deletes the whole log and goes on behind a snapshot, which must be on disk.
  [[nodiscard]] runtime::task<result<void, std::string>> begin_behind(raft::SnapshotId id);
  // Other nodes may fetch what lies before `end`: it is on disk here, or only observers follow this node.
  void serve_until(Offset end) { log_->update_high_watermark(end); }

  [[nodiscard]] runtime::task<result<void, std::string>> write_snapshot(raft::SnapshotId id, Bytes bytes);
  // Deletes old snapshots, and the log below the oldest that stays (KIP-630). The newest snapshot always stays.
  [[nodiscard]] runtime::task<result<void, std::string>> clean(MetadataRetention retention, int64_t now_ms);

  // For the nodes that follow this log. They get nothing that is not flushed: an append that failed is undone, and its
  // offsets are used again in the same epoch.
  [[nodiscard]] raft::LeaderLog describe() const;
  [[nodiscard]] runtime::task<storage::log_result<storage::ReadInfo>> read(Offset from, uint32_t max_bytes);
  // Null if there is no such snapshot.
  [[nodiscard]] runtime::task<std::optional<SnapshotFile>> open_snapshot(raft::SnapshotId id) const;
  // Reads it, and calls on_damage if that fails.
  [[nodiscard]] runtime::task<void> verify_snapshot(raft::SnapshotId id) const;

  // How long append() takes, in milliseconds.
  struct WriteTimes {
    int64_t pending_ms = 0;  // of the one under way
    int64_t last_ms = 0;     // of the last one that has finished
    int64_t since_last_ms = 0;
    Offset last_end{0};
  };
  [[nodiscard]] WriteTimes write_times() const;

  [[nodiscard]] runtime::task<void> close();

 private:
  explicit MetadataLog(storage::LogOptions options)
      : files_(options.environment->files()), open_files_(files_, max_open_files), options_(std::move(options)) {}
  [[nodiscard]] const std::string& directory() const { return options_.directory; }
  // Replays one segment's file; `next` is the offset that follows. False: the log ends in it.
  [[nodiscard]] runtime::task<result<bool, std::string>> replay_segment(std::string path, Offset from, Offset& next,
                                                                        const Apply& apply);
  [[nodiscard]] runtime::task<result<raft::SnapshotFound, std::string>> describe_snapshot(raft::SnapshotId id) const;
  [[nodiscard]] runtime::task<result<std::vector<raft::SnapshotId>, std::string>> snapshots() const;
  [[nodiscard]] std::string path_of(raft::SnapshotId id) const;

  [[nodiscard]] runtime::task<result<void, AppendFailure>> append_and_flush(ByteView batches, LeaderEpoch epoch);

  static constexpr size_t max_open_files = 16;

  runtime::FileSystem& files_;
  storage::OpenFiles open_files_;
  storage::LogOptions options_;
  std::shared_ptr<storage::Log> log_;           // null before begin()
  std::vector<raft::SnapshotId> snapshot_ids_;  // of those on disk, ascending; empty before begin()
  std::optional<int64_t> writing_since_ms_;     // this and the next: uptime
  int64_t written_ms_ = 0;
  WriteTimes times_;
  Offset read_to_{0};                           // where replay() found the log's end
  std::vector<raft::SnapshotFound> described_;  // snapshots whose size and time are known
};

}  // namespace moldau::quorum
