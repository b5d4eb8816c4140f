#include "base/line_limit.h"

#include <gmock/gmock.h>

namespace moldau {

static bool operator==(const LineLimit::HeldBack& a, const LineLimit::HeldBack& b) {
  return a.source == b.source && a.line == b.line && a.times == b.times;
}

namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using HeldBack = LineLimit::HeldBack;

struct LogRateLimiterTest : testing::Test {
  int64_t now_ms = LineLimit::interval_ms;
  LineLimit limit{[this] { return now_ms; }};

  void SetUp() override { EXPECT_THAT(limit.take_held_back(), IsEmpty()); }
};

TEST_F(LogRateLimiterTest, logs_each_line_once_per_minute_and_counts_repeats) {
  EXPECT_TRUE(limit.admits("a", "wrong password"));
  EXPECT_FALSE(limit.admits("a", "wrong password"));
  EXPECT_FALSE(limit.admits("a", "wrong password"));
  EXPECT_TRUE(limit.admits("a", "no such user"));
  EXPECT_TRUE(limit.admits("b", "wrong password"));
  now_ms += LineLimit::interval_ms - 1;
  EXPECT_THAT(limit.take_held_back(), IsEmpty());
  EXPECT_FALSE(limit.admits("b", "wrong password"));
  now_ms += 1;
  EXPECT_THAT(limit.take_held_back(),
              ElementsAre(HeldBack{"a", "wrong password", 2}, HeldBack{"b", "wrong password", 1}));
  EXPECT_THAT(limit.take_held_back(), IsEmpty());
  EXPECT_TRUE(limit.admits("a", "wrong password"));
}

TEST_F(LogRateLimiterTest, noisy_source_does_not_suppress_other_sources) {
  size_t passed = 0;
  for (int i = 0; i < 100'000; ++i) passed += limit.admits("noisy", "no user " + std::to_string(i)) ? 1 : 0;
  EXPECT_EQ(passed, LineLimit::max_lines_of_source);
  EXPECT_TRUE(limit.admits("quiet", "wrong password"));
  now_ms += LineLimit::interval_ms;
  EXPECT_THAT(limit.take_held_back(), ElementsAre(HeldBack{"noisy", "", 100'000 - LineLimit::max_lines_of_source}));
}

TEST_F(LogRateLimiterTest, enforces_global_limit_across_sources) {
  for (size_t i = 0; i < LineLimit::max_lines; ++i) EXPECT_TRUE(limit.admits(std::to_string(i), "x"));
  EXPECT_FALSE(limit.admits("one more", "x"));
  EXPECT_FALSE(limit.admits("and one", "x"));
  EXPECT_FALSE(limit.admits("7", "y"));
  now_ms += LineLimit::interval_ms;
  EXPECT_THAT(limit.take_held_back(), ElementsAre(HeldBack{"7", "", 1}, HeldBack{"", "", 2}));
}

}  // namespace
}  // namespace moldau
