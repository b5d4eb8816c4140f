#include "groups/offsets/added_partitions.h"

#include <algorithm>

#include "groups/cleanup.h"
#include "groups/group_kinds.h"
#include "groups/group_records.h"

namespace moldau::groups {

void add_partition_count(const EventContext& context, const Group* group, const std::string& topic,
                         std::vector<CoordinatorRecord>& records) {
  const ShardState& shard = context.shard;
  if (!shard.config.reads_added_partitions_from_start || group == nullptr ||
      context.memory_alarm >= AlarmLevel::no_new_members ||
      first_added_partition(shard, group->id, topic) != INT32_MAX || !is_subscribed(*group, topic) ||
      shard.cleanup.deleted_topics.contains(topic))
    return;
  const metadata::MetadataImagePtr image = shard.image();
  if (const metadata::Topic* found = image->find_topic(topic))
    records.push_back(offset_record(
        {group->id, topic, partition_count_index},
        {.offset = std::ssize(found->partitions), .commit_timestamp_ms = context.now_ms, .topic_id = found->id}));
}

int32_t first_added_partition(const ShardState& shard, const std::string& group, const std::string& topic) {
  if (!shard.config.reads_added_partitions_from_start) return INT32_MAX;
  const OffsetEntry* count = shard.offsets.find(group, topic, partition_count_index);
  if (count == nullptr || !count->latest || !TopicOffsetFilter(shard, topic).includes(*count->latest)) return INT32_MAX;
  return static_cast<int32_t>(std::clamp<int64_t>(count->latest->offset, 1, INT32_MAX));
}

std::vector<int32_t> uncommitted_added_partitions(const ShardState& shard, const std::string& group,
                                                  const std::string& topic, const PartitionOffsets& partitions) {
  std::vector<int32_t> added;
  const int32_t first = first_added_partition(shard, group, topic);
  if (first == INT32_MAX) return added;
  const metadata::MetadataImagePtr image = shard.image();
  const metadata::Topic* found = image->find_topic(topic);
  const TopicOffsetFilter filter(shard, topic);
  for (int32_t index = first; found != nullptr && index < std::ssize(found->partitions); ++index) {
    const auto entry = partitions.find(index);
    if (entry == partitions.end() || !entry->second.committed() || !filter.includes(*entry->second.committed()))
      added.push_back(index);
  }
  return added;
}

const CommittedOffset* find_partition_count(const PartitionOffsets& partitions) {
  const auto count = partitions.find(partition_count_index);
  return count == partitions.end() || !count->second.latest ? nullptr : &*count->second.latest;
}

bool has_added_partition(const PartitionOffsets& partitions, const std::vector<int32_t>& deleted) {
  const CommittedOffset* count = find_partition_count(partitions);
  return count != nullptr && !deleted.empty() && deleted.back() >= count->offset;
}

bool leaves_only_partition_count(const PartitionOffsets& partitions, const std::vector<int32_t>& deleted) {
  return find_partition_count(partitions) != nullptr && std::ranges::all_of(partitions, [&deleted](const auto& entry) {
           return entry.first == partition_count_index || !entry.second.latest ||
                  std::ranges::binary_search(deleted, entry.first);
         });
}

}  // namespace moldau::groups
