// ConsumerMembership: one member of a KIP-848 consumer group, in which the coordinator assigns partitions.
//
// Like GroupMembership, this class is driven by the caller and has no background task, so a member that stops calling
// maybe_heartbeat() is removed after its session timeout. Partitions are assigned and revoked incrementally, while the
// member keeps consuming its other partitions. Fetching and offsets are up to the caller: see Fetcher and
// committed_offsets(). Use from one shard only.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster.h"
#include "client/groups/groups.h"
#include "client/offsets.h"
#include "protocol/messages/consumer_group_heartbeat_request.h"
#include "protocol/messages/consumer_group_heartbeat_response.h"

namespace moldau::client {

struct ConsumerMembershipOptions {
  std::string group_id;
  std::optional<std::string> instance_id;  // for static membership (KIP-345)
  std::vector<std::string> topics;
  std::optional<std::string> assignor;  // defaults to the group's assignor
  int32_t rebalance_timeout_ms = 300'000;
};

class ConsumerMembership {
 public:
  enum class AssignmentChange : uint8_t {
    none,
    // The assignment has changed. Stop consuming the partitions that are no longer in assignment(), commit their
    // offsets, and call acknowledge_assignment().
    assigned,
    // This member was fenced, and its partitions may already have been reassigned. The next maybe_heartbeat() rejoins
    // the group.
    lost,
  };

  ConsumerMembership(Cluster& cluster, ConsumerMembershipOptions options);

  // Sends a heartbeat if one is due; the first heartbeat joins the group. Retries until the cluster's retry timeout.
  // Fails with UNRELEASED_INSTANCE_ID if another process is using this member's instance id.
  task<client_result<AssignmentChange>> maybe_heartbeat();
  // Marks the assignment as reconciled; the next heartbeat reports this to the coordinator. The coordinator reassigns
  // revoked partitions only after that heartbeat, so that no partition has two owners.
  void acknowledge_assignment();
  // Leaves the group. A static member leaves only temporarily, and keeps its assignment until its session expires.
  task<client_result<>> leave();

  [[nodiscard]] const std::string& member_id() const { return member_id_; }
  [[nodiscard]] int32_t epoch() const { return epoch_; }
  // The identity to pass to commit_offsets(). If a commit fails with STALE_MEMBER_EPOCH, retry it after the next
  // heartbeat.
  [[nodiscard]] CommittingMember member_identity() const { return {epoch_, member_id_, options_.instance_id}; }
  [[nodiscard]] std::vector<TopicPartition> assignment() const;  // sorted
  // The send time of the last successful heartbeat, on the shard's clock.
  [[nodiscard]] int64_t last_heartbeat_us() const { return last_heartbeat_us_; }

 private:
  using Response = protocol::ConsumerGroupHeartbeatResponse;
  using Partitions = std::set<std::pair<Uuid, int32_t>>;

  [[nodiscard]] protocol::ConsumerGroupHeartbeatRequest next_heartbeat() const;
  task<client_result<Response>> send_heartbeat();
  task<client_result<AssignmentChange>> handle_response(const Response& response);
  task<client_result<>> resolve_topic_names();
  AssignmentChange reset_membership();

  Cluster& cluster_;
  ConsumerMembershipOptions options_;
  std::string member_id_;
  int32_t epoch_ = 0;  // 0 if not a member
  Partitions assigned_;
  Partitions owned_;
  std::map<Uuid, std::string> topic_names_;  // by topic id
  bool needs_full_heartbeat_ = true;         // the coordinator may have missed the last heartbeat
  bool owned_changed_ = false;               // the next heartbeat must report the owned partitions
  int64_t heartbeat_interval_ms_ = 0;
  int64_t last_heartbeat_us_ = 0;
};

}  // namespace moldau::client
