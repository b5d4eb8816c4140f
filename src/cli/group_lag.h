// Computes the lag of a group for each partition: in records, and in time, which is the age of the first
// unread record.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/share_groups.h"

namespace moldau::cli {

struct PartitionLag {
  client::TopicPartition partition;
  int64_t committed = -1;       // offset; -1: none; in a share group: the first record that is not done
  std::optional<int64_t> left;  // only in share groups: number of records that are not done; -1: unknown
  int64_t start = -1;
  int64_t end = -1;
  int64_t age_ms = -1;                        // of the first unread record; -1: unknown; 0: everything is read
  std::string member_id;                      // the member that reads the partition; empty: none
  std::string target_member_id;               // the member that is to read it; another one while partitions move
  std::optional<client::InFlight> in_flight;  // only in share groups, if the leader knows
  std::optional<client::Error> error;

  // Number of unread records, in a share group of those that are not done; -1: unknown. Deleted records, before the log
  // start offset, do not count.
  [[nodiscard]] int64_t records() const {
    if (left) return *left;
    if (committed < 0 || end < 0) return -1;
    return std::max<int64_t>(0, end - std::max(committed, start));
  }
};

// Returns the lag of every partition that is assigned to a member or has a committed offset, sorted by partition.
[[nodiscard]] client::task<client::client_result<std::vector<PartitionLag>>> group_lag(client::Cluster& cluster,
                                                                                       client::GroupDescription group);

}  // namespace moldau::cli
