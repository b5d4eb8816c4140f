// What can be asked of a group of any type.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "groups/shard_state.h"

namespace moldau::groups {

[[nodiscard]] GroupType type_of(const Group& group);
[[nodiscard]] std::string_view type_name(GroupType type);
// As Kafka names the state in ListGroups.
[[nodiscard]] std::string_view state_name(const Group& group);
// Whether it has no members, so that it may be deleted or become a group of another type.
[[nodiscard]] bool is_empty(const Group& group);
// Whether a member subscribes to the topic. If the subscriptions are unknown, all topics count as subscribed.
[[nodiscard]] bool is_subscribed(const Group& group, std::string_view topic);
// Tombstones for all that the group has stored, except its offsets.
void add_group_tombstones(const Group& group, std::vector<CoordinatorRecord>& records);

}  // namespace moldau::groups
