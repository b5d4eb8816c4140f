#include "tiers/points/expiry.h"

#include <gmock/gmock.h>

namespace moldau::tiers {
namespace {

constexpr int64_t minute_ms = 60'000;
constexpr int64_t hour_ms = 60 * minute_ms;
constexpr int64_t day_ms = 24 * hour_ms;

// Makes a point every five minutes.
struct Expiry : testing::Test {
  void run_for(int64_t duration_ms, bool is_complete = true) {
    for (const int64_t end_ms = now_ms + duration_ms; now_ms < end_ms;) {
      now_ms += 5 * minute_ms;
      points = keep_points(points, is_complete, now_ms, 7 * day_ms);
      points.push_back({{.sequence = ++sequence, .time_ms = now_ms, .is_complete = is_complete}});
    }
  }
  [[nodiscard]] bool has(int64_t time_ms) const {
    return std::ranges::any_of(points, [=](const KeptPoint& point) { return point.name.time_ms == time_ms; });
  }

  std::vector<KeptPoint> points;
  int64_t now_ms = 0;
  int64_t sequence = 0;
};

TEST_F(Expiry, thins_out_with_age) {
  run_for(10 * day_ms);
  EXPECT_GE(points.front().name.time_ms, now_ms - 7 * day_ms);
  EXPECT_LE(points.front().name.time_ms, now_ms - 7 * day_ms + 6 * hour_ms);
  EXPECT_LT(points.size(), 12 + 24 + 24 + 3);
  for (size_t i = 1; i < points.size(); ++i) {
    const int64_t age_ms = now_ms - points[i - 1].name.time_ms;
    const int64_t max_gap_ms = age_ms < hour_ms ? 5 * minute_ms : age_ms < day_ms ? hour_ms : 6 * hour_ms;
    EXPECT_LE(points[i].name.time_ms - points[i - 1].name.time_ms, max_gap_ms) << age_ms;
  }
}

TEST_F(Expiry, keeps_the_last_point_before_a_loss_for_the_whole_retention) {
  run_for(95 * minute_ms);
  points.back().precedes_loss = true;
  run_for(7 * day_ms);
  EXPECT_TRUE(has(95 * minute_ms));
  run_for(5 * minute_ms);
  EXPECT_FALSE(has(95 * minute_ms));
}

TEST_F(Expiry, keeps_the_newest_complete_point_however_old) {
  run_for(95 * minute_ms);
  run_for(20 * day_ms, false);
  EXPECT_TRUE(has(95 * minute_ms));
  run_for(5 * minute_ms);
  EXPECT_FALSE(has(95 * minute_ms));
}

TEST(RetiredObjects, are_needed_by_the_points_between_their_writing_and_their_retirement) {
  const auto is_needed_by = [](int64_t sequence, bool is_segment) {
    return is_still_needed(Uuid{5, 99}, {.last_sequence = 8, .is_segment = is_segment}, {{{.sequence = sequence}}});
  };
  for (int64_t sequence = 1; sequence < 12; ++sequence) {
    EXPECT_EQ(is_needed_by(sequence, false), sequence >= 5 && sequence <= 8) << sequence;
    EXPECT_EQ(is_needed_by(sequence, true), sequence <= 8) << sequence;
  }
}

}  // namespace
}  // namespace moldau::tiers
