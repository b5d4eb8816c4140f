// Throttles a balancer's moves with Kafka's replication quotas (KIP-73). Call on the shard that owns the Cluster.
//
// The rates are cluster-wide defaults, because per-broker configs cannot be removed while their broker is down. The
// follower rate exceeds the leader rate by the Owner's number. This signature tells a successor that the throttle and
// the moves in progress are a balancer's, and needs no storage that Apache Kafka lacks. It is written before the
// throttled replicas, and removed after them.
#pragma once

#include <array>
#include <map>
#include <string>

#include "balancer/describe_model.h"
#include "balancer/planner/plan.h"
#include "client/admin/configs.h"

namespace moldau::balancer {

inline constexpr const char* leader_rate_key = "leader.replication.throttled.rate";
inline constexpr const char* follower_rate_key = "follower.replication.throttled.rate";
inline constexpr const char* directory_rate_key = "replica.alter.log.dirs.io.max.bytes.per.second";
inline constexpr std::array throttled_replicas_keys{"leader.replication.throttled.replicas",
                                                    "follower.replication.throttled.replicas"};

enum class Owner : uint8_t { command = 1, controller = 2 };

// The balancer that has set the rates in these cluster-wide configs, if any.
[[nodiscard]] std::optional<Owner> throttle_owner(const client::ConfigEntries& defaults);
// The changes that remove the rates from these cluster-wide configs.
[[nodiscard]] std::vector<client::ConfigChange> rate_deletions(const client::ConfigEntries& defaults);

// Whether the active controller balances the cluster, as far as the brokers' configs show.
[[nodiscard]] task<client_result<bool>> is_controller_balancing(client::Cluster& cluster, int32_t running_broker);

// The values of throttled_replicas_keys for one topic, as PARTITION:BROKER,...: the existing replicas, any of which may
// be the source, and the replicas being added.
using ThrottledReplicas = std::array<std::string, 2>;
[[nodiscard]] std::map<std::string, ThrottledReplicas> throttled_replicas(const std::vector<Move>& moves);
// Returns those of `topics` that have throttled replicas. Requires DESCRIBE_CONFIGS.
[[nodiscard]] task<client_result<std::map<std::string, ThrottledReplicas>>> describe_throttled_replicas(
    client::Cluster& cluster, std::vector<std::string> topics);

// An operator's standing throttle is left in place and takes precedence: rates without a signature, per-broker rates,
// and `*` as the throttled replicas. Every function can be called again after an error.
class Throttle {
 public:
  Throttle(client::Cluster& cluster, Owner owner) : cluster_(cluster), owner_(owner) {}

  // Takes over what a crashed balancer has left. `defaults` must have an owner.
  [[nodiscard]] task<client_result<>> adopt(const ClusterModel& model, const client::ConfigEntries& defaults);
  // Throttles exactly these moves. Call before starting them.
  [[nodiscard]] task<client_result<>> apply(std::vector<Move> moves, int64_t bytes_per_second);
  [[nodiscard]] task<client_result<>> remove();
  [[nodiscard]] bool is_set() const { return !rate_keys_.empty() || !topics_.empty(); }

 private:
  struct Topic {
    ThrottledReplicas original;
    std::optional<ThrottledReplicas> current;  // null if unknown
  };

  [[nodiscard]] task<client_result<>> set_rates(int64_t bytes_per_second);
  [[nodiscard]] task<client_result<>> set_replicas(std::map<std::string, ThrottledReplicas> wanted);

  client::Cluster& cluster_;
  Owner owner_;
  std::set<std::string> rate_keys_;  // the configs that may have been set
  std::optional<int64_t> bytes_per_second_;
  std::map<std::string, Topic> topics_;
};

}  // namespace moldau::balancer
