// The assignor `simple` of share groups (KIP-932). A pure function of the members and their assignments so far.
//
// Members share partitions, so everybody gets at least one and none is left alone. If there are fewer partitions than
// members, several members have the same one. Members keep what they have as far as that stays even.
#pragma once

#include "groups/assignor.h"

namespace moldau::groups {

// `partitions`: those of every subscribed topic that may be assigned, ascending. Returns one result for each member, in
// their order.
[[nodiscard]] std::vector<PartitionsPtr> assign_shared(const std::vector<SubscribedMember>& members,
                                                       const Partitions& partitions);

}  // namespace moldau::groups
