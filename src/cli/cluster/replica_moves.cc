#include "cli/cluster/replica_moves.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <charconv>

#include "cli/cluster/replication_throttle.h"
#include "cli/progress.h"
#include "cli/units.h"
#include "client/admin/log_directories.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

constexpr int64_t move_poll_interval_us = 500'000;
constexpr int max_idle_polls = 20;  // grace period: broker metadata may lag the controller after a reassignment

std::string partition_text(const client::TopicPartition& partition) {
  return fmt::format("{}-{}", partition.topic, partition.partition);
}

void show_plan(const Context& context, const std::vector<ReplicaMove>& moves, bool is_dry_run) {
  const auto to_json_array = [](const std::vector<int32_t>& ids) { return boost::json::array(ids.begin(), ids.end()); };
  if (context.is_json) {
    boost::json::array json;
    for (const ReplicaMove& move : moves)
      json.push_back(boost::json::object{{"topic", move.partition.topic},
                                         {"partition", move.partition.partition},
                                         {"from", to_json_array(move.from)},
                                         {"to", to_json_array(move.to)}});
    print_json(boost::json::object{{"moves", std::move(json)}, {"dry_run", is_dry_run}});
    return;
  }
  tooling::Table table({{"PARTITION"}, {"REPLICAS"}, {"NEW REPLICAS"}});
  for (const ReplicaMove& move : moves)
    table.add({partition_text(move.partition), fmt::format("{}", fmt::join(move.from, ",")),
               fmt::format("{}", fmt::join(move.to, ","))});
  print(moves.empty() ? "No replicas need to move.\n" : table.to_string());
}

std::string advice_for_leaderless(const client::ClusterDescription& cluster, const ReplicaMove& move) {
  std::vector<int32_t> offline_brokers = move.from;
  std::erase_if(offline_brokers, [&cluster](int32_t broker) { return cluster.is_running(broker); });
  const std::string election_advice =
      fmt::format("accept data loss: moldau cluster elect --unclean --topic {} --partition {}", move.partition.topic,
                  move.partition.partition);
  if (offline_brokers.empty())
    return "Its brokers are running, but none has all of its records. Restore the disk that has them, or " +
           election_advice;
  return fmt::format(
      "Start one of its brokers ({}), or {}", fmt::join(offline_brokers, ", "),
      offline_brokers.size() == move.from.size() ? "delete the topic if they are permanently lost" : election_advice);
}

// New replicas fetch from the leader, so the reassignment of a leaderless partition would never complete.
client::client_result<> require_leaders(const Placement& placement, const std::vector<ReplicaMove>& moves) {
  for (const ReplicaMove& move : moves) {
    const auto topic =
        std::ranges::lower_bound(placement.topics, move.partition.topic, {}, &client::TopicMetadata::name);
    const auto index = static_cast<size_t>(move.partition.partition);
    const bool is_new =
        topic == placement.topics.end() || topic->name != move.partition.topic || index >= topic->partitions.size();
    if (is_new || topic->partitions[index].leader_id >= 0) continue;
    return fail(client::Error{
        .message = fmt::format("{} has no leader to replicate from; nothing was moved", partition_text(move.partition)),
        .advice = advice_for_leaderless(placement.cluster, move)});
  }
  return {};
}

// Counts the partitions that are still being reassigned or do not have their target replicas. Sets `in_progress` to the
// number still being reassigned.
task<client::client_result<size_t>> count_unfinished(client::Cluster& cluster, const std::vector<ReplicaMove>& moves,
                                                     std::optional<int32_t> drained_broker, size_t& in_progress) {
  MOLDAU_CO_TRY(const auto reassignments, co_await client::list_reassignments(cluster));
  MOLDAU_CO_TRY(const auto topics, co_await cluster.all_topics());
  size_t unfinished = 0;
  in_progress = 0;
  for (const ReplicaMove& move : moves) {
    const bool is_reassigning =
        std::ranges::binary_search(reassignments, move.partition, {}, &client::Reassignment::partition);
    in_progress += is_reassigning ? 1 : 0;
    const auto topic = std::ranges::lower_bound(topics, move.partition.topic, {}, &client::TopicMetadata::name);
    if (topic == topics.end() || topic->name != move.partition.topic) continue;  // topic was deleted
    const auto index = static_cast<size_t>(move.partition.partition);
    if (index >= topic->partitions.size()) continue;  // the topic was recreated with fewer partitions
    unfinished += is_reassigning || !has_completed(move, topic->partitions[index].replicas, drained_broker) ? 1 : 0;
  }
  co_return unfinished;
}

