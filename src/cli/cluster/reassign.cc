#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>

#include "cli/cluster/leader_move_warning.h"
#include "cli/cluster/replica_moves.h"
#include "cli/cluster/replication_throttle.h"
#include "cli/commands.h"
#include "cli/units.h"
#include "client/admin/log_directories.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

struct ReassignOptions {
  std::vector<std::string> topics;
  std::string target_brokers;
  std::string throttle;
  int32_t source_broker = -1;
  int32_t replication_factor = 0;
  bool should_list = false;
  bool should_cancel = false;
  bool should_unthrottle = false;
  MoveOptions move_options;
};

client::client_result<> require_topics(const Placement& placement, const std::vector<std::string>& names) {
  for (const std::string& name : names)
    if (!std::ranges::binary_search(placement.topics, name, {}, &client::TopicMetadata::name))
      return fail(client::server_error(protocol::ErrorCode::unknown_topic_or_partition, "topic " + name));
  return {};
}

// Converts the options into a PlacementGoal. Without --to, any running broker that is not cordoned may receive
// replicas. With --from, only that broker's replicas are moved; otherwise, replicas are moved off every broker not
// listed in --to.
client::client_result<PlacementGoal> goal_of(const ReassignOptions& options, const Placement& placement,
                                             const std::set<int32_t>& target_brokers) {
  MOLDAU_CHECK(require_topics(placement, options.topics));
  PlacementGoal goal{.target_brokers = target_brokers};
  for (const int32_t broker : target_brokers) MOLDAU_CHECK(require_running(placement.cluster, broker));
  if (!options.topics.empty()) goal.topics.emplace(options.topics.begin(), options.topics.end());
  if (options.replication_factor > 0) goal.replication_factor = static_cast<size_t>(options.replication_factor);
  if (target_brokers.empty()) goal.target_brokers = placement.target_brokers;
  if (options.source_broker >= 0) {
    goal.evicted_brokers = {options.source_broker};
    goal.target_brokers.erase(options.source_broker);
  } else if (!target_brokers.empty()) {
    for (const auto& topic : placement.topics)
      for (const auto& partition : topic.partitions)
        for (const int32_t replica : partition.replicas)
          if (!target_brokers.contains(replica)) goal.evicted_brokers.insert(replica);
  }
  return goal;
}

task<ExitCode> begin_reassignment(const Context& context, const ReassignOptions& options,
                                  const std::set<int32_t>& target_brokers, client::Cluster& cluster,
                                  StopRequest& stop) {
  const auto placement = co_await fetch_placement(cluster);
  if (!placement) co_return fail_with(context, placement.error());
  const auto goal = goal_of(options, *placement, target_brokers);
  if (!goal) co_return reject_move(context, goal.error());
  co_await warn_about_leader_moves(context, cluster);
  auto moves = plan_moves(placement->cluster, placement->topics, *goal);
  if (!moves) {
    print_error(context, moves.error() + "; nothing was moved", "List more brokers in --to, or start more brokers");
    co_return ExitCode::failed;
  }
  co_return co_await execute_moves(context, options.move_options, cluster, stop, *placement, std::move(*moves));
}

struct StoredLog {
  std::string directory;
  int64_t size_bytes = 0;
};
using StoredLogs = std::map<std::pair<client::TopicPartition, int32_t>, StoredLog>;  // by partition and broker

struct ClusterLogs {
  StoredLogs current;
  StoredLogs future;  // the destinations of moves between the log directories of a broker (KIP-113)
};

// Omits the brokers that do not respond.
task<client::client_result<ClusterLogs>> describe_logs(client::Cluster& cluster) {
  MOLDAU_CO_TRY(const auto description, co_await client::describe_cluster(cluster));
  ClusterLogs logs;
  for (const auto& broker : description.brokers) {
    if (broker.is_fenced) continue;
    const auto directories = co_await client::describe_broker_log_dirs(cluster, broker.id);
    if (!directories) continue;
    for (const auto& directory : *directories)
      for (const auto& replica : directory.replicas)
        (replica.is_future ? logs.future : logs.current)[{{replica.topic, replica.partition}, broker.id}] = {
            directory.path, replica.size_bytes};
  }
  co_return logs;
}

