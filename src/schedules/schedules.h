// Schedules: runs a Schedule for each schedule topic partition that this node leads. See docs/delivery-times.md.
//
// Owned by the node. Call stop() before destroying this object.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "base/metrics.h"
#include "coordinators/group_coordinators.h"
#include "replicas/component.h"
#include "schedules/journal_reader.h"

namespace moldau::schedules {

class Schedule;

class Schedules final : public replicas::Component {
 public:
  // All references must outlive the schedules.
  Schedules(replicas::Replicas& replicas, coordinators::GroupCoordinators& groups,
            coordinators::ShareCoordinators& shares, coordinators::CreateTopic create_topic);
  ~Schedules() override;

  runtime::task<void> became_leader(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> reconfigured(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> stop() override;

  // Call on the partition's owning shard. Returns null if it is not a schedule partition or this node is not its
  // leader.
  [[nodiscard]] std::shared_ptr<Schedule> find(const replicas::Partition& partition) const;
  // Call on the partition's owning shard.
  [[nodiscard]] bool is_schedule_topic(const replicas::Partition& partition) const;
  // Collects metrics for a scrape.
  runtime::task<std::vector<MetricFamily>> collect_metrics() override;

 private:
  struct ShardState;

  coordinators::CreateTopic create_topic_;
  replicas::PeerConnections peers_;
  JournalReader journal_reader_;
  std::atomic<size_t> pending_bytes_{0};
  runtime::PerShard<ShardState> shards_;
};

}  // namespace moldau::schedules
