#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json/object.hpp>
#include <memory>

#include "balancer/executor.h"
#include "balancer/planner/traffic_meter.h"
#include "cli/cluster/balance_output.h"
#include "cli/cluster/balancer_lock.h"
#include "cli/cluster/leader_move_warning.h"
#include "cli/cluster/replica_moves.h"
#include "cli/commands.h"
#include "cli/progress.h"
#include "cli/units.h"
#include "doctor/balance_snapshot.h"

namespace moldau::cli {

namespace {

using balancer::ClusterModel;
using client::client_result;

struct BalanceOptions {
  std::string drain;
  std::string throttle = "50MB";
  std::string sample = "5s";
  int64_t sample_ms = 0;
  balancer::Goals goals;
  balancer::Limits limits;
  MoveOptions move_options;
};

client::Error balance_error(balancer::Problem problem) {
  return {
      .kind = client::Error::Kind::server, .message = std::move(problem.message), .advice = std::move(problem.advice)};
}

class BalanceCommand {
 public:
  BalanceCommand(const Context& context, const BalanceOptions& options, client::Cluster& cluster, StopRequest& stop)
      : context_(context),
        options_(options),
        cluster_(cluster),
        stop_(stop),
        lock_(context, cluster, BalancerLock::Purpose::balance),
        executor_(cluster, balancer::Owner::command) {}

  task<ExitCode> run() {
    const auto outcome = co_await balance();
    const ExitCode exit_code = outcome ? ExitCode::ok : fail_with(context_, outcome.error());
    // A process that has taken over the lock has also taken over the moves.
    if (!executor_.is_idle() && !lock_.is_locked_out()) co_await clean_up();
    co_await lock_.release();
    co_return !outcome && stop_.is_requested ? ExitCode::interrupted : exit_code;
  }

 private:
  static int64_t now_ms() { return runtime::Shard::current().now_ms(); }

  task<client_result<>> balance() {
    MOLDAU_CO_TRY(model_, co_await balancer::describe_model(cluster_));
    for (const int32_t broker : options_.goals.drained_brokers)
      if (model_.find(broker) == nullptr)
        co_return fail(
            balance_error({fmt::format("broker {} does not exist", broker), "moldau cluster brokers lists them"}));
    if (!options_.move_options.is_dry_run) {
      MOLDAU_CO_CHECK(co_await check_controller());
      MOLDAU_CO_CHECK(co_await lock_.acquire(stop_));
      MOLDAU_CO_CHECK(co_await resume());
    }
    MOLDAU_CO_CHECK(co_await measure_traffic());
    for (bool is_first = true; is_first || has_undrained_replicas(); is_first = false) {  // new topics may appear
      MOLDAU_CO_TRY(const balancer::Plan plan, make_plan());
      print_balance_plan(context_, model_, plan, options_.move_options.is_dry_run);
      co_await warn_about_rejected_writes(plan);
      if (is_first && !plan.moves.empty()) co_await warn_about_leader_moves(context_, cluster_);
      if (options_.move_options.is_dry_run) co_return client_result<>{};
      if (plan.moves.empty()) break;
      if (is_first) co_await warn_about_standing_rates();
      if (is_first && !confirm(context_, options_.move_options.assume_yes,
                               fmt::format("Start, at up to {} per second and broker?", options_.throttle)))
        co_return fail(balance_error({"nothing was moved", ""}));
      executor_.set_pending(plan.moves);
      MOLDAU_CO_CHECK(co_await execute());
      MOLDAU_CO_CHECK(co_await await_deletions(plan.relieved_disks));
    }
    if (context_.is_json)
      print_json(boost::json::object{{"partitions", completed_moves_}, {"finished", true}});
    else if (completed_moves_ > 0)
      print(fmt::format("Completed {}, and removed the throttle.\n", pluralize(completed_moves_, "move")));
    co_return client_result<>{};
  }

