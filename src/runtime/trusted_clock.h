// TrustedClock: the clock for time-based deletion of data, such as retention.
//
// It returns the wall clock as long as that advances in step with the machine's uptime (including suspend). If the wall
// clock gets ahead by more than a bound, it is considered to have jumped. This clock then advances with the uptime
// instead, so that the jump deletes nothing, until an operator confirms the new time or the wall clock is corrected.
// Backward jumps are followed, because they only make data appear newer. Owned by the broker; any shard may read it,
// but only one updates it. See docs/internals/clocks.md.
#pragma once

#include <atomic>
#include <cstdint>

#include "runtime/environment.h"

namespace moldau::runtime {

class TrustedClock {
 public:
  // Trusts the current wall clock.
  explicit TrustedClock(Environment& environment);

  [[nodiscard]] int64_t now_ms() const;
  // How far the wall clock has jumped ahead; 0 while it is trusted.
  [[nodiscard]] int64_t ahead_ms() const;

  // Trusts a wall clock that showed `wall_ms` when the machine had been up for `uptime_ms`.
  void trust(int64_t wall_ms, int64_t uptime_ms) { offset_ms_.store(wall_ms - uptime_ms, std::memory_order_relaxed); }
  // The time if no clock had jumped; saved and passed to trust() after a restart.
  [[nodiscard]] int64_t steady_ms() const {
    return environment_.uptime_ms() + offset_ms_.load(std::memory_order_relaxed);
  }
  // Trusts a wall clock that is ahead by at most `bound_ms`; a negative bound trusts any wall clock.
  void set_bound_ms(int64_t bound_ms) { bound_ms_.store(bound_ms, std::memory_order_relaxed); }
  [[nodiscard]] int64_t bound_ms() const { return bound_ms_.load(std::memory_order_relaxed); }
  // Adopts the current wall clock if it is trusted, so that small corrections do not add up to a jump. Call it
  // regularly.
  void resync();

 private:
  Environment& environment_;
  std::atomic<int64_t> offset_ms_;
  std::atomic<int64_t> bound_ms_{3'600'000};
};

}  // namespace moldau::runtime
