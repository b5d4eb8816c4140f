// Endpoint information for interactive queries (KIP-1071): maps each member's user endpoint to the partitions that the
// member hosts, so that members can query each other's state stores.
#pragma once

#include <vector>

#include "groups/streams/streams_group.h"

namespace moldau::groups {

using EndpointPartitions = protocol::StreamsGroupHeartbeatResponse::EndpointToPartitions;

// Returns the active and standby partitions of each member that has a user endpoint.
[[nodiscard]] std::vector<EndpointPartitions> partitions_by_endpoint(const StreamsGroup& group,
                                                                     const metadata::MetadataImage& image);

}  // namespace moldau::groups
