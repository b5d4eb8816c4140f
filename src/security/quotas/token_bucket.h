// TokenBucket: tracks the usage of one quota. Unused capacity accumulates up to a burst limit (`BucketOptions`);
// clients that use more than the available capacity are throttled.
//
// A bucket is lock-free, and shared by connections on all shards. As in Apache Kafka, an idle client may send ten
// seconds' worth of quota in a burst. Kafka then throttles the client until the burst has aged out of the sample
// windows, whereas a token bucket lets the client continue at the quota rate. Kafka itself uses a token bucket for
// controller mutations (KIP-599).
#pragma once

#include <atomic>
#include <cstdint>

namespace moldau::quotas {

struct BucketOptions {
  double rate_per_s = 0;  // must be positive
  int64_t burst_s = 10;   // how long unused capacity accumulates
};

// quota.window.num and quota.window.size.seconds, or their controller.quota.window.* equivalents.
struct QuotaWindow {
  int32_t samples = 11;
  int32_t sample_duration_s = 1;

  // The burst period for rate quotas. In Kafka the newest sample is incomplete, so the rate is measured over `samples`
  // - 1 full samples.
  [[nodiscard]] int64_t burst_s() const { return int64_t{samples > 1 ? samples - 1 : 1} * sample_duration_s; }
  // The burst period for the controller mutation quota. As in Kafka, it spans all samples.
  [[nodiscard]] int64_t mutation_burst_s() const { return int64_t{samples} * sample_duration_s; }
};

// Clamps a delay to the range of a response's throttle_time_ms.
[[nodiscard]] inline int32_t throttle_time_ms(int64_t wait_ms) {
  return static_cast<int32_t>(wait_ms < INT32_MAX ? wait_ms : INT32_MAX);
}

class TokenBucket {
 public:
  // Consumes `amount` tokens, going into debt if necessary. Returns the throttle time in milliseconds, rounded up, or 0
  // if usage is within the quota. The debt seen by later callers is capped at one burst period, so a quota lowered by
  // mistake does not lock clients out.
  int64_t consume(double amount, const BucketOptions& options, int64_t now_us);
  // Returns the remaining throttle time without consuming tokens.
  [[nodiscard]] int64_t wait_ms(int64_t now_us) const;
  // Whether the bucket is full, and therefore equivalent to a new one.
  [[nodiscard]] bool is_full(int64_t burst_s, int64_t now_us) const;

 private:
  // The time at which the token balance is zero: in the future while the bucket is in debt, and at least `burst_s` in
  // the past when the bucket is full.
  std::atomic<int64_t> consumed_until_ns_{INT64_MIN};
};

}  // namespace moldau::quotas
