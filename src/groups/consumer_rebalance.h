// The steps by which a consumer group reacts to a member (KIP-848). Requests of both protocols go through them: the
// member's subscription raises the group epoch, that leads to a new target assignment, and the member is brought closer
// to it. Each step adds its records to a GroupChange.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "groups/consumer_group_records.h"
#include "groups/consumer_settings.h"
#include "groups/shard_state.h"

namespace moldau::groups {

// Why a request is refused. Only the consumer protocol can tell clients the message.
struct Refusal {
  ErrorCode error = ErrorCode::none;
  std::string message;
};

// Lets the coordinator see the current topics, and returns the group's settings.
ConsumerSettings refresh_view(Turn& turn, const std::string& group_id);

// Whether the topics of a regular expression are unknown or outdated.
[[nodiscard]] bool must_match(const Turn& turn, const ConsumerGroup& group, const std::string& regex);

// Puts a joining member in the place of the one with the same instance id. It gets the partitions. Returns it.
ConsumerMember take_over(GroupChange& change, const ConsumerMember& replaced, const std::string& member_id);

struct MemberUpdate {
  const ConsumerMember& before;
  const ConsumerMember& after;
  const MatchedTopics* matched = nullptr;  // for the regular expression of `after`, if must_match()
  std::optional<Partitions> owned;         // by the member, as it says
};
// All steps, for a member that joins or reports. `change` must not contain `after` yet.
[[nodiscard]] result<void, Refusal> update_member(Turn& turn, GroupChange& change, const MemberUpdate& update);

// Requests the append of a change. If there is nothing to write, returns null and only keeps what is not stored.
InFlight* commit(Turn& turn, GroupChange change);
// Sends the response once the change is committed.
void reply_when_committed(Turn& turn, const Call& call, GroupChange change, Response response);

// Removes members, which raises the group epoch. If only members of the classic protocol are left, the group becomes a
// classic one. Returns null if there was nothing to write.
InFlight* remove_members(Turn& turn, const std::string& group_id, const std::vector<std::string>& member_ids);

void restart_consumer_session(Turn& turn, const std::string& group_id, const std::string& member_id,
                              int64_t timeout_ms);
// Gives all members of a group of any type a full session timeout: after loading, and after an append that failed.
void restart_sessions(Turn& turn, Group& group);

// A member has missed its session timeout, or has not done in time what its rebalance asked of it.
void consumer_deadline_passed(Turn& turn, const DeadlineKey& key);

[[nodiscard]] inline std::unexpected<Refusal> refuse(ErrorCode error, std::string message) {
  return fail(Refusal{error, std::move(message)});
}

[[nodiscard]] inline std::unexpected<Refusal> invalid(std::string message) {
  return refuse(ErrorCode::invalid_request, std::move(message));
}

}  // namespace moldau::groups
