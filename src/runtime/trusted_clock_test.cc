#include "runtime/trusted_clock.h"

#include <gtest/gtest.h>

#include "runtime/simulated/simulated_environment.h"

namespace moldau::runtime {
namespace {

using simulated::Node;
using simulated::World;

constexpr int64_t hour_ms = 3'600'000;

// A clock on a simulated machine.
struct TrustedClockFixture {
  World world{1};
  Node& node = world.add_node("node");

  void run(const std::function<void(TrustedClock&, Environment&)>& body) {
    world.boot(node, [&body](Environment& environment) -> task<void> {
      TrustedClock clock(environment);
      body(clock, environment);
      return ready();
    });
    ASSERT_TRUE(world.run_until([this] { return !node.is_running(); }, 1'000'000'000));
  }
};

TEST(TrustedClock, tracks_wall_clock_within_bound) {
  TrustedClockFixture fixture;
  fixture.run([&](TrustedClock& clock, Environment& environment) {
    EXPECT_EQ(clock.now_ms(), environment.wall_clock_ms());
    fixture.node.clock_offset_ms += hour_ms;
    EXPECT_EQ(clock.now_ms(), environment.wall_clock_ms());
    EXPECT_EQ(clock.ahead_ms(), 0);
  });
}

TEST(TrustedClock, does_not_jump_ahead) {
  TrustedClockFixture fixture;
  fixture.run([&](TrustedClock& clock, Environment& environment) {
    const int64_t before_ms = environment.wall_clock_ms();
    fixture.node.clock_offset_ms += hour_ms + 1;
    EXPECT_EQ(clock.now_ms(), before_ms);
    EXPECT_EQ(clock.ahead_ms(), hour_ms + 1);
    fixture.node.clock_offset_ms -= hour_ms + 1;
    EXPECT_EQ(clock.ahead_ms(), 0);
    EXPECT_EQ(clock.now_ms(), environment.wall_clock_ms());
  });
}

TEST(TrustedClock, follows_a_wall_clock_that_is_set_back) {
  TrustedClockFixture fixture;
  fixture.run([&](TrustedClock& clock, Environment& environment) {
    fixture.node.clock_offset_ms -= 1000 * hour_ms;
    EXPECT_EQ(clock.now_ms(), environment.wall_clock_ms());
    EXPECT_EQ(clock.ahead_ms(), 0);
  });
}

TEST(TrustedClock, accepts_confirmed_jump) {
  TrustedClockFixture fixture;
  fixture.run([&](TrustedClock& clock, Environment& environment) {
    fixture.node.clock_offset_ms += 100 * hour_ms;
    EXPECT_EQ(clock.ahead_ms(), 100 * hour_ms);
    clock.resync();
    EXPECT_EQ(clock.ahead_ms(), 100 * hour_ms) << "the jump is not confirmed yet";
    clock.set_max_jump_ms(101 * hour_ms);
    clock.resync();
    clock.set_max_jump_ms(hour_ms);
    EXPECT_EQ(clock.ahead_ms(), 0);
    EXPECT_EQ(clock.now_ms(), environment.wall_clock_ms());
    clock.set_max_jump_ms(-1);
    fixture.node.clock_offset_ms += 100'000 * hour_ms;
    EXPECT_EQ(clock.ahead_ms(), 0);
  });
}

// Uptime includes the time that the machine is suspended, so uptime and the wall clock advance together.
TEST(TrustedClock, system_suspend_does_not_count_as_a_jump) {
  TrustedClockFixture fixture;
  fixture.run([&](TrustedClock& clock, Environment& environment) {
    clock.trust(environment.wall_clock_ms(), environment.uptime_ms() - 48 * hour_ms);
    fixture.node.clock_offset_ms += 48 * hour_ms;
    EXPECT_EQ(clock.ahead_ms(), 0);
    EXPECT_EQ(clock.now_ms(), environment.wall_clock_ms());
  });
}

}  // namespace
}  // namespace moldau::runtime
