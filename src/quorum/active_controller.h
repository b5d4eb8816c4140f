// ActiveController: the controller of the node that leads the metadata quorum.
//
// Runs on the quorum shard; other shards reach it through the ControllerChannel. Every change takes the same path: the
// controller turns a request into records, flushes the records to the local __cluster_metadata-0 as one batch, and
// replays them. The controller then handles the next request while the other voters replicate the batch. Once a
// majority has the batch, the MetadataPublisher delivers the new image to every shard, and only then does a client of
// this node get its response. Other nodes get their responses as soon as the batch is committed, because they replay
// the log independently.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "quorum/broker_monitor.h"
#include "quorum/metadata_fetch_handler.h"
#include "quorum/metadata_state.h"
#include "quorum/raft/quorum.h"
#include "runtime/periodic_work.h"

namespace moldau::quorum {

// The stage that a metadata change must reach before ActiveController::change() returns.
enum class WaitUntil : uint8_t {
  committed,
  visible_locally,
  applied_locally,
  applied_locally_or_timeout,  // for requests from other nodes, so that a slow local data disk cannot block them
};

class ActiveController {
 public:
  // `bootstrap` holds the first records to write to an empty log. `state` and `quorum` must outlive this object.
  ActiveController(MetadataState& state, raft::Quorum& quorum, const controller::ControllerOptions& options,
                   metadata::MetadataRecords bootstrap, runtime::Environment& environment);

  // Starts the epoch that this node was elected for: writes the leader change and activation records, and starts
  // tracking broker sessions. Returns once requests are being served. The error explains why this node cannot lead;
  // losing leadership to a new election is not an error.
  [[nodiscard]] runtime::task<result<void, std::string>> lead();
  // Call when a newer epoch has started or this node has resigned. In-flight requests fail with NOT_CONTROLLER.
  [[nodiscard]] runtime::task<void> step_down();
  // Whether this controller is serving requests. Callable from any shard.
  [[nodiscard]] bool is_active() const { return is_active_; }
  // The quorum epoch in which it serves them; null unless it is active. Callable from any shard.
  [[nodiscard]] std::optional<LeaderEpoch> active_epoch() const {
    return is_active_ ? std::optional(last_active_epoch_.load()) : std::nullopt;
  }

  // Generates the records for a change. Called once, on the quorum shard, with the latest controller state.
  using WriteOperation =
      std::function<metadata::MetadataRecords(controller::Controller&, const controller::RequestContext&)>;
  // Returns once the records are committed and, depending on `until`, visible or applied on every local shard. If there
  // are no records, waits for the state that the operation read, so that a response never exposes uncommitted metadata.
  // `version` is the request's API version. Errors: kafka_storage_error if the records could not be written;
  // not_controller if this node is not the leader or loses leadership, in which case the change may still take effect.
  [[nodiscard]] runtime::task<protocol::ErrorCode> change(int16_t version, WaitUntil until,
                                                          const WriteOperation& operation);
  // Returns an error message if `records` would exceed a limit in metadata_limits.h. Call from within a WriteOperation.
  [[nodiscard]] std::optional<std::string> exceeded_limit(const metadata::MetadataRecords& records) const;

  // Changes the voter set (KIP-853). `operation` receives the current voters and returns the new voters or an error.
  // Returns once a majority of the new voters has the change or, if `until_committed` is false, once it is flushed
  // locally.
  using VoterSetOperation = std::function<raft::VoterChangeResult(const std::vector<raft::Voter>&)>;
  [[nodiscard]] runtime::task<result<void, raft::VoterChangeError>> change_voters(VoterSetOperation operation,
                                                                                  bool until_committed);

