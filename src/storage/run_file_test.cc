#include "storage/run_file.h"

#include <gtest/gtest.h>

#include "storage/directory/log_directory.h"
#include "storage/memory_world_for_test.h"

namespace moldau::storage::test {
namespace {

constexpr const char* run_file_path = "/data/.moldau_run";

// Simulates successive runs of a node. Each run opens the log directory, gets the next broker epoch, and opens its
// logs.
struct Runs {
  MemoryEnvironment environment;
  int32_t epoch = 0;  // the broker epoch in the metadata log
  std::unique_ptr<LogDirectory> directory;

  Runs() { environment.disk.clock_ms = environment.clock_ms; }

  // Returns the log options that the directory supplies.
  LogOptions start() {
    directory.reset();  // simulates a process crash
    auto opened = now(LogDirectory::open(environment, "/data"));
    MOLDAU_ASSERT(opened.has_value());
    directory = std::move(*opened);
    MOLDAU_ASSERT(now(directory->remove_stale_run_file()).has_value());
    const int32_t previous_epoch = epoch++;
    MOLDAU_ASSERT(now(directory->begin_run(previous_epoch, epoch)).has_value());
    LogOptions options;
    options.topic = "t";
    directory->fill(options);
    return options;
  }
  void finish_loading() { MOLDAU_ASSERT(now(directory->mark_running()).has_value()); }
  void run() {
    start();
    finish_loading();
  }
};

TEST(RunFile, detects_process_crash_without_reboot) {
  Runs runs;
  EXPECT_FALSE(runs.start().crashed_without_reboot);
  runs.finish_loading();
  EXPECT_TRUE(runs.start().crashed_without_reboot);
  EXPECT_TRUE(runs.start().crashed_without_reboot) << "killed while loading logs";
  runs.finish_loading();
  EXPECT_TRUE(runs.start().crashed_without_reboot);
}

TEST(RunFile, power_loss_requires_full_recovery) {
  Runs runs;
  runs.run();
  runs.environment.boot = "boot-2";
  EXPECT_FALSE(runs.start().crashed_without_reboot);
  EXPECT_FALSE(runs.start().crashed_without_reboot) << "killed before recovery completed";
  runs.finish_loading();
  EXPECT_TRUE(runs.start().crashed_without_reboot);
}

TEST(RunFile, missing_boot_id_requires_full_recovery) {
  Runs runs;
  runs.environment.boot.clear();
  runs.run();
  EXPECT_FALSE(runs.start().crashed_without_reboot);
}

TEST(RunFile, intervening_broker_epoch_requires_full_recovery) {
  Runs runs;
  runs.run();
  ++runs.epoch;  // Apache Kafka ran in between, and may have crashed too
  EXPECT_FALSE(runs.start().crashed_without_reboot);
}

TEST(RunFile, copied_run_file_requires_full_recovery) {
  Runs runs;
  runs.run();
  runs.environment.advance_ms(60'000);
  runs.environment.disk.files[run_file_path]->modified_ms = runs.environment.clock_ms;  // restored from a copy
  EXPECT_FALSE(runs.start().crashed_without_reboot);
}

TEST(RunFile, log_that_failed_to_open_is_recovered_at_next_startup) {
  Runs runs;
  runs.start();
  runs.directory->health()->require_recovery();
  runs.finish_loading();
  EXPECT_FALSE(runs.start().crashed_without_reboot);
}

TEST(RunFile, clean_shutdown_removes_run_file) {
  Runs runs;
  runs.run();
  ASSERT_TRUE(runs.environment.disk.files.contains(run_file_path));
  ASSERT_TRUE(now(runs.directory->mark_clean_shutdown(1)));
  EXPECT_FALSE(runs.environment.disk.files.contains(run_file_path));
  const LogOptions options = runs.start();
  EXPECT_TRUE(options.had_clean_shutdown);
  EXPECT_FALSE(options.crashed_without_reboot);
  EXPECT_FALSE(runs.start().crashed_without_reboot) << "killed before writing the run file";
}

TEST(RunFile, flush_failure_persists_until_data_is_rewritten) {
  Runs runs;
  runs.run();
  now(record_failed_flush(runs.environment.disk, runs.directory->health(), "fsync: Input/output error"));
  EXPECT_TRUE(runs.directory->is_offline());
  for (int start = 0; start < 2; ++start) {
    const LogOptions options = runs.start();
    EXPECT_TRUE(options.had_failed_flush);
    EXPECT_FALSE(options.crashed_without_reboot);
  }
  runs.finish_loading();
  EXPECT_FALSE(runs.start().had_failed_flush);
  // A power loss clears the page cache, including the data that never reached the disk.
  now(record_failed_flush(runs.environment.disk, runs.directory->health(), "fsync: Input/output error"));
  runs.environment.boot = "boot-2";
  EXPECT_FALSE(runs.start().had_failed_flush);
}

TEST(RunFile, flush_failure_is_recorded_even_if_run_file_sync_fails) {
  Runs runs;
  runs.run();
  runs.environment.disk.fail_syncs_with = EIO;
  now(record_failed_flush(runs.environment.disk, runs.directory->health(), "fsync: Input/output error"));
  runs.environment.disk.fail_syncs_with = 0;
  EXPECT_TRUE(runs.start().had_failed_flush);
}

TEST(RunFile, flush_failure_during_log_loading_is_recorded) {
  Runs runs;
  runs.start();
  now(record_failed_flush(runs.environment.disk, runs.directory->health(), "fsync: Input/output error"));
  runs.finish_loading();
  EXPECT_TRUE(runs.start().had_failed_flush);
}

// When the flush fails, the run file still dates from the previous boot.
TEST(RunFile, flush_failure_during_first_startup_after_power_loss_is_recorded) {
  Runs runs;
  runs.run();
  runs.environment.boot = "boot-2";
  runs.start();
  now(record_failed_flush(runs.environment.disk, runs.directory->health(), "fsync: Input/output error"));
  EXPECT_TRUE(runs.start().had_failed_flush);
  runs.environment.boot = "boot-3";
  runs.start();
  runs.finish_loading();
  EXPECT_FALSE(runs.start().had_failed_flush);
}

}  // namespace
}  // namespace moldau::storage::test
