#include "groups/offsets/lost_tails.h"

#include <algorithm>

#include "base/log.h"
#include "groups/group_records.h"

namespace moldau::groups {

static constexpr size_t max_rewinds_per_batch = 100;

static bool is_suspect(const ShardState& shard, const std::string& topic, int32_t partition,
                       const std::optional<CommittedOffset>& offset) {
  if (!offset || partition == partition_count_index || offset->sequence > shard.suspects.last_sequence) return false;
  const auto end = shard.suspects.ends.find({topic, partition});
  return end == shard.suspects.ends.end() || offset->offset > end->second;
}

SurvivingEnds find_suspect_partitions(const ShardState& shard) {
  SurvivingEnds found;
  for (const auto& [group, topics] : shard.offsets.all())
    for (const auto& [topic, partitions] : topics)
      for (const auto& [partition, entry] : partitions)
        if (is_suspect(shard, topic, partition, entry.latest) || is_suspect(shard, topic, partition, entry.committed()))
          found[{topic, partition}] = INT64_MAX;
  for (const auto& [producer, offsets] : shard.offsets.pending())
    for (const auto& [key, offset] : offsets)
      if (is_suspect(shard, key.topic, key.partition, offset)) found[{key.topic, key.partition}] = INT64_MAX;
  return found;
}

void rewind_offsets(EventContext& context, const SurvivingEnds& ends) {
  ShardState& shard = context.shard;
  shard.suspects.ends.insert(ends.begin(), ends.end());
  std::vector<std::vector<CoordinatorRecord>> batches;
  for (const auto& [group, topics] : shard.offsets.all())
    for (const auto& [topic, partitions] : topics)
      for (const auto& [partition, entry] : partitions) {
        const auto end = shard.suspects.ends.find({topic, partition});
        if (end == shard.suspects.ends.end() || !is_suspect(shard, topic, partition, entry.latest)) continue;
        log_warning(
            "group {}: moving its committed offset for {}-{} back from {} to {}, where the log ended after a power "
            "loss. It would otherwise skip the new records at those offsets",
            group, topic, partition, entry.latest->offset, end->second);
        CommittedOffset rewound = *entry.latest;
        rewound.offset = end->second;
        rewound.leader_epoch = -1;
        if (batches.empty() || batches.back().size() == max_rewinds_per_batch) batches.emplace_back();
        batches.back().push_back(offset_record({group, topic, partition}, rewound));
      }
  for (std::vector<CoordinatorRecord>& records : batches) append(context, std::move(records));
}

bool must_withhold(const EventContext& context, const OffsetFetchGroup& request) {
  const ShardState& shard = context.shard;
  if (context.now_ms >= shard.suspects.withheld_until_ms) return false;
  const TopicOffsets* topics = shard.offsets.group_offsets(request.group.group_id);
  if (topics == nullptr) return false;
  for (const auto& [topic, partitions] : *topics)
    for (const auto& [partition, entry] : partitions)
      if (is_suspect(shard, topic, partition, entry.latest) || is_suspect(shard, topic, partition, entry.committed()))
        return true;
  return false;
}

}  // namespace moldau::groups
