// The `sticky` assignor for streams groups (KIP-1071). A pure function of the members and their current tasks.
//
// Active tasks are balanced across members. A task preferably stays with its current owner, or else moves to a member
// that has local state for it. A standby task is never placed in the same process as its active task.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "groups/streams/streams_group.h"

namespace moldau::groups {

// Returns each member's tasks, keyed by member id.
[[nodiscard]] std::map<std::string, Tasks> assign_tasks(
    const StreamsGroup& group, const std::map<std::string, ConfiguredSubtopology>& subtopologies,
    int32_t standby_replicas);

}  // namespace moldau::groups
