// Replays topic and partition records.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "metadata/delta.h"

namespace moldau::metadata {

Partition with_change(Partition partition, const protocol::PartitionChangeRecord& change) {
  constexpr int32_t no_leader_change = -2;
  if (change.directories) {
    partition.directories = *change.directories;
  } else if (change.replicas) {
    std::vector<Uuid> directories;
    for (const int32_t replica : *change.replicas) directories.push_back(partition.directory_of(replica));
    partition.directories = std::move(directories);
  }
  if (change.isr) partition.isr = *change.isr;
  if (change.replicas) partition.replicas = *change.replicas;
  if (change.removing_replicas) partition.removing_replicas = *change.removing_replicas;
  if (change.adding_replicas) partition.adding_replicas = *change.adding_replicas;
  if (change.eligible_leader_replicas) partition.eligible_leader_replicas = *change.eligible_leader_replicas;
  if (change.last_known_elr) partition.last_known_elr = *change.last_known_elr;
  // Setting the leader bumps the leader epoch even if the leader stays the same, which fences requests from the
  // previous epoch (KIP-320).
  if (change.leader != no_leader_change) {
    partition.leader = change.leader;
    ++partition.leader_epoch;
  }
  if (change.leader_recovery_state >= 0)
    partition.leader_recovery_state = static_cast<LeaderRecoveryState>(change.leader_recovery_state);
  // A leader that is elected in the RECOVERING state was elected uncleanly (KIP-704).
  if (change.leader >= 0 && partition.leader_recovery_state == LeaderRecoveryState::recovering)
    partition.clean_since = {partition.leader_epoch};
  // Every change bumps the partition epoch, so that the controller can reject AlterPartition requests based on stale
  // state.
  ++partition.partition_epoch;
  return partition;
}

// The topics in `changes_` were created or copied by this delta, so no image has them yet.
Topic& MetadataDelta::mutable_topic(const Topic& topic, int32_t partition) {
  const auto [change, is_first] = changes_.topics.try_emplace(topic.id);
  change->second.partitions.insert(partition);
  if (!is_first) return const_cast<Topic&>(topic);  // NOLINT(*-const-cast)
  const auto copy = std::make_shared<Topic>(topic);
  image_.topics_by_id.insert_or_assign(copy->id, copy);
  return *copy;
}

MetadataDelta::ReplayResult MetadataDelta::replay(const protocol::TopicRecord& record) {
  if (!image_.topics_by_id.insert_or_assign(record.topic_id, std::make_shared<Topic>(record.name, record.topic_id)))
    return fail(fmt::format("cannot create topic {} ({}): the topic id already exists", record.name, record.topic_id));
  if (!image_.topic_ids.insert_or_assign(record.name, record.topic_id))
    return fail(fmt::format("cannot create topic {} with id {}: it already exists with a different id", record.name,
                            record.topic_id));
  changes_.topics[record.topic_id].is_new = true;
  return {};
}

MetadataDelta::ReplayResult MetadataDelta::replay(const protocol::PartitionRecord& record) {
  const Topic* found = image_.find_topic(record.topic_id);
  if (found == nullptr)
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

  image_.totals.add(partition, 1);
  Topic& topic = mutable_topic(*found, record.partition_id);
  const size_t position = topic.position_of(record.partition_id);
  if (const Partition* replaced = topic.find(record.partition_id)) {
    image_.totals.add(*replaced, -1);
    topic.partitions.mutable_at(position) = std::move(partition);
  } else {
    topic.partitions.insert(position, std::move(partition));
    ++image_.partition_count;
  }
  return {};
}

MetadataDelta::ReplayResult MetadataDelta::replay(const protocol::PartitionChangeRecord& record) {
  const Topic* found = image_.find_topic(record.topic_id);
  if (found == nullptr || found->find(record.partition_id) == nullptr)
    return fail(
        fmt::format("cannot change partition {} of topic {}: it does not exist", record.partition_id, record.topic_id));
  Topic& topic = mutable_topic(*found, record.partition_id);
  Partition& partition = topic.partitions.mutable_at(topic.position_of(record.partition_id));
  image_.totals.add(partition, -1);
  partition = with_change(std::move(partition), record);
  image_.totals.add(partition, 1);
  return {};
}

MetadataDelta::ReplayResult MetadataDelta::replay(const protocol::RemoveTopicRecord& record) {
  const TopicPtr* stored = image_.topics_by_id.find(record.topic_id);
  if (stored == nullptr) return fail(fmt::format("cannot remove topic {}: it does not exist", record.topic_id));
  const TopicPtr topic = *stored;
  image_.partition_count -= topic->partitions.size();
  for (const Partition& partition : topic->partitions) image_.totals.add(partition, -1);
  image_.topic_ids.erase(topic->name);
  image_.topics_by_id.erase(topic->id);
  const ConfigResource resource{ResourceType::topic, topic->name};
  if (image_.configs.erase(resource)) changes_.configs.insert(resource);

  if (const auto change = changes_.topics.extract(topic->id); change.empty())
    changes_.deleted_topics.push_back(topic);
  else if (!change.mapped().is_new)
    changes_.deleted_topics.push_back(*base_->topics_by_id.find(topic->id));
  return {};
}

void MetadataDelta::clear_elr(TopicPtr topic) {
  for (size_t position = 0; position < topic->partitions.size(); ++position) {
    const Partition& before = topic->partitions[position];
    if (before.eligible_leader_replicas.empty() && before.last_known_elr.empty()) continue;
    Partition& partition = mutable_topic(*image_.find_topic(topic->id), before.index).partitions.mutable_at(position);
    partition.eligible_leader_replicas.clear();
    partition.last_known_elr.clear();
    ++partition.partition_epoch;
  }
}

MetadataDelta::ReplayResult MetadataDelta::replay(const protocol::ClearElrRecord& record) {
  if (record.topic_name.empty()) {
    for (const auto topics = image_.topics_by_id; const auto& [id, topic] : topics) clear_elr(topic);
    return {};
  }
  const Uuid* id = image_.topic_ids.find(record.topic_name);
  if (id == nullptr) return fail(fmt::format("cannot clear the ELR of topic {}: it does not exist", record.topic_name));
  clear_elr(*image_.topics_by_id.find(*id));
  return {};
}

}  // namespace moldau::metadata
