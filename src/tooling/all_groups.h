// Describes all groups of a cluster and sums up their lag, with a few requests per broker and thousand groups. Call on
// the shard that owns the Cluster.
#pragma once

#include <optional>
#include <vector>

#include "client/groups/groups.h"

namespace moldau::tooling {

// Returns the groups that the caller may describe, with their members and committed offsets, sorted by id. Requires
// Apache Kafka 3.0 or later.
[[nodiscard]] client::task<client::client_result<std::vector<client::GroupWithOffsets>>> describe_all_groups(
    client::Cluster& cluster);

// Returns the lag of each group in records, summed over the partitions with a committed offset. It is nullopt if the
// group has no such partition, or if the lag of one is unknown, as for a partition without a leader.
[[nodiscard]] client::task<client::client_result<std::vector<std::optional<int64_t>>>> total_lags(
    client::Cluster& cluster, const std::vector<client::GroupWithOffsets>& groups);

}  // namespace moldau::tooling
