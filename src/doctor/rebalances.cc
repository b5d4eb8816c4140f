#include "doctor/rebalances.h"

#include <re2/re2.h>

#include <algorithm>
#include <utility>

namespace moldau::doctor {

namespace {

// Returns the `members` that are not in `others`.
std::vector<GenerationMember> members_not_in(const std::vector<GenerationMember>& members,
                                             const std::vector<GenerationMember>& others) {
  std::vector<GenerationMember> rest;
  for (const GenerationMember& member : members)
    if (std::ranges::find(others, member.id, &GenerationMember::id) == others.end()) rest.push_back(member);
  return rest;
}

// Whether a member that left after `membership_ms` probably exceeded max.poll.interval.ms. The upper bound allows extra
// time for the rebalance itself.
bool is_poll_timeout(const GenerationMember& member, int64_t membership_ms) {
  const int64_t interval_ms = member.max_poll_interval_ms;
  return interval_ms > 0 && membership_ms >= interval_ms && membership_ms < interval_ms + interval_ms / 4 + 5'000;
}

}  // namespace

std::string stable_client_id(std::string client_id) {
  static const re2::RE2 uuid("[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}");
  re2::RE2::GlobalReplace(&client_id, uuid, "*");
  return client_id;
}

std::map<MemberIdentity, MemberChurn> member_churn_since(const GroupSnapshot& group, int64_t since_ms) {
  std::map<MemberIdentity, MemberChurn> churn;
  for (const Generation& generation : group.generations) {
    if (generation.time_ms < since_ms) continue;
    std::map<MemberIdentity, size_t> current;
    for (const GenerationMember& member : generation.members) {
      MemberChurn& client_churn = churn[identity_of(member)];
      client_churn.members.insert(member.id);
      client_churn.max_concurrent = std::max(client_churn.max_concurrent, ++current[identity_of(member)]);
    }
  }
  return churn;
}

std::vector<Rebalance> rebalances_of(const GroupSnapshot& group) {
  std::vector<Rebalance> rebalances;
  std::map<std::string, int64_t> joined_ms;     // by member id
  std::map<MemberIdentity, size_t> departures;  // for each client that left and may rejoin: the index of that rebalance
  for (size_t i = 0; i < group.generations.size(); ++i) {
    const Generation& current = group.generations[i];
    for (const GenerationMember& member : current.members) joined_ms.emplace(member.id, current.time_ms);
    if (i == 0) continue;
    const Generation& previous = group.generations[i - 1];
    Rebalance& rebalance = rebalances.emplace_back(Rebalance{.time_ms = current.time_ms});
    const auto set_cause = [&rebalance](RebalanceCause cause, const GenerationMember& member) {
      if (rebalance.cause == RebalanceCause::unchanged) {
        rebalance.cause = cause;
        rebalance.member = member;
      }
    };
    for (const GenerationMember& member : members_not_in(previous.members, current.members)) {
      const bool is_timeout = is_poll_timeout(member, current.time_ms - joined_ms[member.id]);
      departures[identity_of(member)] = rebalances.size() - 1;
      set_cause(is_timeout ? RebalanceCause::poll_timeout : RebalanceCause::left, member);
    }
    for (const GenerationMember& member : members_not_in(current.members, previous.members)) {
      const auto departure = departures.find(identity_of(member));
      if (departure == departures.end()) {
        set_cause(RebalanceCause::joined, member);
        continue;
      }
      Rebalance& left = rebalances[departure->second];
      if (left.cause == RebalanceCause::left) left.cause = RebalanceCause::rejoined;
      set_cause(left.cause, member);
      departures.erase(departure);
    }
  }
  return rebalances;
}

}  // namespace moldau::doctor
