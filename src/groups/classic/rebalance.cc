#include "groups/classic/rebalance.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "groups/group_records.h"

namespace moldau::groups {
namespace {

using enum ClassicState;

DeadlineKey join_key(const ClassicRef& ref) { return {DeadlineKind::join, ref.id, ""}; }
DeadlineKey sync_key(const ClassicRef& ref) { return {DeadlineKind::sync, ref.id, ""}; }

void stop_waiting_for_sync(EventContext& context, const ClassicRef& ref) {
  ref.group.pending_sync.clear();
  context.shard.deadlines.cancel(sync_key(ref));
}

// The first rebalance of an empty group waits group.initial.rebalance.delay.ms, so that members starting together do
// not each trigger a rebalance. The delay is extended while new members keep joining, up to the group's rebalance
// timeout (KIP-134).
void start_initial_delay(EventContext& context, const ClassicRef& ref) {
  const int32_t delay = context.shard.config.initial_rebalance_delay_ms;
  ref.group.initial_delay_ms = delay;
  ref.group.initial_remaining_ms = std::max(rebalance_timeout_ms(ref.group) - delay, 0);
  context.shard.deadlines.set(join_key(ref), context.now_ms + delay);
}

void extend_initial_delay_or_complete(EventContext& context, const ClassicRef& ref) {
  ClassicGroup& group = ref.group;
  if (!group.new_member_added || group.initial_remaining_ms == 0) return complete_join(context, ref);
  group.new_member_added = false;
  const int32_t delay = std::min(context.shard.config.initial_rebalance_delay_ms, group.initial_remaining_ms);
  group.initial_remaining_ms = std::max(group.initial_remaining_ms - group.initial_delay_ms, 0);
  group.initial_delay_ms = delay;
  context.shard.deadlines.set(join_key(ref), context.now_ms + delay);
}

// Removes dynamic members that did not rejoin. Static members stay until their session expires (KIP-345).
void drop_members_not_joined(EventContext& context, const ClassicRef& ref) {
  std::vector<std::string> expired;
  for (const auto& [id, member] : ref.group.members) {
    if (!member.awaiting_join && !member.instance_id) expired.push_back(id);
  }
  for (const std::string& id : expired) {
    complete_parked_sync(context, ref.group.members.at(id), {.error_code = ErrorCode::unknown_member_id});
    remove_member(ref.group, id);
    cancel_session(context, ref, id);
  }
  if (!expired.empty())
    log_info("group {}: removed {} members that did not rejoin within the rebalance timeout", ref.id, expired.size());
}

void propagate_generation(EventContext& context, const ClassicRef& ref) {
  for (auto& [id, member] : ref.group.members) {
    complete_parked_join(context, ref, member, make_join_response(ref.group, member));
    restart_session(context, ref, member);
    member.is_new = false;
    ref.group.pending_sync.insert(id);
  }
  // Without this deadline, a leader that heartbeats but never sends SyncGroup would block the group forever.
  context.shard.deadlines.set(sync_key(ref), context.now_ms + rebalance_timeout_ms(ref.group));
}

}  // namespace

void restart_session(EventContext& context, const ClassicRef& ref, const ClassicMember& member) {
  restart_session(context, ref, member, member.session_timeout_ms);
}

void restart_session(EventContext& context, const ClassicRef& ref, const ClassicMember& member, int64_t timeout_ms) {
  context.shard.deadlines.set({DeadlineKind::session, ref.id, member.id}, context.now_ms + timeout_ms);
}

void cancel_session(EventContext& context, const ClassicRef& ref, const std::string& member_id) {
  context.shard.deadlines.cancel({DeadlineKind::session, ref.id, member_id});
}

void send_join_response(EventContext& context, ParkedRequest request, protocol::JoinGroupResponse response) {
  // In version 7 and later, the protocol name is nullable, and Kafka sends null instead of an empty name.
  if (request.version < 7) {
    response.protocol_type.reset();
    if (!response.protocol_name) response.protocol_name = "";
  } else if (response.protocol_name == "") {
    response.protocol_name.reset();
  }
  reply(context, request.token, std::move(response));
}

void send_sync_response(EventContext& context, ParkedRequest request, protocol::SyncGroupResponse response) {
  if (request.version < 5) {
    response.protocol_type.reset();
    response.protocol_name.reset();
  }
  reply(context, request.token, std::move(response));
}

void complete_parked_join(EventContext& context, const ClassicRef& ref, ClassicMember& member,
                          protocol::JoinGroupResponse response) {
  if (const auto parked = park_join(ref.group, member, std::nullopt))
    send_join_response(context, *parked, std::move(response));
}

bool complete_parked_sync(EventContext& context, ClassicMember& member, protocol::SyncGroupResponse response) {
  const auto parked = std::exchange(member.awaiting_sync, std::nullopt);
  if (parked) send_sync_response(context, *parked, std::move(response));
  return parked.has_value();
}

protocol::JoinGroupResponse make_join_response(const ClassicGroup& group, const ClassicMember& member) {
  protocol::JoinGroupResponse response;
  response.generation_id = group.generation;
  response.protocol_type = group.protocol_type;
  response.protocol_name = group.protocol_name;
  response.leader = group.leader.value_or("");
  response.member_id = member.id;
  if (!is_leader(group, member.id)) return response;
  response.members.reserve(group.members.size());
  for (const auto& [id, group_member] : group.members) {
    auto& entry = response.members.emplace_back();
    entry.member_id = id;
    entry.group_instance_id = group_member.instance_id;
    const Bytes* metadata = group.protocol_name ? group_member.metadata(*group.protocol_name) : nullptr;
    if (metadata != nullptr) entry.metadata = *metadata;
  }
  return response;
}

protocol::JoinGroupResponse join_error(std::string_view member_id, ErrorCode error) {
  protocol::JoinGroupResponse response;
  response.error_code = error;
  response.member_id = member_id;
  response.protocol_type.reset();
  response.protocol_name.reset();
  return response;
}

void rebalance_or_complete(EventContext& context, const ClassicRef& ref) {
  const ClassicState state = ref.group.state;
  if (state == stable || state == completing_rebalance || state == empty) {
    prepare_rebalance(context, ref);
  } else {
    maybe_complete_join(context, ref);
  }
}

void prepare_rebalance(EventContext& context, const ClassicRef& ref) {
  ClassicGroup& group = ref.group;
  // The assignment that members are waiting for is now obsolete, so make them rejoin.
  if (group.state == completing_rebalance) fail_assignment(context, ref, ErrorCode::rebalance_in_progress);
  stop_waiting_for_sync(context, ref);
  const bool is_initial = group.state == empty;
  if (is_initial) start_initial_delay(context, ref);
  transition(group, preparing_rebalance, context.now_ms);
  if (is_initial) return;
  if (all_members_joined(group)) return complete_join(context, ref);
  context.shard.deadlines.set(join_key(ref), context.now_ms + rebalance_timeout_ms(group));
}

void maybe_complete_join(EventContext& context, const ClassicRef& ref) {
  if (ref.group.state != preparing_rebalance || ref.group.previous_state == empty) return;
  if (all_members_joined(ref.group)) complete_join(context, ref);
}

void complete_join(EventContext& context, const ClassicRef& ref) {
  ClassicGroup& group = ref.group;
  context.shard.deadlines.cancel(join_key(ref));
  drop_members_not_joined(context, ref);
  if (!elect_joined_leader(group) && !group.members.empty()) {
    // Only static members remain and none has rejoined, so there is no leader to compute an assignment. Keep waiting.
    context.shard.deadlines.set(join_key(ref), context.now_ms + rebalance_timeout_ms(group));
    return;
  }
  begin_generation(group, context.now_ms);
  if (group.state == empty) {
    log_info("group {}: generation {} has no members", ref.id, group.generation);
    append(context, {group_record(ref.id, group, {})});
  } else {
    log_info("group {}: stabilized generation {} with {} members", ref.id, group.generation, group.members.size());
    propagate_generation(context, ref);
  }
}

void remove_and_rebalance(EventContext& context, const ClassicRef& ref, const std::string& member_id) {
  ClassicGroup& group = ref.group;
  if (ClassicMember* member = find_member(group, member_id)) {
    complete_parked_join(context, ref, *member, join_error("", ErrorCode::unknown_member_id));
    complete_parked_sync(context, *member, {.error_code = ErrorCode::unknown_member_id});
  }
  remove_member(group, member_id);
  if (group.state == stable || group.state == completing_rebalance) {
    rebalance_or_complete(context, ref);
  } else if (group.state == preparing_rebalance && all_members_joined(group)) {
    complete_join(context, ref);
  }
}

void fail_assignment(EventContext& context, const ClassicRef& ref, ErrorCode error) {
  MOLDAU_ASSERT(ref.group.state == completing_rebalance);
  for (auto& [id, member] : ref.group.members) {
    member.assignment.clear();
    if (complete_parked_sync(context, member, {.error_code = error})) restart_session(context, ref, member);
  }
}

void propagate_assignment(EventContext& context, const ClassicRef& ref,
                          const std::map<std::string, Bytes>& assignments) {
  ClassicGroup& group = ref.group;
  MOLDAU_ASSERT(group.state == completing_rebalance);
  for (auto& [id, member] : group.members) {
    const auto it = assignments.find(id);
    member.assignment = it == assignments.end() ? Bytes() : it->second;
    protocol::SyncGroupResponse response;
    response.protocol_type = group.protocol_type;
    response.protocol_name = group.protocol_name;
    response.assignment = member.assignment;
    if (complete_parked_sync(context, member, std::move(response))) restart_session(context, ref, member);
  }
  transition(group, stable, context.now_ms);
  ++context.shard.rebalances;
}

void mark_synced(EventContext& context, const ClassicRef& ref, const std::string& member_id) {
  ref.group.pending_sync.erase(member_id);
  if (ref.group.pending_sync.empty()) context.shard.deadlines.cancel(sync_key(ref));
}

void on_session_timeout(EventContext& context, const std::string& group_id, const std::string& member_id) {
  ClassicGroup* group = find_classic(context.shard, group_id);
  if (group == nullptr) return;
  const ClassicRef ref{group_id, *group};
  if (group->pending_join.erase(member_id) > 0) {
    if (group->state == preparing_rebalance && all_members_joined(*group)) complete_join(context, ref);
    return;
  }
  const ClassicMember* member = find_member(*group, member_id);
  if (member == nullptr) return;
  const bool is_waiting = !member->is_new && (member->awaiting_join || member->awaiting_sync);
  if (is_waiting)
    return;  // a pending JoinGroup or SyncGroup counts as a heartbeat; its response restarts the session timer
  log_info("group {}: removed member {}: no heartbeat within its session timeout", group_id, member_id);
  remove_and_rebalance(context, ref, member_id);
}

void on_join_timeout(EventContext& context, const std::string& group_id) {
  ClassicGroup* group = find_classic(context.shard, group_id);
  if (group == nullptr || group->state != preparing_rebalance) return;
  const ClassicRef ref{group_id, *group};
  if (group->previous_state == empty) {
    extend_initial_delay_or_complete(context, ref);
  } else {
    complete_join(context, ref);
  }
}

void on_sync_timeout(EventContext& context, const std::string& group_id) {
  ClassicGroup* group = find_classic(context.shard, group_id);
  if (group == nullptr || group->pending_sync.empty()) return;
  if (group->state != completing_rebalance && group->state != stable) return;
  const ClassicRef ref{group_id, *group};
  const auto expired = std::exchange(group->pending_sync, {});
  for (const std::string& id : expired) {
    remove_member(*group, id);
    cancel_session(context, ref, id);
  }
  log_info("group {}: removed {} members that did not send SyncGroup within the rebalance timeout", group_id,
           expired.size());
  prepare_rebalance(context, ref);
}

}  // namespace moldau::groups
