// ShardCleaner: the per-shard part of the log cleaner. It finds the dirtiest log among those that are awake, and
// runs a compaction round (one pass over one log) when the Cleaner (replicas/maintenance/cleaner.h) requests it.
//
// Owned by the Cleaner and used only on the shard that it serves. An uncleanable log is skipped until the node
// restarts. Kafka: LogCleanerManager.
#pragma once

#include <optional>
#include <string>
#include <unordered_map>

#include "replicas/io_throttle.h"
#include "replicas/replica_shard.h"
#include "runtime/signal.h"
#include "storage/checkpoints.h"
#include "storage/compaction/cleanable_log.h"

namespace moldau::replicas {

class ShardCleaner {
 public:
  ShardCleaner(ReplicaShard& shard, IoThrottle& throttle);

  // Cancels throttle delays imposed by the previous rate.
  void throttle_changed() { changed_.notify_all(); }

  struct Candidate {
    PartitionKey key;
    storage::CleaningRange range;
    double dirty_ratio = 0;
  };
  struct ScanResult {
    std::optional<Candidate> dirtiest;  // among the logs that need cleaning; null if there are none
    double max_dirty_ratio = 0;         // across all logs
    int64_t max_delay_ms = 0;           // largest delay beyond max.compaction.lag.ms
  };
  // Computes the dirty ratio of every compacted log, except logs that are being cleaned, paused or uncleanable.
  runtime::task<ScanResult> scan(int64_t now_ms);

  // Reserves the log for a compaction round or a repair; clean() or end_repair() must follow. Returns false if the log
  // is already reserved, paused, or deleted.
  [[nodiscard]] bool reserve(PartitionKey key);
  // Releases a log that was reserved for repair. If `is_intact`, the log is no longer marked uncleanable.
  void end_repair(PartitionKey key, bool is_intact);
  // Whether the task that reserved the log must abort.
  [[nodiscard]] bool should_abort(PartitionKey key) const;
  // Compacts a log that was reserved with reserve(), and releases the reservation. Returns false on failure.
  runtime::task<bool> clean(Candidate candidate, storage::CleaningOptions options);
  // Aborts the log's running compaction round and prevents new rounds until resume(). Used during a move to another
  // directory: a future log copied partly before and partly after compaction could keep a record but miss its
  // tombstone.
  runtime::task<void> pause(PartitionKey key);
  void resume(PartitionKey key);
  // Aborts any running compaction round and drops the state of a partition whose log is about to be closed. The caller
  // must first remove the partition from the shard.
  runtime::task<void> release(PartitionKey key);
  // Aborts all running compaction rounds and prevents new ones.
  runtime::task<void> stop();

  // Results of the last scan, for metrics.
  struct LogStats {
    std::string topic;
    int32_t partition = 0;
    double dirty_ratio = 0;
    uint64_t cleanable_bytes = 0;
    int64_t delay_ms = 0;
    std::string uncleanable_reason;  // empty if the log is cleanable
  };
  [[nodiscard]] std::vector<LogStats> stats() const;

 private:
  struct State {
    bool is_running = false;
    bool abort_requested = false;
    bool is_paused = false;
    int64_t not_before_ms = 0;  // end of the backoff after an I/O error
    LogStats stats;
  };

  bool end_round(State& state);
  runtime::task<void> wait_for_throttle(PartitionKey key, uint64_t bytes);
  void on_round_failed(State& state, const storage::Log& log, const storage::Error& error);
  void record_stats(const storage::Log& log, const storage::CleaningRange& range,
                    const storage::CleaningResult& outcome, int64_t start_us);

  ReplicaShard& shard_;
  IoThrottle& throttle_;
  std::unordered_map<PartitionKey, State, PartitionKeyHash> states_;
  bool stopping_ = false;
  int running_rounds_ = 0;
  runtime::Signal changed_;  // signaled when a round has finished or must abort
  struct Counters {
    Counter *rounds, *failed_rounds, *bytes_read, *bytes_written, *records_read, *records_dropped;
  } counters_;
};

}  // namespace moldau::replicas
