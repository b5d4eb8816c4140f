// Scrubber: verifies old data in the background, so that corruption is found before a client reads it. It scans the
// segments of all logs (storage/segment/segment_verification.h) at moldau.scrub.bytes.per.second.
//
// The node creates the Scrubber before loading the logs, starts it once the logs are open, and stops it before they are
// closed. Each shard has a ShardScrubber for its logs; all shards share one rate limit. See
// docs/internals/scrubbing.md.
#pragma once

#include <memory>
#include <vector>

#include "base/metrics.h"
#include "replicas/component.h"
#include "replicas/io_throttle.h"
#include "replicas/replicas.h"

namespace moldau::replicas {

class ShardScrubber;

class Scrubber final : public Component {
 public:
  explicit Scrubber(Replicas& replicas);
  ~Scrubber() override;

  // start() and stop() must be called on shard 0.
  runtime::task<void> start() override;
  runtime::task<void> stop() override;
  runtime::task<void> removed(ReplicaShard& shard, PartitionKey key) override;
  runtime::task<void> broker_settings_changed(const metadata::MetadataImage& image) override;
  runtime::task<std::vector<MetricFamily>> collect_metrics() override;

  [[nodiscard]] ShardScrubber& for_shard(const ReplicaShard& shard) { return per_shard_.of(shard.shard); }

 private:
  Replicas& replicas_;
  IoThrottle throttle_;
  runtime::PerShard<ShardScrubber> per_shard_;
  bool started_ = false;
};

}  // namespace moldau::replicas
