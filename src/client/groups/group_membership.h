// GroupMembership: one member of a classic consumer group: join, sync, heartbeat, leave.
//
// This class is driven by the caller and has no background task, so a member that does not call maybe_heartbeat()
// within the session timeout is removed from the group. Rebalancing is eager: all partitions are revoked and
// reassigned. Only the range assignor is supported. Fetching and offsets are up to the caller: see Fetcher and
// committed_offsets(). Use from one shard only.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/groups/groups.h"
#include "client/groups/range_assignor.h"
#include "client/offsets.h"
#include "protocol/messages/join_group_response.h"

namespace moldau::client {

struct GroupMembershipOptions {
  std::string group_id;
  std::optional<std::string> instance_id;  // for static membership (KIP-345)
  std::vector<std::string> topics;
  int32_t session_timeout_ms = 45'000;
  int32_t rebalance_timeout_ms = 300'000;
  int64_t heartbeat_interval_ms = 3000;
};

class GroupMembership {
 public:
  GroupMembership(Cluster& cluster, GroupMembershipOptions options) : cluster_(cluster), options_(std::move(options)) {}

  // Joins or rejoins the group and receives an assignment. Waits for the rebalance, and retries until the cluster's
  // retry timeout. Fails with FENCED_INSTANCE_ID if another process is using this member's instance id.
  task<client_result<>> join();
  // Changes the subscription, which takes effect at the next join().
  void set_topics(std::vector<std::string> topics) { options_.topics = std::move(topics); }
  // Sends a heartbeat if one is due. Returns false if the generation has ended: stop consuming and call join().
  task<client_result<bool>> maybe_heartbeat();
  // Leaves the group. This also removes a static member, which otherwise stays until its session expires.
  task<client_result<>> leave() { return leave_via(cluster_); }
  // Like leave(), but sends the request through `cluster`. Use this when the member's own Cluster has been canceled.
  task<client_result<>> leave_via(Cluster& cluster);

  [[nodiscard]] bool has_joined() const { return has_joined_; }
  // Whether this member is the group leader, which computes the assignment. A JoinGroup request from the leader
  // triggers a rebalance.
  [[nodiscard]] bool is_leader() const { return is_leader_; }
  // The last generation that this member joined, which may have ended; -1 if none.
  [[nodiscard]] int32_t generation() const { return generation_; }
  // The identity to pass to commit_offsets(). If a commit fails with ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID or
  // REBALANCE_IN_PROGRESS, call join().
  [[nodiscard]] CommittingMember member_identity() const { return {generation_, member_id_, options_.instance_id}; }
  [[nodiscard]] const std::string& member_id() const { return member_id_; }
  [[nodiscard]] const std::vector<TopicPartition>& assignment() const { return assignment_; }

 private:
  // Sends one JoinGroup and one SyncGroup. On a broker error, updates the membership state so that the caller can
  // rejoin.
  task<client_result<>> join_once();
  task<client_result<>> sync(const protocol::JoinGroupResponse& join_response);
  task<client_result<std::map<std::string, int32_t>>> count_partitions(const std::vector<Subscriber>& subscribers);
  // Updates the membership state for an error code.
  void on_error(protocol::ErrorCode code);

  Cluster& cluster_;
  GroupMembershipOptions options_;
  std::string member_id_;
  int32_t generation_ = -1;
  bool has_joined_ = false;
  bool is_leader_ = false;
  std::vector<TopicPartition> assignment_;
  int64_t last_heartbeat_us_ = 0;
};

}  // namespace moldau::client
