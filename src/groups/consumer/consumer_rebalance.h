// The rebalance steps of a consumer group (KIP-848), shared by the consumer and classic protocols: a subscription
// change bumps the group epoch, which triggers a new target assignment, and the member is then reconciled toward that
// target. Each step adds its records to a ConsumerGroupChange.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "groups/consumer/consumer_group_records.h"
#include "groups/consumer/consumer_settings.h"
#include "groups/shard_state.h"

namespace moldau::groups {

// The error for a rejected request. Classic protocol responses have no field for the message.
struct GroupError {
  ErrorCode error = ErrorCode::none;
  std::string message;
};

// Updates the coordinator's TopicView from the latest metadata image, and returns the group's settings.
ConsumerSettings refresh_metadata(EventContext& context, const std::string& group_id);

// Whether a regular expression is unresolved or its resolved topics are stale.
[[nodiscard]] bool needs_regex_resolution(const EventContext& context, const ConsumerGroup& group,
                                          const std::string& regex);

// Replaces a static member with a joining member that has the same instance id (KIP-345). The new member inherits the
// assignment, which avoids a rebalance. Returns the new member.
ConsumerMember replace_static_consumer(ConsumerGroupChange& change, const ConsumerMember& replaced,
                                       const std::string& member_id);

struct MemberUpdate {
  const ConsumerMember& before;
  const ConsumerMember& after;
  const MatchedTopics* matched = nullptr;  // topics matching the regex of `after`; set if needs_regex_resolution()
  std::optional<Partitions> owned;         // owned partitions reported by the member; null if omitted
};
// Runs all rebalance steps for a joining or heartbeating member. The caller must not have written `update.after` to
// `change` yet. Fails with FENCED_MEMBER_EPOCH if the member is in an unknown state and may still own partitions.
[[nodiscard]] result<void, GroupError> update_member(EventContext& context, ConsumerGroupChange& change,
                                                     const MemberUpdate& update);

// Appends the records of a change. If there are none, updates only the non-persistent state and returns null.
InFlightAppend* append_consumer_change(EventContext& context, ConsumerGroupChange change);
// Appends the change and sends the response once the change is committed.
void reply_when_committed(EventContext& context, const Call& call, ConsumerGroupChange change, Response response);

// Removes members and bumps the group epoch. If only classic protocol members remain, the group may be downgraded to a
// classic group. Returns null if there was nothing to write.
InFlightAppend* remove_members(EventContext& context, const std::string& group_id,
                               const std::vector<std::string>& member_ids);

void restart_consumer_session(EventContext& context, const std::string& group_id, const std::string& member_id,
                              int64_t timeout_ms);
// Restarts the session timers of all members, for any group type. Called after loading and after a failed append.
void restart_sessions(EventContext& context, Group& group);

// Removes a member whose session timeout or rebalance timeout has expired.
void on_consumer_timeout(EventContext& context, const DeadlineKey& key);

[[nodiscard]] inline std::unexpected<GroupError> reject(ErrorCode error, std::string message) {
  return fail(GroupError{error, std::move(message)});
}

[[nodiscard]] inline std::unexpected<GroupError> invalid(std::string message) {
  return reject(ErrorCode::invalid_request, std::move(message));
}

}  // namespace moldau::groups
