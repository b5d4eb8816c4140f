// ReplicaMover: moves partitions between log directories (AlterReplicaLogDirs, KIP-113). Each shard has a ShardMover
// for its partitions; all of them share replica.alter.log.dirs.io.max.bytes.per.second.
//
// The node creates the ReplicaMover before loading the logs, starts it once the logs are open, and stops it before they
// are closed. Kafka: ReplicaAlterLogDirsManager.
#pragma once

#include <memory>
#include <vector>

#include "base/metrics.h"
#include "replicas/component.h"
#include "replicas/io_throttle.h"
#include "replicas/maintenance/shard_mover.h"
#include "runtime/per_shard.h"

namespace moldau::replicas {

class ReplicaMover final : public Component {
 public:
  ReplicaMover(Replicas& replicas, MoveDependencies dependencies);
  ~ReplicaMover() override;

  // start() and stop() must be called on shard 0.
  runtime::task<void> start() override;
  runtime::task<void> stop() override;
  runtime::task<void> opened(ReplicaShard& shard, Partition& partition, const metadata::Partition&) override {
    return for_shard(shard).resume(partition);
  }
  runtime::task<void> removed(ReplicaShard& shard, PartitionKey key) override { return for_shard(shard).release(key); }
  runtime::task<void> broker_settings_changed(const metadata::MetadataImage& image) override;
  runtime::task<std::vector<MetricFamily>> collect_metrics() override;

  [[nodiscard]] ShardMover& for_shard(const ReplicaShard& shard) { return per_shard_.of(shard.shard); }

 private:
  Replicas& replicas_;
  IoThrottle throttle_;
  runtime::PerShard<ShardMover> per_shard_;
};

}  // namespace moldau::replicas
