// ShareReaders: what share groups read in the partitions that this node leads (KIP-932), one ShareReader for each group
// and partition, from its first request on.
//
// Owned by the node. Call stop() before it is destroyed.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "coordinators/share_coordinators.h"

namespace moldau::share {
class SharePartition;
}

namespace moldau::coordinators {

class ShareReader;

class ShareReaders final : public replicas::Subscriber {
 public:
  ShareReaders(replicas::Replicas& replicas, ShareCoordinators& coordinators);

  runtime::task<void> resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  [[nodiscard]] runtime::task<void> stop();

  // On the partition's home shard, which this node leads.
  [[nodiscard]] std::shared_ptr<ShareReader> open(const std::string& group, replicas::Partition& partition);
  // On the partition's home shard. Null unless a reader has loaded the group's state. Valid until the next suspension.
  [[nodiscard]] const share::SharePartition* records_of(const std::string& group,
                                                        const replicas::Partition& partition) const;
  // From any shard: somebody begins to read.
  [[nodiscard]] runtime::task<void> member_arrives(std::string group);
  // Ends the locks of a member that leaves.
  [[nodiscard]] runtime::task<void> release_member(std::string group, std::string member);
  // The same, in the background, for all that members got over a connection that is gone. `was_sent`: whether they may
  // have seen it.
  void connection_closed(uint64_t connection, bool was_sent = true);

  // For a scrape.
  [[nodiscard]] runtime::task<std::vector<MetricFamily>> describe();

  // The readers on one shard, by partition and group.
  struct Key {
    Uuid topic_id;
    int32_t partition = 0;
    std::string group;
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  using ByKey = std::map<Key, std::shared_ptr<ShareReader>>;
  [[nodiscard]] const ByKey& of(const runtime::Shard& shard) const { return here_.of(shard).readers; }

 private:
  struct Here {
    ByKey readers;
    size_t most_readers = 1'000;  // with more, those that idle are removed
    runtime::Scope ending;        // readers of former epochs, which must not delay a change of the metadata; and locks
  };
  static void remove_idle(Here& here);
  [[nodiscard]] runtime::task<void> release_connection(uint64_t connection, bool was_sent);
  [[nodiscard]] runtime::task<void> wake_reader(share::StateKey key);

  replicas::Replicas& replicas_;
  ShareCoordinators& coordinators_;
  runtime::PerShard<Here> here_;
  std::atomic<bool> is_stopped_{false};
};

}  // namespace moldau::coordinators
