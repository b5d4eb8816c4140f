// Policy: decides when the continuous balancer plans, and with which goals. It remembers how long brokers and replicas
// have been down and what has moved, so that a fluctuating load cannot make replicas oscillate. Pure; the caller
// provides the time. A new active controller starts with a new Policy.
#pragma once

#include <map>

#include "balancer/planner/plan.h"
#include "balancer/planner/traffic_meter.h"

namespace moldau::balancer {

struct PolicyOptions {
  int32_t max_disk_percent = 90;
  int64_t broker_timeout_ms = 1'800'000;  // after this long down or offline, a replica is replaced; -1 means never
  int64_t cooldown_ms = 3'600'000;        // how long a partition stays where a move has put it
};

// How long a health problem holds up urgent moves. A restart fits; a hung broker or a stuck replica may never recover.
inline constexpr int64_t max_repair_pause_ms = 300'000;

class Policy {
 public:
  // Updates the goals, and sets the traffic in `model`. Returns true if earlier plans are obsolete, because a broker
  // was added, cordoned or lost, a replica was lost or has returned, or a disk has become full.
  bool observe(ClusterModel& model, const PolicyOptions& options, int64_t now_ms);
  [[nodiscard]] const Goals& goals() const { return goals_; }
  // Plans for the model that was last observed.
  [[nodiscard]] Plan plan(const ClusterModel& model);
  // Plans only urgent moves, for Scheduler::preempt(): as if the other moves in progress had been canceled.
  [[nodiscard]] Plan plan_urgent(ClusterModel model);
  // Call when a partition's move has completed or was rejected.
  void record_move(const PartitionId& partition, int64_t now_ms);

 private:
  [[nodiscard]] ReplicaIds find_lost_replicas(const ClusterModel& model, int64_t timeout_ms, int64_t now_ms);
  void expect(const ClusterModel& model, const Plan& plan);

  TrafficMeter traffic_{3'600'000};
  Goals goals_;
  std::map<int32_t, int64_t> down_since_ms_;
  std::map<ReplicaIds::key_type, int64_t> offline_since_ms_;
  std::optional<int64_t> unhealthy_since_ms_;
  std::map<PartitionId, int64_t> moved_ms_;
  BrokerIds eligible_brokers_;  // includes those that are down only briefly
  DiskIds full_disks_;
  std::map<PartitionId, DiskIds> relieving_;  // the full disks that a planned or running move takes a replica off
  std::map<DiskIds::key_type, int64_t> relieved_ms_;
  size_t unfinished_moves_ = 0;  // of the last plan
  bool needs_full_plan_ = true;
};

}  // namespace moldau::balancer
