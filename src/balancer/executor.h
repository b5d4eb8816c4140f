// Executor: carries out a plan through admin requests, for `moldau cluster balance` and for the active controller.
//
// The caller polls: it describes the cluster and calls step(), until the executor is idle. Every function can be called
// again after an error. Use on the shard that owns the Cluster.
#pragma once

#include "balancer/planner/scheduler.h"
#include "balancer/throttle.h"

namespace moldau::balancer {

// The group through which commands exclude each other; see cli/cluster/balancer_lock.h.
inline constexpr const char* lock_group = "moldau-balancer";

struct Limits {
  int32_t max_moves = 10;                 // partitions that are copied at a time
  int64_t bytes_per_second = 50'000'000;  // per broker and direction
};

// Tells the brokers with several log directories where the replicas of `move` belong. Call before reassigning.
[[nodiscard]] task<client_result<>> choose_directories(client::Cluster& cluster, const ClusterModel& model,
                                                       const Move& move);

class Executor {
 public:
  Executor(client::Cluster& cluster, Owner owner) : cluster_(cluster), owner_(owner), throttle_(cluster, owner) {}

  // Takes over the moves and the throttle of a predecessor that has crashed, if there is one. Call while idle.
  [[nodiscard]] task<client_result<>> recover(const ClusterModel& model);
  // Replaces the moves that have not started.
  void set_pending(const std::vector<Move>& moves) { scheduler_.set_pending(moves); }
  // See Scheduler::preempt().
  void preempt(const ClusterModel& model, const Goals& goals, const std::vector<Move>& urgent_moves) {
    scheduler_.preempt(model, goals, urgent_moves);
  }
  // Starts, cancels and finishes moves, and removes the throttle after the last one. Sets `actions` even on an error.
  [[nodiscard]] task<client_result<>> step(const ClusterModel& model, const Goals& goals, Limits limits,
                                           Actions& actions);
  // Cancels the moves in progress where that is safe, and removes the throttle.
  [[nodiscard]] task<client_result<>> abort(const ClusterModel& model);

  [[nodiscard]] bool is_idle() const { return scheduler_.remaining_moves() == 0 && !throttle_.is_set(); }
  [[nodiscard]] const Scheduler& scheduler() const { return scheduler_; }

 private:
  [[nodiscard]] task<client_result<>> cancel(const ClusterModel& model, std::vector<PartitionId> partitions);

  [[nodiscard]] task<client_result<>> start(const ClusterModel& model, Actions& actions);

  client::Cluster& cluster_;
  Owner owner_;
  Scheduler scheduler_;
  Throttle throttle_;
};

}  // namespace moldau::balancer
