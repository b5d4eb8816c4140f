// Kills the process after varying numbers of disk modifications and checks that tail recovery yields the same state as
// full recovery. Then simulates a power loss and checks that everything flushed after the recovery survives with
// correct indexes.
#include "base/log.h"
#include "base/rounds_for_test.h"
#include "storage/changes_for_test.h"
#include "storage/compaction/history_for_test.h"

namespace moldau::storage::test {
namespace {

using runtime::task;

struct ProcessCrashScenario : SimulatedLogWorld {
  explicit ProcessCrashScenario(uint64_t seed) : SimulatedLogWorld(seed), history(seed) {
    options = compacted_log_options();
    options.config.segment_bytes = 24'000;
    options.config.segment_index_bytes = 8192;
    options.config.index_interval_bytes = 60;  // index most batches, so that the index is written often
    options.replay_limit_bytes = 3'000;
    max_open_files = 64;
  }
  History history;
  Offset acknowledged_offset{0};
  Offset recovery_point{0};
};

task<void> write(Log& log, ProcessCrashScenario& scenario) {
  for (int i = 0; i < 400; ++i) {
    co_await scenario.history.append_random(log, log.environment().wall_clock_ms());
    scenario.acknowledged_offset = log.log_end_offset();
    if (i % 60 == 59) EXPECT_TRUE(co_await log.roll());
    if (i == 130) EXPECT_TRUE(co_await scenario.history.clean_all(log));
    if (i == 150) EXPECT_TRUE(co_await log.delete_records_before(Offset(40)));
    if (i == 200 || i == 290) EXPECT_TRUE(co_await log.flush());
    if (i % 100 == 70) EXPECT_TRUE(co_await log.take_producer_snapshot());
    scenario.recovery_point = log.recovery_point();
  }
}

// Describes all state that is visible to a client or follower.
task<std::string> describe(Log& log) {
  std::string text =
      fmt::format("start {} end {} high watermark {} stable {} recovery point {}\n", log.log_start_offset(),
                  log.log_end_offset(), log.high_watermark(), log.last_stable_offset(), log.recovery_point());
  for (const SegmentInfo& segment : log.segments())
    text += fmt::format("segment {} {}\n", segment.base_offset, segment.size_bytes);
  for (const EpochEntry& entry : log.leader_epochs().entries())
    text += fmt::format("epoch {} {}\n", entry.epoch, entry.start_offset);
  std::map<ProducerId, std::string> producers;
  for (const auto& [id, entry] : log.producers().producers()) {
    std::string& line = producers[id] =
        fmt::format("producer {} epoch {} coordinator {} at {} open {}", id, entry.epoch, entry.coordinator_epoch,
                    entry.last_timestamp_ms, entry.transaction_first_offset);
    // A snapshot stores only the last batch of each producer.
    if (entry.has_batches())
      line += fmt::format(" last {} {} {}", entry.last_sequence(), entry.last_offset_delta(), entry.last_data_offset());
  }
  for (const auto& [id, line] : producers) text += line + "\n";
  for (Offset at = log.log_start_offset(); at < log.log_end_offset(); at = at + 1) {
    const auto read = co_await log.read(at, 1, true, ReadIsolation::log_end);
    text += read ? fmt::format("read {}: {} {} {}\n", at, read->first_batch_offset, read->position, read->size_bytes)
                 : fmt::format("read {}: {}\n", at, read.error().message);
  }
  co_return text;
}

task<std::string> describe_timestamp_lookups(Log& log, const History& history) {
  std::string text;
  for (const auto& [offset, record] : history.written()) {
    const auto found = co_await log.offset_for_timestamp(record.timestamp_ms);
    EXPECT_TRUE(found);
    text += fmt::format("time {}: {}\n", record.timestamp_ms, found && *found ? (*found)->offset.value() : -1);
  }
  co_return text;
}

struct RecoveredState {
  std::string description;
  std::vector<AbortedTransaction> aborted;
  Offset end{0};
};

task<void> inspect_log(Log& log, ProcessCrashScenario& scenario, bool should_continue, RecoveredState& recovered) {
  // Snapshots do not record transactions that completed above the high watermark, even after a clean shutdown.
  log.update_high_watermark(log.log_end_offset());
  recovered.description = co_await describe(log) + co_await describe_timestamp_lookups(log, scenario.history);
  recovered.end = log.log_end_offset();
  recovered.aborted = *co_await log.aborted_transactions_between(Offset(0), recovered.end);
  if (should_continue) {
    for (int i = 0; i < 20; ++i) {
      protocol::BatchBuilder builder(protocol::BatchOptions{});
      builder.append(log.environment().wall_clock_ms(), as_bytes("later"), as_bytes("value"));
      Bytes batch = builder.finish();
      EXPECT_TRUE(co_await log.append_as_leader({.records = batch}));
    }
    if (scenario.history.pick(2) == 0) EXPECT_TRUE(co_await log.roll());
    EXPECT_TRUE(co_await log.flush());
    scenario.recovery_point = log.recovery_point();
    EXPECT_EQ(log.recovery_point(), log.log_end_offset());
    recovered.description = co_await describe_timestamp_lookups(log, scenario.history);
  }
}

RecoveredState recover_and_crash(ProcessCrashScenario& scenario, bool crashed_without_reboot,
                                 bool should_continue = false) {
  scenario.options.recovery_point = scenario.recovery_point;
  scenario.options.crashed_without_reboot = crashed_without_reboot;
  RecoveredState recovered;
  scenario.run_until_idle([&](Log& log) { return inspect_log(log, scenario, should_continue, recovered); });
  if (should_continue)
    scenario.simulate_power_loss();
  else
    scenario.kill();
  return recovered;
}

// Kills the process after `changes` disk changes. Returns false if the scenario finished first.
bool write_and_kill(ProcessCrashScenario& scenario, int changes) {
  scenario.node.disk_faults.slow = 0;
  scenario.start([&scenario](Log& log) { return write(log, scenario); });
  if (!run_until_changed(scenario.world, scenario.node, changes, scenario.is_finished)) return false;
  scenario.kill();
  scenario.node.disk_faults.deferred = 0.1;
  return true;
}

// Returns false if the scenario finished with fewer than `changes` disk changes.
bool compare_recovery_modes(uint64_t seed, int changes, int& tail_recoveries) {
  RecoveredState fully_recovered;
  for (const bool crashed_without_reboot : {false, true}) {
    ProcessCrashScenario scenario(seed);
    if (!write_and_kill(scenario, changes)) return false;
    const RecoveredState recovered = recover_and_crash(scenario, crashed_without_reboot);
    EXPECT_TRUE(scenario.report.corruption.empty()) << scenario.report.corruption.front();
    EXPECT_GE(recovered.end, scenario.acknowledged_offset);
    if (!crashed_without_reboot) {
      fully_recovered = recovered;
      continue;
    }
    EXPECT_EQ(recovered.description, fully_recovered.description);
    // Compaction can keep index entries for aborted transactions whose records it removed. Full recovery either omits
    // such a transaction or reports its first remaining record as its first offset.
    for (const AbortedTransaction& transaction : fully_recovered.aborted) {
      const auto is_same = [&transaction](const AbortedTransaction& other) {
        return other.producer_id == transaction.producer_id && other.last_offset == transaction.last_offset &&
               other.first_offset <= transaction.first_offset;
      };
      EXPECT_EQ(std::ranges::count_if(recovered.aborted, is_same), 1) << fmt::format(
          "{} from {} to {}", transaction.producer_id, transaction.first_offset, transaction.last_offset);
    }
    if (scenario.report.segments_recovered == 1) ++tail_recoveries;
    // Recover again, then once more after losing the page cache.
    const RecoveredState recovered_again = recover_and_crash(scenario, true);
    EXPECT_EQ(recovered_again.description, fully_recovered.description);
    EXPECT_EQ(recovered_again.aborted, recovered.aborted);
    const RecoveredState before = recover_and_crash(scenario, true, true);
    const RecoveredState after = recover_and_crash(scenario, false);
    EXPECT_EQ(after.end, scenario.recovery_point);
    EXPECT_TRUE(after.description.ends_with(before.description)) << before.description << "\n" << after.description;
  }
  return true;
}

TEST(LogTailRecovery, tail_recovery_matches_full_recovery) {
  const LogLevel level = log_level();
  set_log_level(LogLevel::off);
  constexpr int changes_between_kills = has_sanitizer ? 90 : 9;
  int kills = 0;
  int tail_recoveries = 0;
  for (uint64_t seed = 1; seed <= 2 && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    for (int changes = static_cast<int>(seed); !testing::Test::HasFailure(); changes += changes_between_kills) {
      SCOPED_TRACE(fmt::format("kill after {} changes", changes));
      if (!compare_recovery_modes(seed, changes, tail_recoveries)) break;
      ++kills;
    }
  }
  RecordProperty("kills", kills);
  EXPECT_GT(kills, static_cast<int>(rounds_for_test(140)));
  EXPECT_GT(tail_recoveries, kills - (has_sanitizer ? 4 : 20)) << "the earliest kills happen before the log exists";
  set_log_level(level);
}

}  // namespace
}  // namespace moldau::storage::test
