#include "security/quotas/token_bucket.h"

#include <algorithm>

namespace moldau::quotas {

static constexpr int64_t ns_per_s = 1'000'000'000;
static constexpr int64_t max_duration_ns = 100'000'000 * ns_per_s;  // three years, so that no sum overflows

static int64_t burst_ns(int64_t burst_s) { return std::min(burst_s, max_duration_ns / ns_per_s) * ns_per_s; }

static int64_t ms_between(int64_t now_ns, int64_t until_ns) {
  return until_ns <= now_ns ? 0 : (until_ns - now_ns + 999'999) / 1'000'000;
}

int64_t TokenBucket::consume(double amount, const BucketOptions& options, int64_t now_us) {
  const int64_t now_ns = now_us * 1000;
  const int64_t burst = burst_ns(options.burst_s);
  const double cost = amount / options.rate_per_s * ns_per_s;
  const int64_t cost_ns = cost < static_cast<double>(max_duration_ns) ? static_cast<int64_t>(cost) : max_duration_ns;
  int64_t before = consumed_until_ns_.load(std::memory_order_relaxed);
  int64_t until = 0;
  do {
    until = std::max(before, now_ns - burst) + cost_ns;
  } while (
      !consumed_until_ns_.compare_exchange_weak(before, std::min(until, now_ns + burst), std::memory_order_relaxed));
  return ms_between(now_ns, until);
}

int64_t TokenBucket::wait_ms(int64_t now_us) const {
  return ms_between(now_us * 1000, consumed_until_ns_.load(std::memory_order_relaxed));
}

bool TokenBucket::is_full(int64_t burst_s, int64_t now_us) const {
  return consumed_until_ns_.load(std::memory_order_relaxed) <= now_us * 1000 - burst_ns(burst_s);
}

}  // namespace moldau::quotas
