// The state that a shard provides to its partitions: metrics and the context needed to act as leader.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "base/metrics.h"
#include "replicas/replication/leader_replica.h"
#include "replicas/replication_throttle.h"
#include "runtime/scope.h"
#include "storage/log/tail_cache.h"

namespace moldau::replicas {

class Partition;
class RemoteTier;

// A partition's counters, in its owning shard's registry. Shared, because an append may complete after its topic was
// deleted.
struct PartitionMetrics {
  std::shared_ptr<Counter> bytes_in;
  std::shared_ptr<Counter> records_in;
};

// This broker's identity, the other brokers' registrations, and the channel to the controller. Shared by all partitions
// of a shard.
struct LeadershipContext {
  replication::LeaderOptions options;
  // When this node's metadata was last known to be up to date. Another leader may be elected `session_timeout_ms` after
  // that time.
  const std::atomic<int64_t>* metadata_caught_up_us = nullptr;
  int64_t session_timeout_ms = 9'000;
  const replication::Brokers* brokers = nullptr;
  ReplicationThrottle* throttle = nullptr;   // leader-side quota; may be null
  ThrottledReplicas throttled_replicas;      // leader.replication.throttled.replicas
  storage::TailCache* tail_cache = nullptr;  // may be null
  RemoteTier* remote_tier = nullptr;         // must be set if any log is tiered
  runtime::Scope* held_up_work = nullptr;    // see wait_unless_hung()
  // The result goes to Partition::on_isr_result().
  std::function<void(Partition&, replication::IsrProposal)> propose_isr;
};

}  // namespace moldau::replicas
