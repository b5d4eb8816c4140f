// JoinGroup, versions 0 to 9: validates the member, assigns its id, and starts a rebalance if necessary.

#include <algorithm>
#include <unordered_set>

#include "base/log.h"
#include "groups/classic/rebalance.h"
#include "groups/classic_members.h"
#include "groups/group_kinds.h"
#include "groups/group_records.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

using protocol::JoinGroupRequest;
using enum ClassicState;

// A JoinGroup request, with its values converted to the group's types.
struct JoinContext {
  const Call& call;
  const JoinGroupRequest& request;
  std::vector<MemberProtocol> protocols;
  int32_t rebalance_timeout_ms = 0;

  [[nodiscard]] ParkedRequest parked() const { return {call.token, call.version}; }
};

std::vector<MemberProtocol> protocols_of(const JoinGroupRequest& request) {
  std::vector<MemberProtocol> protocols;
  std::unordered_set<std::string_view> seen;
  for (const auto& entry : request.protocols) {
    if (seen.insert(entry.name).second) protocols.push_back({entry.name, entry.metadata});
  }
  return protocols;
}

void reject_join(EventContext& context, const JoinContext& join, std::string_view member_id, ErrorCode error) {
  send_join_response(context, join.parked(), join_error(member_id, error));
}

bool can_accept_member(const ShardState& shard, ClassicGroup& group, std::string_view member_id) {
  const ClassicMember* member = find_member(group, member_id);
  switch (group.state) {
    case empty:
    case dead:
      return true;
    case preparing_rebalance:
      // Count only members that have rejoined, so that a group above group.max.size shrinks to the limit (KIP-389).
      return (member != nullptr && member->awaiting_join) || group.awaiting_join < shard.config.max_group_size;
    case completing_rebalance:
    case stable:
      return member != nullptr || static_cast<int64_t>(group.members.size()) < shard.config.max_group_size;
  }
  return false;
}

bool metadata_fits(const ShardState& shard, ClassicGroup& group, const JoinContext& join) {
  const std::optional<std::string>& instance_id = join.request.group_instance_id;
  const auto replaced = instance_id ? group.static_members.find(*instance_id) : group.static_members.end();
  const ClassicMember* const existing =
      find_member(group, replaced != group.static_members.end() ? replaced->second : join.request.member_id);
  const int64_t added_bytes =
      metadata_bytes(join.call.client_id, instance_id, join.protocols) -
      (existing == nullptr ? 0 : metadata_bytes(existing->client_id, existing->instance_id, existing->protocols));
  return added_bytes <= 0 ||
         std::cmp_less_equal(group.metadata_bytes + added_bytes, shard.config.max_classic_group_bytes);
}

// Stores the request's protocols and timeouts and defers the response. If the member already has a pending JoinGroup
// request from another connection, the older request gets REBALANCE_IN_PROGRESS.
void update_member(EventContext& context, const ClassicRef& ref, ClassicMember& member, const JoinContext& join) {
  set_protocols(ref.group, member, join.protocols);
  member.rebalance_timeout_ms = join.rebalance_timeout_ms;
  member.session_timeout_ms = join.request.session_timeout_ms;
  if (const auto displaced = park_join(ref.group, member, join.parked())) {
    send_join_response(context, *displaced, join_error(member.id, ErrorCode::rebalance_in_progress));
  }
}

void add_and_rebalance(EventContext& context, const ClassicRef& ref, const JoinContext& join,
                       const std::string& member_id) {
  ClassicMember member;
  member.id = member_id;
  member.instance_id = join.request.group_instance_id;
  member.client_id = join.call.client_id;
  member.client_host = join.call.client_host;
  member.rebalance_timeout_ms = join.rebalance_timeout_ms;
  member.session_timeout_ms = join.request.session_timeout_ms;
  member.protocols = join.protocols;
  member.is_new = true;
  member.awaiting_join = join.parked();
  if (ref.group.state == preparing_rebalance && ref.group.previous_state == empty) ref.group.new_member_added = true;
  const ClassicMember& added = add_member(ref.group, std::move(member), join.request.protocol_type);
  // A new member sends no heartbeats until it joins its first generation, so use a long timeout. The member still
  // expires if the client disappears.
  restart_session(context, ref, added, context.shard.config.new_member_join_timeout_ms);
  rebalance_or_complete(context, ref);
}

