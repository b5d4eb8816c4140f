#include "storage/model/log_scenario_for_test.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "runtime/simulated/simulated_environment.h"
#include "storage/log/log.h"
#include "storage/partition_directory.h"

namespace moldau::storage::test {

static constexpr int64_t timeout_us = 3'600'000'000;
static constexpr size_t max_trace_lines = 60;

LogScenario::LogScenario(uint64_t seed)
    : seed_(seed), random_(seed ^ 0x10661), world_(seed), node_(world_.add_node("node")) {
  const auto one_of = [this](std::initializer_list<int64_t> values) {
    return values.begin()[pick(std::ssize(values))];
  };
  config_.is_compacted = pick(5) < 3;
  config_.has_delete_policy = !config_.is_compacted || pick(3) == 0;
  config_.segment_bytes = static_cast<uint32_t>(600 + pick(2000));
  config_.index_interval_bytes = static_cast<uint32_t>(1 + pick(400));
  config_.segment_index_bytes = static_cast<uint32_t>(one_of({96, 1024}));
  config_.retention_bytes = pick(2) == 0 ? -1 : 2'000 + pick(6'000);
  config_.retention_ms = pick(2) == 0 ? -1 : 5'000 + pick(60'000);
  config_.file_delete_delay_ms = one_of({0, 1'000, 60'000});
  config_.delete_retention_ms = one_of({0, 2'000, 20'000});
  config_.min_compaction_lag_ms = one_of({0, 0, 3'000});
  config_.flush_messages = one_of({1, 5, INT64_MAX, INT64_MAX});
  config_.timestamp_type = pick(5) == 0 ? TimestampType::log_append_time : TimestampType::create_time;
  config_.timestamp_after_max_ms = INT64_MAX;
  replay_limit_bytes_ = static_cast<uint64_t>(one_of({300, 3'000, 2 << 20}));
  for (int64_t& weight : weights_) weight = one_of({0, 1, 1, 2, 4});
  fills_disk_ = pick(4) == 0;
  is_durable_ = config_.flush_messages == INT64_MAX && pick(3) != 0;
}

void LogScenario::trace(std::string message) {
  if (trace_.size() == max_trace_lines) trace_.erase(trace_.begin());
  trace_.push_back(fmt::format("step {} (run {}): {}", steps_, run_number_, message));
}

std::string LogScenario::describe() const {
  std::string text = fmt::format(
      "seed {}, step {}; to reproduce: MOLDAU_LOG_MODEL={} build/dev/src/storage_test --gtest_filter='LogModel*'\n",
      seed_, steps_, seed_);
  for (const std::string& trace : trace_) text += trace + "\n";
  return text;
}

LogOptions LogScenario::log_options_for(int directory, const std::string& name) {
  LogOptions options;
  options.environment = environment_;
  options.open_files = open_files_;
  options.health = disks_[directory]->journal.health();
  options.directory = options.health->path() + "/" + name;
  options.topic = "t";
  options.topic_id = Uuid{1, 2};
  options.config = config_;
  options.producers = {.producer_id_expiration_ms = INT64_MAX, .verify_transactions = false};
  options.recovery_point = checkpoints_[directory].recovery_point;
  options.log_start_offset = checkpoints_[directory].log_start;
  options.had_clean_shutdown = last_shutdown_ == Shutdown::clean && run_number_ > 1;
  options.had_failed_flush = last_shutdown_ == Shutdown::kill && has_failed_[static_cast<size_t>(directory)];
  options.crashed_without_reboot = last_shutdown_ == Shutdown::kill && pick(3) != 0;
  const auto& journaled = disks_[directory]->replay.end_offsets;
  if (const auto found = journaled.find(name); found != journaled.end()) options.journaled_end = found->second;
  options.replay_limit_bytes = replay_limit_bytes_;
  return options;
}

// The coroutine frames of a killed process are never destroyed, and neither are the objects they own.
task<void> LogScenario::run_process(Environment& environment, int steps) {
  OpenFiles open_files(environment.files(), 64);
  environment_ = &environment;
  open_files_ = &open_files;
  for (const char* directory : {"/a", "/b"}) (void)co_await runtime::make_directories(environment.files(), directory);
  LogDisk first(environment, "/a", 16384 << pick(4));
  LogDisk second(environment, "/b", 16384 << pick(4));
  disks_ = {&first, &second};
  co_await open();
  if (log_ == nullptr) co_return;  // open() has reported the failure
  for (int i = 0; i < steps && !testing::Test::HasFailure(); ++i) {
    is_in_last_step_ = i + 1 == steps;
    // Run each I/O operation in its own event loop iteration, so that the process can die after any operation.
    if (is_in_last_step_ && crashes_mid_step_) {
      node_.disk_faults.deferred = 1;
      co_await runtime::yield();
    }
    ++steps_;
    co_await step();
    in_progress_ = {};
    if (!testing::Test::HasFailure()) co_await check();
    if (is_durable_ && !testing::Test::HasFailure()) co_await commit();
  }
  if (injects_failure_ && !testing::Test::HasFailure()) co_await inject_io_error();
  is_idle_ = true;
  if (next_shutdown_ != Shutdown::clean || testing::Test::HasFailure()) co_await runtime::sleep_ms(timeout_us);
  for (LogDisk* disk : disks_) co_await disk->commits.stop();
  for (const auto& log : {log_, future_log_}) {
    if (log == nullptr) continue;
    EXPECT_TRUE(co_await log->flush());
    EXPECT_TRUE(co_await log->close());
  }
  write_checkpoint();
  log_ = future_log_ = nullptr;
}

void LogScenario::end_process() {
  if (crashes_mid_step_ && !is_idle_)
    for (int64_t events = pick(pick(2) == 0 ? 20 : 200); events > 0 && !is_idle_; --events) world_.step();
  if (log_ == nullptr) return;
  has_failed_ = {};
  for (const auto& log : {log_, future_log_})
    if (log != nullptr && log->is_offline()) has_failed_[log->log_dir() == "/a" ? 0 : 1] = true;
  // Capture the durability guarantee at the time of the crash.
  durable_end_offset_ = std::max(durable_end_offset_, log_->durable_end_offset());
  trace(next_shutdown_ == Shutdown::kill ? "kill" : fmt::format("power loss, durable {}", durable_end_offset_));
  if (next_shutdown_ == Shutdown::kill)
    world_.kill(node_);
  else
    world_.crash(node_);
  node_.disk.capacity_bytes = UINT64_MAX;
  // Leak the logs: no code of the dead process may run, not even a destructor.
  static auto* const leaked = new std::vector<std::shared_ptr<Log>>;
  for (auto* log : {&log_, &future_log_})
    if (*log != nullptr) leaked->push_back(std::move(*log));
  if (pick(4) == 0)
    for (const std::string& file : node_.disk.files()) {
      if (!file.ends_with(".snapshot")) continue;
      node_.disk.remove(file);
      node_.disk.sync_directory(file.substr(0, file.rfind('/')));
    }
}

void LogScenario::run(int steps) {
  while (steps_ < steps && !testing::Test::HasFailure()) {
    ++run_number_;
    next_shutdown_ = std::array{Shutdown::clean, Shutdown::kill, Shutdown::power_loss}[static_cast<size_t>(pick(3))];
    crashes_mid_step_ = next_shutdown_ != Shutdown::clean && pick(3) != 0;
    injects_failure_ = next_shutdown_ != Shutdown::clean && pick(4) == 0;
    is_idle_ = is_in_last_step_ = false;
    node_.disk_faults = {
        .deferred = pick(3) == 0 ? 0.3 : 0, .max_latency_us = 50, .slow = 0, .early_writeback = pick(4) == 0 ? 0.3 : 0};
    const int steps_in_run = 1 + static_cast<int>(pick(pick(2) == 0 ? 10 : 80));
    world_.boot(node_,
                [this, steps_in_run](Environment& environment) { return run_process(environment, steps_in_run); });
    const auto is_done = [this] {
      if (!node_.is_running() || testing::Test::HasFailure()) return true;
      return next_shutdown_ != Shutdown::clean && (is_idle_ || (is_in_last_step_ && crashes_mid_step_));
    };
    EXPECT_TRUE(world_.run_until(is_done, timeout_us));
    if (node_.is_running()) end_process();
    last_shutdown_ = next_shutdown_;
  }
  if (testing::Test::HasFailure()) ADD_FAILURE() << describe();
}

}  // namespace moldau::storage::test
