// Admin operations on streams groups (KIP-1071).
#pragma once

#include <string>
#include <vector>

#include "client/groups/group_budget.h"
#include "client/groups/groups.h"

namespace moldau::client {

// Describes a streams group. A member's assignment lists the source partitions of its active tasks. Fails with
// GROUP_ID_NOT_FOUND if the group is not a streams group.
task<client_result<GroupDescription>> describe_streams_group(Cluster& cluster, std::string group_id);
// Like groups_coordinated_by(), for the streams groups with these ids, but without offsets.
task<client_result<std::vector<GroupWithOffsets>>> streams_groups_coordinated_by(BrokerPtr broker,
                                                                                 std::vector<std::string> ids,
                                                                                 GroupBudget& budget);

}  // namespace moldau::client
