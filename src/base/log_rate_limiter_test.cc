#include "base/log_rate_limiter.h"

#include <gmock/gmock.h>

namespace moldau {

static bool operator==(const LogRateLimiter::Suppressed& a, const LogRateLimiter::Suppressed& b) {
  return a.source == b.source && a.line == b.line && a.count == b.count;
}

namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using Suppressed = LogRateLimiter::Suppressed;

struct LogRateLimiterTest : testing::Test {
  int64_t now_ms = LogRateLimiter::interval_ms;
  LogRateLimiter limiter{[this] { return now_ms; }};

  void SetUp() override { EXPECT_THAT(limiter.take_suppressed(), IsEmpty()); }
};

TEST_F(LogRateLimiterTest, logs_each_line_once_per_minute_and_counts_repeats) {
  EXPECT_TRUE(limiter.should_log("a", "wrong password"));
  EXPECT_FALSE(limiter.should_log("a", "wrong password"));
  EXPECT_FALSE(limiter.should_log("a", "wrong password"));
  EXPECT_TRUE(limiter.should_log("a", "no such user"));
  EXPECT_TRUE(limiter.should_log("b", "wrong password"));
  now_ms += LogRateLimiter::interval_ms - 1;
  EXPECT_THAT(limiter.take_suppressed(), IsEmpty());
  EXPECT_FALSE(limiter.should_log("b", "wrong password"));
  now_ms += 1;
  EXPECT_THAT(limiter.take_suppressed(),
              ElementsAre(Suppressed{"a", "wrong password", 2}, Suppressed{"b", "wrong password", 1}));
  EXPECT_THAT(limiter.take_suppressed(), IsEmpty());
  EXPECT_TRUE(limiter.should_log("a", "wrong password"));
}

TEST_F(LogRateLimiterTest, noisy_source_does_not_suppress_other_sources) {
  size_t logged = 0;
  for (int i = 0; i < 100'000; ++i) logged += limiter.should_log("noisy", "no user " + std::to_string(i)) ? 1 : 0;
  EXPECT_EQ(logged, LogRateLimiter::max_lines_per_source);
  EXPECT_TRUE(limiter.should_log("quiet", "wrong password"));
  now_ms += LogRateLimiter::interval_ms;
  EXPECT_THAT(limiter.take_suppressed(),
              ElementsAre(Suppressed{"noisy", "", 100'000 - LogRateLimiter::max_lines_per_source}));
}

TEST_F(LogRateLimiterTest, enforces_global_limit_across_sources) {
  for (size_t i = 0; i < LogRateLimiter::max_lines; ++i) EXPECT_TRUE(limiter.should_log(std::to_string(i), "x"));
  EXPECT_FALSE(limiter.should_log("one more", "x"));
  EXPECT_FALSE(limiter.should_log("and one", "x"));
  EXPECT_FALSE(limiter.should_log("7", "y"));
  now_ms += LogRateLimiter::interval_ms;
  EXPECT_THAT(limiter.take_suppressed(), ElementsAre(Suppressed{"7", "", 1}, Suppressed{"", "", 2}));
}

}  // namespace
}  // namespace moldau
