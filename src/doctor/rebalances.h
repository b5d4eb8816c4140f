// Why a group rebalanced, as far as its generations tell. Neither Kafka's protocol nor its log has the reasons.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "doctor/facts.h"

namespace moldau::doctor {

enum class RebalanceCause : uint8_t {
  joined,        // a member that was not there before
  left,          // and it has not come back
  came_back,     // the same client on the same host, as a new member: it restarted, or it was expelled
  poll_timeout,  // the same, after just the time that a member may spend between two polls
  unchanged,     // the same members: a subscription or a topic's partitions changed
};

struct Rebalance {
  int64_t time_ms = -1;
  RebalanceCause cause = RebalanceCause::unchanged;
  GenerationMember member;  // who caused it; the first if there were several
};

// Client id and host: what a member that restarts keeps.
using Identity = std::pair<std::string, std::string>;
[[nodiscard]] inline Identity identity_of(const GenerationMember& member) { return {member.client_id, member.host}; }

// The client id of a member, with "*" in place of UUIDs: Kafka Streams chooses a new one at each start.
[[nodiscard]] std::string lasting_client_id(std::string client_id);

// What came and went of one client.
struct Turnover {
  std::set<std::string> members;
  size_t most = 0;  // at the same time
};
[[nodiscard]] std::map<Identity, Turnover> turnover_since(const GroupFacts& group, int64_t since_ms);

// Those after the first generation that is known, oldest first.
[[nodiscard]] std::vector<Rebalance> rebalances_of(const GroupFacts& group);

}  // namespace moldau::doctor
