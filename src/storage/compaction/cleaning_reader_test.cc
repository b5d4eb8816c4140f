// Consumers read concurrently with compaction, on the simulated disk. Regardless of when segments are swapped, they
// must receive every committed value and no aborted record.
#include "base/log.h"
#include "base/rounds_for_test.h"
#include "runtime/scope.h"
#include "storage/compaction/history_for_test.h"

namespace moldau::storage::test {
namespace {

using runtime::task;

task<void> read_until(Log& log, const History& history, const bool& is_done, int& reads) {
  while (!is_done) {
    co_await history.check_readers(log);
    ++reads;
    co_await runtime::yield();
  }
}

task<void> clean_with_concurrent_readers(Log& log, uint64_t seed, int& reads) {
  History history(seed);
  for (int i = 0; i < 80; ++i) co_await history.append_random(log, log.environment().wall_clock_ms());
  EXPECT_TRUE(co_await log.roll());
  bool is_done = false;
  runtime::Scope readers;
  for (int i = 0; i < 3; ++i) readers.spawn(read_until(log, history, is_done, reads));
  for (int round = 0; round < 4; ++round) {
    EXPECT_TRUE(co_await history.clean_all(log));
    (void)co_await log.remove_deleted_files(INT64_MAX);
  }
  is_done = true;
  co_await readers.join();
}

TEST(CleaningReader, sees_committed_values_during_segment_swaps) {
  const LogLevel level = log_level();
  set_log_level(LogLevel::off);
  int reads = 0;
  for (uint64_t seed = 1; seed <= rounds_for_test(40) && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedLogWorld world(seed);
    world.max_open_files = 8;
    world.options = compacted_log_options();
    world.options.config.delete_retention_ms = 86'400'000;  // keeps tombstones and markers for slow consumers
    world.run([&](Log& log) { return clean_with_concurrent_readers(log, seed, reads); });
  }
  EXPECT_GT(reads, 100);
  set_log_level(level);
}

}  // namespace
}  // namespace moldau::storage::test
