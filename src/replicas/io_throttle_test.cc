#include "replicas/io_throttle.h"

#include <gtest/gtest.h>

namespace moldau::replicas {
namespace {

TEST(IoThrottle, spreads_bytes_over_time) {
  IoThrottle throttle;
  throttle.set_bytes_per_second(1000);
  EXPECT_EQ(throttle.acquire(500, 1'000'000), 1'500'000);
  EXPECT_EQ(throttle.acquire(500, 1'000'000), 2'000'000);  // queued after the first 500 bytes
  EXPECT_EQ(throttle.acquire(100, 9'000'000), 9'100'000);  // idle time does not accumulate
}

TEST(IoThrottle, is_unlimited_by_default_and_at_out_of_range_rates) {
  IoThrottle throttle;
  EXPECT_EQ(throttle.acquire(1'000'000, 7), 7);
  for (const double rate : {0.0, -1.0, 1.7976931348623157E308}) {
    throttle.set_bytes_per_second(rate);
    EXPECT_EQ(throttle.acquire(1'000'000, 7), 7);
  }
}

TEST(IoThrottle, rate_change_cancels_pending_delays) {
  IoThrottle throttle;
  throttle.set_bytes_per_second(1);
  const IoThrottle::Delay delay = throttle.delay_for(30, 0);
  throttle.set_bytes_per_second(1);
  EXPECT_FALSE(throttle.has_elapsed(delay, 0)) << "setting the same rate again must keep the delay";
  EXPECT_EQ(throttle.acquire(0, 0), 30'000'000);
  throttle.set_bytes_per_second(1000);
  EXPECT_TRUE(throttle.has_elapsed(delay, 0));
  EXPECT_EQ(throttle.acquire(500, 0), 500'000);
}

TEST(IoThrottle, never_waits_forever) {
  IoThrottle throttle;
  throttle.set_bytes_per_second(1e-9);
  EXPECT_EQ(throttle.acquire(1'000'000, 0), 60'000'000);
}

}  // namespace
}  // namespace moldau::replicas
