#include "replicas/maintenance/clock_monitor.h"

#include <gtest/gtest.h>

#include "base/log.h"
#include "runtime/simulated/simulated_environment.h"

namespace moldau::replicas {
namespace {

using runtime::Environment;
using runtime::task;
using runtime::TrustedClock;
using runtime::simulated::Node;
using runtime::simulated::World;

constexpr int64_t hour_ms = 3'600'000;
constexpr int64_t day_ms = 24 * hour_ms;

// A simulated machine with an adjustable clock, on which a node can run, crash and restart.
struct ClockedMachine {
  World world{1};
  Node& node = world.add_node("node");

  // Runs a process that starts a ClockMonitor, performs one check (which persists the clock), and exits. Returns the
  // detected forward jump in milliseconds.
  int64_t run() {
    int64_t ahead_ms = -1;
    world.boot(node, [&ahead_ms](Environment& environment) -> task<void> {
      EXPECT_TRUE(co_await runtime::make_directories(environment.files(), "/data"));
      TrustedClock clock(environment);
      ClockMonitor monitor(environment, clock, "/data");
      co_await monitor.start();
      co_await monitor.check();
      ahead_ms = clock.ahead_ms();
    });
    EXPECT_TRUE(world.run_until([this] { return !node.is_running(); }, 1'000'000'000));
    return ahead_ms;
  }
  void reboot() {
    world.boot(node, [](Environment&) -> task<void> { co_await runtime::sleep_ms(day_ms); });
    world.run_for(1000);
    world.crash(node);
  }
  void shift_clock(int64_t by_ms) { node.clock_offset_ms += by_ms; }
};

TEST(ClockMonitor, trusts_the_clock_on_first_startup) {
  ClockedMachine machine;
  machine.shift_clock(1000 * day_ms);
  EXPECT_EQ(machine.run(), 0);
}

TEST(ClockMonitor, detects_jump_when_first_run_exits_before_its_first_check) {
  ClockedMachine machine;
  machine.world.boot(machine.node, [](Environment& environment) -> task<void> {
    EXPECT_TRUE(co_await runtime::make_directories(environment.files(), "/data"));
    TrustedClock clock(environment);
    ClockMonitor monitor(environment, clock, "/data");
    co_await monitor.start();
  });
  ASSERT_TRUE(machine.world.run_until([&] { return !machine.node.is_running(); }, 1'000'000));
  machine.shift_clock(2 * hour_ms);
  EXPECT_NEAR(static_cast<double>(machine.run()), 2 * hour_ms, 1000);
}

TEST(ClockMonitor, detects_jump_between_restarts_without_reboot) {
  ClockedMachine machine;
  EXPECT_EQ(machine.run(), 0);
  machine.shift_clock(2 * hour_ms);
  EXPECT_NEAR(static_cast<double>(machine.run()), 2 * hour_ms, 1000);
  EXPECT_NEAR(static_cast<double>(machine.run()), 2 * hour_ms, 1000) << "a restart does not confirm the jump";
  machine.shift_clock(-2 * hour_ms);
  EXPECT_EQ(machine.run(), 0);
}

TEST(ClockMonitor, accepts_limited_downtime_after_reboot) {
  ClockedMachine machine;
  EXPECT_EQ(machine.run(), 0);
  machine.shift_clock(12 * hour_ms);
  machine.reboot();
  EXPECT_EQ(machine.run(), 0);
  machine.shift_clock(10 * day_ms);
  machine.reboot();
  EXPECT_NEAR(static_cast<double>(machine.run()), 10 * day_ms, 10'000);
}

// A VM whose host was suspended: its uptime did not advance, and a time service corrected its clock afterward.
TEST(ClockMonitor, accepts_a_jump_once_the_system_reports_the_clock_as_synchronized) {
  ClockedMachine machine;
  EXPECT_EQ(machine.run(), 0);
  machine.shift_clock(9 * hour_ms);
  EXPECT_NEAR(static_cast<double>(machine.run()), 9 * hour_ms, 1000);
  machine.node.is_clock_synchronized = true;
  EXPECT_EQ(machine.run(), 0);
  machine.node.is_clock_synchronized = false;
  EXPECT_EQ(machine.run(), 0) << "the accepted time is remembered";
}

TEST(ClockMonitor, accepts_a_jump_while_the_node_runs) {
  ClockedMachine machine;
  int64_t before_ms = -1;
  int64_t after_ms = -1;
  machine.world.boot(machine.node, [&](Environment& environment) -> task<void> {
    EXPECT_TRUE(co_await runtime::make_directories(environment.files(), "/data"));
    TrustedClock clock(environment);
    ClockMonitor monitor(environment, clock, "/data");
    co_await monitor.start();
    machine.shift_clock(9 * hour_ms);
    co_await monitor.check();
    before_ms = clock.ahead_ms();
    machine.node.is_clock_synchronized = true;
    co_await monitor.check();
    machine.node.is_clock_synchronized = false;
    after_ms = clock.ahead_ms();
    EXPECT_EQ(clock.now_ms(), environment.wall_clock_ms());
  });
  ASSERT_TRUE(machine.world.run_until([&] { return !machine.node.is_running(); }, 1'000'000'000));
  EXPECT_EQ(before_ms, 9 * hour_ms);
  EXPECT_EQ(after_ms, 0);
}

TEST(ClockMonitor, uses_one_clock_reading_when_clock_is_corrected_during_startup) {
  ClockedMachine machine;
  EXPECT_EQ(machine.run(), 0);
  machine.shift_clock(30 * hour_ms);
  machine.reboot();
  int64_t ahead_ms = -1;
  machine.world.boot(machine.node, [&](Environment& environment) -> task<void> {
    TrustedClock clock(environment);
    machine.shift_clock(-30 * hour_ms);
    ClockMonitor monitor(environment, clock, "/data");
    co_await monitor.start();
    machine.shift_clock(30 * hour_ms);
    ahead_ms = clock.ahead_ms();
  });
  ASSERT_TRUE(machine.world.run_until([&] { return !machine.node.is_running(); }, 1'000'000'000));
  EXPECT_NEAR(static_cast<double>(ahead_ms), 30 * hour_ms, 1000);
}

TEST(ClockMonitor, correcting_a_clock_that_booted_in_the_past_is_not_a_jump) {
  ClockedMachine machine;
  EXPECT_EQ(machine.run(), 0);
  machine.shift_clock(-10'000 * day_ms);
  machine.reboot();
  EXPECT_EQ(machine.run(), 0);
  machine.shift_clock(10'000 * day_ms);
  EXPECT_EQ(machine.run(), 0);
}

}  // namespace
}  // namespace moldau::replicas
