// Simulates a power loss after every disk mutation of a cleaning round. Any unsynced data, and any suffix of a
// directory's unsynced changes, may be lost. Afterward, the log must open without corruption, serve all committed
// records, keep its producer state, and complete a cleaning round.
#include "base/log.h"
#include "base/rounds_for_test.h"
#include "storage/changes_for_test.h"
#include "storage/compaction/history_for_test.h"

namespace moldau::storage::test {
namespace {

using runtime::task;

struct CleaningCrashScenario : SimulatedLogWorld {
  explicit CleaningCrashScenario(uint64_t seed) : SimulatedLogWorld(seed), history(seed) {
    options = compacted_log_options();
    max_open_files = 64;
  }
  History history;
  bool is_written = false;  // the whole history is durable
};

// Writes the history, then cleans it twice so that the second round sees expired delete horizons.
task<void> write_and_clean(Log& log, CleaningCrashScenario& scenario) {
  for (int i = 0; i < 40; ++i) co_await scenario.history.append_random(log, log.environment().wall_clock_ms());
  EXPECT_TRUE(co_await log.roll());
  EXPECT_TRUE(co_await log.flush());
  scenario.options.recovery_point = log.log_end_offset();
  scenario.is_written = true;
  co_await runtime::yield();
  for (int round = 0; round < 2; ++round) EXPECT_TRUE(co_await scenario.history.clean_all(log));
  (void)co_await log.remove_deleted_files(INT64_MAX);
}

task<void> check(Log& log, const CleaningCrashScenario& scenario) {
  EXPECT_TRUE(scenario.report.corruption.empty()) << scenario.report.corruption.front();
  EXPECT_EQ(scenario.report.bytes_truncated, 0U);
  EXPECT_EQ(log.log_end_offset(), scenario.options.recovery_point);
  log.update_high_watermark(log.log_end_offset());
  co_await scenario.history.check_readers(log);
  scenario.history.check_producers(log);
  EXPECT_TRUE(co_await scenario.history.clean_all(log));
  co_await scenario.history.check_readers(log);
}

// Injects a power loss right after `changes` mutations of the partition directory. Returns false if the scenario
// finished first.
bool crash_after(uint64_t seed, int changes) {
  CleaningCrashScenario scenario(seed);
  scenario.start([&scenario](Log& log) { return write_and_clean(log, scenario); });
  EXPECT_TRUE(scenario.world.run_until([&scenario] { return scenario.is_written; }, SimulatedLogWorld::timeout_us));
  if (!run_until_changed(scenario.world, scenario.node, changes, scenario.is_finished)) return false;
  scenario.simulate_power_loss();
  scenario.run([&scenario](Log& log) { return check(log, scenario); });
  return true;
}

TEST(CleaningCrash, committed_records_survive_a_power_loss_at_any_point) {
  const LogLevel level = log_level();
  set_log_level(LogLevel::off);
  uint64_t crashes = 0;
  for (uint64_t seed = 1; seed <= rounds_for_test(10) && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    for (int changes = 0; !testing::Test::HasFailure(); ++changes) {
      SCOPED_TRACE(fmt::format("crash after {} changes", changes));
      if (!crash_after(seed, changes)) break;
      ++crashes;
    }
  }
  RecordProperty("crashes", crashes);
  EXPECT_GT(crashes, rounds_for_test(500));
  set_log_level(level);
}

}  // namespace
}  // namespace moldau::storage::test
