#include "replicas/io_throttle.h"

#include <algorithm>

namespace moldau::replicas {

void IoThrottle::set_bytes_per_second(double rate) {
  if (bytes_per_second_.exchange(rate) != rate) reserved_until_us_ = 0;
}

static bool is_rate_limited(double rate) { return rate > 0 && rate <= 1e15; }

static int64_t cost_us(uint64_t bytes, double rate) {
  constexpr double max_cost_us = 60e6;  // per call, so that a very low rate cannot block a task forever
  return static_cast<int64_t>(std::min(static_cast<double>(bytes) * 1e6 / rate, max_cost_us));
}

void IoThrottle::refund(uint64_t bytes) {
  if (const double rate = bytes_per_second_; is_rate_limited(rate)) reserved_until_us_ -= cost_us(bytes, rate);
}

int64_t IoThrottle::acquire(uint64_t bytes, int64_t now_us) {
  int64_t before_us = reserved_until_us_;
  int64_t until_us = 0;
  do {
    const double rate = bytes_per_second_;  // reload, because a rate change also fails the compare-exchange
    if (!is_rate_limited(rate)) return now_us;
    until_us = std::max(before_us, now_us) + cost_us(bytes, rate);
  } while (!reserved_until_us_.compare_exchange_weak(before_us, until_us));
  return until_us;
}

}  // namespace moldau::replicas
