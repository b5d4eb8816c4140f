// MetadataState: the local metadata log and the image built from its committed records. Publishes each new image to the
// node's shards.
//
// Runs on the quorum shard. Both the leader and followers append through this class. Callers must hold log_mutex() to
// modify the log.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "controller/controller.h"
#include "metadata/loader.h"
#include "quorum/metadata_log.h"
#include "quorum/metadata_publisher.h"
#include "quorum/raft/log_history.h"
#include "quorum/voter_seal_file.h"
#include "runtime/signal.h"

namespace moldau::quorum {

struct MetadataStateOptions {
  int32_t node_id = -1;
  storage::LogOptions log;  // for __cluster_metadata-0; `open_files` is left unset
  MetadataRetention retention;
  raft::SnapshotPolicy snapshots;
  MetadataPublisher::Steps steps;                           // deliver an image to the node's shards
  std::optional<controller::ControllerOptions> controller;  // null on a broker-only node
  bool has_peers = false;                                   // other controllers may be able to restore a corrupt log
  std::string cluster_id;
  bool has_partitions = false;  // the log directories show that the node has run before
};

class MetadataState {
 public:
  using Status = result<void, std::string>;

  // Reads the latest snapshot and the log after it, without writing anything. Set `was_log_replaced` if a corrupt log
  // has just been moved aside, so that records are known to be missing.
  [[nodiscard]] static runtime::task<load_result<std::unique_ptr<MetadataState>>> open(MetadataStateOptions options,
                                                                                       bool was_log_replaced = false);
  // Opens the log for writing.
  [[nodiscard]] runtime::task<Status> open_for_writing();

  // The records that storage formatting wrote to the bootstrap snapshot: a new cluster's feature levels (Kafka 4.4).
  // The first active controller writes them at the start of the log, like the records in bootstrap.checkpoint.
  [[nodiscard]] const metadata::MetadataRecords& bootstrap_records() const { return bootstrap_records_; }
  // The contents of the quorum-state file; null if there is none.
  [[nodiscard]] const std::optional<raft::QuorumState>& saved_quorum_state() const { return quorum_state_; }

  // Writes the quorum state, and returns once it is durable.
  [[nodiscard]] runtime::task<Status> save_quorum_state(raft::QuorumState state);
  // Whether the log may be missing acknowledged records (see raft::Elections), as determined at startup.
  [[nodiscard]] bool is_blank() const { return is_blank_; }
  // Whether the log is still missing records that this node once knew to be committed.
  [[nodiscard]] bool is_missing_committed_records() const {
    return seal_file_ && history_.end() < seal_file_->seal().committed_end;
  }

  [[nodiscard]] MetadataLog& log() { return *log_; }
  [[nodiscard]] raft::LogHistory& history() { return history_; }
  [[nodiscard]] MetadataPublisher& publisher() { return publisher_; }
  [[nodiscard]] runtime::Mutex& log_mutex() { return log_mutex_; }
  // The controller state machine; call only on controller nodes. Reflects the committed records or, after replay_all(),
  // the whole log.
  [[nodiscard]] controller::Controller& controller() { return *controller_; }
  // The image of all records known to be committed.
  [[nodiscard]] const metadata::MetadataImagePtr& image() const { return image_; }
  // The first image after this broker was last fenced; null if a snapshot has taken the place of that record.
  [[nodiscard]] const metadata::MetadataImagePtr& image_when_fenced() const { return image_when_fenced_; }
  [[nodiscard]] Offset committed_end() const { return committed_end_; }