  [[nodiscard]] protocol::DescribeQuorumResponse describe(const protocol::DescribeQuorumRequest& request) {
    return quorum_.describe(request, wall_clock_ms());
  }
  // The voters that have stopped fetching; empty unless this controller is active. Callable from any shard.
  [[nodiscard]] std::vector<int32_t> missing_voters() const {
    return is_active_ ? *missing_voters_.load() : std::vector<int32_t>{};
  }
  [[nodiscard]] MetadataFetchHandler& fetch_handler() { return fetch_handler_; }
  // Keeps a connection to each broker in the image to detect crashes immediately. Standby controllers do this too.
  void monitor_brokers(const metadata::MetadataImage& image) { broker_monitor_.update(image); }
  // Whether the disk has failed, in which case this node must no longer lead or vote.
  [[nodiscard]] bool has_failed() const { return has_failed_; }
  // Whether the disk had no room for a change in this epoch, and the other voters can go on without this one.
  [[nodiscard]] bool should_hand_over() const { return full_epoch_ == quorum_.epoch() && quorum_.voters().size() >= 3; }
  [[nodiscard]] runtime::task<void> stop();

 private:
  using Status = result<void, std::string>;

  void assert_on_own_shard() const;
  [[nodiscard]] int64_t wall_clock_ms() const { return environment_.wall_clock_ms(); }
  [[nodiscard]] bool is_leader_in(LeaderEpoch epoch) const;
  // Appends the batch from `make_batch`, and returns once it is committed.
  using MakeBatch = std::function<result<Bytes, std::string>()>;
  [[nodiscard]] runtime::task<protocol::ErrorCode> write(const MakeBatch& make_batch);
  // The first half of write(): flushes the batch locally and replays it, so that the next operation sees its effect.
  [[nodiscard]] runtime::task<protocol::ErrorCode> append(LeaderEpoch epoch, MakeBatch make_batch);
  [[nodiscard]] runtime::task<protocol::ErrorCode> append(LeaderEpoch epoch,
                                                          std::span<const metadata::MetadataRecord> records);
  [[nodiscard]] runtime::task<protocol::ErrorCode> append_in_batches(LeaderEpoch epoch,
                                                                     std::span<const metadata::MetadataRecord> records);
  // The second half of write(): waits until all records below `end` are committed in this epoch.
  [[nodiscard]] runtime::task<protocol::ErrorCode> await_commit(LeaderEpoch epoch, Offset end);
  runtime::task<void> commit_in_background(LeaderEpoch epoch, Offset end);
  [[nodiscard]] runtime::task<protocol::ErrorCode> upgrade_kraft_version(metadata::MetadataRecords& records);
  void start_periodic_work();
  runtime::task<void> handle_broker_failures();
  [[nodiscard]] runtime::task<void> fence_expired_brokers();
  [[nodiscard]] runtime::task<void> fence_isolated_broker();
  void check_voters(int64_t active_since_ms);
  using ElectionFunction = metadata::MetadataRecords (controller::Controller::*)() const;
  [[nodiscard]] runtime::task<void> elect(ElectionFunction election_function);

  MetadataState& state_;
  raft::Quorum& quorum_;
  controller::ControllerOptions options_;
  metadata::MetadataRecords bootstrap_records_;
  runtime::Environment& environment_;
  MetadataFetchHandler fetch_handler_;
  BrokerMonitor broker_monitor_;
  std::unique_ptr<runtime::PeriodicWork> periodic_work_;  // null unless this controller is active
  runtime::Scope background_;
  runtime::Mutex operation_mutex_;  // serializes operations
  runtime::Signal progress_;        // notified when the high watermark advances or the epoch ends
  int commit_waiters_ = 0;          // number of tasks in await_commit()
  std::optional<controller::IsolatedBroker> last_isolated_broker_;  // avoids duplicate log messages
  std::atomic<std::shared_ptr<const std::vector<int32_t>>> missing_voters_{std::make_shared<std::vector<int32_t>>()};
  std::atomic<bool> is_active_ = false;
  std::atomic<LeaderEpoch> last_active_epoch_{LeaderEpoch(0)};
  bool has_failed_ = false;
  bool may_miss_leaders_ = false;  // append_in_batches() may have been cut short, here or on an earlier controller
  std::optional<LeaderEpoch> full_epoch_;
};

}  // namespace moldau::quorum
