#include "replicas/io_throttle.h"

#include <algorithm>

namespace moldau::replicas {

void IoThrottle::set_bytes_per_second(double rate) {
  if (bytes_per_second_.exchange(rate) != rate) taken_until_us_ = 0;
}

int64_t IoThrottle::take(uint64_t bytes, int64_t now_us) {
  constexpr double no_limit = 1e15;
  constexpr double max_cost_us = 60e6;  // of one call, so that a very low rate cannot block a task forever
  int64_t before_us = taken_until_us_;
  int64_t until_us = 0;
  do {
    const double rate = bytes_per_second_;  // read again, because a change of the rate also fails the exchange
    if (!(rate > 0) || rate > no_limit) return now_us;
    const auto cost_us = static_cast<int64_t>(std::min(static_cast<double>(bytes) * 1e6 / rate, max_cost_us));
    until_us = std::max(before_us, now_us) + cost_us;
  } while (!taken_until_us_.compare_exchange_weak(before_us, until_us));
  return until_us;
}

}  // namespace moldau::replicas
