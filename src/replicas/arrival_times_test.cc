#include "replicas/arrival_times.h"

#include <gtest/gtest.h>

namespace moldau::replicas {
namespace {

TEST(ArrivalTimes, ignores_an_event_time) {
  ArrivalTimes times;
  times.record(Offset(10), Offset(20), 5'000);
  times.record(Offset(20), Offset(30), 9'000);
  EXPECT_EQ(times.time_of(Offset(9), 1), std::nullopt);
  EXPECT_EQ(times.time_of(Offset(19), 1), 5'000);
  EXPECT_EQ(times.time_of(Offset(20), 1'000'000), 9'000);
  EXPECT_EQ(times.offset_at(4'000), std::nullopt);
  EXPECT_EQ(times.offset_at(6'000), Offset(20));
  EXPECT_EQ(times.offset_at(9'001), Offset(30));
}

TEST(ArrivalTimes, a_week_of_irregular_arrivals_stays_within_half_of_each_age) {
  ArrivalTimes times;
  std::vector<int64_t> arrivals_ms;
  for (int64_t now_ms = 0; now_ms < 7 * 86'400'000LL; now_ms += arrivals_ms.size() % 1000 < 900 ? 1'000 : 60'000) {
    times.record(Offset(std::ssize(arrivals_ms)), Offset(std::ssize(arrivals_ms) + 1), now_ms);
    arrivals_ms.push_back(now_ms);
  }
  for (size_t offset = 0; offset < arrivals_ms.size(); offset += 7) {
    const Offset at(static_cast<int64_t>(offset));
    ASSERT_LE(std::abs(*times.time_of(at, -1) - arrivals_ms[offset]),
              (arrivals_ms.back() - arrivals_ms[offset]) / 2 + 1'000);
    ASSERT_EQ(times.time_of(at, arrivals_ms[offset]), arrivals_ms[offset]) << "a plausible timestamp is exact";
  }
}

}  // namespace
}  // namespace moldau::replicas
