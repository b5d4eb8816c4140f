// Where a follower starts whose next records are only in remote storage. Kafka: TierStateMachine.
#pragma once

#include "storage/log/tiering.h"
#include "tiers/metadata_topic.h"

namespace moldau::tiers {

struct FollowerQuery {
  std::string topic;
  PartitionId partition;
  int32_t leader = -1;  // or any replica, while the partition has no leader
  int32_t leader_epoch = -1;
  bool skips_uploaded = false;  // follower.fetch.last.tiered.offset.enable (KIP-1023)
};

// Asks the leader where its local log starts, and returns the leader epochs and producers at the end of the first
// remote segment that reaches that offset and belongs to the leader's history. Call on shard 0.
runtime::task<log_result<storage::RemotePrefix>> find_follower_start(Context& context, MetadataTopic& metadata,
                                                                     replicas::PeerConnections& peers,
                                                                     FollowerQuery query);

}  // namespace moldau::tiers
