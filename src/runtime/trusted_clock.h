// TrustedClock: the clock for time-based deletion of data, such as retention.
//
// TrustedClock returns the wall clock time as long as the wall clock advances in step with the machine's uptime
// (including suspend). If the wall clock gets ahead by more than a threshold, it is considered to have jumped.
// TrustedClock then advances with the uptime instead, so that the jump deletes no data, until an operator confirms the
// new time or the wall clock is corrected. Backward jumps are followed, because they only make data appear newer. Owned
// by the broker; any shard may read the clock, but only one shard updates it. See docs/internals/clocks.md.
#pragma once

#include <atomic>
#include <cstdint>

#include "runtime/environment.h"

namespace moldau::runtime {

class TrustedClock {
 public:
  // Starts with the current wall clock time as the trusted reference.
  explicit TrustedClock(Environment& environment);

  [[nodiscard]] int64_t now_ms() const;
  // How far the wall clock has jumped ahead; 0 while it is trusted.
  [[nodiscard]] int64_t ahead_ms() const;

  // Sets the trusted reference point: the wall clock showed `wall_ms` when the machine had been up for `uptime_ms`.
  void trust(int64_t wall_ms, int64_t uptime_ms) { offset_ms_.store(wall_ms - uptime_ms, std::memory_order_relaxed); }
  // The wall clock time extrapolated from the trusted reference point, ignoring any jump since then. It is persisted
  // and passed to trust() after a restart.
  [[nodiscard]] int64_t steady_ms() const {
    return environment_.uptime_ms() + offset_ms_.load(std::memory_order_relaxed);
  }
  // Sets the largest forward jump of the wall clock that is still trusted. A negative value disables jump detection.
  void set_max_jump_ms(int64_t max_jump_ms) { max_jump_ms_.store(max_jump_ms, std::memory_order_relaxed); }
  [[nodiscard]] int64_t max_jump_ms() const { return max_jump_ms_.load(std::memory_order_relaxed); }
  // Moves the reference point to the current wall clock time if that time is trusted, so that small corrections do not
  // add up to a jump. Call this periodically.
  void resync();

 private:
  Environment& environment_;
  std::atomic<int64_t> offset_ms_;
  std::atomic<int64_t> max_jump_ms_{3'600'000};
};

}  // namespace moldau::runtime
