// Infers why a group rebalanced by comparing the members of consecutive generations. Neither Kafka's APIs nor
// __consumer_offsets expose the reason.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "doctor/cluster_snapshot.h"

namespace moldau::doctor {

enum class RebalanceCause : uint8_t {
  joined,        // a new member joined
  left,          // a member left and has not rejoined
  rejoined,      // same client id and host with a new member id, after a restart or removal
  poll_timeout,  // the member left after about max.poll.interval.ms
  unchanged,     // the same members: a subscription or a topic's partitions changed
};

struct Rebalance {
  int64_t time_ms = -1;
  RebalanceCause cause = RebalanceCause::unchanged;
  GenerationMember member;  // the member that caused the rebalance; the first such member if there are several
};

// Client id and host, which stay the same when a member restarts.
using MemberIdentity = std::pair<std::string, std::string>;
[[nodiscard]] inline MemberIdentity identity_of(const GenerationMember& member) {
  return {member.client_id, member.host};
}

// Replaces UUIDs in a client id with "*", because Kafka Streams generates a new one on each start.
[[nodiscard]] std::string stable_client_id(std::string client_id);

// The member IDs that one client (client ID and host) has used in a group.
struct MemberChurn {
  std::set<std::string> members;
  size_t max_concurrent = 0;  // peak number of members
};
[[nodiscard]] std::map<MemberIdentity, MemberChurn> member_churn_since(const GroupSnapshot& group, int64_t since_ms);

// Returns the rebalances after the first known generation, oldest first.
[[nodiscard]] std::vector<Rebalance> rebalances_of(const GroupSnapshot& group);

}  // namespace moldau::doctor
