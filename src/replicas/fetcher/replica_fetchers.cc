#include "replicas/fetcher/replica_fetchers.h"

#include <algorithm>
#include <set>

namespace moldau::replicas {

using runtime::task;

ReplicaFetchers::ReplicaFetchers(Replicas& replicas)
    : replicas_(replicas),
      shards_(replicas.environment.shards(), [](const runtime::Shard&) { return std::make_unique<ShardState>(); }) {}
ReplicaFetchers::~ReplicaFetchers() = default;

// Returns the shard that runs the fetcher for `owner` and `leader`. Shards are divided into groups, each with its own
// fetchers, which are spread over the group's shards. Groups are kept small so that one thread can receive all of a
// group's records, and so that the group's fetch session fits in the memory of one shard on the leader.
ReplicaShard& ReplicaFetchers::fetching_shard(const runtime::Shard& owner, int32_t leader) const {
  constexpr size_t max_group_size = 8;
  const size_t shards = replicas_.shards.size();
  const size_t groups = std::clamp(static_cast<size_t>(replicas_.config.replication.fetchers),
                                   (shards + max_group_size - 1) / max_group_size, shards);
  const size_t group = static_cast<size_t>(owner.index()) % groups;
  return replicas_.shards.at(group + groups * (static_cast<size_t>(leader) % (shards / groups)));
}

void ReplicaFetchers::request_exchange(runtime::Shard& owner, FetcherKey fetcher_key, FetchedPartitions& partitions) {
  ReplicaShard& shard = fetching_shard(owner, fetcher_key.leader);
  shard.shard.post([&shard, &state = shards_.of(shard.shard), &owner, fetcher_key, &partitions] {
    if (state.is_stopped) return;
    auto& fetcher = state.fetchers[fetcher_key];
    if (!fetcher) fetcher = std::make_unique<ReplicaFetcher>(shard, make_leader_endpoint(shard, fetcher_key.leader));
    fetcher->request_exchange(owner, partitions);
  });
}

FollowedPartitions* ReplicaFetchers::remove_follower(ShardState& state, const PartitionKey& key) {
  const auto entry = state.by_partition.extract(key);
  if (entry.empty()) return nullptr;
  entry.mapped()->remove(key);
  return entry.mapped();
}

// The log already has the new leader epoch, so it rejects any records still in flight from the old leader.
task<void> ReplicaFetchers::became_leader(ReplicaShard& shard, Partition& partition) {
  remove_follower(shards_.of(shard.shard), {partition.topic_id(), partition.index()});
  return runtime::ready();
}

void ReplicaFetchers::awaits_remote_history(ReplicaShard& shard, Partition& partition) {
  remove_follower(shards_.of(shard.shard), partition.key());
}

task<void> ReplicaFetchers::became_follower(ReplicaShard& shard, Partition& partition) {
  ShardState& state = shards_.of(shard.shard);
  const PartitionKey key{partition.topic_id(), partition.index()};
  remove_follower(state, key);
  if (state.is_stopped || partition.leader_id() == metadata::no_leader) return runtime::ready();
  const FetcherKey fetcher_key{partition.leader_id(), partition.has_group_commit(), partition.health()->path()};
  auto& followed = state.followed[fetcher_key];
  if (!followed)
    followed = std::make_unique<FollowedPartitions>(shard, fetcher_key.leader, fetcher_key.is_durable,
                                                    [this, &shard, fetcher_key](FetchedPartitions& partitions) {
                                                      request_exchange(shard.shard, fetcher_key, partitions);
                                                    });
  followed->add(partition);
  state.by_partition.emplace(key, followed.get());
  return runtime::ready();
}

task<void> ReplicaFetchers::removed(ReplicaShard& shard, PartitionKey key) {
  if (FollowedPartitions* followed = remove_follower(shards_.of(shard.shard), key)) co_await followed->drain();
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
  const auto per_shard = co_await shards_.on_all([timeout_ms](const ShardState& state) {
    std::vector<int32_t> leaders;
    for (const auto& [key, fetcher] : state.fetchers)
      if (fetcher->unresponsive_ms() >= timeout_ms) leaders.push_back(key.leader);
    return leaders;
  });
  std::set<int32_t> all;
  for (const std::vector<int32_t>& leaders : per_shard) all.insert(leaders.begin(), leaders.end());
  co_return std::vector(all.begin(), all.end());
}

task<void> ReplicaFetchers::stop() {
  co_await shards_.on_all([](ShardState& state) {
    state.is_stopped = true;
    state.by_partition.clear();
    for (const auto& [fetcher_key, followed] : state.followed) followed->stop();
  });
  co_await shards_.on_all([](ShardState& state) -> task<void> {
    for (const auto& [leader, fetcher] : state.fetchers) co_await fetcher->stop();
  });
}

}  // namespace moldau::replicas