task<ExitCode> wait_for_moves(const Context& context, const MoveOptions& options, client::Cluster& cluster,
                              StopRequest& stop, const std::vector<ReplicaMove>& moves) {
  std::fflush(stdout);
  Progress progress(!context.is_json);
  for (int idle_polls = 0; idle_polls < max_idle_polls;) {
    if (options.lock != nullptr) (void)co_await options.lock->renew();  // the moves continue either way
    size_t in_progress = 0;
    const auto unfinished = co_await count_unfinished(cluster, moves, options.drained_broker, in_progress);
    if (!unfinished && !client::should_retry(unfinished.error())) co_return fail_with(context, unfinished.error());
    if (unfinished && *unfinished == 0) co_return ExitCode::ok;
    if (unfinished) {
      idle_polls = in_progress == 0 ? idle_polls + 1 : 0;
      if (progress.is_due())
        progress.show(fmt::format("{} of {} partitions moved", moves.size() - *unfinished, moves.size()));
    }
    if (!stop.is_requested)
      co_await stop.changed.wait_until(runtime::Shard::current().now_us() + move_poll_interval_us);
    if (stop.is_requested) {
      progress.clear();
      print_error(context, "interrupted; the reassignments continue on the brokers",
                  "moldau cluster reassign --list shows their progress, and --cancel reverts them");
      co_return ExitCode::interrupted;
    }
  }
  progress.clear();
  print_error(context, "some reassignments ended without reaching their target replicas",
              "Another command may have canceled them");
  co_return ExitCode::failed;
}

// Starts the reassignments, and removes the rejected ones from `moves`.
task<ExitCode> begin_moves(const Context& context, const MoveOptions& options, client::Cluster& cluster,
                           std::vector<ReplicaMove>& moves) {
  std::vector<client::NewPartitionReassignment> targets;
  for (const ReplicaMove& move : moves) targets.push_back({move.partition, move.to});
  auto errors = co_await client::reassign(cluster, std::move(targets), options.replication_factor);
  if (!errors) {
    moves.clear();
    co_return fail_with(context, errors.error());
  }
  for (client::PartitionError& entry : *errors) {
    if (entry.error.code == protocol::ErrorCode::invalid_replication_factor)
      entry.error.advice = "The partition has changed since the plan was made. Run the command again";
    print_error(context, entry.error);
    std::erase_if(moves, [&](const ReplicaMove& move) { return move.partition == entry.partition; });
  }
  co_return errors->empty() ? ExitCode::ok : ExitCode::failed;
}

void show_outcome(const Context& context, size_t partitions, bool is_finished) {
  if (context.is_json)
    print_json(boost::json::object{{"partitions", partitions}, {"finished", is_finished}});
  else if (is_finished)
    print(fmt::format("Moved {}.\n", pluralize(partitions, "partition")));
  else
    print(fmt::format("Started reassigning {}. Progress: moldau cluster reassign --list\n",
                      pluralize(partitions, "partition")));
}

}  // namespace

std::optional<std::set<int32_t>> parse_brokers(std::string_view text) {
  std::set<int32_t> brokers;
  while (!text.empty()) {
    int32_t id = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id);
    text.remove_prefix(static_cast<size_t>(end - text.data()));
    if (error != std::errc{} || id < 0 || (!text.empty() && (text.front() != ',' || text.size() == 1)))
      return std::nullopt;
    if (!text.empty()) text.remove_prefix(1);
    brokers.insert(id);
  }
  return brokers;
}

