// Moves the committed offsets of a consumer group: finds where to, then commits.
#pragma once

#include <boost/json/array.hpp>
#include <string>
#include <vector>

#include "cli/partition_list.h"
#include "client/groups.h"

namespace moldau::cli {

struct SeekTarget {
  enum class Kind : uint8_t { earliest, latest, offset, time, shift } kind = Kind::latest;
  int64_t number = 0;  // an offset, a time in ms since 1970 (negative: relative to now), or a number of records
};

struct OffsetMove {
  client::TopicPartition partition;
  int64_t before = -1;  // -1: none
  int64_t after = -1;
};

// Of the partitions in `lists`, or without any list of all that have a committed offset. No move leaves the log.
[[nodiscard]] client::task<client::client_result<std::vector<OffsetMove>>> plan_seek(client::Cluster& cluster,
                                                                                     std::string group,
                                                                                     SeekTarget target,
                                                                                     std::vector<PartitionList> lists);
// An error if the group has members.
[[nodiscard]] client::task<client::client_result<>> seek_group(client::Cluster& cluster, std::string group,
                                                               const std::vector<OffsetMove>& moves);

[[nodiscard]] boost::json::array moves_json(const std::vector<OffsetMove>& moves);

}  // namespace moldau::cli
