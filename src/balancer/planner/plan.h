// The planner: a pure, deterministic function from a cluster model to the moves that balance the cluster.
// docs/internals/balancer.md explains the algorithm.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "balancer/planner/cluster_model.h"
#include "balancer/planner/local_search.h"

namespace moldau::balancer {

using DiskIds = std::set<std::pair<int32_t, std::string>>;     // brokers and paths
using ReplicaIds = std::set<std::pair<PartitionId, int32_t>>;  // partitions and brokers

// How long a moved replica may still occupy its old disk: twice the default file.delete.delay.ms.
inline constexpr int64_t deletion_delay_ms = 120'000;

// Hysteresis: a balanced cluster is left alone until it has drifted this far, and moves would clearly help.
inline constexpr Tolerance drift_tolerance{.percent = 20, .min_efficiency = 0.1};

struct Goals {
  Tolerance tolerance;
  int32_t max_disk_percent = 90;  // a fuller disk is relieved
  DiskIds relieved_disks;         // still look full, because their moved replicas await deletion
  BrokerIds drained_brokers;      // must end without replicas; may be down
  ReplicaIds lost_replicas;       // offline, and to be replaced on other brokers
  std::set<PartitionId> pinned;   // not moved merely to even out the load
  bool only_drains = false;
  bool only_urgent = false;  // drains, lost replicas and full disks; these moves start despite a health problem

  [[nodiscard]] bool must_replace(const PartitionId& partition, int32_t broker) const {
    return contains(drained_brokers, broker) || (!lost_replicas.empty() && lost_replicas.contains({partition, broker}));
  }
  // No move fills a disk beyond this, and a relieved disk ends below it. The gap prevents oscillation.
  [[nodiscard]] int32_t target_disk_percent() const { return max_disk_percent - std::min(5, 100 - max_disk_percent); }
};

// Changes one partition, and then elects its preferred leader. Never changes the replication factor.
struct Move {
  struct Directory {
    int32_t broker = -1;
    std::string path;
  };

  PartitionId partition;
  BrokerIds from;
  BrokerIds to;                        // the preferred leader first
  std::vector<Directory> directories;  // the destinations of new replicas, and of those that only change directories
  int64_t bytes = 0;                   // to copy
  bool is_urgent = false;              // leaves a drained broker or a full disk, or replaces a lost replica

  [[nodiscard]] bool copies_data() const { return !directories.empty(); }
};

struct Problem {
  std::string message;
  std::string advice;
};

struct Plan {
  std::vector<Move> moves;           // urgent ones first; they fit on the disks in any order
  std::vector<BrokerLoad> loads;     // after the moves, in the order of ClusterModel::brokers
  std::optional<Problem> undrained;  // why replicas remain on a drained broker; the load is not evened out then
  std::vector<Problem> warnings;     // lost replicas and full disks that remain, and replicas that come to share a rack
  DiskIds relieved_disks;
  bool is_even = false;  // every eligible broker ends within the tolerance

  [[nodiscard]] int64_t bytes() const;
};

// Drains brokers, replaces lost replicas, relieves full disks, separates replicas that share a rack, spreads each
// topic, and evens out replicas, bytes, traffic and leaders, in this order of priority. Brokers that are cordoned or
// not running receive nothing, and do not count toward the mean. Partitions that are leaderless or being reassigned
// stay where they are. Those with an offline replica move only urgently.
[[nodiscard]] Plan plan_balance(const ClusterModel& model, const Goals& goals);

// Whether the partition's move in progress takes a replica off a drained broker or a full disk, or replaces a lost one.
[[nodiscard]] bool is_moving_urgently(const ClusterModel& model, const Goals& goals, const Partition& partition);

// Returns the reason why no move should start now: a broker or replica is unavailable. Ignores replicas that are being
// added, those that `goals` would move away, and those that waiting cannot help: they are offline or have no leader.
[[nodiscard]] std::optional<Problem> find_health_problem(const ClusterModel& model, const Goals& goals);

}  // namespace moldau::balancer
