// Resets a group's committed offsets in two steps: compute the new offsets, then commit them.
#pragma once

#include <boost/json/array.hpp>
#include <string>
#include <vector>

#include "client/groups/groups.h"
#include "tooling/partition_list.h"

namespace moldau::tooling {

struct SeekTarget {
  enum class Kind : uint8_t { earliest, latest, offset, time, shift } kind = Kind::latest;
  // Depending on `kind`: an offset, a Unix time in ms (if negative, relative to now), or an offset delta.
  int64_t value = 0;
};

struct OffsetChange {
  client::TopicPartition partition;
  int64_t old_offset = -1;  // -1 if the group has no committed offset
  int64_t new_offset = -1;
};

// Plans the offset reset for the partitions in `partition_lists`. If no partitions are given, covers all partitions
// with a committed offset. New offsets are clamped to each partition's earliest and latest offsets.
[[nodiscard]] client::task<client::client_result<std::vector<OffsetChange>>> plan_seek(
    client::Cluster& cluster, std::string group, SeekTarget target, std::vector<PartitionList> partition_lists);
// Commits the new offsets. Fails with NON_EMPTY_GROUP if the group has members.
[[nodiscard]] client::task<client::client_result<>> seek_group(client::Cluster& cluster, std::string group,
                                                               const std::vector<OffsetChange>& changes);

[[nodiscard]] boost::json::array offset_changes_json(const std::vector<OffsetChange>& changes);

}  // namespace moldau::tooling
