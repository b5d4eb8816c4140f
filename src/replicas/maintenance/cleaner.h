// Cleaner: compacts the node's logs in the background. Each worker queries all shards for their dirtiest log, cleans
// that log on its owning shard, writes the checkpoints, and repeats. If no log needs cleaning, it waits for
// log.cleaner.backoff.ms.
//
// The node creates the cleaner before loading the logs, starts the cleaner once the logs are open, and stops it before
// they are closed. Workers run on shard 0 and only coordinate. Cleaning runs on the log's owning shard, which offloads
// record processing to other threads (storage/compaction/log_cleaning.h). Kafka: LogCleaner.
#pragma once

#include <memory>
#include <vector>

#include "base/metrics.h"
#include "replicas/component.h"
#include "replicas/maintenance/cleaner_settings.h"
#include "replicas/maintenance/shard_cleaner.h"
#include "runtime/per_shard.h"
#include "runtime/scope.h"

namespace moldau::replicas {

class Cleaner final : public Component {
 public:
  explicit Cleaner(Replicas& replicas);
  ~Cleaner() override;

  // start() and stop() must be called on shard 0.
  runtime::task<void> start() override;
  runtime::task<void> stop() override;
  runtime::task<void> removed(ReplicaShard& shard, PartitionKey key) override { return for_shard(shard).release(key); }
  runtime::task<void> broker_settings_changed(const metadata::MetadataImage& image) override;
  runtime::task<std::vector<MetricFamily>> collect_metrics() override;

  [[nodiscard]] ShardCleaner& for_shard(const ReplicaShard& shard) { return per_shard_.of(shard.shard); }

 private:
  runtime::task<void> run_worker(int64_t index);
  runtime::task<bool> clean_dirtiest();
  void apply_settings(const metadata::MetadataImage& image);
  void start_missing_workers();

  Replicas& replicas_;
  IoThrottle throttle_;
  runtime::PerShard<ShardCleaner> per_shard_;
  CleanerSettings settings_;
  int64_t running_workers_ = 0;
  bool started_ = false;
  runtime::Signal wake_;
  runtime::Mutex selection_mutex_;
  runtime::Scope workers_;
  int64_t last_scan_ms_ = 0;
  double max_dirty_ratio_ = 0;
  int64_t max_compaction_delay_ms_ = 0;
};

}  // namespace moldau::replicas