  // Describing configs takes a broker milliseconds, so this does not ask on every poll.
  task<client_result<>> check_controller() {
    constexpr int64_t interval_ms = 5000;
    if (now_ms() < next_controller_check_ms_) co_return client_result<>{};
    next_controller_check_ms_ = now_ms() + interval_ms;
    const auto broker = std::ranges::find(model_.brokers, balancer::Broker::State::running, &balancer::Broker::state);
    if (broker == model_.brokers.end()) co_return client_result<>{};
    MOLDAU_CO_TRY(const bool is_balancing, co_await balancer::is_controller_balancing(cluster_, broker->id));
    if (!is_balancing) co_return client_result<>{};
    co_return fail(balance_error({"the controller is already balancing this cluster",
                                  "Use moldau cluster drain to empty a broker, or first run: moldau cluster config "
                                  "--set moldau.balancer.enable=false"}));
  }

  task<client_result<>> sleep(int64_t duration_ms) {
    const int64_t end_ms = now_ms() + duration_ms;
    while (!stop_.is_requested) {
      if (now_ms() >= end_ms) co_return client_result<>{};
      co_await stop_.changed.wait_until(std::min(end_ms, now_ms() + 1000) * 1000);
      if (now_ms() < end_ms) MOLDAU_CO_CHECK(co_await lock_.renew());
    }
    co_return fail(balance_error({"interrupted", "Run the same command again to resume"}));
  }

  task<client_result<>> resume() {
    MOLDAU_CO_TRY(model_, co_await balancer::describe_model(cluster_));
    MOLDAU_CO_CHECK(co_await executor_.recover(model_));
    if (executor_.is_idle()) co_return client_result<>{};
    if (!context_.is_json)
      print(
          fmt::format("Resuming {} of an earlier run.\n", pluralize(executor_.scheduler().remaining_moves(), "move")));
    MOLDAU_CO_CHECK(co_await execute());
    balancer::DiskIds disks;  // the earlier run may have relieved any of them
    for (const balancer::Broker& broker : model_.brokers)
      for (const balancer::Disk& disk : broker.disks) disks.emplace(broker.id, disk.path);
    co_return co_await await_deletions(std::move(disks));
  }

  task<void> warn_about_standing_rates() {
    const doctor::Throttles throttles = co_await doctor::collect_throttles(cluster_, model_);
    for (const auto& [scope, rate] : throttles.bytes_per_second)
      if (rate != options_.limits.bytes_per_second)
        warn(context_, fmt::format("the throttle of {}/s that is set on {} overrides --throttle. To remove it: moldau "
                                   "cluster reassign --unthrottle",
                                   format_size(static_cast<uint64_t>(rate)), scope));
  }

  // Apache Kafka caps min.insync.replicas at a replica count that includes the destination of a move.
  task<void> warn_about_rejected_writes(const balancer::Plan& plan) {
    const std::vector<std::string> min_isr{"min.insync.replicas"};
    const std::vector<std::string> moldau_only{"moldau.balancer.enable"};
    auto topics = co_await client::describe_topic_configs(cluster_, model_.topic_names(), min_isr);
    if (!topics) co_return;
    std::map<int32_t, std::set<std::string>> topics_by_leader;
    for (const balancer::Move& move : plan.moves)
      if (!balancer::without(move.to, move.from).empty() &&
          client::config_as_number((*topics)[move.partition.topic], min_isr.front()) > std::ssize(move.from))
        topics_by_leader[model_.find(move.partition)->leader].insert(move.partition.topic);
    std::set<std::string> affected;
    for (auto& [leader, names] : topics_by_leader) {
      const auto configs = co_await client::describe_broker_configs(cluster_, leader, moldau_only);
      if (configs && configs->empty()) affected.merge(names);
    }
    if (!affected.empty())
      warn(context_, fmt::format("Apache Kafka rejects writes with acks=all while a partition of these topics moves, "
                                 "unless you lower their min.insync.replicas to their replication factor: {}",
                                 fmt::join(affected, ", ")));
  }

  task<client_result<>> measure_traffic() {
    if (options_.sample_ms == 0) co_return client_result<>{};
    Progress progress(!context_.is_json);
    progress.show(fmt::format("Measuring traffic for {}...", format_duration(options_.sample_ms)));
    balancer::TrafficMeter meter(0);
    meter.measure(model_, now_ms());
    // Retention hides the growth of a log for one interval, so use many.
    const int64_t interval_ms =
        std::max(options_.sample_ms / 100, balancer::poll_interval_ms(model_.partitions.size()));
    for (const int64_t end_ms = now_ms() + options_.sample_ms; now_ms() < end_ms;) {
      MOLDAU_CO_CHECK(co_await sleep(std::min(interval_ms, end_ms - now_ms())));
      MOLDAU_CO_CHECK(co_await lock_.renew());
      MOLDAU_CO_TRY(model_, co_await balancer::describe_model(cluster_));
      meter.measure(model_, now_ms());
    }
    co_return client_result<>{};
  }

