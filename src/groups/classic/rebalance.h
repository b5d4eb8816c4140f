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
void restart_session(EventContext& context, const ClassicRef& ref, const ClassicMember& member);
void restart_session(EventContext& context, const ClassicRef& ref, const ClassicMember& member, int64_t timeout_ms);
void cancel_session(EventContext& context, const ClassicRef& ref, const std::string& member_id);

// Sends the response to the member's pending JoinGroup or SyncGroup request, if any. complete_parked_sync() returns
// whether a request was pending.
void complete_parked_join(EventContext& context, const ClassicRef& ref, ClassicMember& member,
                          protocol::JoinGroupResponse response);
bool complete_parked_sync(EventContext& context, ClassicMember& member, protocol::SyncGroupResponse response);
// Converts the response to the request's version and sends it.
void send_join_response(EventContext& context, ParkedRequest request, protocol::JoinGroupResponse response);
void send_sync_response(EventContext& context, ParkedRequest request, protocol::SyncGroupResponse response);

// Builds a successful JoinGroup response for the current generation. Only the leader receives the member list and
// metadata.
[[nodiscard]] protocol::JoinGroupResponse make_join_response(const ClassicGroup& group, const ClassicMember& member);
[[nodiscard]] protocol::JoinGroupResponse join_error(std::string_view member_id, ErrorCode error);

// Call this after a change that requires a new generation: starts a rebalance or continues the current one.
void rebalance_or_complete(EventContext& context, const ClassicRef& ref);
void prepare_rebalance(EventContext& context, const ClassicRef& ref);
// Completes the join phase if all members have joined. The initial rebalance completes only when its delay expires.
void maybe_complete_join(EventContext& context, const ClassicRef& ref);
void complete_join(EventContext& context, const ClassicRef& ref);
// Removes an expired member, fails its parked requests and starts or continues a rebalance.
void remove_and_rebalance(EventContext& context, const ClassicRef& ref, const std::string& member_id);

// Clears all assignments and fails the parked SyncGroup requests.
void fail_assignment(EventContext& context, const ClassicRef& ref, ErrorCode error);
// Completes the parked SyncGroup requests with their assignments and transitions the group to Stable.
void propagate_assignment(EventContext& context, const ClassicRef& ref,
                          const std::map<std::string, Bytes>& assignments);
// Records that the member has sent SyncGroup, and cancels the sync deadline once all members have done so.
void mark_synced(EventContext& context, const ClassicRef& ref, const std::string& member_id);

// Timeout handlers.
void on_session_timeout(EventContext& context, const std::string& group_id, const std::string& member_id);
void on_join_timeout(EventContext& context, const std::string& group_id);
void on_sync_timeout(EventContext& context, const std::string& group_id);

}  // namespace moldau::groups
