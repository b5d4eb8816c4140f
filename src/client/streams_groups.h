// Streams groups (KIP-1071) as an administrator sees them.
#pragma once

#include <string>
#include <vector>

#include "client/group_budget.h"
#include "client/groups.h"

namespace moldau::client {

// Members have the partitions that their active tasks read. Fails with group_id_not_found for groups of other types.
task<client_result<GroupDescription>> describe_streams_group(Cluster& cluster, std::string group_id);
// As groups_coordinated_by(), of streams groups with these ids, without their offsets.
task<client_result<std::vector<CoordinatedGroup>>> streams_groups_coordinated_by(BrokerPtr broker,
                                                                                 std::vector<std::string> ids,
                                                                                 GroupBudget& budget);

}  // namespace moldau::client
