// ShareReaders: manages the share-partitions that this node leads (KIP-932). There is one ShareReader per group and
// partition, created on first use.
//
// Owned by the node. Call stop() before destroying this object.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "coordinators/share_coordinators.h"
#include "replicas/component.h"

namespace moldau::share {
class SharePartition;
}

namespace moldau::share {

class ShareReader;

class ShareReaders final : public replicas::Component {
 public:
  ShareReaders(replicas::Replicas& replicas, coordinators::ShareCoordinators& coordinators);

  runtime::task<void> resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> stop() override;

  // Call on the owning shard of a partition that this node leads.
  [[nodiscard]] std::shared_ptr<ShareReader> open(const std::string& group, replicas::Partition& partition);
  // Call on the partition's owning shard. Null unless a reader has loaded the group's state. Valid until the next
  // suspension.
  [[nodiscard]] const SharePartition* find_share_partition(const std::string& group,
                                                           const replicas::Partition& partition) const;
  // Call from any shard when a member starts fetching.
  [[nodiscard]] runtime::task<void> on_member_start(std::string group);
  // Releases the acquisition locks of a departing member.
  [[nodiscard]] runtime::task<void> release_member(std::string group, std::string member);
  // Releases, in the background, all records acquired over a closed connection. `was_sent` indicates whether the member
  // may have received the records; if not, the delivery is not counted.
  void connection_closed(uint64_t connection, bool was_sent = true);

  // Collects metrics for a scrape.
  runtime::task<std::vector<MetricFamily>> collect_metrics() override;

  // The readers on one shard, by partition and group.
  struct Key {
    Uuid topic_id;
    int32_t partition = 0;
    std::string group;
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  using ByKey = std::map<Key, std::shared_ptr<ShareReader>>;
  [[nodiscard]] const ByKey& of(const runtime::Shard& shard) const { return per_shard_.of(shard).readers; }

 private:
  struct ShardReaders {
    ByKey readers;
    size_t eviction_threshold = 1'000;  // idle readers are evicted once there are this many readers
    runtime::Scope background;          // stops old readers without delaying metadata updates, and releases locks
  };
  static void remove_idle(ShardReaders& local);
  [[nodiscard]] runtime::task<void> release_connection(uint64_t connection, bool was_sent);
  [[nodiscard]] runtime::task<void> wake_reader(SharePartitionKey key);

  replicas::Replicas& replicas_;
  coordinators::ShareCoordinators& coordinators_;
  runtime::PerShard<ShardReaders> per_shard_;
  std::atomic<bool> is_stopped_{false};
};

}  // namespace moldau::share
