// Bucket: what its sharers have used of one quota. Unused capacity accumulates for a burst (`Terms`); whoever has used
// more must wait.
//
// Connections on all shards draw from it without a lock. Like Apache Kafka, it lets a client that was silent send the
// quota of ten seconds at once. Kafka then stops that client until the burst has left its windows; a bucket lets it go
// on at the quota's rate. Kafka does the same for controller mutations (KIP-599).
#pragma once

#include <atomic>
#include <cstdint>

namespace moldau::quotas {

struct Terms {
  double rate_per_s = 0;  // above 0
  int64_t burst_s = 10;   // how long unused capacity accumulates
};

// quota.window.num and quota.window.size.seconds, or the same for controller mutations.
struct Window {
  int32_t samples = 11;
  int32_t sample_s = 1;

  // The newest sample is not complete yet, so Kafka's rates are those of the others.
  [[nodiscard]] int64_t burst_s() const { return int64_t{samples > 1 ? samples - 1 : 1} * sample_s; }
  // Kafka's buckets of mutations hold all of them.
  [[nodiscard]] int64_t mutation_burst_s() const { return int64_t{samples} * sample_s; }
};

// As a response says it.
[[nodiscard]] inline int32_t throttle_time_ms(int64_t wait_ms) {
  return static_cast<int32_t>(wait_ms < INT32_MAX ? wait_ms : INT32_MAX);
}

class Bucket {
 public:
  // Takes the amount, even if there is not enough, and returns how long it takes until what was used fits the rate,
  // rounded up; 0 if it does now. Later callers wait no longer than a burst's time: whoever lowers a quota by mistake
  // does not lock its clients out.
  int64_t take(double amount, const Terms& terms, int64_t now_us);
  // The same without taking anything.
  [[nodiscard]] int64_t wait_ms(int64_t now_us) const;
  // Whether nothing is missing, so that a new bucket would do as well.
  [[nodiscard]] bool is_full(int64_t burst_s, int64_t now_us) const;

 private:
  // When the rate will have made up for all that was taken. `burst_s` ago or earlier: the bucket is full.
  std::atomic<int64_t> taken_until_ns_{INT64_MIN};
};

}  // namespace moldau::quotas
