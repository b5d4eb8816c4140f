#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <memory>

#include "balancer/executor.h"
#include "base/human_readable.h"
#include "cli/cluster/balancer_lock.h"
#include "cli/cluster/leader_move_warning.h"
#include "cli/cluster/replica_moves.h"
#include "cli/cluster/replication_throttle.h"
#include "cli/commands.h"

namespace moldau::cli {

namespace {

constexpr int64_t drain_poll_interval_us = 500'000;

using SeenMoves = std::map<client::TopicPartition, client::Reassignment>;

struct DrainOptions {
  int32_t broker = -1;
  std::string throttle;
  bool should_unregister = false;
  MoveOptions move_options;
};

bool hosts_replicas(const Placement& placement, int32_t broker) {
  for (const auto& topic : placement.topics)
    for (const auto& partition : topic.partitions)
      if (std::ranges::find(partition.replicas, broker) != partition.replicas.end()) return true;
  return std::ranges::any_of(placement.reassignments, [&](const client::Reassignment& entry) {
    return std::ranges::find(entry.removing_replicas, broker) != entry.removing_replicas.end();
  });
}

// The continuous balancer would refill a broker that is not cordoned.
task<bool> would_be_refilled(client::Cluster& cluster, const Placement& placement, int32_t broker) {
  if (!placement.target_brokers.contains(broker)) co_return false;
  const auto is_balancing = co_await balancer::is_controller_balancing(cluster, broker);
  co_return is_balancing.value_or(false);
}

task<client::client_result<std::vector<ReplicaMove>>> plan_drain(const Context& context, const DrainOptions& options,
                                                                 client::Cluster& cluster, const SeenMoves& seen) {
  MOLDAU_CO_TRY(balancer::ClusterModel model, co_await balancer::describe_model(cluster));
  for (balancer::Partition& partition : model.partitions) {
    // The controller no longer lists a finished reassignment, while a broker may still show both old and new replicas.
    const auto move = seen.find({partition.id.topic, partition.id.index});
    if (move != seen.end() && partition.removing.empty() && partition.replicas == move->second.replicas)
      partition.removing = move->second.removing_replicas;
    // Plan from the targets of the reassignments in progress. execute_moves() reports leaderless partitions.
    partition.replicas = balancer::without(partition.replicas, partition.removing);
    partition.adding = partition.removing = {};
    partition.leader = partition.replicas.front();
  }
  balancer::Goals goals{.drained_brokers = {options.broker}, .only_drains = true};
  balancer::Plan plan = plan_balance(model, goals);
  if (plan.undrained) {  // losing redundancy is worse than a crowded disk
    const std::string warning = fmt::format("some disks will be more than {}% full", goals.target_disk_percent());
    goals.max_disk_percent = 98;
    plan = plan_balance(model, goals);
    plan.warnings.push_back({warning, "Add a broker or a disk soon"});
  }
  if (plan.undrained)
    co_return fail(client::Error{.kind = client::Error::Kind::server,
                                 .message = plan.undrained->message + "; nothing was moved",
                                 .advice = plan.undrained->advice});
  for (const balancer::Problem& warning : plan.warnings) warn(context, warning.message + ". " + warning.advice);
  std::vector<ReplicaMove> moves;
  for (const balancer::Move& move : plan.moves) {
    if (!options.move_options.is_dry_run) MOLDAU_CO_CHECK(co_await choose_directories(cluster, model, move));
    moves.push_back({{move.partition.topic, move.partition.index}, move.from, move.to});
  }
  co_return moves;
}

// Applies this command's throttle, if it has one, to the moves that an earlier command has started.
task<client::client_result<>> take_over_moves(const Context& context, const DrainOptions& options,
                                              client::Cluster& cluster, const Placement& placement) {
  std::vector<ReplicaMove> moves;
  for (const client::Reassignment& entry : placement.reassignments)
    if (balancer::contains(entry.removing_replicas, options.broker))
      moves.push_back({entry.partition, balancer::without(entry.replicas, entry.adding_replicas),
                       balancer::without(entry.replicas, entry.removing_replicas)});
  if (!context.is_json) {
    print(fmt::format("Waiting for {} of an earlier command. Progress: moldau cluster reassign --list\n",
                      pluralize(moves.size(), "move")));
    std::fflush(stdout);
  }
  if (!options.move_options.bytes_per_second) co_return client::client_result<>{};
  co_return co_await set_throttle(cluster, placement.cluster, std::move(moves), *options.move_options.bytes_per_second);
}

// Moves all replicas off the broker. Loops because the broker may be assigned replicas of new topics while it is being
// drained.
task<ExitCode> move_all_replicas(const Context& context, DrainOptions& options, client::Cluster& cluster,
                                 StopRequest& stop) {
  co_await warn_about_leader_moves(context, cluster);
  SeenMoves seen;
  for (bool has_taken_over = false;;) {
    const auto renewed = co_await options.move_options.lock->renew();
    if (!renewed) co_return fail_with(context, renewed.error());
    const auto placement = co_await fetch_placement(cluster);
    if (!placement) co_return fail_with(context, placement.error());
    if (!options.move_options.is_dry_run && co_await would_be_refilled(cluster, *placement, options.broker)) {
      print_error(context, fmt::format("the controller's balancer would refill broker {}", options.broker),
                  fmt::format("Cordon it first: moldau cluster config --broker {} --set 'cordoned.log.dirs=*'",
                              options.broker));
      co_return ExitCode::failed;
    }
    for (const client::Reassignment& entry : placement->reassignments)
      if (!entry.adding_replicas.empty()) seen.insert_or_assign(entry.partition, entry);
    auto moves = co_await plan_drain(context, options, cluster, seen);
    if (!moves) co_return fail_with(context, moves.error());
    if (moves->empty() && !hosts_replicas(*placement, options.broker)) co_return ExitCode::ok;
    if (moves->empty() && options.move_options.is_dry_run) {
      warn(context, fmt::format("the replicas of broker {} are already being moved", options.broker));
      co_return ExitCode::ok;
    }
    if (moves->empty()) {  // reassignments from an earlier command are still in progress
      if (!std::exchange(has_taken_over, true)) {
        const auto taken_over = co_await take_over_moves(context, options, cluster, *placement);
        if (!taken_over) co_return fail_with(context, taken_over.error());
      }
      co_await stop.changed.wait_until(runtime::Shard::current().now_us() + drain_poll_interval_us);
      if (stop.is_requested) co_return ExitCode::interrupted;
      continue;
    }
    const ExitCode exit_code =
        co_await execute_moves(context, options.move_options, cluster, stop, *placement, std::move(*moves));
    if (exit_code != ExitCode::ok || options.move_options.is_dry_run) co_return exit_code;
    options.move_options.assume_yes = true;
  }
}

task<client::client_result<bool>> is_fenced(client::Cluster& cluster, int32_t broker) {
  MOLDAU_CO_TRY(const auto description, co_await client::describe_cluster(cluster));
  const auto* found = description.find(broker);
  co_return found == nullptr || found->is_fenced;
}

void print_drained(const Context& context, int32_t broker, bool is_voter, bool is_stopped) {
  if (context.is_json) {
    print_json(
        boost::json::object{{"broker", broker}, {"drained", true}, {"voter", is_voter}, {"stopped", is_stopped}});
    return;
  }
  print(fmt::format("Broker {} no longer hosts any replicas.\n", broker));
  if (is_voter)
    print(
        fmt::format("It is also a voter in the metadata quorum. Replace it with a node that has the same id, or remove "
                    "it: moldau cluster remove-voter {}\n",
                    broker));
  if (!is_stopped) print("It can now be shut down permanently.\n");
}

task<ExitCode> unregister_when_stopped(const Context& context, DrainOptions& options, client::Cluster& cluster,
                                       StopRequest& stop) {
  std::fflush(stdout);  // scripts wait for this output before stopping the broker
  if (!context.is_json && is_error_terminal())
    fmt::print(stderr, "Waiting until broker {} is stopped...\n", options.broker);
  while (true) {
    const auto renewed = co_await options.move_options.lock->renew();
    if (!renewed) co_return fail_with(context, renewed.error());
    const auto stopped = co_await is_fenced(cluster, options.broker);
    if (stopped && *stopped) break;
    if (!stopped && !client::should_retry(stopped.error())) co_return fail_with(context, stopped.error());
    co_await stop.changed.wait_until(runtime::Shard::current().now_us() + drain_poll_interval_us);
    if (stop.is_requested) co_return ExitCode::interrupted;
  }
  // The broker may have been assigned replicas of new topics before it stopped.
  if (const ExitCode exit_code = co_await move_all_replicas(context, options, cluster, stop); exit_code != ExitCode::ok)
    co_return exit_code;
  const auto unregistered = co_await client::unregister_broker(cluster, options.broker);
  if (!unregistered) co_return fail_with(context, unregistered.error());
  if (context.is_json)
    print_json(boost::json::object{{"broker", options.broker}, {"unregistered", true}});
  else
    print(fmt::format("Unregistered broker {}.\n", options.broker));
  co_return ExitCode::ok;
}

// An interrupted drain leaves a throttle in which the broker is listed as a source. Without --throttle, it may be the
// operator's own.
task<client::client_result<>> remove_earlier_throttle(const DrainOptions& options, client::Cluster& cluster) {
  MOLDAU_CO_TRY(const Placement placement, co_await fetch_placement(cluster));
  std::vector<std::string> names;
  for (const auto& topic : placement.topics) names.push_back(topic.name);
  MOLDAU_CO_TRY(const auto throttled, co_await balancer::describe_throttled_replicas(cluster, std::move(names)));
  std::set<std::string> topics;
  for (const auto& [topic, replicas] : throttled)
    if ((replicas.front() + ",").contains(fmt::format(":{},", options.broker))) topics.insert(topic);
  if (topics.empty()) co_return client::client_result<>{};
  if (!options.move_options.bytes_per_second) co_return fail(client::Error{.message = "this command has not set it"});
  co_return co_await remove_throttle(cluster, placement.cluster, std::move(topics));
}

task<ExitCode> drain(const Context& context, DrainOptions& options, client::Cluster& cluster, StopRequest& stop) {
  const auto description = co_await client::describe_cluster(cluster);
  if (!description) co_return fail_with(context, description.error());
  const auto* broker = description->find(options.broker);
  if (broker == nullptr) co_return reject_move(context, require_running(*description, options.broker).error());
  if (!options.move_options.is_dry_run) {
    const auto acquired = co_await options.move_options.lock->acquire(stop);
    if (stop.is_requested) co_return ExitCode::interrupted;
    if (!acquired) co_return fail_with(context, acquired.error());
  }
  const ExitCode exit_code = co_await move_all_replicas(context, options, cluster, stop);
  if (exit_code != ExitCode::ok || options.move_options.is_dry_run) co_return exit_code;
  const auto removed = co_await remove_earlier_throttle(options, cluster);
  if (!removed)
    warn(context,
         "a replication throttle may remain (moldau cluster reassign --unthrottle): " + removed.error().message);
  const auto quorum = co_await client::describe_quorum(cluster);
  if (!quorum) co_return fail_with(context, quorum.error());
  print_drained(context, options.broker, quorum->is_voter(options.broker), broker->is_fenced);
  if (!options.should_unregister) co_return ExitCode::ok;
  co_return co_await unregister_when_stopped(context, options, cluster, stop);
}

// The lock lasts until the broker is unregistered, because a balance would refill it as long as it runs.
task<ExitCode> drain_with_lock(const Context& context, DrainOptions options, client::Cluster& cluster,
                               StopRequest& stop) {
  BalancerLock lock(context, cluster, BalancerLock::Purpose::drain);
  options.move_options.lock = &lock;
  options.move_options.drained_broker = options.broker;
  const ExitCode exit_code = co_await drain(context, options, cluster, stop);
  co_await lock.release();
  co_return exit_code;
}

}  // namespace

void add_cluster_drain(Command cluster, Context& context) {
  auto options = std::make_shared<DrainOptions>();
  options->move_options.should_wait = true;
  Command command =
      cluster.add_command("drain", "Move all replicas off a broker and report when it can be decommissioned");
  command.add_option("broker", options->broker, "Broker id; the broker may be running or down")
      .required()
      .non_negative();
  command.add_option("--throttle SIZE", options->throttle,
                     "Replication throttle per broker in bytes per second, such as 50MB");
  command.add_flag("--unregister", options->should_unregister,
                   "After draining, wait until the broker is stopped, then unregister it");
  command.add_flag("--dry-run", options->move_options.is_dry_run, "Only show the plan");
  command.add_flag("-y,--yes", options->move_options.assume_yes, "Do not ask for confirmation");
  command.set_handler([options, &context] {
    if (!parse_throttle(context, options->throttle, options->move_options)) return ExitCode::usage;
    return run_until_stopped(context, [&](client::Cluster& cluster_client, StopRequest& stop) {
      return drain_with_lock(context, *options, cluster_client, stop);
    });
  });
}

}  // namespace moldau::cli
