// Describes all groups of a cluster and sums up their lag, with a few requests per broker and thousand groups. Call on
// the shard that owns the Cluster.
#pragma once

#include <optional>
#include <vector>

#include "client/groups/groups.h"
#include "client/record_counts.h"

namespace moldau::tooling {

// Returns the groups that the caller may describe, with their members and committed offsets, sorted by id. Requires
// Apache Kafka 3.0 or later.
[[nodiscard]] client::task<client::client_result<std::vector<client::GroupWithOffsets>>> describe_all_groups(
    client::Cluster& cluster);

struct GroupLag {
  client::RecordTotal total;  // an estimate if a member reads a partition that has records, but no committed offset
  bool has_offsets = false;
  bool is_known = false;  // false if that of one partition is unknown, as without a leader
};

// Returns the lag of each group. `topics` must be sorted by name; offsets of other topics are left out.
[[nodiscard]] client::task<client::client_result<std::vector<GroupLag>>> total_lags(
    client::Cluster& cluster, const std::vector<client::GroupWithOffsets>& groups,
    const std::vector<client::TopicMetadata>& topics);

}  // namespace moldau::tooling
