// SyncGroup, versions 0 to 5. Members wait for the leader's assignment. The coordinator commits the assignment to the
// log before sending it to any member, so that the assignment survives a coordinator failover.

#include "base/log.h"
#include "groups/classic/rebalance.h"
#include "groups/classic_members.h"
#include "groups/group_records.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

using enum ClassicState;

bool differs(const std::optional<std::string>& requested, const std::optional<std::string>& actual) {
  return requested && actual && *requested != *actual;
}

ErrorCode validate(const ClassicGroup& group, const protocol::SyncGroupRequest& request) {
  const ErrorCode error = validate_member(group, request.member_id, request.group_instance_id);
  if (error != ErrorCode::none) return error;
  if (request.generation_id != group.generation) return ErrorCode::illegal_generation;
  if (differs(request.protocol_type, group.protocol_type) || differs(request.protocol_name, group.protocol_name)) {
    return ErrorCode::inconsistent_group_protocol;
  }
  return group.state == preparing_rebalance ? ErrorCode::rebalance_in_progress : ErrorCode::none;
}

void store_assignment(EventContext& context, const ClassicRef& ref, const protocol::SyncGroupRequest& request) {
  PendingAssignment pending{.group = ref.id, .generation = ref.group.generation};
  std::size_t missing = ref.group.members.size();
  for (const auto& entry : request.assignments) {
    if (!ref.group.members.contains(entry.member_id)) continue;
    if (pending.assignments.insert_or_assign(entry.member_id, entry.assignment).second) --missing;
  }
  if (missing > 0) log_warning("group {}: the leader provided no assignment for {} members", ref.id, missing);
  append(context, {group_record(ref.id, ref.group, pending.assignments)}).continuation = std::move(pending);
}

}  // namespace

void sync_group(EventContext& context, const Call& call, const protocol::SyncGroupRequest& request) {
  const ParkedRequest parked{call.token, call.version};
  const auto reject_sync = [&](ErrorCode error) { send_sync_response(context, parked, {.error_code = error}); };
  if (call.version >= 5 && (!request.protocol_type || !request.protocol_name)) {
    return reject_sync(ErrorCode::inconsistent_group_protocol);
  }
  if (request.group_id.empty()) return reject_sync(ErrorCode::invalid_group_id);
  Group* found = find_group(context.shard, request.group_id);
  if (const ConsumerGroup* consumer = as_consumer(found))
    return sync_in_consumer_group(context, call, request, *consumer);
  ClassicGroup* group = as_classic(found);
  if (group == nullptr || group->state == empty) return reject_sync(ErrorCode::unknown_member_id);
  const ErrorCode error = validate(*group, request);
  if (error != ErrorCode::none) return reject_sync(error);
  const ClassicRef ref{found->id, *group};
  ClassicMember& member = *find_member(*group, request.member_id);
  mark_synced(context, ref, member.id);
  if (group->state == stable) {
    protocol::SyncGroupResponse response;
    response.protocol_type = group->protocol_type;
    response.protocol_name = group->protocol_name;
    response.assignment = member.assignment;
    // After a failover, this generation's group metadata record may exist only in the new partition leader's log. If
    // that record were lost, the generation id would be reused for a different assignment, so wait until the record is
    // committed.
    if (context.shard.uncommitted_tail == 0) return send_sync_response(context, parked, std::move(response));
    if (context.shard.is_tail_timed_out) return reject_sync(ErrorCode::coordinator_not_available);
    return reply_after_commit(context, call, std::move(response));
  }
  // If the member already has a pending SyncGroup request from another connection, the older request gets
  // REBALANCE_IN_PROGRESS.
  complete_parked_sync(context, member, {.error_code = ErrorCode::rebalance_in_progress});
  member.awaiting_sync = parked;
  if (is_leader(*group, member.id)) store_assignment(context, ref, request);
}

}  // namespace moldau::groups
