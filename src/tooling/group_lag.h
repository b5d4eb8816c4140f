// Computes a group's lag on each partition, both in records and in time. The time lag is how long ago the
// first unconsumed record arrived.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/groups/share_groups.h"
#include "client/record_counts.h"

namespace moldau::tooling {

struct PartitionLag {
  client::TopicPartition partition;
  int64_t committed_offset = -1;  // -1 if none; for share groups, the share-partition start offset
  // From the committed offset on. If there is none, only the offsets of the log are known.
  client::RecordCount unread;
  std::optional<client::RecordTotal> lag;            // for a share group, the unprocessed records; null if unknown
  std::string member_id;                             // current owner; empty if unassigned
  std::string target_member_id;                      // owner in the target assignment; differs during a rebalance
  std::optional<client::InFlightRecords> in_flight;  // share groups only, if reported by the leader
  std::optional<client::Error> error;

  // -1 if unknown, and 0 if the group is caught up. A lower bound if the record is only in remote storage.
  [[nodiscard]] int64_t age_ms() const { return !lag ? -1 : lag->records == 0 ? 0 : unread.first_age_ms; }
};

// Returns the lag of every partition that is assigned to a member or has a committed offset, sorted by partition.
[[nodiscard]] client::task<client::client_result<std::vector<PartitionLag>>> group_lag(client::Cluster& cluster,
                                                                                       client::GroupDescription group);

}  // namespace moldau::tooling
