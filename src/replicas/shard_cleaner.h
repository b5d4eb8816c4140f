// ShardCleaner: the cleaner's work on the logs of one shard. It keeps their checkpoints, finds the dirtiest log, and
// compacts a log when the Cleaner (replicas/cleaner.h) asks for a round.
//
// Owned by the Cleaner, used on its shard. A log that cannot be cleaned is skipped until the next start. Kafka:
// LogCleanerManager.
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

  // Ends the pauses that an earlier rate has imposed.
  void throttle_changed() { changed_.notify_all(); }

  // Loads the checkpoints of the partitions that are open now. Partitions that open later start without one.
  void load_checkpoints();
  struct Checkpoint {
    std::string log_dir;
    storage::PartitionOffset offset;
  };
  // The checkpoints of all open partitions.
  [[nodiscard]] std::vector<Checkpoint> checkpoints() const;

  struct Candidate {
    PartitionKey key;
    storage::CleaningRange range;
    double dirty_ratio = 0;
  };
  struct Survey {
    std::optional<Candidate> filthiest;  // among the logs that are due; null if there are none
    double max_dirty_ratio = 0;          // of all logs
    int64_t max_delay_ms = 0;            // by which a log exceeds its max.compaction.lag.ms
  };
  // Measures every compacted log except those that are being cleaned, paused or skipped.
  runtime::task<Survey> survey(int64_t now_ms);

  // Reserves the log for a round; clean() or end_repair() must follow. False: another round has it, it is paused, or it
  // was deleted.
  [[nodiscard]] bool reserve(PartitionKey key);
  // Ends a repair, for which the log was reserved. If nothing is damaged any more, the log can be compacted again.
  void end_repair(PartitionKey key, bool is_sound);
  // Whether whoever has reserved the log is to end soon.
  [[nodiscard]] bool must_stop(PartitionKey key) const;
  // All of the log counts as dirty again.
  void forget_checkpoint(PartitionKey key) { states_[key].checkpoint.reset(); }
  // Runs the reserved round. False: it failed.
  runtime::task<bool> clean(Candidate candidate, storage::CleaningTerms terms);
  // Ends a running round and prevents new ones until resume(). Used during a move to another directory: a copy made
  // partly before and partly after a round could bring a deleted record back.
  runtime::task<void> pause(PartitionKey key);
  void resume(PartitionKey key);
  // Ends a running round and forgets the partition, whose log is about to be closed. Remove the partition from the
  // shard first.
  runtime::task<void> release(PartitionKey key);
  // Ends all rounds and prevents new ones.
  runtime::task<void> stop();

  // For metrics: results of the last survey.
  struct Measured {
    std::string topic;
    int32_t partition = 0;
    double dirty_ratio = 0;
    uint64_t cleanable_bytes = 0;
    int64_t delay_ms = 0;
    std::string set_aside_because;  // why the cleaner skips this log; empty if it does not
  };
  [[nodiscard]] std::vector<Measured> measured() const;

 private:
  struct State {
    std::optional<Offset> checkpoint;
    bool is_running = false;
    bool is_asked_to_stop = false;
    bool is_paused = false;
    int64_t not_before_ms = 0;  // no round before this time, after an I/O error
    Measured measured;
  };

  bool end_round(State& state);
  runtime::task<void> wait_for_io(PartitionKey key, uint64_t bytes);
  void round_failed(State& state, const storage::Log& log, const storage::Error& error);
  void count(const storage::Log& log, const storage::CleaningRange& range, const storage::CleaningOutcome& outcome,
             int64_t began_us);

  ReplicaShard& shard_;
  IoThrottle& throttle_;
  std::unordered_map<PartitionKey, State, PartitionKeyHash> states_;
  bool stopping_ = false;
  int running_ = 0;
  runtime::Signal changed_;  // a round has ended or must end
  struct Counters {
    Counter *rounds, *failed_rounds, *bytes_read, *bytes_written, *records_read, *records_dropped;
  } counters_;
};

}  // namespace moldau::replicas
