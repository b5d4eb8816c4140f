// Asks the leaders where their logs ended after a power loss. Runs on any shard.
#pragma once

#include "groups/coordinator_types.h"
#include "replicas/replica_shard.h"

namespace moldau::coordinators {

// Sets the end of each partition to that of its leader epoch in `before` (KIP-101), which later records do not change.
// Leaves it unchanged if the topic was deleted or has durable acknowledgments. Omits the partitions whose leader did
// not answer.
[[nodiscard]] runtime::task<groups::SurvivingEnds> find_surviving_ends(replicas::ReplicaShard& shard,
                                                                       const metadata::MetadataImage& before,
                                                                       groups::SurvivingEnds partitions);

}  // namespace moldau::coordinators
