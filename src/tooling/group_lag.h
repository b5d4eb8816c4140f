// Computes a group's lag on each partition, both in records and in time. The time lag is the age of the first
// unconsumed record. It is not read if the broker would have to download it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/groups/share_groups.h"

namespace moldau::tooling {

struct PartitionLag {
  client::TopicPartition partition;
  int64_t committed_offset = -1;     // -1 if none; for share groups, the share-partition start offset
  std::optional<int64_t> share_lag;  // share groups only: number of unprocessed records; -1: unknown
  int64_t log_start_offset = -1;
  int64_t end_offset = -1;
  int64_t age_ms = -1;           // age of the first unconsumed record; -1 if unknown, 0 if caught up
  bool is_remote = false;        // that record is only in remote storage, and `age_ms` is a lower bound
  std::string member_id;         // current owner; empty if unassigned
  std::string target_member_id;  // owner in the target assignment; differs during a rebalance
  std::optional<client::InFlightRecords> in_flight;  // share groups only, if reported by the leader
  std::optional<client::Error> error;

  // Returns the number of unconsumed records (for a share group, unprocessed records), or -1 if unknown. Records below
  // the log start offset do not count.
  [[nodiscard]] int64_t lag_records() const {
    if (share_lag) return *share_lag;
    if (committed_offset < 0 || end_offset < 0) return -1;
    return std::max<int64_t>(0, end_offset - std::max(committed_offset, log_start_offset));
  }
};

// Returns the lag of every partition that is assigned to a member or has a committed offset, sorted by partition.
[[nodiscard]] client::task<client::client_result<std::vector<PartitionLag>>> group_lag(client::Cluster& cluster,
                                                                                       client::GroupDescription group);

}  // namespace moldau::tooling
