#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "client/admin/log_directories.h"
#include "doctor/collectors/collectors.h"

namespace moldau::doctor {

namespace {

bool is_lagging(const client::PartitionMetadata& partition, int32_t broker) {
  const auto contains_broker = [broker](const std::vector<int32_t>& ids) {
    return std::ranges::find(ids, broker) != ids.end();
  };
  return partition.leader_id >= 0 && contains_broker(partition.replicas) && !contains_broker(partition.isr) &&
         !contains_broker(partition.offline_replicas);
}

task<void> measure_lagging_replicas(CollectorContext& context) {
  ClusterSnapshot& snapshot = context.snapshot;
  const auto leader_of = [&snapshot](const TopicPartition& entry) {
    return snapshot.topics.at(entry.topic).metadata.partitions[static_cast<size_t>(entry.partition)].leader_id;
  };
  std::set<int32_t> brokers;
  for (const LaggingReplica& entry : snapshot.lagging_replicas)
    brokers.insert({entry.broker, leader_of(entry.partition)});
  std::map<int32_t, std::map<TopicPartition, int64_t>> sizes;
  for (const int32_t broker : brokers) {
    if (!snapshot.is_running(broker)) continue;
    const auto directories = co_await describe_log_dirs(context, broker);
    if (!directories) {
      context.record_failure(broker, directories.error());
      continue;
    }
    auto& broker_sizes = sizes[broker];
    for (const auto& directory : *directories)
      for (const auto& replica : directory.replicas)
        if (!replica.is_future) broker_sizes[{replica.topic, replica.partition}] = replica.size_bytes;
  }
  for (LaggingReplica& entry : snapshot.lagging_replicas) {
    const int32_t leader = leader_of(entry.partition);
    entry.first_pass_lag_bytes = std::exchange(entry.lag_bytes, -1);
    if (sizes.contains(leader) && sizes.contains(entry.broker))
      entry.lag_bytes = std::max<int64_t>(sizes[leader][entry.partition] - sizes[entry.broker][entry.partition], 0);
  }
}

}  // namespace

task<void> collect_lagging_replicas(CollectorContext& context) {
  ClusterSnapshot& snapshot = context.snapshot;
  for (const auto& [name, topic] : snapshot.topics)
    for (int32_t index = 0; const client::PartitionMetadata& partition : topic.metadata.partitions) {
      for (const int32_t broker : partition.replicas)
        if (is_lagging(partition, broker) && snapshot.is_running(broker))
          snapshot.lagging_replicas.push_back({.partition = {name, index}, .broker = broker});
      ++index;
    }
  return measure_lagging_replicas(context);
}

task<void> recheck_lagging_replicas(CollectorContext& context) {
  if (context.snapshot.lagging_replicas.empty()) co_return;
  std::set<std::string> names;
  for (const LaggingReplica& entry : context.snapshot.lagging_replicas) names.insert(entry.partition.topic);
  const auto topics = co_await context.cluster.existing_topics({names.begin(), names.end()});
  std::erase_if(context.snapshot.lagging_replicas, [&topics](const LaggingReplica& entry) {
    if (!topics) return true;
    const auto topic = std::ranges::lower_bound(*topics, entry.partition.topic, {}, &client::TopicMetadata::name);
    const auto index = static_cast<size_t>(entry.partition.partition);
    return topic == topics->end() || topic->name != entry.partition.topic || index >= topic->partitions.size() ||
           !is_lagging(topic->partitions[index], entry.broker);
  });
  co_await measure_lagging_replicas(context);
}

}  // namespace moldau::doctor
