#include "balancer/planner/policy.h"

#include <utility>

#include "balancer/planner/scheduler.h"

namespace moldau::balancer {

static DiskIds::key_type disk_of(const ClusterModel& model, const ReplicaLog& log) {
  return {log.broker, model.find(log.broker)->disks[log.disk].path};
}

ReplicaIds Policy::find_lost_replicas(const ClusterModel& model, int64_t timeout_ms, int64_t now_ms) {
  const auto previous = std::exchange(offline_since_ms_, {});
  ReplicaIds lost;
  for (const Partition& partition : model.partitions)
    for (const int32_t broker : partition.offline) {
      const ReplicaIds::key_type replica{partition.id, broker};
      const auto known = previous.find(replica);
      const int64_t since_ms = offline_since_ms_[replica] = known == previous.end() ? now_ms : known->second;
      if (timeout_ms >= 0 && now_ms - since_ms >= timeout_ms) lost.insert(replica);
    }
  return lost;
}

// A replica that has merely been replaced does not count.
static bool has_lost_or_regained(const ClusterModel& model, const ReplicaIds& before, const ReplicaIds& after) {
  return !std::ranges::includes(before, after) || std::ranges::any_of(before, [&](const auto& replica) {
    const Partition* partition = model.find(replica.first);
    return partition != nullptr && contains(partition->replicas, replica.second) && !after.contains(replica);
  });
}

bool Policy::observe(ClusterModel& model, const PolicyOptions& options, int64_t now_ms) {
  traffic_.measure(model, now_ms);
  Goals goals{.tolerance = {.min_efficiency = drift_tolerance.min_efficiency},
              .max_disk_percent = options.max_disk_percent,
              .lost_replicas = find_lost_replicas(model, options.broker_timeout_ms, now_ms)};
  std::erase_if(relieved_ms_, [&](const auto& entry) { return now_ms - entry.second >= deletion_delay_ms; });
  for (const auto& [disk, time_ms] : relieved_ms_) goals.relieved_disks.insert(disk);
  BrokerIds eligible;
  DiskIds full_disks;
  std::erase_if(down_since_ms_, [&](const auto& entry) {
    const Broker* broker = model.find(entry.first);
    return broker == nullptr || broker->state != Broker::State::down;
  });
  for (const Broker& broker : model.brokers) {
    if (broker.state == Broker::State::down) down_since_ms_.try_emplace(broker.id, now_ms);
    if (broker.state == Broker::State::down && options.broker_timeout_ms >= 0 &&
        now_ms - down_since_ms_[broker.id] >= options.broker_timeout_ms)
      goals.drained_brokers.push_back(broker.id);
    else if (broker.state == Broker::State::running ? broker.accepts_replicas()
                                                    : contains(eligible_brokers_, broker.id))
      eligible.push_back(broker.id);
    for (const Disk& disk : broker.disks)
      if (!relieved_ms_.contains({broker.id, disk.path}) && disk.headroom_bytes(options.max_disk_percent) < 0)
        full_disks.emplace(broker.id, disk.path);
  }
  for (const Partition& partition : model.partitions)  // the moves may be a predecessor's
    for (const ReplicaLog& log : partition.logs)
      if (partition.is_leaving(log) && full_disks.contains(disk_of(model, log)))
        relieving_[partition.id].insert(disk_of(model, log));
  const bool have_brokers_changed = eligible != eligible_brokers_ || goals.drained_brokers != goals_.drained_brokers;
  const bool has_disk_filled = !std::ranges::includes(full_disks_, full_disks);
  const bool have_replicas_changed = has_lost_or_regained(model, goals_.lost_replicas, goals.lost_replicas);
  if (!find_health_problem(model, goals))
    unhealthy_since_ms_.reset();
  else if (!unhealthy_since_ms_)
    unhealthy_since_ms_ = now_ms;
  goals.only_urgent = now_ms - unhealthy_since_ms_.value_or(now_ms) >= max_repair_pause_ms;
  if (have_brokers_changed) needs_full_plan_ = true;
  std::erase_if(moved_ms_, [&](const auto& entry) {
    return have_brokers_changed || now_ms - entry.second >= options.cooldown_ms;
  });
  for (const auto& [partition, time_ms] : moved_ms_) goals.pinned.insert(partition);
  goals_ = std::move(goals);
  eligible_brokers_ = std::move(eligible);
  full_disks_ = std::move(full_disks);
  return have_brokers_changed || have_replicas_changed || has_disk_filled;
}

Plan Policy::plan(const ClusterModel& model) {
  const auto plan_with = [&](Tolerance tolerance) {
    Goals goals = goals_;
    goals.tolerance = tolerance;
    Plan plan = plan_balance(model, goals);
    // Returning leadership to the preferred replica is the job of auto.leader.rebalance.enable.
    std::erase_if(plan.moves, [](const Move& move) { return move.from == move.to && !move.copies_data(); });
    return plan;
  };
  Tolerance tolerance = goals_.tolerance;
  if (unfinished_moves_ == 0 && !needs_full_plan_) {
    if (Plan plan = plan_with(drift_tolerance); plan.moves.empty()) return plan;
    // Racks or a huge partition can keep brokers beyond the drift tolerance forever. Every fluctuation then yields
    // moves, so require as much progress as the correction of a drift makes.
    tolerance.min_gain = (drift_tolerance.percent - tolerance.percent) / 100.0;
  }
  Plan plan = plan_with(tolerance);
  needs_full_plan_ = false;
  unfinished_moves_ = 0;
  relieving_.clear();
  expect(model, plan);
  return plan;
}

Plan Policy::plan_urgent(ClusterModel model) {
  for (Partition& partition : model.partitions) {
    if (!can_cancel(partition) || is_moving_urgently(model, goals_, partition)) continue;
    partition.replicas = without(partition.replicas, partition.adding);
    std::erase_if(partition.logs, [&](const ReplicaLog& log) { return contains(partition.adding, log.broker); });
    partition.adding = partition.removing = {};
  }
  Goals goals = goals_;
  goals.only_urgent = true;
  Plan plan = plan_balance(model, goals);
  std::erase_if(plan.moves, [](const Move& move) { return !move.copies_data(); });
  expect(model, plan);
  return plan;
}

void Policy::expect(const ClusterModel& model, const Plan& plan) {
  unfinished_moves_ += plan.moves.size();
  if (plan.relieved_disks.empty()) return;
  for (const Move& move : plan.moves)
    for (const ReplicaLog& log : model.find(move.partition)->logs) {
      const bool leaves = !contains(move.to, log.broker) ||
                          std::ranges::count(move.directories, log.broker, &Move::Directory::broker) > 0;
      if (leaves && plan.relieved_disks.contains(disk_of(model, log)))
        relieving_[move.partition].insert(disk_of(model, log));
    }
}

void Policy::record_move(const PartitionId& partition, int64_t now_ms) {
  moved_ms_[partition] = now_ms;
  if (unfinished_moves_ > 0) --unfinished_moves_;
  for (const auto& disk : relieving_[partition]) relieved_ms_[disk] = now_ms;
  relieving_.erase(partition);
}

}  // namespace moldau::balancer
