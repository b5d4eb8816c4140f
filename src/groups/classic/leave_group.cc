// LeaveGroup, versions 0 to 5. In version 3 and later, a request lists any number of members, each with its own result.

#include <algorithm>

#include "base/log.h"
#include "groups/classic/leave_group_versions.h"
#include "groups/classic/rebalance.h"
#include "groups/classic_members.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

using protocol::LeaveGroupRequest;
using protocol::LeaveGroupResponse;

// Finds the member to remove, or returns an error. Administrators may remove a static member by its instance id alone,
// with an empty member id.
ErrorCode resolve(const ClassicGroup& group, const LeaveGroupRequest::MemberIdentity& identity,
                  std::string& member_id) {
  member_id = identity.member_id;
  if (member_id.empty()) {
    const auto it = identity.group_instance_id ? group.static_members.find(*identity.group_instance_id)
                                               : group.static_members.end();
    if (it == group.static_members.end()) return ErrorCode::unknown_member_id;
    member_id = it->second;
    return ErrorCode::none;
  }
  if (group.pending_join.contains(member_id)) return ErrorCode::none;
  return validate_member(group, member_id, identity.group_instance_id);
}

ErrorCode leave(EventContext& context, const ClassicRef& ref, const LeaveGroupRequest::MemberIdentity& identity) {
  std::string member_id;
  const ErrorCode error = resolve(ref.group, identity, member_id);
  if (error != ErrorCode::none) return error;
  log_info("group {}: member {} left; reason: {}", ref.id, member_id, identity.reason.value_or("not provided"));
  if (ClassicMember* member = find_member(ref.group, member_id)) {
    complete_parked_join(context, ref, *member, join_error("", ErrorCode::unknown_member_id));
    complete_parked_sync(context, *member, {.error_code = ErrorCode::unknown_member_id});
  }
  cancel_session(context, ref, member_id);
  remove_member(ref.group, member_id);
  return ErrorCode::none;
}

}  // namespace

void leave_group(EventContext& context, const Call& call, const LeaveGroupRequest& request) {
  LeaveGroupResponse response;
  if (request.group_id.empty()) {
    response.error_code = ErrorCode::invalid_group_id;
    return reply(context, call.token, std::move(response));
  }
  Group* found = find_group(context.shard, request.group_id);
  if (const ConsumerGroup* consumer = as_consumer(found))
    return leave_consumer_group(context, call, request, *consumer);
  ClassicGroup* group = as_classic(found);
  bool any_removed = false;
  for (const auto& identity : leaving_members(request, call.version)) {
    const ErrorCode error =
        group == nullptr ? ErrorCode::unknown_member_id : leave(context, {found->id, *group}, identity);
    auto& member_response = response.members.emplace_back();
    member_response.member_id = identity.member_id;
    member_response.group_instance_id = identity.group_instance_id;
    member_response.error_code = error;
    any_removed |= error == ErrorCode::none;
  }
  if (any_removed && group->state != ClassicState::empty) rebalance_or_complete(context, {found->id, *group});
  reply_after_commit(context, call, to_response_version(std::move(response), call.version));
}

}  // namespace moldau::groups
