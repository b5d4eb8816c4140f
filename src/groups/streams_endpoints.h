// Tells the members of a streams group where to query each other's state: which partitions each process has whose
// members name an endpoint (KIP-1071, interactive queries).
#pragma once

#include <vector>

#include "groups/streams_group.h"

namespace moldau::groups {

using EndpointPartitions = protocol::StreamsGroupHeartbeatResponse::EndpointToPartitions;

// One entry for each member with an endpoint.
[[nodiscard]] std::vector<EndpointPartitions> partitions_by_endpoint(const StreamsGroup& group,
                                                                     const metadata::MetadataImage& image);

}  // namespace moldau::groups
