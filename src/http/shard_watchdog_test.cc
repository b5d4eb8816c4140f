#include "http/shard_watchdog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

namespace moldau::http {
namespace {

TEST(ShardWatchdog, reports_hung_shard_but_not_slow_shard) {
  ShardWatchdog watchdog;
  std::vector<std::function<void()>> queues[2];
  for (int i = 0; i < 2; ++i)
    watchdog.add("shard " + std::to_string(i), [&queues, i](auto job) { queues[i].push_back(std::move(job)); });
  const auto run_queued_jobs = [&queues](int i) {
    for (const auto& job : std::exchange(queues[i], {})) job();
  };
  for (int round = 0; round < 3; ++round) {
    for (int tick = 0; tick < ShardWatchdog::hang_threshold_ticks; ++tick) watchdog.tick();
    EXPECT_EQ(watchdog.hung_shards().size(), round == 0 ? 0U : 1U);
    run_queued_jobs(0);
  }
  EXPECT_THAT(watchdog.hung_shards(), testing::ElementsAre(testing::StartsWith("shard 1 has not responded for 44 s")));
  EXPECT_EQ(queues[1].size(), 1U) << "jobs must not pile up on a hung shard";
  run_queued_jobs(1);
  EXPECT_THAT(watchdog.hung_shards(), testing::IsEmpty());
}

}  // namespace
}  // namespace moldau::http
