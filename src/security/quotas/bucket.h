// Bucket: a token bucket that tracks the usage of one quota. Unused capacity accumulates up to a burst
// (`BucketOptions`); clients that exceed it are throttled.
//
// Lock-free, and shared by connections on all shards. Like Apache Kafka, it lets an idle client send ten seconds' worth
// of quota in a burst. Kafka then blocks the client until the burst has left its sample windows, whereas a token bucket
// lets it continue at the quota rate. Kafka uses a token bucket for controller mutations (KIP-599).
#pragma once

#include <atomic>
#include <cstdint>

namespace moldau::quotas {

struct BucketOptions {
  double rate_per_s = 0;  // must be positive
  int64_t burst_s = 10;   // how long unused capacity accumulates
};

// quota.window.num and quota.window.size.seconds, or their controller.quota.window.* equivalents.
struct Window {
  int32_t samples = 11;
  int32_t sample_s = 1;

  // Kafka's newest sample is incomplete, so its rate window spans one sample less.
  [[nodiscard]] int64_t burst_s() const { return int64_t{samples > 1 ? samples - 1 : 1} * sample_s; }
  // Kafka's mutation token bucket spans all samples.
  [[nodiscard]] int64_t mutation_burst_s() const { return int64_t{samples} * sample_s; }
};

// Clamps a delay to the range of a response's throttle_time_ms.
[[nodiscard]] inline int32_t throttle_time_ms(int64_t wait_ms) {
  return static_cast<int32_t>(wait_ms < INT32_MAX ? wait_ms : INT32_MAX);
}

class Bucket {
 public:
  // Consumes `amount`, going into debt if necessary. Returns the milliseconds until usage is back within the rate,
  // rounded up; 0 if it already is. The debt seen by later callers is capped at one burst period, so a quota lowered by
  // mistake does not lock clients out.
  int64_t consume(double amount, const BucketOptions& options, int64_t now_us);
  // Returns the current delay without consuming anything.
  [[nodiscard]] int64_t wait_ms(int64_t now_us) const;
  // Whether the bucket is full, and therefore equivalent to a new one.
  [[nodiscard]] bool is_full(int64_t burst_s, int64_t now_us) const;

 private:
  // The time at which all consumed tokens will have been paid for. The bucket is full if this is at least `burst_s` in
  // the past.
  std::atomic<int64_t> consumed_until_ns_{INT64_MIN};
};

}  // namespace moldau::quotas
