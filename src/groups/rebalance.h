// The classic rebalance protocol: the join and sync phases, their timeouts, and the responses to members. All state
// transitions go through these functions, whether triggered by a request, a deadline or a failed append.
#pragma once

#include <string>

#include "groups/shard_state.h"

namespace moldau::groups {

// A group and its id.
struct ClassicRef {
  const std::string& id;
  ClassicGroup& group;
};

// Restarts the member's session timer, using its session timeout or `timeout_ms`.
void restart_session(Turn& turn, const ClassicRef& at, const ClassicMember& member);
void restart_session(Turn& turn, const ClassicRef& at, const ClassicMember& member, int64_t timeout_ms);
void cancel_session(Turn& turn, const ClassicRef& at, const std::string& member_id);

// Completes the member's parked request, if any.
void answer_join(Turn& turn, const ClassicRef& at, ClassicMember& member, protocol::JoinGroupResponse response);
bool answer_sync(Turn& turn, ClassicMember& member, protocol::SyncGroupResponse response);
// Converts the response to the request's version and sends it.
void reply_join(Turn& turn, Parked to, protocol::JoinGroupResponse response);
void reply_sync(Turn& turn, Parked to, protocol::SyncGroupResponse response);

// Builds a successful JoinGroup response for the current generation. Only the leader receives the member list and
// metadata.
[[nodiscard]] protocol::JoinGroupResponse joined_response(const ClassicGroup& group, const ClassicMember& member);
[[nodiscard]] protocol::JoinGroupResponse join_error(std::string_view member_id, ErrorCode error);

// Call this after a change that requires a new generation: starts a rebalance or continues the current one.
void rebalance_or_complete(Turn& turn, const ClassicRef& at);
void prepare_rebalance(Turn& turn, const ClassicRef& at);
// Completes the join phase if all members have joined. The initial rebalance completes only when its delay expires.
void maybe_complete_join(Turn& turn, const ClassicRef& at);
void complete_join(Turn& turn, const ClassicRef& at);
// Removes an expired member, fails its parked requests and starts or continues a rebalance.
void remove_and_rebalance(Turn& turn, const ClassicRef& at, const std::string& member_id);

// Clears all assignments and fails the parked SyncGroup requests.
void fail_assignment(Turn& turn, const ClassicRef& at, ErrorCode error);
// Completes the parked SyncGroup requests with their assignments and transitions the group to Stable.
void hand_out_assignment(Turn& turn, const ClassicRef& at, const std::map<std::string, Bytes>& assignments);
// Records that the member has synced, and cancels the sync deadline once all members have.
void note_synced(Turn& turn, const ClassicRef& at, const std::string& member_id);

// Timeout handlers.
void session_expired(Turn& turn, const std::string& group_id, const std::string& member_id);
void join_deadline_passed(Turn& turn, const std::string& group_id);
void sync_deadline_passed(Turn& turn, const std::string& group_id);

}  // namespace moldau::groups
