// ReplicationThrottle: the replication quota for throttled replicas, shared by all shards. It is set during a
// reassignment so that new replicas leave network and disk bandwidth for clients (KIP-73).
//
// All traffic of throttled replicas counts toward the quota, but only out-of-sync replicas are delayed. There is one
// instance for the leader side and one for the follower side. Thread-safe; the caller provides the time. Kafka:
// ReplicationQuotaManager.
#pragma once

#include <string>
#include <unordered_set>
#include <vector>

#include "replicas/io_throttle.h"
#include "replicas/partition_key.h"

namespace moldau::replicas {

class ReplicationThrottle {
 public:
  void set_bytes_per_second(double rate) { rate_.set_bytes_per_second(rate); }
  void record(uint64_t bytes, int64_t now_us) { (void)rate_.acquire(bytes, now_us); }
  void refund(uint64_t bytes) { rate_.refund(bytes); }
  // Whether throttled replicas must wait. Allows a one-second burst, because a follower that received no data fetches
  // again only after replica.fetch.wait.max.ms.
  [[nodiscard]] bool is_exceeded(int64_t now_us) { return rate_.acquire(0, now_us) > now_us + 1'000'000; }

 private:
  IoThrottle rate_;
};

// The replicas of one shard that a ReplicationThrottle applies to. Empty except during a reassignment.
class ThrottledReplicas {
 public:
  // Returns whether the set has changed.
  bool set(const PartitionKey& key, bool is_throttled) {
    return is_throttled ? keys_.insert(key).second : keys_.erase(key) > 0;
  }
  [[nodiscard]] bool contains(const PartitionKey& key) const { return !keys_.empty() && keys_.contains(key); }

 private:
  std::unordered_set<PartitionKey, PartitionKeyHash> keys_;
};

// Whether a {leader,follower}.replication.throttled.replicas list includes this replica, as PARTITION:BROKER or `*`.
[[nodiscard]] bool is_throttled_replica(const std::vector<std::string>& throttled, int32_t partition, int32_t broker);

}  // namespace moldau::replicas
