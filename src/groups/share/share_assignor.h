// The `simple` assignor for share groups (KIP-932). A pure function of the members and their current assignments.
//
// Every member gets at least one partition, and every partition at least one member. If there are fewer partitions than
// members, several members share a partition. Members keep their current partitions as long as the assignment stays
// balanced.
#pragma once

#include "groups/assignors/assignor.h"

namespace moldau::groups {

// `partitions` holds the sorted assignable partitions of every subscribed topic. Returns each member's assignment, in
// input order.
[[nodiscard]] std::vector<PartitionsPtr> assign_share_partitions(const std::vector<SubscribedMember>& members,
                                                                 const Partitions& partitions);

}  // namespace moldau::groups
