// The log start offset checkpoint and the cleaner checkpoint stay consistent with each other, no matter when a power
// loss occurs.
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::replicas {

using namespace server;

namespace {

const std::vector<std::string> frequent_cleaning = {"log.dirs=/a", "metadata.log.dir=/a", "log.cleaner.backoff.ms=100"};

task<void> put(TestBroker& broker, std::string key, std::optional<std::string> value) {
  const auto bytes = value ? std::optional(as_bytes(*value)) : std::nullopt;
  EXPECT_EQ(co_await produce_batch(broker, "t", 0, single_record_batch(as_bytes(key), bytes)), ErrorCode::none);
}

// Runs two cleaning rounds, each with new dirty records. A tombstone survives the first round that sees it.
task<void> clean_twice(TestBroker& broker) {
  for (int i = 0; i < 2; ++i) {
    co_await put(broker, "other", "value");
    EXPECT_TRUE(co_await find(broker, "t", 0)->log().roll());
    co_await runtime::sleep_ms(1000);
  }
}

// Writes a record at offset 0 and its tombstone at offset 1, advances the log start offset past both, and compacts
// twice. The second round removes the tombstone. The record may stay in the file, because the cleaner ignores keys
// below the log start offset. If the log start offset then moved backward, the record would reappear permanently.
task<void> clean_above_log_start(TestBroker& broker, bool& has_started) {
  co_await create(broker, "t", 1,
                  {{"cleanup.policy", "compact,delete"},
                   {"retention.ms", "-1"},
                   {"delete.retention.ms", "0"},
                   {"min.cleanable.dirty.ratio", "0"},
                   {"flush.messages", "1"}});
  co_await put(broker, "victim", "value");
  co_await put(broker, "victim", std::nullopt);
  has_started = true;
  co_await delete_records(broker, "t", 0, 2);
  co_await clean_twice(broker);
}

task<bool> is_visible(storage::Log& log, Offset offset) {
  if (offset < log.log_start_offset()) co_return false;
  const auto read = co_await log.read(offset, 1, true, storage::ReadIsolation::log_end);
  co_return read && read->first_batch_offset == offset;
}

task<void> expect_key_stays_deleted(TestBroker& broker) {
  storage::Log& log = find(broker, "t", 0)->log();
  const bool has_deleted_record = co_await is_visible(log, Offset(0));
  const bool has_tombstone = co_await is_visible(log, Offset(1));
  EXPECT_TRUE(!has_deleted_record || has_tombstone)
      << "the record outlived its tombstone; the log starts at " << log.log_start_offset().value();
}

// Simulates a power loss once `checkpoints` checkpoint files have been replaced since the tombstone was written.
// Returns false if the scenario finished first.
bool crash_after_checkpoints(uint64_t seed, int checkpoints) {
  Machine machine(seed, 1);
  bool has_started = false;
  bool is_done = false;
  bool should_crash = false;
  int checkpoints_written = 0;
  machine.world.set_trace_sink([&](const std::string& line) {
    if (has_started && line.contains("rename") && line.contains("-checkpoint") && ++checkpoints_written == checkpoints)
      should_crash = true;
  });
  machine.run_and_crash(
      [&](TestBroker& broker) -> task<void> {
        co_await clean_above_log_start(broker, has_started);
        is_done = should_crash = true;
        co_await runtime::sleep_ms(1'000'000);
      },
      should_crash, frequent_cleaning);
  machine.world.set_trace_sink(nullptr);
  machine.run(
      [](TestBroker& broker) -> task<void> {
        co_await expect_key_stays_deleted(broker);
        co_await clean_twice(broker);
        co_await expect_key_stays_deleted(broker);
      },
      frequent_cleaning);
  return !is_done;
}

TEST(CleanerCheckpoints, record_never_outlives_its_tombstone_after_power_loss) {
  for (uint64_t seed = 0; seed < 2 && !testing::Test::HasFailure(); ++seed) {
    int checkpoints = 1;
    for (bool has_more = true; has_more && !testing::Test::HasFailure(); ++checkpoints) {
      SCOPED_TRACE(fmt::format("seed {}, after {} checkpoints", seed, checkpoints));
      has_more = crash_after_checkpoints(seed, checkpoints);
    }
    EXPECT_GT(checkpoints, 4);
  }
}

}  // namespace
}  // namespace moldau::replicas
