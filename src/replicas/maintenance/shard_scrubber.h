// ShardScrubber: the per-shard part of the scrubber. A pass visits the logs round-robin, one segment at a time, until
// every segment is verified. Each pass starts with a pseudorandom log, so that a node that restarts often does not
// always verify the same logs. Sleeping logs are woken in a loop of their own, one at a time and
// spread over the interval.
//
// Owned by the Scrubber and used only on the shard that it serves.
#pragma once

#include <optional>
#include <unordered_map>

#include "replicas/io_throttle.h"
#include "replicas/replica_shard.h"
#include "runtime/scope.h"

namespace moldau::replicas {

struct ScrubSettings {
  int64_t bytes_per_second = 0;  // 0 disables scrubbing
  int64_t interval_ms = 0;       // from the start of a pass to the start of the next
};

class ShardScrubber {
 public:
  ShardScrubber(ReplicaShard& shard, IoThrottle& throttle);

  void start();
  // Aborts the current pass. Corruption found so far stays quarantined.
  runtime::task<void> stop();
  void apply_settings(ScrubSettings settings);
  // Stops verifying a log that is about to be closed. First remove its partition from the shard, or replace the
  // partition's log.
  runtime::task<void> release(PartitionKey key);
  // The wall clock time at which the last pass finished. Before the first pass finishes, the time at which this
  // scrubber was created.
  [[nodiscard]] int64_t last_pass_ms() const { return last_pass_ms_; }
  [[nodiscard]] const auto& partitions() const { return shard_.awake_partitions; }

 private:
  runtime::task<void> run();
  runtime::task<void> run_for_sleeping_logs();
  // The next partition after `cursor` that sleeps and has records, in the order of the topic ids.
  runtime::task<std::shared_ptr<Partition>> next_sleeping_log(PartitionKey& cursor);
  // Returns false if the pass was aborted.
  runtime::task<bool> run_pass();
  // Verifies the first segment with a base offset above `after`. Returns that base offset, or null if there is none.
  runtime::task<std::optional<Offset>> scrub_next_segment(PartitionKey key, Offset after);
  runtime::task<void> verify(PartitionKey key, std::shared_ptr<storage::Log> log, storage::SegmentPtr segment);
  [[nodiscard]] bool should_abort(PartitionKey key) const {
    return work_.is_stopping() || settings_.bytes_per_second <= 0 || verifications_.at(key).is_released;
  }
  runtime::task<void> wait_for_throttle(PartitionKey key, uint64_t bytes);

  ReplicaShard& shard_;
  IoThrottle& throttle_;
  ScrubSettings settings_;
  int64_t last_pass_ms_;
  struct Verification {
    bool is_released = false;  // release() is waiting for it
  };
  std::unordered_map<PartitionKey, Verification, PartitionKeyHash> verifications_;  // all but one wait for a hung disk
  runtime::Signal changed_;
  runtime::Scope work_;
  Counter* verified_bytes_;
  Counter* verified_segments_;
};

}  // namespace moldau::replicas
