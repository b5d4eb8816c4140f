// The state that a shard provides to its partitions.
#pragma once

#include <atomic>
#include <boost/intrusive/list.hpp>
#include <functional>
#include <memory>

#include "replicas/replication/leader_replica.h"
#include "replicas/replication_throttle.h"
#include "runtime/environment.h"
#include "runtime/scope.h"
#include "storage/log/tail_cache.h"

namespace moldau::replicas {

class Partition;
class RemoteTier;

// A sleeping partition that needs a periodic look: it has no leader, is withdrawn, cannot be woken, or leads an ISR
// that may have to change.
using UnsettledHook = boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;
using UnsettledPartitions = boost::intrusive::list<Partition, boost::intrusive::base_hook<UnsettledHook>,
                                                   boost::intrusive::constant_time_size<false>>;

// This broker's identity, the other brokers' registrations, and the channel to the controller. Shared by all partitions
// of a shard.
struct LeadershipContext {
  replication::LeaderOptions options;
  runtime::Environment* environment = nullptr;  // must be set if any partition sleeps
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
  UnsettledPartitions* unsettled = nullptr;  // must be set if any partition sleeps
  // The result goes to Partition::on_isr_result().
  std::function<void(Partition&, replication::IsrProposal)> propose_isr;
};

}  // namespace moldau::replicas