// A restarted static member joins without a member id and gets a new id, which fences the old id (KIP-345). This does
// not trigger a rebalance if the group is stable and its selected protocol is unchanged. In version 9 and later, the
// response tells the leader to skip the assignment (KIP-814).
void replace_static_member(EventContext& context, const ClassicRef& ref, const JoinContext& join,
                           const std::string& old_id, const std::string& new_id) {
  ClassicGroup& group = ref.group;
  StaticMemberReplacement replacement{.group = ref.id,
                                      .instance_id = *join.request.group_instance_id,
                                      .old_member_id = old_id,
                                      .new_member_id = new_id,
                                      .old_leader = group.leader};
  const bool was_leader = is_leader(group, old_id);
  {
    ClassicMember& old = group.members.at(old_id);
    complete_parked_join(context, ref, old, join_error(old_id, ErrorCode::fenced_instance_id));
    complete_parked_sync(context, old, {.error_code = ErrorCode::fenced_instance_id});
    replacement.old_protocols = old.protocols;
    replacement.old_rebalance_timeout_ms = old.rebalance_timeout_ms;
    replacement.old_session_timeout_ms = old.session_timeout_ms;
  }
  auto node = group.members.extract(old_id);
  node.key() = new_id;
  node.mapped().id = new_id;
  node.mapped().is_new = false;
  ClassicMember& member = group.members.insert(std::move(node)).position->second;
  group.static_members[replacement.instance_id] = new_id;
  if (was_leader) group.leader = new_id;
  if (group.pending_sync.erase(old_id) > 0) group.pending_sync.insert(new_id);
  cancel_session(context, ref, old_id);
  restart_session(context, ref, member);
  update_member(context, ref, member, join);

  // Restart the rebalance: the leader may be computing an assignment for the old member id, which would leave the new
  // id without partitions.
  if (group.state == completing_rebalance) return prepare_rebalance(context, ref);
  if (group.state != stable) return maybe_complete_join(context, ref);
  if (group.protocol_name != select_protocol(group)) return rebalance_or_complete(context, ref);
  std::map<std::string, Bytes> assignments;
  for (const auto& [id, group_member] : group.members) assignments[id] = group_member.assignment;
  append(context, {group_record(ref.id, group, assignments)}).continuation = std::move(replacement);
}

void join_new(EventContext& context, const ClassicRef& ref, const JoinContext& join) {
  ClassicGroup& group = ref.group;
  const JoinGroupRequest& request = join.request;
  if (!supports_protocols(group, request.protocol_type, join.protocols)) {
    return reject_join(context, join, "", ErrorCode::inconsistent_group_protocol);
  }
  const std::string member_id =
      new_member_id(context.shard, request.group_instance_id ? *request.group_instance_id : join.call.client_id);
  if (request.group_instance_id) {
    const auto existing = group.static_members.find(*request.group_instance_id);
    if (existing == group.static_members.end()) return add_and_rebalance(context, ref, join, member_id);
    const std::string old_id = existing->second;
    return replace_static_member(context, ref, join, old_id, member_id);
  }
  if (join.call.version < 4) return add_and_rebalance(context, ref, join, member_id);
  // In version 4 and later, the client must rejoin with the member id returned here. Otherwise every lost response
  // would leave an orphaned member in the group (KIP-394).
  group.pending_join.insert(member_id);
  context.shard.deadlines.set({DeadlineKind::session, ref.id, member_id}, context.now_ms + request.session_timeout_ms);
  reject_join(context, join, member_id, ErrorCode::member_id_required);
}

void rejoin_completing(EventContext& context, const ClassicRef& ref, const JoinContext& join, ClassicMember& member) {
  if (member.protocols != join.protocols) {
    update_member(context, ref, member, join);
    return rebalance_or_complete(context, ref);
  }
  // The member probably missed the previous response, so resend it for the current generation.
  send_join_response(context, join.parked(), make_join_response(ref.group, member));
}

void rejoin_stable(EventContext& context, const ClassicRef& ref, const JoinContext& join, ClassicMember& member) {
  // A rejoining leader always triggers a rebalance, because it may have discovered new partitions. A follower triggers
  // one only if its metadata changed.
  if (is_leader(ref.group, member.id) || member.protocols != join.protocols) {
    update_member(context, ref, member, join);
    return rebalance_or_complete(context, ref);
  }
  send_join_response(context, join.parked(), make_join_response(ref.group, member));
}

void join_existing(EventContext& context, const ClassicRef& ref, const JoinContext& join) {
  ClassicGroup& group = ref.group;
  const JoinGroupRequest& request = join.request;
  const std::string& member_id = request.member_id;
  if (!supports_protocols(group, request.protocol_type, join.protocols)) {
    return reject_join(context, join, member_id, ErrorCode::inconsistent_group_protocol);
  }
  if (group.pending_join.contains(member_id)) {
    if (request.group_instance_id) return reject_join(context, join, "", ErrorCode::unknown_server_error);
    return add_and_rebalance(context, ref, join, member_id);
  }
  const ErrorCode error = validate_member(group, member_id, request.group_instance_id);
  if (error != ErrorCode::none) return reject_join(context, join, member_id, error);
  ClassicMember& member = *find_member(group, member_id);
  switch (group.state) {
    case preparing_rebalance:
      update_member(context, ref, member, join);
      return rebalance_or_complete(context, ref);
    case completing_rebalance:
      return rejoin_completing(context, ref, join, member);
    case stable:
      return rejoin_stable(context, ref, join, member);
    case empty:
    case dead:
      return reject_join(context, join, member_id, ErrorCode::unknown_member_id);
  }
}

