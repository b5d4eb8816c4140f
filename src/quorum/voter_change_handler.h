// VoterChangeHandler: handles AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter on the metadata quorum leader
// (KIP-853).
//
// Part of the Voter; runs on the quorum shard.
#pragma once

#include <string>

#include "protocol/messages/add_raft_voter_request.h"
#include "protocol/messages/add_raft_voter_response.h"
#include "protocol/messages/remove_raft_voter_request.h"
#include "protocol/messages/remove_raft_voter_response.h"
#include "protocol/messages/update_raft_voter_request.h"
#include "protocol/messages/update_raft_voter_response.h"
#include "quorum/active_controller.h"
#include "quorum/voter_peers.h"

namespace moldau::quorum {

class VoterChangeHandler {
 public:
  // All reference arguments must outlive this object. `listener_name` is the controller listener used between voters.
  VoterChangeHandler(raft::Quorum& quorum, ActiveController& controller, VoterPeers& peers, std::string cluster_id,
                     std::string listener_name)
      : quorum_(quorum),
        controller_(controller),
        peers_(peers),
        cluster_id_(std::move(cluster_id)),
        listener_name_(std::move(listener_name)) {}

  // Waits up to half the request timeout for the new voter to catch up with the metadata log before adding it. A
  // lagging voter cannot acknowledge new records, so adding it to a single-voter quorum, for example, would stall all
  // commits (Raft dissertation, section 4.2.1).
  [[nodiscard]] runtime::task<protocol::AddRaftVoterResponse> serve(protocol::AddRaftVoterRequest request);
  [[nodiscard]] runtime::task<protocol::RemoveRaftVoterResponse> serve(protocol::RemoveRaftVoterRequest request);
  [[nodiscard]] runtime::task<protocol::UpdateRaftVoterResponse> serve(protocol::UpdateRaftVoterRequest request,
                                                                       std::string request_listener);

 private:
  using ChangeResult = result<void, raft::VoterChangeError>;
  [[nodiscard]] ChangeResult check_cluster_id(const std::optional<std::string>& cluster_id) const;
  [[nodiscard]] runtime::task<ChangeResult> add(protocol::AddRaftVoterRequest request);
  [[nodiscard]] runtime::task<ChangeResult> check_kraft_version_support(raft::Server server);
  [[nodiscard]] runtime::task<ChangeResult> wait_to_catch_up(raft::ReplicaKey voter, int64_t timeout_ms);

  raft::Quorum& quorum_;
  ActiveController& controller_;
  VoterPeers& peers_;
  std::string cluster_id_;
  std::string listener_name_;
};

}  // namespace moldau::quorum
