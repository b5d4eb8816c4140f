// The assignor `sticky` of streams groups (KIP-1071). A pure function of the members and what they have.
//
// Every member gets equally many active tasks, as far as possible those that it has, or whose state it has a copy of. A
// standby copy never lies in the process of its active task.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "groups/streams_group.h"

namespace moldau::groups {

// Returns the tasks of each member of the group, by its id.
[[nodiscard]] std::map<std::string, Tasks> assign_tasks(const StreamsGroup& group,
                                                        const std::map<std::string, SubtopologyPlan>& subtopologies,
                                                        int32_t standby_replicas);

}  // namespace moldau::groups
