// ContinuousBalancer: plans and executes whenever the Policy calls for it, and logs what it does. The active controller
// polls it (server/node_balancer.h). Use on the shard that owns the Cluster.
#pragma once

#include "balancer/executor.h"
#include "balancer/planner/policy.h"

namespace moldau::balancer {

struct BalancerOptions {
  bool is_enabled = false;  // if not, poll() cancels the moves in progress and removes the throttle
  PolicyOptions policy;
  Limits limits;
};

class ContinuousBalancer {
 public:
  explicit ContinuousBalancer(client::Cluster& cluster) : cluster_(cluster), executor_(cluster, Owner::controller) {}

  // Returns what keeps the balancer from reaching its goals, if anything.
  [[nodiscard]] task<client_result<std::optional<Problem>>> poll(BalancerOptions options);

  [[nodiscard]] bool is_idle() const { return executor_.is_idle(); }
  [[nodiscard]] size_t remaining_moves() const { return executor_.scheduler().remaining_moves(); }

 private:
  [[nodiscard]] task<void> plan(const ClusterModel& model);
  [[nodiscard]] task<void> preempt(const ClusterModel& model);
  void discard_plan();
  void log_plan(const Plan& plan) const;
  void record(const Actions& actions);

  client::Cluster& cluster_;
  Policy policy_;
  Executor executor_;
  std::optional<Problem> unmet_goal_;  // of the last plan
  bool has_plan_ = false;
};

}  // namespace moldau::balancer
