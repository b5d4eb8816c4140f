// Voter: participates in metadata quorum elections (KIP-595). Sends and handles the election requests, and activates
// the ActiveController when this node is elected.
//
// Runs on the quorum shard. An epoch or vote is persisted before it is sent to any other node; otherwise a restarted
// voter could vote twice in one epoch (Raft paper, figure 2).
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "protocol/messages/begin_quorum_epoch_request.h"
#include "protocol/messages/begin_quorum_epoch_response.h"
#include "protocol/messages/end_quorum_epoch_request.h"
#include "protocol/messages/end_quorum_epoch_response.h"
#include "protocol/messages/vote_request.h"
#include "protocol/messages/vote_response.h"
#include "quorum/active_controller.h"
#include "quorum/fetch_listener.h"
#include "quorum/membership.h"
#include "quorum/raft/observer.h"
#include "quorum/voter_change_handler.h"
#include "quorum/voter_peers.h"

namespace moldau::quorum {

struct VoterOptions {
  std::string cluster_id;
  std::string listener_name;  // the controller listener, used to reach other voters
  int64_t fetch_timeout_ms = 2000;
  int64_t request_timeout_ms = 2000;
  int64_t retry_backoff_ms = 20;
  client::SecurityPtr security;       // for connections to other controllers
  bool auto_join = false;             // controller.quorum.auto.join.enable
  std::vector<raft::Server> servers;  // the other controllers in the configuration
  // Called periodically while this node is the leader and a majority of voters is fetching. The argument is the latest
  // time (shard clock, in ms) at or after which a majority of voters has fetched.
  std::function<void(int64_t)> on_up_to_date;
  std::function<void(const std::string&)> on_fatal_error;  // called with a message if the node must stop
};

class Voter final : public FetchListener {
 public:
  // All reference arguments must outlive this object.
  Voter(runtime::Environment& environment, MetadataState& state, raft::Quorum& quorum, ActiveController& controller,
        VoterOptions options);

  // Starts participating in elections, and returns without waiting for a leader.
  [[nodiscard]] runtime::task<void> start();
  // A sole voter waits until its controller is active, or returns the reason that it cannot lead.
  [[nodiscard]] runtime::task<result<void, std::string>> wait_until_active_if_sole();
  // The controller endpoint of the leader, which may be this node; null if unknown.
  [[nodiscard]] std::optional<raft::Server> leader() const override;

  [[nodiscard]] runtime::task<protocol::VoteResponse> serve(protocol::VoteRequest request, std::string listener_name);
  [[nodiscard]] runtime::task<protocol::BeginQuorumEpochResponse> serve(protocol::BeginQuorumEpochRequest request,
                                                                        std::string listener_name);
  [[nodiscard]] runtime::task<protocol::EndQuorumEpochResponse> serve(protocol::EndQuorumEpochRequest request,
                                                                      std::string listener_name);
  [[nodiscard]] runtime::task<protocol::AddRaftVoterResponse> serve(protocol::AddRaftVoterRequest request,
                                                                    std::string listener_name);
  [[nodiscard]] runtime::task<protocol::RemoveRaftVoterResponse> serve(protocol::RemoveRaftVoterRequest request,
                                                                       std::string listener_name);
  [[nodiscard]] runtime::task<protocol::UpdateRaftVoterResponse> serve(protocol::UpdateRaftVoterRequest request,
                                                                       std::string listener_name) {
    return voter_change_handler_.serve(std::move(request), std::move(listener_name));
  }

  // Stops the voter. A leader first resigns, naming the most up-to-date voter as its preferred successor.
  [[nodiscard]] runtime::task<void> stop();

  [[nodiscard]] runtime::task<LeaderEpoch> wait_until_not_leader() override;
  [[nodiscard]] runtime::task<bool> observe_epoch(LeaderEpoch epoch, int32_t leader) override;
  void on_leader_response(bool is_caught_up) override;
  void on_leader_lost(int32_t node) override;
  void on_log_changed() override;
  [[nodiscard]] std::vector<raft::Server> servers() const override;

 private:
  using Status = result<void, std::string>;
  using Role = raft::Elections::Role;

  [[nodiscard]] raft::Elections& elections() { return quorum_.elections(); }
  [[nodiscard]] static int64_t now_ms() { return runtime::Shard::current().now_ms(); }
  [[nodiscard]] bool is_leader() const { return quorum_.elections().role() == Role::leader; }
  [[nodiscard]] std::optional<raft::Server> server_of(int32_t voter) const;

  runtime::task<void> run();
  [[nodiscard]] bool should_resign_for_disk() const;
  void check_quorum();
  void update_candidacy();
  [[nodiscard]] runtime::task<bool> persist_and_apply();
  [[nodiscard]] runtime::task<bool> persist_election_state();
  void apply_election_state();
  runtime::task<void> lead(LeaderEpoch epoch);
  void broadcast_begin_quorum_epoch(LeaderEpoch epoch);
  runtime::task<void> request_vote(raft::Elections::VoteRound vote_round, int32_t voter);
  runtime::task<void> send_begin_quorum_epoch(LeaderEpoch epoch, int32_t voter);
  runtime::task<void> transfer_leadership();
  runtime::task<void> send_end_quorum_epoch(int32_t voter, protocol::EndQuorumEpochRequest request);
  runtime::task<void> back_off(int64_t ms);

  template <class Response>
  [[nodiscard]] runtime::task<std::optional<Response>> call(int32_t voter, client::AnyRequest request);
  template <class Response, class Request>
  [[nodiscard]] Response make_response(const Request& request, const std::string& listener_name) const;
  [[nodiscard]] raft::ReplicaKey key_of(int32_t voter) const;

  MetadataState& state_;
  raft::Quorum& quorum_;
  ActiveController& controller_;
  VoterOptions options_;
  VoterPeers peers_;
  VoterChangeHandler voter_change_handler_;
  Membership membership_;

  raft::QuorumState persisted_state_;  // the contents of quorum-state
  bool is_state_unwritable_ = false;   // avoids duplicate log messages
  runtime::Mutex state_mutex_;
  bool has_blank_marker_ = false;
  int64_t fetch_start_ms_ = 0;  // fetching is delayed until this time
  // From the last BeginQuorumEpoch. The leader may have become a voter through a record that this log still lacks.
  raft::Server announced_leader_{-1, {}, 0};
  uint64_t last_sent_vote_round_ = 0;
  LeaderEpoch last_leader_epoch_{-1};  // the last epoch in which this node was elected
  bool is_leading_ = false;            // whether the controller has been told to lead
  int64_t leading_since_ms_ = 0;
  Status activation_result_;                                     // the outcome of activating the controller
  LeaderEpoch last_follower_epoch_{-1};                          // the last epoch in which this node was a follower
  std::set<std::pair<LeaderEpoch, int32_t>> begin_epoch_tasks_;  // running BeginQuorumEpoch loops, by epoch and voter
  runtime::Signal changed_;                                      // signaled on election state changes and on shutdown
  runtime::Scope background_;
};

}  // namespace moldau::quorum