// Returns the classic group with this id, creating it if necessary. The new group may replace an empty group of another
// type. Returns null if the request has already been handled.
Group* find_or_create(EventContext& context, const JoinContext& join) {
  const std::string& id = join.request.group_id;
  Group* group = find_group(context.shard, id);
  if (as_classic(group) != nullptr) return group;
  const bool is_known_member = !join.request.member_id.empty();
  std::vector<CoordinatorRecord> records;
  if (group != nullptr) {
    if (const ConsumerGroup* consumer = as_consumer(group); consumer != nullptr && !is_empty(*group)) {
      join_consumer_group(context, join.call, join.request, *consumer);
      return nullptr;
    }
    if (type_of(*group) == GroupType::share || !is_empty(*group)) {
      reject_join(context, join, "", ErrorCode::inconsistent_group_protocol);
      return nullptr;
    }
    add_group_tombstones(*group, records);
  }
  if (is_known_member) {
    reject_join(context, join, join.request.member_id, ErrorCode::unknown_member_id);
    return nullptr;
  }
  ClassicGroup new_group;
  new_group.state_timestamp_ms = context.now_ms;
  records.push_back(new_group_record(id, new_group));
  InFlightAppend& in_flight = append(context, std::move(records));
  Group& created = create_classic(context.shard, id, context.now_ms);
  created.creating_append_id = in_flight.id;
  in_flight.created_groups.push_back(id);
  return &created;
}

}  // namespace

void join_group(EventContext& context, const Call& call, const JoinGroupRequest& request) {
  JoinContext join{
      .call = call,
      .request = request,
      .protocols = protocols_of(request),
      .rebalance_timeout_ms = call.version == 0 ? request.session_timeout_ms : request.rebalance_timeout_ms};
  const GroupConfig& config = context.shard.config;
  if (request.group_id.empty()) return reject_join(context, join, request.member_id, ErrorCode::invalid_group_id);
  if (request.session_timeout_ms < config.min_session_timeout_ms ||
      request.session_timeout_ms > config.max_session_timeout_ms) {
    return reject_join(context, join, request.member_id, ErrorCode::invalid_session_timeout);
  }
  Group* group = find_or_create(context, join);
  if (group == nullptr) return;
  const ClassicRef ref{group->id, std::get<ClassicGroup>(group->kind)};
  if (!can_accept_member(context.shard, ref.group, request.member_id)) {
    remove_member(ref.group, request.member_id);
    return reject_join(context, join, "", ErrorCode::group_max_size_reached);
  }
  if (!metadata_fits(context.shard, ref.group, join))
    return reject_join(context, join, request.member_id, ErrorCode::group_max_size_reached);
  if (request.member_id.empty()) {
    join_new(context, ref, join);
  } else {
    join_existing(context, ref, join);
  }
}

void finish_static_replacement(EventContext& context, StaticMemberReplacement& replacement, ErrorCode error) {
  ClassicGroup* group = find_classic(context.shard, replacement.group);
  if (group == nullptr) return;
  const ClassicRef ref{replacement.group, *group};
  ClassicMember* member = find_member(*group, replacement.new_member_id);
  if (member == nullptr) return;
  protocol::JoinGroupResponse response = make_join_response(*group, *member);
  const int16_t version = member->awaiting_join ? member->awaiting_join->version : int16_t{0};
  if (error == ErrorCode::none) {
    if (version >= 9) {
      response.skip_assignment = is_leader(*group, member->id);
    } else {
      // Versions before 9 have no SkipAssignment field. Returning the old leader id has the same effect, because the
      // member then acts as a follower.
      response.leader = replacement.old_leader.value_or("");
      response.members.clear();
    }
    return complete_parked_join(context, ref, *member, std::move(response));
  }
  // The new member id could not be persisted, so restore the old one.
  response.members.clear();
  response.member_id = "";
  response.leader = replacement.old_leader.value_or("");
  response.error_code = error;
  complete_parked_join(context, ref, *member, std::move(response));
  set_protocols(*group, *member, std::move(replacement.old_protocols));
  member->rebalance_timeout_ms = replacement.old_rebalance_timeout_ms;
  member->session_timeout_ms = replacement.old_session_timeout_ms;
  cancel_session(context, ref, replacement.new_member_id);
  auto node = group->members.extract(replacement.new_member_id);
  node.key() = replacement.old_member_id;
  node.mapped().id = replacement.old_member_id;
  const ClassicMember& old = group->members.insert(std::move(node)).position->second;
  group->static_members[replacement.instance_id] = replacement.old_member_id;
  if (is_leader(*group, replacement.new_member_id)) group->leader = replacement.old_member_id;
  if (group->pending_sync.erase(replacement.new_member_id) > 0) group->pending_sync.insert(replacement.old_member_id);
  restart_session(context, ref, old);
}

}  // namespace moldau::groups
