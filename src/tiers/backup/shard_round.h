// ShardRound: one shard's part in a round of the backup. It has the snapshots of the logs that are awake or wake during
// the round, and compares the sleeping ones with the previous point. Owned by the Participant and used on its shard.
#pragma once

#include "replicas/replica_shard.h"
#include "tiers/backup/log_snapshot.h"

namespace moldau::tiers {

class ShardRound {
 public:
  explicit ShardRound(replicas::ReplicaShard& shard) : shard_(shard) {}

  // The steps of RoundStep, in this order.
  void begin();
  void cut(bool is_for_positions, std::span<const int64_t> committing);
  [[nodiscard]] runtime::task<std::vector<PartitionCut>> describe_cuts();
  // Ignores the logs of other shards. Wakes as many of those that need a cut as time and memory allow.
  [[nodiscard]] runtime::task<protocol::BackupRoundResponse> compare(std::span<const ExpectedLog> logs);
  void begin_copy();
  void end();

  // The events of replicas::Subscriber.
  void on_woken(replicas::Partition& partition);
  void on_resigned(const replicas::Partition& partition);

  // Null if the partition has no cut.
  [[nodiscard]] std::shared_ptr<LogSnapshot> find_cut(const PartitionId& id) const;

 private:
  [[nodiscard]] bool was_as_expected(const ExpectedLog& expected) const;
  [[nodiscard]] bool has_led_since_cut(const replicas::Partition& partition) const;
  // Takes from `positions` those that it has tried.
  runtime::task<void> wake_logs(std::span<const ExpectedLog> logs, std::vector<int32_t>& positions,
                                int64_t deadline_us);

  replicas::ReplicaShard& shard_;
  bool takes_snapshots_ = false;
  std::optional<int64_t> cut_ms_;  // set between the cut of the records and the copy
  std::map<PartitionId, std::shared_ptr<LogSnapshot>> snapshots_;
  // Sleeping logs that may have been deleted since the cut, each with the epoch in which this broker led it.
  std::map<PartitionId, std::pair<int32_t, storage::LogSummary>> resigned_;
};

}  // namespace moldau::tiers