// Estimates reassignment progress: the size of the smallest replica being added, as a percentage of the partition's
// largest replica. Returns nullopt if the size of a replica being added is unknown.
std::optional<int64_t> progress_percent(const client::Reassignment& reassignment, const StoredLogs& logs) {
  int64_t largest_bytes = 0;
  int64_t smallest_new_bytes = INT64_MAX;
  for (const int32_t broker : reassignment.replicas) {
    const auto log = logs.find({reassignment.partition, broker});
    const bool is_new = std::ranges::find(reassignment.adding_replicas, broker) != reassignment.adding_replicas.end();
    if (log == logs.end() && is_new) return std::nullopt;
    if (log == logs.end()) continue;
    largest_bytes = std::max(largest_bytes, log->second.size_bytes);
    if (is_new) smallest_new_bytes = std::min(smallest_new_bytes, log->second.size_bytes);
  }
  if (largest_bytes == 0 || smallest_new_bytes == INT64_MAX) return 100;
  return smallest_new_bytes * 100 / largest_bytes;
}

task<ExitCode> list_moves(const Context& context, client::Cluster& cluster) {
  const auto reassignments = co_await client::list_reassignments(cluster);
  if (!reassignments) co_return fail_with(context, reassignments.error());
  auto logs = co_await describe_logs(cluster);
  if (!logs) co_return fail_with(context, logs.error());
  const auto to_json_array = [](const std::vector<int32_t>& ids) { return boost::json::array(ids.begin(), ids.end()); };
  boost::json::array json;
  tooling::Table table(
      {{"PARTITION"}, {"REPLICAS"}, {"ADDING"}, {"REMOVING"}, {"COPIED", tooling::Table::Align::right}});
  for (const auto& entry : *reassignments) {
    const auto percent = progress_percent(entry, logs->current);
    json.push_back(boost::json::object{{"topic", entry.partition.topic},
                                       {"partition", entry.partition.partition},
                                       {"replicas", to_json_array(entry.replicas)},
                                       {"adding", to_json_array(entry.adding_replicas)},
                                       {"removing", to_json_array(entry.removing_replicas)},
                                       {"copied_percent", percent ? boost::json::value(*percent) : nullptr}});
    table.add(
        {fmt::format("{}-{}", entry.partition.topic, entry.partition.partition),
         fmt::format("{}", fmt::join(entry.replicas, ",")), fmt::format("{}", fmt::join(entry.adding_replicas, ",")),
         fmt::format("{}", fmt::join(entry.removing_replicas, ",")), percent ? fmt::format("{} %", *percent) : "?"});
  }
  for (const auto& [key, future] : logs->future) {
    const auto& [partition, broker] = key;
    const int64_t size_bytes = logs->current[key].size_bytes;
    const int64_t percent =
        future.size_bytes >= size_bytes ? 100 : future.size_bytes * 100 / std::max<int64_t>(1, size_bytes);
    json.push_back(boost::json::object{{"topic", partition.topic},
                                       {"partition", partition.partition},
                                       {"broker", broker},
                                       {"directory", future.directory},
                                       {"copied_percent", percent}});
    table.add({fmt::format("{}-{}", partition.topic, partition.partition), "-",
               fmt::format("{}:{}", broker, future.directory), "-", fmt::format("{} %", percent)});
  }
  if (context.is_json)
    print_json(json);
  else
    print(table.is_empty() ? "No reassignments in progress.\n" : table.to_string());
  co_return ExitCode::ok;
}

task<ExitCode> unthrottle(const Context& context, client::Cluster& cluster) {
  const auto placement = co_await fetch_placement(cluster);
  if (!placement) co_return fail_with(context, placement.error());
  std::set<std::string> topics;
  for (const auto& topic : placement->topics) topics.insert(topic.name);
  auto removed = co_await remove_throttle(cluster, placement->cluster, std::move(topics));
  if (removed) removed = co_await remove_default_rates(cluster);
  if (!removed) co_return fail_with(context, removed.error());
  if (context.is_json)
    print_json(boost::json::object{{"throttled", false}});
  else
    print("Removed the replication throttles.\n");
  co_return ExitCode::ok;
}

