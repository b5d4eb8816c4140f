#include "runtime/backoff.h"

#include <gtest/gtest.h>

#include <set>

#include "runtime/simulated/world.h"

namespace moldau::runtime {
namespace {

task<void> back_off_in_every_way(Environment&) {
  Shard& shard = Shard::current();
  Backoff backoff({.initial_ms = 100, .max_ms = 400});
  std::set<int64_t> delays_us;
  for (const int64_t nominal_us : {100'000, 200'000, 400'000, 400'000, 400'000}) {
    const int64_t start_us = shard.now_us();
    EXPECT_TRUE(co_await backoff.wait());
    const int64_t delay_us = shard.now_us() - start_us;
    EXPECT_TRUE(delay_us >= nominal_us * 3 / 4 && delay_us <= nominal_us + 1000) << delay_us;
    delays_us.insert(delay_us / 1000);
  }
  EXPECT_GE(delays_us.size(), 4) << "the jitter varies";

  const int64_t deadline_us = shard.now_us() + 1'000'000;
  Backoff bounded({.initial_ms = 100, .max_ms = 10'000}, nullptr, deadline_us);
  while (co_await bounded.wait()) continue;
  EXPECT_LT(shard.now_us(), deadline_us);
  EXPECT_EQ(bounded.retries(), 4);

  StopToken stop;
  shard.call_at(deadline_us, [&stop] { stop.request_stop(); });
  Backoff slow({.initial_ms = INT64_MAX, .max_ms = INT64_MAX}, &stop);
  EXPECT_FALSE(co_await slow.wait());
  EXPECT_FALSE(co_await slow.wait());
}

TEST(Backoff, doubles_with_jitter_until_a_deadline_or_a_stop) {
  simulated::World world(1);
  simulated::Node& node = world.add_node("node");
  world.boot(node, back_off_in_every_way);
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 10'000'000));
}

}  // namespace
}  // namespace moldau::runtime
