// What a partition gets from its shard: its counters, and what it needs for leading.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "base/metrics.h"
#include "replicas/replication_throttle.h"
#include "replication/leader_replica.h"
#include "storage/tail_cache.h"

namespace moldau::replicas {

class Partition;

// The counters of a partition, in its home shard's registry. Shared, because an append may end after its topic was
// deleted.
struct PartitionMetrics {
  std::shared_ptr<Counter> bytes_in;
  std::shared_ptr<Counter> records_in;
};

// Who this broker is, what the metadata says of others, and the way to the controller. One for all partitions of a
// shard.
struct LeadershipContext {
  replication::LeaderOptions options;
  // When this node last knew all that the controllers had decided, and after how long without news another broker may
  // lead.
  const std::atomic<int64_t>* current_since_us = nullptr;
  int64_t session_timeout_ms = 9'000;
  const replication::Brokers* brokers = nullptr;
  ReplicationThrottle* throttle = nullptr;                                // for what followers get; null: none
  storage::TailCache* tail_cache = nullptr;                               // null: none
  std::function<void(Partition&, replication::IsrProposal)> propose_isr;  // answered by Partition::isr_answered()
};

}  // namespace moldau::replicas
