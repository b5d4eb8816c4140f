#include "replicas/replica_fetchers.h"

#include <algorithm>
#include <set>

namespace moldau::replicas {

using runtime::task;

ReplicaFetchers::ReplicaFetchers(Replicas& replicas)
    : replicas_(replicas),
      shards_(replicas.environment.shards(), [](const runtime::Shard&) { return std::make_unique<OfShard>(); }) {}
ReplicaFetchers::~ReplicaFetchers() = default;

ReplicaFetcher* ReplicaFetchers::take_out(OfShard& own, const PartitionKey& key) {
  const auto place = own.places.extract(key);
  if (place.empty()) return nullptr;
  place.mapped()->remove(key);
  return place.mapped();
}

// What is still being copied from the old leader is refused by the log, which knows the new epoch.
task<void> ReplicaFetchers::became_leader(ReplicaShard& shard, Partition& partition) {
  take_out(shards_.of(shard.shard), {partition.topic_id(), partition.index()});
  return runtime::ready();
}

task<void> ReplicaFetchers::became_follower(ReplicaShard& shard, Partition& partition) {
  OfShard& own = shards_.of(shard.shard);
  const PartitionKey key{partition.topic_id(), partition.index()};
  take_out(own, key);
  if (own.is_stopped || partition.leader_id() == metadata::no_leader) return runtime::ready();
  auto& fetcher = own.fetchers[{partition.leader_id(), partition.has_commits()}];
  if (!fetcher) fetcher = std::make_unique<ReplicaFetcher>(shard, partition.leader_id(), partition.has_commits());
  fetcher->add(partition);
  own.places.emplace(key, fetcher.get());
  return runtime::ready();
}

task<void> ReplicaFetchers::removed(ReplicaShard& shard, PartitionKey key) {
  if (ReplicaFetcher* fetcher = take_out(shards_.of(shard.shard), key)) co_await fetcher->settle();
}

task<void> ReplicaFetchers::broker_settings_changed(const metadata::MetadataImage& image) {
  const auto rate = [&](std::string_view key) {
    return static_cast<double>(std::max<int64_t>(replicas_.dynamic_rate(image, key), 1));
  };
  replicas_.leader_throttle.set_bytes_per_second(rate("leader.replication.throttled.rate"));
  replicas_.follower_throttle.set_bytes_per_second(rate("follower.replication.throttled.rate"));
  return runtime::ready();
}

task<std::vector<int32_t>> ReplicaFetchers::unreachable_leaders(int64_t timeout_ms) {
  const auto of_shards = co_await shards_.on_all([timeout_ms](const OfShard& own) {
    std::vector<int32_t> leaders;
    for (const auto& [key, fetcher] : own.fetchers)
      if (fetcher->unanswered_ms() >= timeout_ms) leaders.push_back(key.first);
    return leaders;
  });
  std::set<int32_t> all;
  for (const std::vector<int32_t>& leaders : of_shards) all.insert(leaders.begin(), leaders.end());
  co_return std::vector(all.begin(), all.end());
}

task<void> ReplicaFetchers::stop() {
  co_await shards_.on_all([](OfShard& own) -> task<void> {
    own.is_stopped = true;
    own.places.clear();
    for (const auto& [leader, fetcher] : own.fetchers) co_await fetcher->stop();
  });
}

}  // namespace moldau::replicas
