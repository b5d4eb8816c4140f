// ReplicaFetchers: starts and stops the fetchers that copy this broker's follower replicas from their leaders.
//
// Owned by the node. Each shard has a fetcher for each leader, and another for topics with moldau.durable.acks. So the
// number of requests grows with the brokers, not with the partitions.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "replicas/replica_fetcher.h"
#include "replicas/replicas.h"

namespace moldau::replicas {

class ReplicaFetchers final : public Subscriber {
 public:
  explicit ReplicaFetchers(Replicas& replicas);
  ~ReplicaFetchers() override;

  runtime::task<void> became_leader(ReplicaShard& shard, Partition& partition) override;
  runtime::task<void> became_follower(ReplicaShard& shard, Partition& partition) override;
  runtime::task<void> removed(ReplicaShard& shard, PartitionKey key) override;
  runtime::task<void> broker_settings_changed(const metadata::MetadataImage& image) override;
  // The brokers from which a fetcher has had no response for `timeout_ms`, sorted.
  [[nodiscard]] runtime::task<std::vector<int32_t>> unreachable_leaders(int64_t timeout_ms);
  [[nodiscard]] runtime::task<void> stop();

 private:
  struct OfShard {
    std::map<std::pair<int32_t, bool>, std::unique_ptr<ReplicaFetcher>> fetchers;  // by leader and durability
    std::unordered_map<PartitionKey, ReplicaFetcher*, PartitionKeyHash> places;
    bool is_stopped = false;
  };
  static ReplicaFetcher* take_out(OfShard& own, const PartitionKey& key);

  Replicas& replicas_;
  runtime::PerShard<OfShard> shards_;
};

}  // namespace moldau::replicas
