// Backoff: the waits between the attempts of one operation, with jitter, a deadline and cancellation.
//
//   Backoff backoff({.initial_ms = 100, .max_ms = 5'000}, &scope, deadline_us);
//   while (!co_await attempt())
//     if (!co_await backoff.wait()) co_return fail(...);
#pragma once

#include "base/backoff_policy.h"
#include "runtime/stop_token.h"

namespace moldau::runtime {

class Backoff {
 public:
  // `stop` may be null, and must otherwise outlive this object. The deadline is on the shards' clock.
  explicit Backoff(BackoffPolicy policy, StopToken* stop = nullptr, int64_t deadline_us = INT64_MAX)
      : policy_(policy), stop_(stop), deadline_us_(deadline_us) {}

  // Sleeps for next_delay_us(). Returns false, early, if that would reach the deadline or a stop has been requested.
  task<bool> wait();
  // Counts a retry, and returns 75 to 100 % of the policy's delay. For callers that have a timer of their own.
  [[nodiscard]] int64_t next_delay_us();
  [[nodiscard]] int64_t retries() const { return retries_; }
  // Call after a success.
  void reset() { retries_ = 0; }

 private:
  BackoffPolicy policy_;
  StopToken* stop_;
  int64_t deadline_us_;
  int64_t retries_ = 0;
};

}  // namespace moldau::runtime
