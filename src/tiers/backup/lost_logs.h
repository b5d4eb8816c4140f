// LostLogs: gives a leader that may have lost records those that the store has, before it reuses their offsets. See
// Partition::awaits_remote_history() and docs/internals/backup.md. Owned by TieredStorage and used on shard 0.
#pragma once

#include "tiers/bucket/stored_points.h"
#include "tiers/tiered_replica.h"

namespace moldau::tiers {

class LostLogs {
 public:
  explicit LostLogs(TieringServices& services) : services_(services), context_(services.context) {}

  // Call at startup, before the broker can be elected. Tells each partition where the newest point ends, so that one
  // whose disk is older knows it. Returns that point's next producer id, or 0. Waits for a few seconds at most.
  [[nodiscard]] runtime::task<int64_t> compare_with_backup();
  // The time of the newest complete point that it has seen, or -1.
  [[nodiscard]] int64_t complete_point_ms() const { return complete_point_ms_; }
  // Starts the recovery of a partition whose leader awaits its remote history.
  void start(PartitionId partition, LeaderEpoch epoch);
  // Call periodically.
  void release_memory();
  // Call once Context::stop is requested.
  [[nodiscard]] runtime::task<void> stop();

 private:
  using PointPtr = std::shared_ptr<const LoadedPoint>;
  struct Recovery;

  // The newest point of this cluster as of `since_us` or later; an empty one if there is none.
  runtime::task<log_result<PointPtr>> newest_point(int64_t since_us, int64_t deadline_us);
  runtime::task<void> load();
  runtime::task<log_result<PointPtr>> load_newest();

  runtime::task<void> recover(PartitionId partition, LeaderEpoch epoch);
  runtime::task<log_result<>> attempt(Recovery& recovery);
  runtime::task<log_result<>> look_at_log(Recovery& recovery);
  runtime::task<log_result<>> continue_after_segments(Recovery& recovery, const PartitionBackup& backup);
  runtime::task<log_result<>> append_from_point(Recovery& recovery, const LoadedPoint& point);

  TieringServices& services_;
  Context& context_;
  log_result<PointPtr> loaded_;
  std::optional<int64_t> loaded_us_;         // when the load began that yielded `loaded_`
  std::optional<int64_t> failing_since_us_;  // no load has succeeded since
  bool is_loading_ = false;
  int64_t complete_point_ms_ = -1;
  runtime::Signal load_ended_;
  runtime::Semaphore download_slots_{4};
  runtime::Scope tasks_;
};

}  // namespace moldau::tiers
