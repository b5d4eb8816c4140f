// The steps of groups_coordinated_by(), for callers that need only some of a broker's groups, or only their offsets.
#pragma once

#include <span>
#include <vector>

#include "client/groups/group_budget.h"
#include "client/groups/groups.h"

namespace moldau::client {

// The groups that the broker coordinates, in no particular order.
task<client_result<std::vector<GroupListing>>> list_groups_at(BrokerPtr broker);

// How many of the first groups fit into one request; at least one, if there is any.
[[nodiscard]] size_t groups_per_request(std::span<const GroupListing> groups);

enum class GroupDetail : uint8_t { offsets, members_and_offsets };

// Describes groups that the broker has listed. With GroupDetail::offsets, members may be missing.
task<client_result<std::vector<GroupWithOffsets>>> describe_listed_groups(BrokerPtr broker,
                                                                          std::span<const GroupListing> groups,
                                                                          GroupBudget& budget, GroupDetail detail);

}  // namespace moldau::client
