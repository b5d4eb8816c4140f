// Online migration of non-empty groups between the classic and consumer protocols (KIP-848).
//
// A classic group is upgraded to a consumer group when a member joins with the consumer protocol, and downgraded when
// the last such member leaves. Classic protocol members keep using their protocol within a consumer group
// (classic_members.cc).
#pragma once

#include <string>

#include "groups/consumer/consumer_group_records.h"
#include "groups/consumer/consumer_rebalance.h"
#include "groups/shard_state.h"

namespace moldau::groups {

// Returns the change that converts a non-empty classic group to a consumer group, or GROUP_ID_NOT_FOUND if the
// configuration or the members do not allow it.
[[nodiscard]] result<ConsumerGroupChange, GroupError> upgrade(EventContext& context, const std::string& group_id,
                                                              const ClassicGroup& group);
// Fails the classic group's pending JoinGroup and SyncGroup requests with REBALANCE_IN_PROGRESS and restarts its
// members' sessions. Call this before appending the upgrade.
void prepare_members_for_upgrade(EventContext& context, const std::string& group_id);

// Whether the group is non-empty, all members use the classic protocol and share an assignor, and
// group.consumer.migration.policy and group.max.size allow a downgrade.
[[nodiscard]] bool may_downgrade(const GroupConfig& config, const ConsumerGroup& group);
// Converts the consumer group to a classic group: appends the records of `change` together with the conversion records,
// then starts a rebalance.
InFlightAppend& downgrade(EventContext& context, ConsumerGroupChange change);

}  // namespace moldau::groups