  [[nodiscard]] client_result<balancer::Plan> make_plan() const {
    if (const auto pause = balancer::Scheduler().advance(model_, options_.goals, 0, 0).pause) {
      if (!options_.move_options.is_dry_run)
        return fail(balance_error({"cannot balance while " + pause->message, pause->advice}));
      const bool is_moving = std::ranges::any_of(model_.partitions, &balancer::Partition::is_moving);
      warn(context_,
           fmt::format("this plan cannot start while {}{}", pause->message,
                       is_moving ? ". A real run first resumes the moves of a killed one, and then plans" : ""));
    }
    balancer::Plan plan = plan_balance(model_, options_.goals);
    if (plan.undrained) return fail(balance_error(*plan.undrained));
    return plan;
  }

  [[nodiscard]] bool has_undrained_replicas() const {
    return std::ranges::any_of(model_.partitions, [&](const balancer::Partition& partition) {
      return balancer::without(partition.replicas, options_.goals.drained_brokers) != partition.replicas;
    });
  }

  task<client_result<>> step(balancer::Actions& actions) {
    MOLDAU_CO_TRY(model_, co_await balancer::describe_model(cluster_));
    MOLDAU_CO_CHECK(co_await lock_.renew());
    MOLDAU_CO_CHECK(co_await check_controller());
    co_return co_await executor_.step(model_, options_.goals, options_.limits, actions);
  }

  // Fails if the cluster is unhealthy or unreachable for longer than --timeout.
  task<client_result<>> execute() {
    std::fflush(stdout);
    const auto remaining = [&] {
      return BalanceWork{executor_.scheduler().remaining_moves(), executor_.scheduler().remaining_bytes(model_)};
    };
    const BalanceWork total = remaining();
    Progress progress(!context_.is_json);
    std::vector<balancer::Problem> failures;
    std::string last_warning;
    for (int64_t healthy_ms = now_ms(); !executor_.is_idle();) {
      MOLDAU_CO_CHECK(co_await sleep(balancer::poll_interval_ms(model_.partitions.size())));
      balancer::Actions actions;
      const auto stepped = co_await step(actions);
      completed_moves_ += actions.completed.size();
      for (const auto& [partition, problem] : actions.abandoned) failures.push_back(problem);
      if (stepped && !actions.pause) healthy_ms = now_ms();
      const bool has_timed_out = now_ms() - healthy_ms > cluster_.options().retry_timeout_ms;
      if (!stepped && (has_timed_out || !client::should_retry(stepped.error()))) co_return stepped;
      if (has_timed_out)
        co_return fail(balance_error({"stopped because " + actions.pause->message,
                                      actions.pause->advice + ". Then run this command again to resume"}));
      const bool is_paused = actions.pause && now_ms() - healthy_ms > 2000;  // not just stale metadata
      const std::string warning = is_paused       ? "paused: " + actions.pause->message
                                  : actions.stall ? actions.stall->message + ". " + actions.stall->advice
                                                  : "";
      if (std::exchange(last_warning, warning) != warning && !warning.empty()) {
        progress.clear();
        warn(context_, warning);
      }
      if (progress.is_due()) progress.show(balance_progress_bar(remaining(), total));
    }
    if (failures.empty()) co_return client_result<>{};
    co_return fail(balance_error(
        {fmt::format("{} of {} failed: {}", failures.size(), pluralize(total.moves, "move"), failures.front().message),
         failures.front().advice}));
  }

  // Until the moved replicas are deleted, the next run would find these disks as full as before, and move more.
  task<client_result<>> await_deletions(balancer::DiskIds disks) {
    const auto has_full_disk = [&](const balancer::Broker& broker) {
      return std::ranges::any_of(broker.disks, [&](const balancer::Disk& disk) {
        return disks.contains({broker.id, disk.path}) && disk.headroom_bytes(options_.goals.max_disk_percent) < 0;
      });
    };
    Progress progress(!context_.is_json);
    const int64_t deadline_ms = now_ms() + balancer::deletion_delay_ms;
    while (std::ranges::any_of(model_.brokers, has_full_disk) && now_ms() < deadline_ms) {
      progress.show("Waiting until the moved replicas have been deleted from the full disks...");
      MOLDAU_CO_CHECK(co_await sleep(2000));
      MOLDAU_CO_TRY(model_, co_await balancer::describe_model(cluster_));
    }
    co_return client_result<>{};
  }

