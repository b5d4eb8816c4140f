// Heartbeat, versions 0 to 4.

#include "groups/classic/rebalance.h"
#include "groups/classic_members.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

ErrorCode process_classic_heartbeat(EventContext& context, const protocol::HeartbeatRequest& request) {
  if (request.group_id.empty()) return ErrorCode::invalid_group_id;
  Group* found = find_group(context.shard, request.group_id);
  if (const ConsumerGroup* consumer = as_consumer(found))
    return heartbeat_in_consumer_group(context, request, *consumer);
  ClassicGroup* group = as_classic(found);
  if (group == nullptr) return ErrorCode::unknown_member_id;
  const ErrorCode error = validate_member(*group, request.member_id, request.group_instance_id);
  if (error != ErrorCode::none) return error;
  if (request.generation_id != group->generation) return ErrorCode::illegal_generation;
  restart_session(context, {found->id, *group}, *find_member(*group, request.member_id));
  return group->state == ClassicState::preparing_rebalance ? ErrorCode::rebalance_in_progress : ErrorCode::none;
}

}  // namespace

void heartbeat(EventContext& context, const Call& call, const protocol::HeartbeatRequest& request) {
  protocol::HeartbeatResponse response;
  response.error_code = process_classic_heartbeat(context, request);
  reply(context, call.token, std::move(response));
}

}  // namespace moldau::groups