bool parse_throttle(const Context& context, const std::string& text, MoveOptions& options) {
  if (text.empty()) return true;
  options.bytes_per_second = parse_size(text);
  if (options.bytes_per_second && *options.bytes_per_second > 0) return true;
  print_error(context, fmt::format("invalid throttle rate '{}'", text),
              "Specify bytes per second, such as 50MB or 800kB");
  return false;
}

ExitCode reject_move(const Context& context, const client::Error& error) {
  print_error(context, error);
  return ExitCode::failed;
}

task<client::client_result<Placement>> fetch_placement(client::Cluster& cluster) {
  Placement placement;
  MOLDAU_CO_TRY(placement.cluster, co_await client::describe_cluster(cluster));
  MOLDAU_CO_TRY(placement.reassignments, co_await client::list_reassignments(cluster));
  MOLDAU_CO_TRY(placement.topics, co_await cluster.all_topics());
  apply_reassignments(placement.topics, placement.reassignments);
  for (const auto& broker : placement.cluster.brokers) {
    if (broker.is_fenced) continue;
    // If DescribeLogDirs fails, assume that the broker is eligible and leave the check to the controller.
    const auto directories = co_await client::describe_broker_log_dirs(cluster, broker.id);
    if (!directories || directories->empty() ||
        !std::ranges::all_of(*directories, &client::LogDirectoryMetadata::is_cordoned))
      placement.target_brokers.insert(broker.id);
  }
  co_return placement;
}

client::client_result<> require_running(const client::ClusterDescription& cluster, int32_t broker) {
  const auto* found = cluster.find(broker);
  if (found != nullptr && !found->is_fenced) return {};
  std::vector<int32_t> running;
  for (const auto& entry : cluster.brokers)
    if (!entry.is_fenced) running.push_back(entry.id);
  return fail(client::Error{.message = fmt::format("broker {} {}; nothing was moved", broker,
                                                   found == nullptr ? "does not exist" : "is fenced"),
                            .advice = fmt::format("Running brokers: {}", fmt::join(running, ", "))});
}

task<ExitCode> execute_moves(const Context& context, MoveOptions options, client::Cluster& cluster, StopRequest& stop,
                             const Placement& placement, std::vector<ReplicaMove> moves) {
  if (const auto has_leaders = require_leaders(placement, moves); !has_leaders)
    co_return reject_move(context, has_leaders.error());
  show_plan(context, moves, options.is_dry_run);
  if (moves.empty() || options.is_dry_run) co_return ExitCode::ok;
  if (!confirm(context, options.assume_yes, fmt::format("Move {}?", pluralize(moves.size(), "partition"))))
    co_return ExitCode::failed;
  if (options.lock != nullptr) {  // it may have expired at the prompt
    const auto renewed = co_await options.lock->renew();
    if (!renewed) co_return fail_with(context, renewed.error());
  }
  std::set<std::string> topics;
  for (const ReplicaMove& move : moves) topics.insert(move.partition.topic);
  if (options.bytes_per_second) {
    const auto throttle_result = co_await set_throttle(cluster, placement.cluster, moves, *options.bytes_per_second);
    if (!throttle_result) co_return fail_with(context, throttle_result.error());
  }
  ExitCode exit_code = co_await begin_moves(context, options, cluster, moves);
  const bool should_wait = options.should_wait || options.bytes_per_second;
  if (should_wait && !moves.empty())
    if (const ExitCode wait_exit_code = co_await wait_for_moves(context, options, cluster, stop, moves);
        wait_exit_code != ExitCode::ok)
      exit_code = wait_exit_code;
  if (options.bytes_per_second && exit_code == ExitCode::interrupted) {
    print_error(context, "the replication throttle is still in place",
                "When the reassignments are complete, run: moldau cluster reassign --unthrottle");
  } else if (options.bytes_per_second) {
    const auto removed = co_await remove_throttle(cluster, placement.cluster, topics);
    if (!removed)
      print_error(context, "failed to remove a replication throttle: " + removed.error().message,
                  "Once that is fixed, run: moldau cluster reassign --unthrottle");
  }
  if (exit_code == ExitCode::ok) show_outcome(context, moves.size(), should_wait);
  co_return exit_code;
}

}  // namespace moldau::cli
