// Maintenance: periodic work on this node's partitions and directories: retention, removal of deleted files, producer
// id expiration, flushes, checkpoints, and free space and clock checks.
//
// Owned by the node. Every shard runs the jobs for its own partitions; shard 0 also runs the jobs for the log
// directories.
#pragma once

#include "replicas/maintenance/clock_monitor.h"
#include "replicas/replicas.h"
#include "runtime/per_shard.h"
#include "runtime/periodic_work.h"

namespace moldau::replicas {

class Maintenance {
 public:
  Maintenance(Replicas& replicas, ClockMonitor& clock);

  // Starts the periodic jobs. Call this on shard 0 once the partitions are open.
  [[nodiscard]] runtime::task<void> start();
  [[nodiscard]] runtime::task<void> stop();

 private:
  void start_partition_jobs(ReplicaShard& shard);
  void start_directory_jobs();

  Replicas& replicas_;
  ClockMonitor& clock_monitor_;
  runtime::PerShard<runtime::PeriodicWork> work_;
};

}  // namespace moldau::replicas
