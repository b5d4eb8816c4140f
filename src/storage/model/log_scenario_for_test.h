// LogScenario drives one partition's log on a simulated machine with two log directories, in lockstep with a ModelLog.
//
// A scenario is a series of process runs. Each run opens the log as a node would (based on the log's location, the
// checkpoints and the kind of the previous shutdown) and compares the log with the model. The run then takes random
// steps, repeating the comparison after each step. It ends with a clean shutdown, a process crash or a power loss,
// either between steps or mid-step. All choices derive from the seed. One LogScenario spans all runs; per-process state
// is held in coroutine frames and is lost with the process.
//
// - log_scenario_for_test.cc: runs and shutdowns.
// - log_opening_for_test.cc: startup and recovery checks.
// - log_steps_for_test.cc, log_maintenance_steps_for_test.cc: the steps.
// - log_checks_for_test.cc: invariants checked after each step.
#pragma once

#include <array>
#include <memory>
#include <string>

#include "runtime/simulated/world.h"
#include "storage/directory/group_commit.h"
#include "storage/journal/journal_replay.h"
#include "storage/model/model_log_for_test.h"
#include "storage/open_files.h"

namespace moldau::storage::test {

using runtime::Environment;
using runtime::task;

// Whether a compacted batch matches the model's batch. The actual delete horizon may be later than expected by up to
// the duration of the cleaning round.
[[nodiscard]] bool matches_cleaned(const ModelBatch& actual, const ModelBatch& expected);

class LogScenario {
 public:
  explicit LogScenario(uint64_t seed);
  LogScenario(const LogScenario&) = delete;

  // Runs for `steps` steps, or until the first gtest failure.
  void run(int steps);

  [[nodiscard]] int steps() const { return steps_; }
  // Returns the most recent steps, oldest first, and the command that reproduces them.
  [[nodiscard]] std::string describe() const;

 private:
  enum class Shutdown : uint8_t { clean, kill, power_loss };
  // The log's entries in the log directory's checkpoint files.
  struct Checkpoint {
    Offset recovery_point{0};
    Offset log_start{0};
  };
  // Effects that the current step may already have had if the process dies mid-step.
  struct InProgressStep {
    Bytes batch;                        // the batch being appended; the log assigns its offset and timestamp
    std::optional<Offset> truncate_to;  // truncation target
    std::optional<Offset> new_log_start;
    CleanedBatches cleaned;  // compaction results, which may be partly applied
  };

  // A log directory during one run.
  struct LogDisk {
    LogDisk(Environment& environment, std::string path, uint64_t journal_bytes)
        : journal(environment, std::make_shared<DirectoryHealth>(std::move(path))),
          commits(journal, journal_bytes, metrics) {}

    MetricRegistry metrics;
    Journal journal;
    GroupCommit commits;
    JournalReplay replay;
  };

  // --- runs ---
  task<void> run_process(Environment& environment, int steps);
  void end_process();
  void trace(std::string message);
  task<void> trace_layout(std::string message);
  int64_t pick(int64_t bound) { return static_cast<int64_t>(random_.below(static_cast<uint64_t>(bound))); }
  [[nodiscard]] LogOptions log_options_for(int directory, const std::string& name);
  [[nodiscard]] int64_t now_ms() const { return environment_->wall_clock_ms(); }

  // --- opening ---
  task<void> open();
  task<void> open_future_log();
  task<void> discard(std::shared_ptr<Log> log);
  task<void> reconcile();
  task<void> sync_all();
  void reconcile_producers();
  void expect_batches_match_model(const std::vector<ModelBatch>& actual, bool is_opening);

  // --- steps ---
  task<void> step();
  task<void> append();
  task<void> retry();
  task<void> end_transaction();
  task<void> write(Bytes batch, AppendOrigin origin = AppendOrigin::client, int transaction_version = -1);
  void advance_high_watermark();
  task<void> roll();
  task<void> flush();
  task<void> commit();
  task<void> inject_io_error();
  task<void> truncate();
  task<void> delete_records();
  task<void> apply_retention();
  task<void> clean();
  task<void> begin_move();
  task<void> copy_to_future_log();
  task<void> promote();
  void advance_clock();
  void write_checkpoint();
  // Advances the clock until no deadline is close enough for the step's own duration to affect the outcome.
  void skip_deadlines(const std::vector<int64_t>& deadlines_ms);

  // --- checks ---
  task<std::vector<ModelBatch>> read_all_batches();
  task<std::vector<ModelBatch>> consume(ReadIsolation isolation);
  task<void> check();
  task<void> check_all();
  task<void> check_read();
  task<void> check_timestamp_lookup();
  void check_offsets();
  void check_producers();
  [[nodiscard]] bool matches_producer(const ModelProducer& producer, const ProducerEntry* entry) const;

  const uint64_t seed_;
  runtime::simulated::Random random_;
  runtime::simulated::World world_;
  runtime::simulated::Node& node_;
  LogConfig config_;
  uint64_t replay_limit_bytes_;
  std::array<int64_t, 16> weights_;  // relative probability of each step kind
  bool is_durable_;                  // commits after every step
  bool fills_disk_;                  // appends occasionally hit a full disk

  ModelLog model_;
  std::vector<ModelBatch> removed_batches_;  // deleted by retention; a power loss may restore them
  std::array<Checkpoint, 2> checkpoints_;
  std::array<bool, 2> has_failed_{};        // log directories that failed in the previous run
  int current_dir_ = 0;                     // index of the current log directory
  Offset durable_end_offset_{0};            // records below this offset must survive a power loss
  Offset cleaner_checkpoint_{0};            // the cleaner's checkpoint
  Offset min_truncation_offset_{0};         // compaction relied on transaction outcomes below this offset
  std::set<ProducerId> retired_producers_;  // producers whose state the model cannot predict; they no longer write
  Offset batches_cached_from_{0};           // from this offset, each producer's last five batches are cached
  Offset epochs_known_from_{0};
  int32_t leader_epoch_ = 0;
  int64_t value_counter_ = 0;
  int directory_name_counter_ = 0;

  // State of the current run:
  Environment* environment_ = nullptr;
  OpenFiles* open_files_ = nullptr;
  std::array<LogDisk*, 2> disks_{};
  std::shared_ptr<Log> log_;
  std::shared_ptr<Log> future_log_;
  InProgressStep in_progress_;
  Shutdown last_shutdown_ = Shutdown::clean;
  Shutdown next_shutdown_ = Shutdown::clean;
  bool crashes_mid_step_ = false;
  bool injects_failure_ = false;  // inject an I/O error after the last step
  bool is_idle_ = false;
  bool is_in_last_step_ = false;

  int steps_ = 0;
  int run_number_ = 0;
  std::vector<std::string> trace_;
};

}  // namespace moldau::storage::test
