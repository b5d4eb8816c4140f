#include "storage/run_file.h"

#include <gtest/gtest.h>

#include "storage/directory/log_directory.h"
#include "storage/memory_world_for_test.h"

namespace moldau::storage::test {
namespace {

constexpr const char* run_file_path = "/data/.moldau_run";

// Simulates successive runs of a node. Each run opens the log directory, gets the next broker epoch, and opens its
// logs.
struct RestartingNode {
  MemoryEnvironment environment;
  int32_t broker_epoch = 0;  // the broker epoch in the metadata log
  std::unique_ptr<LogDirectory> directory;

  RestartingNode() { environment.disk.clock_ms = environment.clock_ms; }

  // Returns the log options that the directory supplies.
  LogOptions start() {
    directory.reset();  // simulates a process crash
    auto opened = now(LogDirectory::open(environment, "/data"));
    MOLDAU_ASSERT(opened.has_value());
    directory = std::move(*opened);
    MOLDAU_ASSERT(now(directory->remove_stale_run_file()).has_value());
    const int32_t previous_epoch = broker_epoch++;
    MOLDAU_ASSERT(now(directory->begin_run(previous_epoch, broker_epoch)).has_value());
    LogOptions options;
    options.topic = "t";
    directory->fill_log_options(options);
    return options;
  }
  void finish_loading() { MOLDAU_ASSERT(now(directory->mark_running()).has_value()); }
  void start_and_load() {
    start();
    finish_loading();
  }
};

TEST(RunFile, detects_process_crash_without_reboot) {
  RestartingNode node;
  EXPECT_FALSE(node.start().crashed_without_reboot);
  node.finish_loading();
  EXPECT_TRUE(node.start().crashed_without_reboot);
  EXPECT_TRUE(node.start().crashed_without_reboot) << "killed while loading logs";
  node.finish_loading();
  EXPECT_TRUE(node.start().crashed_without_reboot);
}

TEST(RunFile, power_loss_requires_full_recovery) {
  RestartingNode node;
  node.start_and_load();
  node.environment.current_boot_id = "boot-2";
  EXPECT_FALSE(node.start().crashed_without_reboot);
  EXPECT_FALSE(node.start().crashed_without_reboot) << "killed before recovery completed";
  node.finish_loading();
  EXPECT_TRUE(node.start().crashed_without_reboot);
}

TEST(RunFile, missing_boot_id_requires_full_recovery) {
  RestartingNode node;
  node.environment.current_boot_id.clear();
  node.start_and_load();
  EXPECT_FALSE(node.start().crashed_without_reboot);
}

TEST(RunFile, intervening_broker_epoch_requires_full_recovery) {
  RestartingNode node;
  node.start_and_load();
  ++node.broker_epoch;  // Apache Kafka ran in between, and may have crashed too
  EXPECT_FALSE(node.start().crashed_without_reboot);
}

TEST(RunFile, copied_run_file_requires_full_recovery) {
  RestartingNode node;
  node.start_and_load();
  node.environment.advance_ms(60'000);
  node.environment.disk.files[run_file_path]->modified_ms = node.environment.clock_ms;  // restored from a copy
  EXPECT_FALSE(node.start().crashed_without_reboot);
}

TEST(RunFile, log_that_failed_to_open_is_recovered_at_next_startup) {
  RestartingNode node;
  node.start();
  node.directory->health()->require_recovery();
  node.finish_loading();
  EXPECT_FALSE(node.start().crashed_without_reboot);
}

TEST(RunFile, clean_shutdown_removes_run_file) {
  RestartingNode node;
  node.start_and_load();
  ASSERT_TRUE(node.environment.disk.files.contains(run_file_path));
  ASSERT_TRUE(now(node.directory->mark_clean_shutdown(1)));
  EXPECT_FALSE(node.environment.disk.files.contains(run_file_path));
  const LogOptions options = node.start();
  EXPECT_TRUE(options.had_clean_shutdown);
  EXPECT_FALSE(options.crashed_without_reboot);
  EXPECT_FALSE(node.start().crashed_without_reboot) << "killed before writing the run file";
}

TEST(RunFile, flush_failure_persists_until_data_is_rewritten) {
  RestartingNode node;
  node.start_and_load();
  now(record_failed_flush(node.environment.disk, node.directory->health(), "fsync: Input/output error"));
  EXPECT_TRUE(node.directory->is_offline());
  for (int start = 0; start < 2; ++start) {
    const LogOptions options = node.start();
    EXPECT_TRUE(options.had_failed_flush);
    EXPECT_FALSE(options.crashed_without_reboot);
  }
  node.finish_loading();
  EXPECT_FALSE(node.start().had_failed_flush);
  // A power loss clears the page cache, including the data that never reached the disk.
  now(record_failed_flush(node.environment.disk, node.directory->health(), "fsync: Input/output error"));
  node.environment.current_boot_id = "boot-2";
  EXPECT_FALSE(node.start().had_failed_flush);
}

TEST(RunFile, startup_after_a_crash_goes_on_with_a_full_disk) {
  RestartingNode node;
  node.start_and_load();
  node.directory.reset();
  node.environment.disk.free_space_bytes = 0;
  const auto directory = now(LogDirectory::open(node.environment, "/data"));
  ASSERT_TRUE(directory);
  EXPECT_TRUE(now((*directory)->begin_run(node.broker_epoch, node.broker_epoch + 1)));
  EXPECT_GT(node.environment.disk.bytes_of(run_file_path).size(), flush_line_bytes) << "no room for a failed flush";
}

TEST(RunFile, flush_failure_is_recorded_even_if_run_file_sync_fails) {
  RestartingNode node;
  node.start_and_load();
  node.environment.disk.fail_syncs_with = EIO;
  now(record_failed_flush(node.environment.disk, node.directory->health(), "fsync: Input/output error"));
  node.environment.disk.fail_syncs_with = 0;
  EXPECT_TRUE(node.start().had_failed_flush);
}

TEST(RunFile, flush_failure_during_log_loading_is_recorded) {
  RestartingNode node;
  node.start();
  now(record_failed_flush(node.environment.disk, node.directory->health(), "fsync: Input/output error"));
  node.finish_loading();
  EXPECT_TRUE(node.start().had_failed_flush);
}

// When the flush fails, the run file still dates from the previous boot.
TEST(RunFile, flush_failure_during_first_startup_after_power_loss_is_recorded) {
  RestartingNode node;
  node.start_and_load();
  node.environment.current_boot_id = "boot-2";
  node.start();
  now(record_failed_flush(node.environment.disk, node.directory->health(), "fsync: Input/output error"));
  EXPECT_TRUE(node.start().had_failed_flush);
  node.environment.current_boot_id = "boot-3";
  node.start();
  node.finish_loading();
  EXPECT_FALSE(node.start().had_failed_flush);
}

}  // namespace
}  // namespace moldau::storage::test
