// Membership: keeps a standby controller's entry in the voter set up to date (KIP-853). It sends the controller's
// endpoints to each new leader, and adds the controller to the voter set if controller.quorum.auto.join.enable is set.
//
// Part of the Voter; runs on the quorum shard.
#pragma once

#include <string>

#include "quorum/raft/quorum.h"
#include "quorum/voter_peers.h"
#include "runtime/stop_token.h"

namespace moldau::quorum {

struct MembershipOptions {
  std::string cluster_id;
  std::string listener_name;  // the controller listener
  bool auto_join = false;     // controller.quorum.auto.join.enable
  int64_t request_timeout_ms = 2000;
  int64_t retry_interval_ms = 2000;  // delay between attempts
};

class Membership {
 public:
  // `quorum` and `peers` must outlive this object.
  Membership(const raft::Quorum& quorum, VoterPeers& peers, MembershipOptions options)
      : quorum_(quorum), peers_(peers), options_(std::move(options)) {}

  // Retries until this node's voter set entry is up to date or the node is no longer a follower in `epoch`.
  [[nodiscard]] runtime::task<void> reconcile(LeaderEpoch epoch);
  void stop();

 private:
  [[nodiscard]] bool is_follower_in(LeaderEpoch epoch) const;
  [[nodiscard]] bool is_voter_entry_current() const;
  // Returns false if the request should be retried.
  [[nodiscard]] runtime::task<bool> send_update_voter(raft::Server leader);
  [[nodiscard]] runtime::task<void> join_voter_set(raft::Server leader);

  const raft::Quorum& quorum_;
  VoterPeers& peers_;
  MembershipOptions options_;
  runtime::StopToken stop_;
};

}  // namespace moldau::quorum