  // Appends batches from the leader of `epoch`. Voters must set `flush`, because records must be durable before they
  // are acknowledged.
  [[nodiscard]] runtime::task<result<void, AppendFailure>> append(ByteView batches, LeaderEpoch epoch, bool flush);
  // Commits and publishes all records below the high watermark. An error is fatal to replication on this node.
  [[nodiscard]] Status commit(Offset high_watermark);
  // Leader only: replays all records into the controller, committed or not, so that the next operation sees them.
  // Errors are as for commit().
  [[nodiscard]] Status replay_all();
  // Truncates the records that the leader of `epoch` does not have. If any of those records are committed, changes
  // nothing and returns an error with advice for the operator; `is_retriable` is set unless the error is fatal.
  [[nodiscard]] runtime::task<result<void, AppendFailure>> truncate(raft::Observer::Truncate diverging,
                                                                    LeaderEpoch epoch);
  // Replaces the log with a snapshot from the leader. Errors are as for truncate(); a corrupt snapshot changes nothing.
  [[nodiscard]] runtime::task<result<void, AppendFailure>> install_snapshot(raft::SnapshotId id, Bytes snapshot,
                                                                            LeaderEpoch epoch);

  // Waits until the record at `offset` is committed and replayed. Returns false on timeout or shutdown.
  [[nodiscard]] runtime::task<bool> wait_for_offset(Offset offset, int64_t deadline_us);
  // Writes a snapshot if one is due, and applies retention. Call periodically.
  [[nodiscard]] runtime::task<void> run_maintenance();
  [[nodiscard]] runtime::task<void> stop();

 private:
  MetadataState(std::unique_ptr<MetadataLog> log, MetadataStateOptions options, raft::LogHistory history,
                metadata::MetadataImagePtr initial_image);
  // A batch that is not yet in the image.
  struct PendingBatch {
    raft::MetadataBatch batch;
    // The metadata to publish when the batch commits; null if the batch is not yet replayed or only continues a
    // metadata transaction.
    std::optional<metadata::PublishedMetadata> published;
    bool is_complete = false;  // replayed, and leaves no metadata transaction open
  };

  [[nodiscard]] runtime::task<Status> check_cluster_id();
  [[nodiscard]] runtime::task<load_result<>> read_quorum_state();
  [[nodiscard]] runtime::task<load_result<>> check_against_seal(bool was_log_replaced);
  [[nodiscard]] result<void, AppendFailure> validate_offsets_and_epochs(const std::vector<raft::MetadataBatch>& batches,
                                                                        LeaderEpoch epoch) const;
  [[nodiscard]] result<void, AppendFailure> check_truncation(Offset end, LeaderEpoch epoch) const;
  [[nodiscard]] runtime::task<Status> load_snapshot(LoadedSnapshot loaded, Bytes bytes);
  [[nodiscard]] Status add_recovered_batch(const raft::MetadataBatch& batch);
  [[nodiscard]] Status replay(PendingBatch& pending);
  void reset_loader();
  [[nodiscard]] metadata::MetadataLoader& loader() { return controller_ ? controller_->loader() : loader_; }
  [[nodiscard]] const metadata::MetadataLoader& loader() const { return controller_ ? controller_->loader() : loader_; }
  [[nodiscard]] int64_t wall_clock_ms() const { return options_.log.environment->wall_clock_ms(); }

  std::unique_ptr<MetadataLog> log_;
  MetadataStateOptions options_;
  raft::LogHistory history_;
  std::unique_ptr<controller::Controller> controller_;  // if null, `loader_` is used instead
  metadata::MetadataLoader loader_;
  metadata::MetadataImagePtr image_;  // reflects only committed records
  metadata::MetadataImagePtr image_when_fenced_;
  MetadataPublisher publisher_;
  metadata::MetadataRecords bootstrap_records_;
  std::optional<raft::QuorumState> quorum_state_;
  std::optional<raft::QuorumState> state_in_file_;
  std::optional<VoterSealFile> seal_file_;  // the voter's integrity checkpoint; null on a broker-only node
  bool is_blank_ = false;
  bool has_cluster_id_ = false;  // the state file holds this cluster's ID
  std::deque<PendingBatch> pending_;
  size_t replayed_count_ = 0;  // number of pending batches already replayed into the loader
  Offset committed_end_{0};    // records below this offset are committed, and in the image unless a transaction is open
  runtime::Mutex log_mutex_;
  runtime::Signal advanced_;  // signaled on a new image and on shutdown
  bool is_open_ = false;
  bool stopping_ = false;
};

}  // namespace moldau::quorum
