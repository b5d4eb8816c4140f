// JoinGroup, versions 0 to 9: validates the member, assigns its id, and starts a rebalance if necessary.

#include <algorithm>
#include <unordered_set>

#include "base/log.h"
#include "groups/classic_members.h"
#include "groups/group_kinds.h"
#include "groups/group_records.h"
#include "groups/operations.h"
#include "groups/rebalance.h"

namespace moldau::groups {
namespace {

using protocol::JoinGroupRequest;
using enum ClassicState;

// A JoinGroup request, with its values converted to the group's types.
struct Joining {
  const Call& call;
  const JoinGroupRequest& request;
  std::vector<MemberProtocol> protocols;
  int32_t rebalance_timeout_ms = 0;

  [[nodiscard]] Parked parked() const { return {call.token, call.version}; }
};

std::vector<MemberProtocol> protocols_of(const JoinGroupRequest& request) {
  std::vector<MemberProtocol> protocols;
  std::unordered_set<std::string_view> seen;
  for (const auto& one : request.protocols) {
    if (seen.insert(one.name).second) protocols.push_back({one.name, one.metadata});
  }
  return protocols;
}

void refuse_join(Turn& turn, const Joining& joining, std::string_view member_id, ErrorCode error) {
  reply_join(turn, joining.parked(), join_error(member_id, error));
}

bool has_room(const ShardState& shard, ClassicGroup& group, std::string_view member_id) {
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

bool has_room_for_metadata(const ShardState& shard, ClassicGroup& group, const Joining& joining) {
  const std::optional<std::string>& instance_id = joining.request.group_instance_id;
  const auto replaced = instance_id ? group.static_members.find(*instance_id) : group.static_members.end();
  const ClassicMember* const before =
      find_member(group, replaced != group.static_members.end() ? replaced->second : joining.request.member_id);
  const int64_t added_bytes =
      metadata_bytes(joining.call.client_id, instance_id, joining.protocols) -
      (before == nullptr ? 0 : metadata_bytes(before->client_id, before->instance_id, before->protocols));
  return added_bytes <= 0 ||
         std::cmp_less_equal(group.metadata_bytes + added_bytes, shard.config.max_classic_group_bytes);
}

// Stores the request's protocols and timeouts and parks the request. If the member already has a parked request from
// another connection, that one gets REBALANCE_IN_PROGRESS.
void update_member(Turn& turn, const ClassicRef& at, ClassicMember& member, const Joining& joining) {
  set_protocols(at.group, member, joining.protocols);
  member.rebalance_timeout_ms = joining.rebalance_timeout_ms;
  member.session_timeout_ms = joining.request.session_timeout_ms;
  if (const auto displaced = park_join(at.group, member, joining.parked())) {
    reply_join(turn, *displaced, join_error(member.id, ErrorCode::rebalance_in_progress));
  }
}

void add_and_rebalance(Turn& turn, const ClassicRef& at, const Joining& joining, const std::string& member_id) {
  ClassicMember member;
  member.id = member_id;
  member.instance_id = joining.request.group_instance_id;
  member.client_id = joining.call.client_id;
  member.client_host = joining.call.client_host;
  member.rebalance_timeout_ms = joining.rebalance_timeout_ms;
  member.session_timeout_ms = joining.request.session_timeout_ms;
  member.protocols = joining.protocols;
  member.is_new = true;
  member.awaiting_join = joining.parked();
  if (at.group.state == preparing_rebalance && at.group.previous_state == empty) at.group.new_member_added = true;
  const ClassicMember& added = add_member(at.group, std::move(member), joining.request.protocol_type);
  // A new member sends no heartbeats until it joins its first generation, so use a long timeout. The member still
  // expires if the client disappears.
  restart_session(turn, at, added, turn.shard.config.new_member_join_timeout_ms);
  rebalance_or_complete(turn, at);
}

// A restarted static member joins without a member id and gets a new one, which fences the old id (KIP-345). This does
// not trigger a rebalance if the group is stable and its selected protocol is unchanged. In version 9 and later, the
// response tells the leader to skip the assignment (KIP-814).
void replace_static_member(Turn& turn, const ClassicRef& at, const Joining& joining, const std::string& old_id,
                           const std::string& new_id) {
  ClassicGroup& group = at.group;
  StaticMemberReplaced replaced{.group = at.id,
                                .instance_id = *joining.request.group_instance_id,
                                .old_member_id = old_id,
                                .new_member_id = new_id,
                                .old_leader = group.leader};
  const bool was_leader = is_leader(group, old_id);
  {
    ClassicMember& old = group.members.at(old_id);
    answer_join(turn, at, old, join_error(old_id, ErrorCode::fenced_instance_id));
    answer_sync(turn, old, {.error_code = ErrorCode::fenced_instance_id});
    replaced.old_protocols = old.protocols;
    replaced.old_rebalance_timeout_ms = old.rebalance_timeout_ms;
    replaced.old_session_timeout_ms = old.session_timeout_ms;
  }
  auto node = group.members.extract(old_id);
  node.key() = new_id;
  node.mapped().id = new_id;
  node.mapped().is_new = false;
  ClassicMember& member = group.members.insert(std::move(node)).position->second;
  group.static_members[replaced.instance_id] = new_id;
  if (was_leader) group.leader = new_id;
  if (group.pending_sync.erase(old_id) > 0) group.pending_sync.insert(new_id);
  cancel_session(turn, at, old_id);
  restart_session(turn, at, member);
  update_member(turn, at, member, joining);

  // The leader may be computing an assignment for the old member id, which would leave the new id without partitions.
  if (group.state == completing_rebalance) return prepare_rebalance(turn, at);
  if (group.state != stable) return maybe_complete_join(turn, at);
  if (group.protocol_name != select_protocol(group)) return rebalance_or_complete(turn, at);
  std::map<std::string, Bytes> assignments;
  for (const auto& [id, one] : group.members) assignments[id] = one.assignment;
  append(turn, {group_record(at.id, group, assignments)}).then = std::move(replaced);
}

void join_new(Turn& turn, const ClassicRef& at, const Joining& joining) {
  ClassicGroup& group = at.group;
  const JoinGroupRequest& request = joining.request;
  if (!supports_protocols(group, request.protocol_type, joining.protocols)) {
    return refuse_join(turn, joining, "", ErrorCode::inconsistent_group_protocol);
  }
  const std::string member_id =
      new_member_id(turn.shard, request.group_instance_id ? *request.group_instance_id : joining.call.client_id);
  if (request.group_instance_id) {
    const auto existing = group.static_members.find(*request.group_instance_id);
    if (existing == group.static_members.end()) return add_and_rebalance(turn, at, joining, member_id);
    const std::string old_id = existing->second;
    return replace_static_member(turn, at, joining, old_id, member_id);
  }
  if (joining.call.version < 4) return add_and_rebalance(turn, at, joining, member_id);
  // In version 4 and later, the client must rejoin with the member id returned here. Otherwise every lost response
  // would leave an orphaned member in the group (KIP-394).
  group.pending_join.insert(member_id);
  turn.shard.deadlines.set({DeadlineKind::session, at.id, member_id}, turn.now_ms + request.session_timeout_ms);
  refuse_join(turn, joining, member_id, ErrorCode::member_id_required);
}

void rejoin_completing(Turn& turn, const ClassicRef& at, const Joining& joining, ClassicMember& member) {
  if (member.protocols != joining.protocols) {
    update_member(turn, at, member, joining);
    return rebalance_or_complete(turn, at);
  }
  // The member probably missed the previous response, so resend it for the current generation.
  reply_join(turn, joining.parked(), joined_response(at.group, member));
}

void rejoin_stable(Turn& turn, const ClassicRef& at, const Joining& joining, ClassicMember& member) {
  // A rejoining leader always triggers a rebalance, because it may have discovered new partitions. A follower triggers
  // one only if its metadata changed.
  if (is_leader(at.group, member.id) || member.protocols != joining.protocols) {
    update_member(turn, at, member, joining);
    return rebalance_or_complete(turn, at);
  }
  reply_join(turn, joining.parked(), joined_response(at.group, member));
}

void join_existing(Turn& turn, const ClassicRef& at, const Joining& joining) {
  ClassicGroup& group = at.group;
  const JoinGroupRequest& request = joining.request;
  const std::string& member_id = request.member_id;
  if (!supports_protocols(group, request.protocol_type, joining.protocols)) {
    return refuse_join(turn, joining, member_id, ErrorCode::inconsistent_group_protocol);
  }
  if (group.pending_join.contains(member_id)) {
    if (request.group_instance_id) return refuse_join(turn, joining, "", ErrorCode::unknown_server_error);
    return add_and_rebalance(turn, at, joining, member_id);
  }
  const ErrorCode error = validate_member(group, member_id, request.group_instance_id);
  if (error != ErrorCode::none) return refuse_join(turn, joining, member_id, error);
  ClassicMember& member = *find_member(group, member_id);
  switch (group.state) {
    case preparing_rebalance:
      update_member(turn, at, member, joining);
      return rebalance_or_complete(turn, at);
    case completing_rebalance:
      return rejoin_completing(turn, at, joining, member);
    case stable:
      return rejoin_stable(turn, at, joining, member);
    case empty:
    case dead:
      return refuse_join(turn, joining, member_id, ErrorCode::unknown_member_id);
  }
}

// Returns the classic group with this id, creating it if necessary. The new group may replace an empty group of another
// type. Returns null if the request has already been handled.
Group* find_or_create(Turn& turn, const Joining& joining) {
  const std::string& id = joining.request.group_id;
  Group* group = find_group(turn.shard, id);
  if (as_classic(group) != nullptr) return group;
  const bool is_known_member = !joining.request.member_id.empty();
  std::vector<CoordinatorRecord> records;
  if (group != nullptr) {
    if (const ConsumerGroup* consumer = as_consumer(group); consumer != nullptr && !is_empty(*group)) {
      join_consumer_group(turn, joining.call, joining.request, *consumer);
      return nullptr;
    }
    if (type_of(*group) == GroupType::share || !is_empty(*group)) {
      refuse_join(turn, joining, "", ErrorCode::inconsistent_group_protocol);
      return nullptr;
    }
    add_group_tombstones(*group, records);
  }
  if (is_known_member) {
    refuse_join(turn, joining, joining.request.member_id, ErrorCode::unknown_member_id);
    return nullptr;
  }
  ClassicGroup made;
  made.state_timestamp_ms = turn.now_ms;
  records.push_back(new_group_record(id, made));
  InFlight& in_flight = append(turn, std::move(records));
  Group& created = create_classic(turn.shard, id, turn.now_ms);
  created.created_by = in_flight.id;
  in_flight.created_groups.push_back(id);
  return &created;
}

}  // namespace

void join_group(Turn& turn, const Call& call, const JoinGroupRequest& request) {
  Joining joining{
      .call = call,
      .request = request,
      .protocols = protocols_of(request),
      .rebalance_timeout_ms = call.version == 0 ? request.session_timeout_ms : request.rebalance_timeout_ms};
  const GroupConfig& config = turn.shard.config;
  if (request.group_id.empty()) return refuse_join(turn, joining, request.member_id, ErrorCode::invalid_group_id);
  if (request.session_timeout_ms < config.min_session_timeout_ms ||
      request.session_timeout_ms > config.max_session_timeout_ms) {
    return refuse_join(turn, joining, request.member_id, ErrorCode::invalid_session_timeout);
  }
  Group* group = find_or_create(turn, joining);
  if (group == nullptr) return;
  const ClassicRef at{group->id, std::get<ClassicGroup>(group->kind)};
  if (!has_room(turn.shard, at.group, request.member_id)) {
    remove_member(at.group, request.member_id);
    return refuse_join(turn, joining, "", ErrorCode::group_max_size_reached);
  }
  if (!has_room_for_metadata(turn.shard, at.group, joining))
    return refuse_join(turn, joining, request.member_id, ErrorCode::group_max_size_reached);
  if (request.member_id.empty()) {
    join_new(turn, at, joining);
  } else {
    join_existing(turn, at, joining);
  }
}

void finish_static_replacement(Turn& turn, StaticMemberReplaced& replaced, ErrorCode error) {
  ClassicGroup* group = find_classic(turn.shard, replaced.group);
  if (group == nullptr) return;
  const ClassicRef at{replaced.group, *group};
  ClassicMember* member = find_member(*group, replaced.new_member_id);
  if (member == nullptr) return;
  protocol::JoinGroupResponse response = joined_response(*group, *member);
  const int16_t version = member->awaiting_join ? member->awaiting_join->version : int16_t{0};
  if (error == ErrorCode::none) {
    if (version >= 9) {
      response.skip_assignment = is_leader(*group, member->id);
    } else {
      // Versions before 9 have no SkipAssignment field. Returning the old leader id has the same effect, because the
      // member then acts as a follower.
      response.leader = replaced.old_leader.value_or("");
      response.members.clear();
    }
    return answer_join(turn, at, *member, std::move(response));
  }
  // The new member id could not be persisted, so restore the old one.
  response.members.clear();
  response.member_id = "";
  response.leader = replaced.old_leader.value_or("");
  response.error_code = error;
  answer_join(turn, at, *member, std::move(response));
  set_protocols(*group, *member, std::move(replaced.old_protocols));
  member->rebalance_timeout_ms = replaced.old_rebalance_timeout_ms;
  member->session_timeout_ms = replaced.old_session_timeout_ms;
  cancel_session(turn, at, replaced.new_member_id);
  auto node = group->members.extract(replaced.new_member_id);
  node.key() = replaced.old_member_id;
  node.mapped().id = replaced.old_member_id;
  const ClassicMember& old = group->members.insert(std::move(node)).position->second;
  group->static_members[replaced.instance_id] = replaced.old_member_id;
  if (is_leader(*group, replaced.new_member_id)) group->leader = replaced.old_member_id;
  if (group->pending_sync.erase(replaced.new_member_id) > 0) group->pending_sync.insert(replaced.old_member_id);
  restart_session(turn, at, old);
}

}  // namespace moldau::groups
