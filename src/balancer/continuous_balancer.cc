#include "balancer/continuous_balancer.h"

#include <fmt/ranges.h>

#include "base/events.h"
#include "base/human_readable.h"
#include "base/log.h"

namespace moldau::balancer {

task<client_result<std::optional<Problem>>> ContinuousBalancer::poll(BalancerOptions options) {
  MOLDAU_CO_TRY(ClusterModel model, co_await describe_model(cluster_));
  if (executor_.is_idle()) MOLDAU_CO_CHECK(co_await executor_.recover(model));
  if (!options.is_enabled) {
    MOLDAU_CO_CHECK(co_await executor_.abort(model));
    co_return std::nullopt;
  }
  const int64_t now_ms = runtime::Shard::current().now_ms();
  bool is_plan_obsolete = false;
  co_await cluster_.environment().run_off_shard(
      [&] { is_plan_obsolete = policy_.observe(model, options.policy, now_ms); });
  if (is_plan_obsolete) discard_plan();
  const bool only_repairs = policy_.goals().only_urgent;
  if (executor_.is_idle() && std::ranges::none_of(model.partitions, &Partition::is_copying)) {
    if (only_repairs)
      co_await preempt(model);
    else if (!find_health_problem(model, policy_.goals()))
      co_await plan(model);
  }
  Actions actions;
  const auto stepped = co_await executor_.step(model, policy_.goals(), options.limits, actions);
  record(actions);
  if (!stepped) co_return fail(client::Error(stepped.error()));
  if (actions.pause && !only_repairs) {
    discard_plan();  // the plan may be hours old when the pause ends
    co_return actions.pause;
  }
  if (!has_plan_ && !executor_.is_idle()) co_await preempt(model);
  if (actions.pause) co_return actions.pause;
  co_return actions.stall ? actions.stall : unmet_goal_;
}

task<void> ContinuousBalancer::plan(const ClusterModel& model) {
  Plan next;
  co_await cluster_.environment().run_off_shard([&] { next = policy_.plan(model); });
  unmet_goal_ = next.undrained;
  if (!unmet_goal_ && !next.warnings.empty()) unmet_goal_ = next.warnings.front();
  log_plan(next);
  executor_.set_pending(next.moves);
  has_plan_ = true;
}

// The next full plan waits for the moves in progress, which may never finish. A lost broker or a full disk cannot wait.
task<void> ContinuousBalancer::preempt(const ClusterModel& model) {
  Plan next;
  co_await cluster_.environment().run_off_shard([&] { next = policy_.plan_urgent(model); });
  log_plan(next);
  executor_.preempt(model, policy_.goals(), next.moves);
  has_plan_ = true;
}

void ContinuousBalancer::discard_plan() {
  executor_.set_pending({});
  has_plan_ = false;
}

void ContinuousBalancer::log_plan(const Plan& plan) const {
  if (plan.moves.empty()) return;
  const BrokerIds& lost = policy_.goals().drained_brokers;
  const size_t lost_replicas = policy_.goals().lost_replicas.size();
  log_info("balancer: planned {}, copying {}{}{}", pluralize(plan.moves.size(), "move"),
           format_size(static_cast<uint64_t>(plan.bytes())),
           lost.empty() ? "" : fmt::format("; brokers {} have been down for moldau.balancer.broker.timeout.ms", lost),
           lost_replicas == 0 ? ""
                              : fmt::format("; {} offline for moldau.balancer.broker.timeout.ms",
                                            pluralize(lost_replicas, "replica")));
}

void ContinuousBalancer::record(const Actions& actions) {
  const int64_t now_ms = runtime::Shard::current().now_ms();
  for (const Move& move : actions.starts) {
    std::string copies;
    for (const Move::Directory& directory : move.directories)
      copies += fmt::format("; copying it to {} on broker {}", directory.path, directory.broker);
    log_info("balancer: moving {} from {} to {}{}", move.partition.name(), move.from, move.to, copies);
    events::emit(events::BalancerStartsMove{});
  }
  for (const PartitionId& partition : actions.cancellations)
    log_warning(
        "balancer: canceling the reassignment of {}, because its destination is down or full, a replica cannot catch "
        "up under the throttle, or other moves are urgent",
        partition.name());
  for (const PartitionId& partition : actions.completed) policy_.record_move(partition, now_ms);
  for (const auto& [partition, problem] : actions.abandoned) {
    log_warning("balancer: skipping a move: {}", problem.message);
    policy_.record_move(partition, now_ms);
    unmet_goal_ = problem;
  }
}

}  // namespace moldau::balancer
