// Classic protocol members of a consumer group (KIP-848 online migration). They see the member epoch as the generation,
// and the coordinator acts as the group leader: JoinGroup completes without waiting for other members, and SyncGroup
// returns the member's current assignment.
#pragma once

#include "groups/consumer/consumer_group.h"
#include "groups/shard_state.h"

namespace moldau::groups {

void join_consumer_group(EventContext& context, const Call& call, const protocol::JoinGroupRequest& request,
                         const ConsumerGroup& group);
void sync_in_consumer_group(EventContext& context, const Call& call, const protocol::SyncGroupRequest& request,
                            const ConsumerGroup& group);
[[nodiscard]] ErrorCode heartbeat_in_consumer_group(EventContext& context, const protocol::HeartbeatRequest& request,
                                                    const ConsumerGroup& group);
void leave_consumer_group(EventContext& context, const Call& call, const protocol::LeaveGroupRequest& request,
                          const ConsumerGroup& group);

}  // namespace moldau::groups
