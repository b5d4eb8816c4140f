// Plans partition reassignments that move as few replicas as possible and spread them evenly across brokers and racks.
// Pure functions.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/admin/nodes.h"
#include "client/admin/reassignments.h"

namespace moldau::cli {

struct ReplicaMove {
  client::TopicPartition partition;
  std::vector<int32_t> from;  // current replicas, preferred leader first
  std::vector<int32_t> to;
};

struct PlacementGoal {
  std::optional<std::set<std::string>> topics;  // nullopt selects all topics
  std::set<int32_t> evicted_brokers;            // brokers to move these topics' replicas off
  std::set<int32_t> target_brokers;             // brokers that may receive replicas; none may be evicted
  std::optional<size_t> replication_factor;     // nullopt keeps the current value
};

// Drops the replicas that in-progress reassignments are removing, so that planning starts from their target state.
void apply_reassignments(std::vector<client::TopicMetadata>& topics,
                         const std::vector<client::Reassignment>& reassignments);

// Returns the partitions that must change, or the reason why no plan exists. A retained replica keeps its position in
// the replica list, so the preferred leader changes only if its broker is evicted.
[[nodiscard]] result<std::vector<ReplicaMove>, std::string> plan_moves(const client::ClusterDescription& cluster,
                                                                       const std::vector<client::TopicMetadata>& topics,
                                                                       const PlacementGoal& goal);

// Whether a partition that now has these replicas has completed `move`. A balancer may have changed it again right
// away, so the order does not count, and a drain only needs its broker to be gone.
[[nodiscard]] bool has_completed(const ReplicaMove& move, const std::vector<int32_t>& replicas,
                                 std::optional<int32_t> drained_broker);

}  // namespace moldau::cli
