// ReplicationThrottle: a rate for the copying of throttled replicas, shared by all shards. A reassignment sets it, so
// that new replicas leave clients some of the network and the disks (KIP-73).
//
// All that is copied for throttled replicas counts, but only those that are not in sync are held back. There is one for
// what this broker sends as a leader, and one for what it fetches as a follower. Thread-safe; the caller provides the
// time. Kafka: ReplicationQuotaManager.
#pragma once

#include <string>
#include <vector>

#include "replicas/io_throttle.h"

namespace moldau::replicas {

class ReplicationThrottle {
 public:
  void set_bytes_per_second(double rate) { rate_.set_bytes_per_second(rate); }
  void record(uint64_t bytes, int64_t now_us) { (void)rate_.take(bytes, now_us); }
  void refund(uint64_t bytes) { rate_.refund(bytes); }
  // Whether replicas are to wait. A second's worth may be copied ahead, because a follower that got nothing asks again
  // only after replica.fetch.wait.max.ms.
  [[nodiscard]] bool is_exceeded(int64_t now_us) { return rate_.take(0, now_us) > now_us + 1'000'000; }

 private:
  IoThrottle rate_;
};

// Whether leader. or follower.replication.throttled.replicas names this replica: as PARTITION:BROKER, or by `*`.
[[nodiscard]] bool names_replica(const std::vector<std::string>& throttled, int32_t partition, int32_t broker);

}  // namespace moldau::replicas