task<ExitCode> cancel_moves(const Context& context, const ReassignOptions& options, client::Cluster& cluster) {
  const auto reassignments = co_await client::list_reassignments(cluster);
  if (!reassignments) co_return fail_with(context, reassignments.error());
  auto logs = co_await describe_logs(cluster);
  if (!logs) co_return fail_with(context, logs.error());
  const auto is_selected = [&](const client::TopicPartition& partition) {
    return options.topics.empty() || std::ranges::count(options.topics, partition.topic) > 0;
  };
  std::set<client::TopicPartition> canceled;
  std::vector<client::NewPartitionReassignment> cancellations;
  for (const auto& entry : *reassignments)
    if (is_selected(entry.partition)) {
      canceled.insert(entry.partition);
      cancellations.push_back({entry.partition, std::nullopt});
    }
  auto errors = co_await client::reassign(cluster, std::move(cancellations));
  if (!errors) co_return fail_with(context, errors.error());
  // A move between log directories is canceled by naming the current directory.
  for (const auto& [key, future] : logs->future) {
    const auto& [partition, broker] = key;
    if (!is_selected(partition)) continue;
    canceled.insert(partition);
    const auto moved = co_await client::move_replica(cluster, partition.topic, partition.partition,
                                                     logs->current[key].directory, broker);
    if (!moved) errors->push_back({partition, moved.error()});
  }
  for (const client::PartitionError& entry : *errors) {
    print_error(context, entry.error);
    canceled.erase(entry.partition);
  }
  if (context.is_json)
    print_json(boost::json::object{{"cancelled", canceled.size()}});
  else
    print(fmt::format("Canceled the reassignment of {}.\n", pluralize(canceled.size(), "partition")));
  co_return errors->empty() ? ExitCode::ok : ExitCode::failed;
}

ExitCode run_reassign(const Context& context, ReassignOptions& options) {
  if (options.should_list)
    return run_with_cluster(context, [&](client::Cluster& cluster) { return list_moves(context, cluster); });
  if (options.should_cancel)
    return run_with_cluster(context, [&](client::Cluster& cluster) { return cancel_moves(context, options, cluster); });
  if (options.should_unthrottle)
    return run_with_cluster(context, [&](client::Cluster& cluster) { return unthrottle(context, cluster); });
  const auto target_brokers = parse_brokers(options.target_brokers);
  if (!target_brokers || target_brokers->contains(options.source_broker)) {
    print_error(context,
                target_brokers ? "--to includes the --from broker"
                               : fmt::format("invalid broker list '{}'", options.target_brokers),
                "Use comma-separated broker ids: --to 1,2,3");
    return ExitCode::usage;
  }
  const bool has_change = !target_brokers->empty() || options.replication_factor > 0;
  if (options.source_broker < 0 && (options.topics.empty() || !has_change)) {
    print_error(
        context, "nothing to move",
        "Specify --topic T with --to BROKERS or --replication-factor N, or use --from BROKER, --list or --cancel");
    return ExitCode::usage;
  }
  if (!parse_throttle(context, options.throttle, options.move_options)) return ExitCode::usage;
  if (options.replication_factor > 0) options.move_options.replication_factor = client::ReplicationFactor::may_change;
  return run_until_stopped(context, [&](client::Cluster& cluster, StopRequest& stop) {
    return begin_reassignment(context, options, *target_brokers, cluster, stop);
  });
}

}  // namespace

void add_cluster_reassign(Command cluster, Context& context) {
  auto options = std::make_shared<ReassignOptions>();
  Command command = cluster.add_command("reassign", "Reassign replicas to other brokers; shows the plan first");
  command.add_option("--topic", options->topics, "Topics to reassign; may be repeated");
  command.add_option("--to BROKERS", options->target_brokers,
                     "Target brokers, such as 1,2,3 (default: all running brokers)");
  command.add_option("--from BROKER", options->source_broker, "Move only the replicas of this broker").non_negative();
  command.add_option("--replication-factor", options->replication_factor, "New replication factor").between(1, 100);
  command.add_option("--throttle SIZE", options->throttle,
                     "Replication throttle per broker in bytes per second, such as 50MB; waits for completion, then "
                     "removes the throttle");
  command.add_flag("--wait", options->move_options.should_wait, "Wait until the reassignments are complete");
  command.add_flag("--dry-run", options->move_options.is_dry_run, "Only show the plan");
  command.add_flag("-y,--yes", options->move_options.assume_yes, "Do not ask for confirmation");
  command.add_flag("--list", options->should_list, "List reassignments in progress");
  command.add_flag("--cancel", options->should_cancel,
                   "Cancel moves between brokers and log directories, for all topics or those in --topic");
  command.add_flag("--unthrottle", options->should_unthrottle,
                   "Remove replication throttles left by an interrupted command");
  command.set_handler([options, &context] { return run_reassign(context, *options); });
}

}  // namespace moldau::cli
