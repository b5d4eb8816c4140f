// Operations common to all group types.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "groups/shard_state.h"

namespace moldau::groups {

[[nodiscard]] GroupType type_of(const Group& group);
[[nodiscard]] std::string_view type_name(GroupType type);
// Kafka's name for the state, as reported by ListGroups.
[[nodiscard]] std::string_view state_name(const Group& group);
// Whether the group has no members, so that it can be deleted or converted to another type.
[[nodiscard]] bool is_empty(const Group& group);
// Whether a member subscribes to the topic. If the subscriptions are unknown, all topics count as subscribed.
[[nodiscard]] bool is_subscribed(const Group& group, std::string_view topic);
// Adds tombstones for all of the group's records except its offsets.
void add_group_tombstones(const Group& group, std::vector<CoordinatorRecord>& records);

}  // namespace moldau::groups
