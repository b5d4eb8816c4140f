// BackoffPolicy: how the delay between retries grows. Pure state machines use it directly, and tasks through
// runtime::Backoff.
#pragma once

#include <algorithm>
#include <cstdint>

namespace moldau {

struct BackoffPolicy {
  int64_t initial_ms = 0;
  int64_t max_ms = 0;

  // The delay before a retry that `earlier_retries` others precede. It doubles with each.
  [[nodiscard]] constexpr int64_t delay_ms(int64_t earlier_retries) const {
    const int64_t doublings = std::clamp<int64_t>(earlier_retries, 0, 62);
    return initial_ms > max_ms >> doublings ? max_ms : initial_ms << doublings;
  }
};

}  // namespace moldau