  task<client_result<>> abort_moves() {
    MOLDAU_CO_TRY(model_, co_await balancer::describe_model(cluster_));
    co_return co_await executor_.abort(model_);
  }

  task<void> clean_up() {
    const int64_t deadline_us = cluster_.retry_deadline_us();
    while (true) {
      const auto aborted = co_await abort_moves();
      if (aborted) break;
      if (client::should_retry(aborted.error()) && co_await cluster_.back_off(deadline_us)) continue;
      co_return print_error(context_, "the replication throttle may still be in place: " + aborted.error().message,
                            "Run this command again, or: moldau cluster reassign --unthrottle");
    }
    if (!context_.is_json)
      print(fmt::format("Completed {}, canceled the rest, and removed the throttle.\n",
                        pluralize(completed_moves_, "move")));
  }

  const Context& context_;
  const BalanceOptions& options_;
  client::Cluster& cluster_;
  StopRequest& stop_;
  BalancerLock lock_;
  balancer::Executor executor_;
  ClusterModel model_;
  size_t completed_moves_ = 0;
  int64_t next_controller_check_ms_ = 0;
};

task<ExitCode> run_balance(const Context& context, const BalanceOptions& options, client::Cluster& cluster,
                           StopRequest& stop) {
  BalanceCommand command(context, options, cluster, stop);
  co_return co_await command.run();
}

bool parse_balance_options(const Context& context, BalanceOptions& options) {
  constexpr int64_t max_sample_ms = 3'600'000;
  if (!parse_throttle(context, options.throttle, options.move_options)) return false;
  options.limits.bytes_per_second = options.move_options.bytes_per_second.value_or(options.limits.bytes_per_second);
  options.sample_ms = parse_duration_ms(options.sample).value_or(-1);
  if (options.sample_ms < 0 || options.sample_ms > max_sample_ms) {
    print_error(context, fmt::format("invalid sampling time '{}'", options.sample),
                "Specify up to an hour, such as 30s, or 0 to ignore traffic");
    return false;
  }
  const auto drained = parse_brokers(options.drain);
  if (!drained) {
    print_error(context, fmt::format("invalid broker list '{}'", options.drain),
                "Use comma-separated broker ids: --drain 4,5,6");
    return false;
  }
  options.goals.drained_brokers.assign(drained->begin(), drained->end());
  return true;
}

}  // namespace

void add_cluster_balance(Command cluster, Context& context) {
  auto options = std::make_shared<BalanceOptions>();
  Command command =
      cluster.add_command("balance", "Even out replicas, leaders, disk usage and traffic; shows the plan first");
  command.add_option("--drain BROKERS", options->drain, "Also move all replicas off these brokers, such as 4,5,6");
  command.add_option("--throttle SIZE", options->throttle, "Replication throttle per broker in bytes per second")
      .show_default();
  command.add_option("--max-moves", options->limits.max_moves, "Partitions to copy at a time")
      .between(1, 500)
      .show_default();
  command
      .add_option("--tolerance PERCENT", options->goals.tolerance.percent,
                  "Accepted deviation from the mean, in percent")
      .between(1, 100)
      .show_default();
  command
      .add_option("--max-disk-percent PERCENT", options->goals.max_disk_percent,
                  "Relieve fuller disks, and keep the others below this usage")
      .between(10, 100)
      .show_default();
  command.add_option("--sample DURATION", options->sample, "How long to measure traffic; 0 ignores traffic")
      .show_default();
  command.add_flag("--dry-run", options->move_options.is_dry_run, "Only show the plan");
  command.add_flag("-y,--yes", options->move_options.assume_yes, "Do not ask for confirmation");
  command.set_handler([options, &context] {
    if (!parse_balance_options(context, *options)) return ExitCode::usage;
    return run_until_stopped(context, [&](client::Cluster& cluster_client, StopRequest& stop) {
      return run_balance(context, *options, cluster_client, stop);
    });
  });
}

}  // namespace moldau::cli
