// DeliveryQueues: a DeliveryQueue for each partition that this node leads and whose records have delivery times.
//
// Owned by the node. Call stop() before it is destroyed.
#pragma once

#include <memory>
#include <unordered_map>
#include <vector>

#include "base/metrics.h"
#include "coordinators/delivery_queue.h"
#include "replicas/replicas.h"
#include "replicas/subscriber.h"

namespace moldau::coordinators {

class DeliveryQueues final : public replicas::Subscriber {
 public:
  explicit DeliveryQueues(replicas::Replicas& replicas);

  runtime::task<void> became_leader(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  void delivery_changed(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  [[nodiscard]] runtime::task<void> stop();

  // For a scrape.
  [[nodiscard]] runtime::task<std::vector<MetricFamily>> describe();

 private:
  struct Here {
    std::unordered_map<replicas::PartitionKey, std::unique_ptr<DeliveryQueue>, replicas::PartitionKeyHash> queues;
    bool is_stopped = false;
  };
  void open(replicas::ReplicaShard& shard, replicas::Partition& partition);

  const int64_t checkpoint_interval_ms_;
  runtime::PerShard<Here> here_;
};

}  // namespace moldau::coordinators
