// Starts a group at offset 0 of the partitions that are added to a topic after it has subscribed. With
// auto.offset.reset=latest, it would otherwise skip what they receive until a member notices them, minutes later.
//
// When a subscribed group first fetches or commits offsets of a topic, the coordinator stores the topic's partition
// count. Any higher partition without a committed offset is reported at offset 0. Nothing has to happen when partitions
// are added, so it does not matter whether the group or its coordinator runs then. The count is kept like an offset, of
// the partition `partition_count_index`, and so shares the offsets' rollback and deletion.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "groups/shard_state.h"

namespace moldau::groups {

// Adds the record for the topic's partition count to `records`, if the group subscribes to the topic and has none yet.
void add_partition_count(const EventContext& context, const Group* group, const std::string& topic,
                         std::vector<CoordinatorRecord>& records);

// The first partition that was added since the group subscribed, or INT32_MAX. It need not exist.
[[nodiscard]] int32_t first_added_partition(const ShardState& shard, const std::string& group,
                                            const std::string& topic);

// The position of a group in an added partition for which it has not committed.
[[nodiscard]] inline CommittedOffset start_of_added_partition() { return {.offset = 0}; }

// The added partitions that exist and have no offset. `partitions` are the group's offsets in the topic.
[[nodiscard]] std::vector<int32_t> uncommitted_added_partitions(const ShardState& shard, const std::string& group,
                                                                const std::string& topic,
                                                                const PartitionOffsets& partitions);

// Null if the group has none for this topic.
[[nodiscard]] const CommittedOffset* find_partition_count(const PartitionOffsets& partitions);

// `deleted` are the sorted partitions whose offsets are being deleted. If one was added, the count must go too, or that
// partition would return to offset 0.
[[nodiscard]] bool has_added_partition(const PartitionOffsets& partitions, const std::vector<int32_t>& deleted);
[[nodiscard]] bool leaves_only_partition_count(const PartitionOffsets& partitions, const std::vector<int32_t>& deleted);

}  // namespace moldau::groups
