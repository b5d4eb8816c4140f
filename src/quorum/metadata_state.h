// MetadataState: this node's metadata log with the image of all that is committed in it. Hands each new image to the
// node's shards.
//
// Lives on the quorum's shard. Whoever leads the metadata quorum, or follows its leader, appends here. Everything that
// changes the log needs the lock of changing().
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "controller/controller.h"
#include "metadata/loader.h"
#include "quorum/feed.h"
#include "quorum/metadata_log.h"
#include "quorum/sealed_progress.h"
#include "raft/log_history.h"
#include "runtime/signal.h"

namespace moldau::quorum {

struct MetadataStateOptions {
  storage::LogOptions log;  // of __cluster_metadata-0, but for its open files
  MetadataRetention retention;
  raft::SnapshotPolicy snapshots;
  Feed::Steps steps;                                        // hand an image to the node's shards
  std::optional<controller::ControllerOptions> controller;  // null: the node is only a broker
  bool has_peers = false;  // other controllers may have the log, should this one be damaged
  std::string cluster_id;
  bool has_partitions = false;  // the log directories show that the node has run before
};

class MetadataState {
 public:
  using Done = result<void, std::string>;

  // Reads the newest snapshot and the log behind it. Nothing is written. The error is a sentence that says what to do.
  // `is_replaced`: a damaged log has just been set aside, so it is known to lack records.
  [[nodiscard]] static runtime::task<result<std::unique_ptr<MetadataState>, std::string>> open(
      MetadataStateOptions options, bool is_replaced = false);
  // Opens the log for writing.
  [[nodiscard]] runtime::task<Done> begin();

  // What formatting has put into the snapshot of the empty log: the features of a new cluster (Kafka 4.4). They begin
  // the log, as the records of bootstrap.checkpoint do.
  [[nodiscard]] const metadata::MetadataRecords& first_records() const { return first_records_; }
  // The content of quorum-state; null if there is none.
  [[nodiscard]] const std::optional<raft::QuorumState>& saved_quorum_state() const { return quorum_state_; }

  // Writes it, and returns once it is on disk.
  [[nodiscard]] runtime::task<Done> save_quorum_state(raft::QuorumState state);
  // Whether this log may lack what its node has acknowledged (see raft::Elections). As found at the start.
  [[nodiscard]] bool is_blank() const { return is_blank_; }
  // Whether it still lacks records that this node once knew to be committed.
  [[nodiscard]] bool is_behind() const { return progress_ && history_.end() < progress_->seal().committed_end; }

  [[nodiscard]] MetadataLog& log() { return *log_; }
  [[nodiscard]] raft::LogHistory& history() { return history_; }
  [[nodiscard]] Feed& feed() { return feed_; }
  [[nodiscard]] runtime::Mutex& changing() { return changing_; }
  // Of a node that may lead. It knows what is committed; after replay_all(), everything in the log.
  [[nodiscard]] controller::Controller& controller() { return *controller_; }
  // All that is known to be committed.
  [[nodiscard]] const metadata::MetadataImagePtr& image() const { return image_; }
  [[nodiscard]] Offset committed_end() const { return committed_end_; }

  // Appends batches of this epoch. `flushes`: a voter must have on disk what it acknowledges.
  [[nodiscard]] runtime::task<result<void, AppendFailure>> append(ByteView batches, LeaderEpoch epoch, bool flushes);
  // Everything below the high watermark is committed. The error means that this node cannot follow any more.
  [[nodiscard]] Done commit(Offset high_watermark);
  // As leader: has the controller know everything in the log, committed or not, for its next decision. The error is
  // that of commit().
  [[nodiscard]] Done replay_all();
  // Takes back what the log of the leader of `epoch` does not have. If that was committed, nothing is changed, and the
  // error says what to do; `is_undone` unless this node cannot go on.
  [[nodiscard]] runtime::task<result<void, AppendFailure>> truncate(raft::Observer::Truncate leader, LeaderEpoch epoch);
  // Replaces the log by a snapshot of the leader. Errors as above; a damaged snapshot changes nothing either.
  [[nodiscard]] runtime::task<result<void, AppendFailure>> start_from(raft::SnapshotId id, Bytes snapshot,
                                                                      LeaderEpoch epoch);

  // Returns once the image contains the record at `offset`, or the deadline has passed.
  [[nodiscard]] runtime::task<bool> reached(Offset offset, int64_t deadline_us);
  // Writes a snapshot and cuts the log where that is due. To be called now and then.
  [[nodiscard]] runtime::task<void> maintain();
  [[nodiscard]] runtime::task<void> stop();

 private:
  MetadataState(std::unique_ptr<MetadataLog> log, MetadataStateOptions options, raft::LogHistory history,
                metadata::MetadataImagePtr start);
  // A batch that the image does not have yet.
  struct Pending {
    raft::MetadataBatch batch;
    // What it makes of the metadata; null if it was not replayed yet, or only continues a metadata transaction.
    std::optional<metadata::PublishedMetadata> published;
    bool is_whole = false;  // replayed, and no metadata transaction is open behind it
  };

  [[nodiscard]] std::string cluster_id_path() const { return options_.log.directory + "/moldau.cluster"; }
  [[nodiscard]] runtime::task<Done> check_cluster_id();
  [[nodiscard]] runtime::task<Done> read_quorum_state();
  [[nodiscard]] runtime::task<Done> check_against_seal(bool is_replaced);
  [[nodiscard]] result<void, AppendFailure> check_continuation(const std::vector<raft::MetadataBatch>& batches,
                                                               LeaderEpoch epoch) const;
  [[nodiscard]] result<void, AppendFailure> check_truncation(Offset end, LeaderEpoch epoch) const;
  [[nodiscard]] runtime::task<Done> load_snapshot(SnapshotRead read, Bytes bytes);
  [[nodiscard]] Done take(const raft::MetadataBatch& batch);
  [[nodiscard]] Done replay(Pending& next);
  void start_loading_from_image();
  [[nodiscard]] metadata::MetadataLoader& loader() { return controller_ ? controller_->loader() : loader_; }
  [[nodiscard]] const metadata::MetadataLoader& loader() const { return controller_ ? controller_->loader() : loader_; }
  [[nodiscard]] int64_t wall_clock_ms() const { return options_.log.environment->wall_clock_ms(); }

  std::unique_ptr<MetadataLog> log_;
  MetadataStateOptions options_;
  raft::LogHistory history_;
  std::unique_ptr<controller::Controller> controller_;  // null: the next one is used
  metadata::MetadataLoader loader_;
  metadata::MetadataImagePtr image_;  // committed
  Feed feed_;
  metadata::MetadataRecords first_records_;
  std::optional<raft::QuorumState> quorum_state_;
  std::optional<raft::QuorumState> state_in_file_;
  std::optional<SealedProgress> progress_;  // of a controller
  bool is_blank_ = false;
  bool has_cluster_id_ = false;  // the log's directory names this cluster
  std::deque<Pending> pending_;
  size_t replayed_ = 0;      // how many of them the loader has seen
  Offset committed_end_{0};  // all before it is committed, and in the image unless a metadata transaction is open
  runtime::Mutex changing_;
  runtime::Signal advanced_;  // the image is newer, or the node stops
  bool is_open_ = false;
  bool stopping_ = false;
};

}  // namespace moldau::quorum
