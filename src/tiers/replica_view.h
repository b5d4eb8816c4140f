// Takes a snapshot of a replica for the plans of tiered storage.
#pragma once

#include "tiers/catalog/plans.h"
#include "tiers/context.h"

namespace moldau::tiers {

// Call on shard 0. Fails with NOT_LEADER_OR_FOLLOWER if this broker has no intact replica.
runtime::task<log_result<ReplicaView>> view_replica(const Context& context, PartitionId partition);

[[nodiscard]] inline History history_of(const storage::Log& log) { return {log.leader_epochs(), log.log_end_offset()}; }

}  // namespace moldau::tiers
