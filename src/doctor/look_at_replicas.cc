#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "client/log_directories.h"
#include "doctor/looks.h"

namespace moldau::doctor {

namespace {

bool is_lagging(const client::PartitionMetadata& partition, int32_t broker) {
  const auto has_it = [broker](const std::vector<int32_t>& ids) { return std::ranges::find(ids, broker) != ids.end(); };
  return partition.leader_id >= 0 && has_it(partition.replicas) && !has_it(partition.isr) && !has_it(partition.offline);
}

task<void> measure_lagging_replicas(Examination& examination) {
  Facts& facts = examination.facts;
  const auto leader_of = [&facts](const TopicPartition& one) {
    return facts.topics.at(one.topic).metadata.partitions[static_cast<size_t>(one.partition)].leader_id;
  };
  std::set<int32_t> brokers;
  for (const LaggingReplica& one : facts.lagging_replicas) brokers.insert({one.broker, leader_of(one.partition)});
  std::map<int32_t, std::map<TopicPartition, int64_t>> sizes;
  for (const int32_t broker : brokers) {
    if (!facts.is_running(broker)) continue;
    const auto directories = co_await client::log_directories_of(examination.cluster, broker);
    if (!directories) {
      examination.note_failure(broker, directories.error());
      continue;
    }
    auto& of_broker = sizes[broker];
    for (const auto& directory : *directories)
      for (const auto& replica : directory.replicas)
        if (!replica.is_future) of_broker[{replica.topic, replica.partition}] = replica.size_bytes;
  }
  for (LaggingReplica& one : facts.lagging_replicas) {
    const int32_t leader = leader_of(one.partition);
    one.bytes_behind_before = std::exchange(one.bytes_behind, -1);
    if (sizes.contains(leader) && sizes.contains(one.broker))
      one.bytes_behind = std::max<int64_t>(sizes[leader][one.partition] - sizes[one.broker][one.partition], 0);
  }
}

}  // namespace

task<void> look_at_lagging_replicas(Examination& examination) {
  Facts& facts = examination.facts;
  for (const auto& [name, topic] : facts.topics)
    for (int32_t index = 0; const client::PartitionMetadata& partition : topic.metadata.partitions) {
      for (const int32_t broker : partition.replicas)
        if (is_lagging(partition, broker) && facts.is_running(broker))
          facts.lagging_replicas.push_back({.partition = {name, index}, .broker = broker});
      ++index;
    }
  return measure_lagging_replicas(examination);
}

task<void> look_at_lagging_replicas_again(Examination& examination) {
  if (examination.facts.lagging_replicas.empty()) co_return;
  const auto topics = co_await examination.cluster.all_topics();
  std::erase_if(examination.facts.lagging_replicas, [&topics](const LaggingReplica& one) {
    if (!topics) return true;
    const auto topic = std::ranges::lower_bound(*topics, one.partition.topic, {}, &client::TopicMetadata::name);
    const auto index = static_cast<size_t>(one.partition.partition);
    return topic == topics->end() || topic->name != one.partition.topic || index >= topic->partitions.size() ||
           !is_lagging(topic->partitions[index], one.broker);
  });
  co_await measure_lagging_replicas(examination);
}

}  // namespace moldau::doctor
