// ActiveController: the controller of the node that leads the metadata quorum.
//
// Lives on the quorum's shard; other shards reach it through the ControllerChannel. Every change goes the same way: the
// controller turns a request into records, they become one batch of __cluster_metadata-0 on this node's disk, and the
// controller replays it. It takes the next request at once, while the other voters write the batch. Once a majority
// has it, the feed hands the new image to every shard, and only then does a client of this node get its answer. Other
// nodes get theirs once the batch is committed, because they follow the log by themselves.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "quorum/broker_watch.h"
#include "quorum/follower_fetches.h"
#include "quorum/metadata_state.h"
#include "raft/quorum.h"
#include "runtime/periodic_work.h"

namespace moldau::quorum {

// What a change waits for.
enum class Until : uint8_t {
  committed,
  shown_here,
  applied_here,
  applied_here_or_timeout,  // for other nodes, which a slow data disk of this one must not hold up
};

class ActiveController {
 public:
  // `bootstrap`: what an empty log begins with. The state and the quorum must outlive this object.
  ActiveController(MetadataState& state, raft::Quorum& quorum, const controller::ControllerOptions& options,
                   metadata::MetadataRecords bootstrap, runtime::Environment& environment);

  // Begins the epoch that this node was elected for: writes what a new leader writes, and watches the brokers'
  // sessions. Returns once requests are served. The error says why this node cannot lead; a new election is no error.
  [[nodiscard]] runtime::task<result<void, std::string>> lead();
  // Another epoch has begun, or this node gave up its own. Requests under way get NOT_CONTROLLER.
  [[nodiscard]] runtime::task<void> step_down();
  // Whether it serves requests. From any shard.
  [[nodiscard]] bool is_active() const { return is_active_; }

  // Gives the records of a change; called once, on the quorum's shard, with the newest state of the controller.
  using Decide = std::function<metadata::MetadataRecords(controller::Controller&, const controller::RequestContext&)>;
  // Returns once the records are committed, and every shard of this node shows or has applied them if `until` says so;
  // if there are none, what the decision rests on. `version` is that of the request's API. Errors: kafka_storage_error
  // if the records could not be written, not_controller if this node does not lead, or not any more: then the change
  // may still take effect.
  [[nodiscard]] runtime::task<protocol::ErrorCode> change(int16_t version, Until until, const Decide& decide);
  // For a Decide; see metadata_limits.h.
  [[nodiscard]] std::optional<std::string> exceeded_limit(const metadata::MetadataRecords& records) const;

  // Changes the voters of the metadata quorum: `decide` gets those of now, and returns the next ones or why there are
  // none. Returns once a majority of the new voters has the change or, unless `until_committed`, once this node has.
  using DecideVoters = std::function<raft::ChangedVoters(const std::vector<raft::Voter>&)>;
  [[nodiscard]] runtime::task<result<void, raft::VoterRefusal>> change_voters(DecideVoters decide,
                                                                              bool until_committed);

  [[nodiscard]] protocol::DescribeQuorumResponse describe(const protocol::DescribeQuorumRequest& request) {
    return quorum_.describe(request, wall_clock_ms());
  }
  // The voters that have stopped fetching; empty unless this controller is active. From any shard.
  [[nodiscard]] std::vector<int32_t> missing_voters() const {
    return is_active_ ? *missing_voters_.load() : std::vector<int32_t>{};
  }
  [[nodiscard]] FollowerFetches& followers() { return followers_; }
  // Connections to the brokers of an image, so that the death of one is noticed at once. Also while another node leads.
  void watch_brokers_of(const metadata::MetadataImage& image) { broker_watch_.update(image); }
  // The disk has failed: this node must not lead or vote any more.
  [[nodiscard]] bool has_failed() const { return has_failed_; }
  [[nodiscard]] runtime::task<void> stop();

 private:
  using Done = result<void, std::string>;

  void assert_on_own_shard() const;
  [[nodiscard]] int64_t wall_clock_ms() const { return environment_.wall_clock_ms(); }
  [[nodiscard]] bool leads(LeaderEpoch epoch) const;
  // Appends the batch that `make` returns, and returns once it is committed.
  using MakeBatch = std::function<result<Bytes, std::string>()>;
  [[nodiscard]] runtime::task<protocol::ErrorCode> write(const MakeBatch& make);
  // Only the first half of that: the batch is on this node's disk, and the next decision rests on it.
  [[nodiscard]] runtime::task<protocol::ErrorCode> append(LeaderEpoch epoch, MakeBatch make);
  [[nodiscard]] runtime::task<protocol::ErrorCode> append(LeaderEpoch epoch, const metadata::MetadataRecords& records);
  // The second half, for everything before `end` that was appended in this epoch.
  [[nodiscard]] runtime::task<protocol::ErrorCode> await_commit(LeaderEpoch epoch, Offset end);
  runtime::task<void> commit_later(LeaderEpoch epoch, Offset end);
  [[nodiscard]] runtime::task<protocol::ErrorCode> upgrade_kraft_version(metadata::MetadataRecords& records);
  void begin_work();
  runtime::task<void> take_lost_brokers_and_fence();
  [[nodiscard]] runtime::task<void> fence_silent_brokers();
  [[nodiscard]] runtime::task<void> fence_cut_off_broker();
  void check_voters(int64_t active_since_ms);
  using Elections = metadata::MetadataRecords (controller::Controller::*)() const;
  [[nodiscard]] runtime::task<void> elect(Elections elections);

  MetadataState& state_;
  raft::Quorum& quorum_;
  controller::ControllerOptions options_;
  metadata::MetadataRecords bootstrap_;
  runtime::Environment& environment_;
  FollowerFetches followers_;
  BrokerWatch broker_watch_;
  std::unique_ptr<runtime::PeriodicWork> work_;  // while it is active
  runtime::Scope background_;
  runtime::Mutex changing_;                               // one decision after the other
  runtime::Signal progress_;                              // of the high watermark, or the epoch is over
  int awaiting_commit_ = 0;                               // number of changes
  std::optional<controller::CutOffBroker> last_cut_off_;  // it is logged once
  std::atomic<std::shared_ptr<const std::vector<int32_t>>> missing_voters_{std::make_shared<std::vector<int32_t>>()};
  std::atomic<bool> is_active_ = false;
  bool has_failed_ = false;
};

}  // namespace moldau::quorum
