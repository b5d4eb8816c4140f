// ReplicaFetchers: starts and stops the fetchers for this broker's follower replicas. Kafka: ReplicaFetcherManager.
//
// Owned by the node. A group of shards shares one fetcher per leader and local log directory, so that a hung
// disk holds up no other, plus a second fetcher for topics with moldau.durable.acks. As a result, the records of one
// Produce request are replicated in a single Fetch response, no matter which shards of the group own the partitions.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "replicas/component.h"
#include "replicas/fetcher/followed_partitions.h"
#include "replicas/fetcher/replica_fetcher.h"
#include "replicas/replicas.h"

namespace moldau::replicas {

class ReplicaFetchers final : public Component {
 public:
  explicit ReplicaFetchers(Replicas& replicas);
  ~ReplicaFetchers() override;

  runtime::task<void> became_leader(ReplicaShard& shard, Partition& partition) override;
  void awaits_remote_history(ReplicaShard& shard, Partition& partition) override;
  runtime::task<void> became_follower(ReplicaShard& shard, Partition& partition) override;
  runtime::task<void> removed(ReplicaShard& shard, PartitionKey key) override;
  runtime::task<void> broker_settings_changed(const metadata::MetadataImage& image) override;
  // The brokers from which a fetcher has had no response for `timeout_ms`, sorted.
  [[nodiscard]] runtime::task<std::vector<int32_t>> unreachable_leaders(int64_t timeout_ms);
  runtime::task<void> stop() override;

 private:
  struct FetcherKey {
    int32_t leader = 0;
    bool is_durable = false;  // the topics have moldau.durable.acks
    std::string_view log_dir;
    auto operator<=>(const FetcherKey&) const = default;
  };
  struct ShardState {
    std::map<FetcherKey, std::unique_ptr<FollowedPartitions>> followed;
    std::unordered_map<PartitionKey, FollowedPartitions*, PartitionKeyHash> by_partition;
    std::map<FetcherKey, std::unique_ptr<ReplicaFetcher>> fetchers;  // fetchers whose connections are on this shard
    bool is_stopped = false;
  };
  static FollowedPartitions* remove_follower(ShardState& state, const PartitionKey& key);
  [[nodiscard]] ReplicaShard& fetching_shard(const runtime::Shard& owner, int32_t leader) const;
  void request_exchange(runtime::Shard& owner, FetcherKey fetcher_key, FetchedPartitions& partitions);

  Replicas& replicas_;
  runtime::PerShard<ShardState> shards_;
};

}  // namespace moldau::replicas
