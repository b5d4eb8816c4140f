// The placement of replicas, the moves in progress and the replication throttles, for the doctor and for the console's
// page of brokers. Call on the shard that owns the Cluster.
#pragma once

#include <map>
#include <string>

#include "balancer/throttle.h"

namespace moldau::doctor {

struct Throttles {
  std::map<std::string, int64_t> bytes_per_second;  // the lower of the two rates, for "all brokers" or "broker 3"
  std::map<std::string, balancer::ThrottledReplicas> topics;

  friend bool operator==(const Throttles&, const Throttles&) = default;
};

struct BalanceSnapshot {
  balancer::ClusterModel model;
  Throttles throttles;  // empty if they were changing, or if the caller lacks DESCRIBE_CONFIGS
  bool is_controller_balancing = false;
};

// Omits whatever cannot be described.
[[nodiscard]] client::task<Throttles> collect_throttles(client::Cluster& cluster, const balancer::ClusterModel& model);
// Requires an active controller, and DESCRIBE on the cluster.
[[nodiscard]] client::task<client::client_result<BalanceSnapshot>> collect_balance(client::Cluster& cluster);

}  // namespace moldau::doctor
