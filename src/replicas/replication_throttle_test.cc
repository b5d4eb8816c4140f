#include "replicas/replication_throttle.h"

#include <gtest/gtest.h>

namespace moldau::replicas {
namespace {

TEST(ReplicationThrottle, is_exceeded_after_one_second_burst) {
  ReplicationThrottle throttle;
  throttle.set_bytes_per_second(1000);
  EXPECT_FALSE(throttle.is_exceeded(0));
  throttle.record(1000, 0);
  EXPECT_FALSE(throttle.is_exceeded(0));
  throttle.record(500, 0);
  EXPECT_TRUE(throttle.is_exceeded(0));
  EXPECT_TRUE(throttle.is_exceeded(499'999));
  EXPECT_FALSE(throttle.is_exceeded(500'000));
}

TEST(ReplicationThrottle, lets_replicas_continue_as_soon_as_the_rate_is_raised) {
  ReplicationThrottle throttle;
  throttle.set_bytes_per_second(1);
  throttle.record(1000, 0);
  EXPECT_TRUE(throttle.is_exceeded(0));
  throttle.set_bytes_per_second(1'000'000);
  EXPECT_FALSE(throttle.is_exceeded(0));
}

TEST(ReplicationThrottle, has_no_limit_by_default) {
  ReplicationThrottle throttle;
  throttle.record(1 << 30, 0);
  EXPECT_FALSE(throttle.is_exceeded(0));
}

TEST(ReplicationThrottle, applies_only_to_listed_replicas) {
  EXPECT_TRUE(is_throttled_replica({"0:1", "1:2"}, 1, 2));
  EXPECT_FALSE(is_throttled_replica({"0:1", "1:2"}, 1, 1));
  EXPECT_FALSE(is_throttled_replica({}, 1, 1));
  EXPECT_TRUE(is_throttled_replica({"*"}, 7, 3));
}

}  // namespace
}  // namespace moldau::replicas
