// Replays topic and partition records.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "metadata/delta.h"

namespace moldau::metadata {

Partition with_change(const Partition& partition, const protocol::PartitionChangeRecord& change) {
  constexpr int32_t no_leader_change = -2;
  Partition next = partition;
  if (change.isr) next.isr = *change.isr;
  if (change.replicas) next.replicas = *change.replicas;
  if (change.removing_replicas) next.removing_replicas = *change.removing_replicas;
  if (change.adding_replicas) next.adding_replicas = *change.adding_replicas;
  if (change.eligible_leader_replicas) next.eligible_leader_replicas = *change.eligible_leader_replicas;
  if (change.last_known_elr) next.last_known_elr = *change.last_known_elr;
  if (change.directories) {
    next.directories = *change.directories;
  } else if (change.replicas) {
    next.directories.clear();
    for (const int32_t replica : next.replicas) {
      const auto before = std::ranges::find(partition.replicas, replica);
      const auto index = static_cast<size_t>(before - partition.replicas.begin());
      next.directories.push_back(index < partition.directories.size() ? partition.directories[index]
                                                                      : unassigned_directory);
    }
  }
  // Setting the leader bumps the leader epoch even if the leader stays the same, which fences requests from the
  // previous epoch (KIP-320).
  if (change.leader != no_leader_change) {
    next.leader = change.leader;
    next.leader_epoch = partition.leader_epoch + 1;
  }
  if (change.leader_recovery_state >= 0)
    next.leader_recovery_state = static_cast<LeaderRecoveryState>(change.leader_recovery_state);
  // A leader that is elected in the RECOVERING state was elected uncleanly (KIP-704).
  if (change.leader >= 0 && next.leader_recovery_state == LeaderRecoveryState::recovering)
    next.clean_since = {next.leader_epoch};
  // Every change bumps the partition epoch, so that the controller can reject AlterPartition requests based on stale
  // state.
  next.partition_epoch = partition.partition_epoch + 1;
  return next;
}

Topic* MetadataDelta::mutable_topic(const Uuid& id) {
  if (const auto pending = mutable_topics_.find(id); pending != mutable_topics_.end()) return pending->second.get();
  const TopicPtr* topic = image_.topics_by_id.find(id);
  if (topic == nullptr) return nullptr;
  if (!changes_.topics.contains(id)) original_topics_.emplace(id, *topic);
  return mutable_topics_.emplace(id, std::make_shared<Topic>(**topic)).first->second.get();
}

void MetadataDelta::flush_mutable_topics() {
  for (auto& [id, topic] : mutable_topics_) {
    if (image_.find_topic(id) == topic.get()) continue;  // it is new
    image_.topics_by_name.insert_or_assign(topic->name, topic);
    image_.topics_by_id.insert_or_assign(id, topic);
  }
  mutable_topics_.clear();
}

MetadataDelta::ReplayResult MetadataDelta::replay(const protocol::TopicRecord& record) {
  if (image_.topics_by_id.contains(record.topic_id))
    return fail(fmt::format("cannot create topic {} ({}): the topic id already exists", record.name, record.topic_id));
  if (image_.topics_by_name.contains(record.name))
    return fail(fmt::format("cannot create topic {} with id {}: it already exists with a different id", record.name,
                            record.topic_id));
  auto topic = std::make_shared<Topic>(Topic{record.name, record.topic_id, {}});
  image_.topics_by_name.insert_or_assign(record.name, topic);
  image_.topics_by_id.insert_or_assign(record.topic_id, topic);
  mutable_topics_[record.topic_id] = std::move(topic);
  changes_.topics[record.topic_id].is_new = true;
  return {};
}

MetadataDelta::ReplayResult MetadataDelta::replay(const protocol::PartitionRecord& record) {
  Topic* topic = mutable_topic(record.topic_id);
  if (topic == nullptr)
    return fail(
        fmt::format("partition {} belongs to topic {}, which does not exist", record.partition_id, record.topic_id));
  Partition partition;
  partition.index = record.partition_id;
  partition.replicas = record.replicas;
  partition.directories = record.directories;
  partition.directories.resize(record.replicas.size(), migrating_directory);
  partition.isr = record.isr;
  partition.removing_replicas = record.removing_replicas;
  partition.adding_replicas = record.adding_replicas;
  partition.eligible_leader_replicas = record.eligible_leader_replicas.value_or(std::vector<int32_t>{});
  partition.last_known_elr = record.last_known_elr.value_or(std::vector<int32_t>{});
  partition.leader = record.leader;
  partition.leader_recovery_state = static_cast<LeaderRecoveryState>(record.leader_recovery_state);
  partition.leader_epoch = record.leader_epoch;
  partition.clean_since = {record.leader_epoch};
  partition.partition_epoch = record.partition_epoch;

  const size_t position = topic->position_of(record.partition_id);
  if (topic->find(record.partition_id) != nullptr) {
    topic->partitions.mutable_at(position) = std::move(partition);
  } else {
    topic->partitions.insert(position, std::move(partition));
    ++image_.partition_count;
  }
  changes_.topics[record.topic_id].partitions.insert(record.partition_id);
  return {};
}

MetadataDelta::ReplayResult MetadataDelta::replay(const protocol::PartitionChangeRecord& record) {
  Topic* topic = mutable_topic(record.topic_id);
  const Partition* partition = topic == nullptr ? nullptr : topic->find(record.partition_id);
  if (partition == nullptr)
    return fail(
        fmt::format("cannot change partition {} of topic {}: it does not exist", record.partition_id, record.topic_id));
  topic->partitions.mutable_at(topic->position_of(record.partition_id)) = with_change(*partition, record);
  changes_.topics[record.topic_id].partitions.insert(record.partition_id);
  return {};
}

MetadataDelta::ReplayResult MetadataDelta::replay(const protocol::RemoveTopicRecord& record) {
  // Avoid mutable_topic(), which would copy the topic.
  const TopicPtr* stored = image_.topics_by_id.find(record.topic_id);
  if (stored == nullptr) return fail(fmt::format("cannot remove topic {}: it does not exist", record.topic_id));
  const auto pending = mutable_topics_.find(record.topic_id);
  const TopicPtr topic = pending == mutable_topics_.end() ? *stored : pending->second;
  image_.partition_count -= topic->partitions.size();
  image_.topics_by_name.erase(topic->name);
  image_.topics_by_id.erase(topic->id);
  const ConfigResource resource{ResourceType::topic, topic->name};
  if (image_.configs.erase(resource)) changes_.configs.insert(resource);

  const auto change = changes_.topics.find(record.topic_id);
  if (change == changes_.topics.end() || !change->second.is_new) {
    const auto original = original_topics_.find(record.topic_id);
    changes_.deleted_topics.push_back(original == original_topics_.end() ? topic : original->second);
  }
  if (change != changes_.topics.end()) changes_.topics.erase(change);
  original_topics_.erase(record.topic_id);
  mutable_topics_.erase(record.topic_id);
  return {};
}

void MetadataDelta::clear_elr(Topic& topic) {
  for (size_t position = 0; position < topic.partitions.size(); ++position) {
    if (topic.partitions[position].eligible_leader_replicas.empty() &&
        topic.partitions[position].last_known_elr.empty())
      continue;
    Partition& partition = topic.partitions.mutable_at(position);
    partition.eligible_leader_replicas.clear();
    partition.last_known_elr.clear();
    ++partition.partition_epoch;
    changes_.topics[topic.id].partitions.insert(partition.index);
  }
}

MetadataDelta::ReplayResult MetadataDelta::replay(const protocol::ClearElrRecord& record) {
  const auto has_elr = [](const Topic& topic) {
    return std::ranges::any_of(topic.partitions, [](const Partition& partition) {
      return !partition.eligible_leader_replicas.empty() || !partition.last_known_elr.empty();
    });
  };
  flush_mutable_topics();
  std::vector<Uuid> ids;
  if (record.topic_name.empty()) {
    for (const auto& [id, topic] : image_.topics_by_id)
      if (has_elr(*topic)) ids.push_back(id);
  } else {
    const TopicPtr* topic = image_.topics_by_name.find(record.topic_name);
    if (topic == nullptr)
      return fail(fmt::format("cannot clear the ELR of topic {}: it does not exist", record.topic_name));
    if (has_elr(**topic)) ids.push_back((*topic)->id);
  }
  for (const Uuid& id : ids) clear_elr(*mutable_topic(id));
  return {};
}

}  // namespace moldau::metadata
