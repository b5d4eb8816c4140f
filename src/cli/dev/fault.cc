// `moldau fault`: makes a cluster of `moldau dev` fail on demand. Each command returns once its fault is in effect.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <thread>

#include "base/human_readable.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/dev/inject_faults.h"
#include "cli/positions.h"
#include "cli/session.h"
#include "cli/units.h"
#include "client/admin/reassignments.h"
#include "protocol/messages/metadata_request.h"
#include "tooling/partition_list.h"

namespace moldau::cli {

namespace {

struct FaultOptions {
  int32_t node_id = 0;
  std::string partitions;
  std::string api;
  std::string argument;
  int64_t count = 1;
  bool is_lasting = false;
};

using FaultAction = std::function<ExitCode(Context&, DevCluster&, const FaultOptions&)>;

ExitCode reject_fault(const Context& context, std::string_view message, std::string_view advice) {
  print_error(context, message, advice);
  return ExitCode::usage;
}

ExitCode run_fault(Context context, const FaultOptions& options, const FaultAction& action) {
  const auto client_options = cluster_options(context);
  if (!client_options) return fail_with(context, client_options.error());
  DevCluster* cluster = DevCluster::find(client_options->bootstrap.front().port);
  const std::string& host = client_options->bootstrap.front().host;
  if (cluster == nullptr || (host != "localhost" && !cluster->bootstrap_servers().contains(host + ":"))) {
    print_error(context, fmt::format("no moldau dev of yours runs at {}", context.bootstrap),
                "Pass the address that moldau dev has printed with -b. A moldau server has no faults on demand");
    return ExitCode::failed;
  }
  if (options.node_id > cluster->node_count)
    return reject_fault(context, fmt::format("there is no node {}", options.node_id),
                        fmt::format("The nodes are 1 to {}", cluster->node_count));
  return action(context, *cluster, options);
}

ExitCode change_dev_node(Context& context, DevCluster& cluster, int32_t node_id, DevNode::TargetState target) {
  const auto deadline =
      std::chrono::steady_clock::now() + std::chrono::milliseconds(*parse_duration_ms(context.timeout));
  DevNode& node = cluster.nodes[static_cast<size_t>(node_id - 1)];
  node.target = target;
  // No node gets ready without a majority of the voters, so starting one of several must not wait.
  const int32_t voters = std::min(cluster.node_count, 3);
  const bool has_quorum =
      2 * std::count_if(cluster.nodes.begin(), cluster.nodes.begin() + voters,
                        [](const DevNode& voter) { return voter.target == DevNode::TargetState::running; }) >
      voters;
  const auto is_done = [&](DevNode::State state) {
    if (target != DevNode::TargetState::running) return state == DevNode::State::down;
    return state == DevNode::State::ready || (!has_quorum && state == DevNode::State::starting);
  };
  while (!is_done(node.state)) {
    if (std::chrono::steady_clock::now() > deadline) {
      print_error(context,
                  fmt::format("node {} has not {} in time", node_id,
                              target == DevNode::TargetState::running ? "started" : "stopped"),
                  "It goes on trying; raise --timeout to wait for it");
      return ExitCode::timed_out;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return ExitCode::ok;
}

task<client::client_result<>> move_dev_leader(client::Cluster& cluster, client::TopicPartition partition,
                                              int32_t wanted) {
  const auto invalid = [&partition](std::string reason) {
    return fail(client::Error{.kind = client::Error::Kind::server,
                              .message = fmt::format("cannot move the leader of {}: {}", name_of(partition), reason)});
  };
  cluster.invalidate_topic(partition.topic);
  MOLDAU_CO_TRY(const client::TopicPtr topic, co_await cluster.topic(partition.topic));
  if (partition.partition >= std::ssize(topic->partitions)) co_return invalid("there is no such partition");
  const client::PartitionMetadata& state = topic->partitions[static_cast<size_t>(partition.partition)];
  const auto candidate =
      std::ranges::find_if(state.isr, [&](int32_t id) { return wanted == 0 ? id != state.leader_id : id == wanted; });
  if (candidate == state.isr.end())
    co_return invalid(wanted == 0 ? "it has no other in-sync replica"
                                  : fmt::format("node {} has no in-sync replica", wanted));
  std::vector<int32_t> replicas = state.replicas;
  std::iter_swap(replicas.begin(), std::ranges::find(replicas, *candidate));
  const std::vector<client::NewPartitionReassignment> reordered{{partition, replicas}};
  MOLDAU_CO_TRY(auto errors, co_await client::reassign(cluster, reordered));
  if (errors.empty()) {
    MOLDAU_CO_TRY(errors,
                  co_await client::elect_leaders(cluster, client::ElectionType::preferred, std::vector(1, partition)));
  }
  if (!errors.empty()) co_return fail(std::move(errors.front().error));
  for (const int64_t deadline_us = cluster.retry_deadline_us();;) {
    cluster.invalidate_topic(partition.topic);
    MOLDAU_CO_TRY(const client::TopicPtr current, co_await cluster.topic(partition.topic));
    if (current->partitions[static_cast<size_t>(partition.partition)].leader_id == *candidate)
      co_return client::client_result<>{};
    if (!co_await cluster.back_off(deadline_us)) co_return invalid("the election has not taken effect in time");
  }
}

task<ExitCode> move_dev_leaders(const Context& context, tooling::PartitionList list, int32_t wanted,
                                client::Cluster& cluster) {
  const auto topic = co_await cluster.topic(list.topic);
  if (!topic) co_return fail_with(context, topic.error());
  if (list.partitions.empty())
    for (int32_t index = 0; index < std::ssize((*topic)->partitions); ++index) list.partitions.push_back(index);
  for (const int32_t index : list.partitions) {
    const client::TopicPartition partition{list.topic, index};
    if (const auto moved = co_await move_dev_leader(cluster, partition, wanted); !moved)
      co_return fail_with(context, moved.error());
  }
  co_return ExitCode::ok;
}

ExitCode move_leaders(Context& context, DevCluster& dev, const FaultOptions& options) {
  const auto list = parse_topic_argument(options.partitions, "");
  if (!list) return fail_with(context, list.error());
  if (const std::string ready = dev.bootstrap_servers(true); !ready.empty()) context.bootstrap = ready;
  return run_with_cluster(
      context, [&](client::Cluster& cluster) { return move_dev_leaders(context, *list, options.node_id, cluster); });
}

std::optional<int16_t> find_error_code(std::string_view name) {
  constexpr int16_t max_code = 500;
  for (int16_t code = -1; code < max_code; ++code)
    if (code != 0 && lower_case(protocol::error_name(static_cast<protocol::ErrorCode>(code))) == lower_case(name))
      return code;
  return std::nullopt;
}

ExitCode add_response_fault(Context& context, DevCluster& cluster, const FaultOptions& options, DevFault::Kind kind) {
  const auto apis = protocol::api_table();
  const auto api = std::ranges::find_if(
      apis, [&](const protocol::ApiInfo& info) { return lower_case(info.name) == lower_case(options.api); });
  if (api == apis.end())
    return reject_fault(context, fmt::format("unknown API '{}'", options.api),
                        "Use Kafka's name, such as Produce, Fetch or OffsetCommit");
  if (api->is_cluster_action)
    return reject_fault(context, fmt::format("only nodes send {}, and their traffic gets no faults", api->name),
                        "Use moldau fault stop or kill instead");
  DevFault::Rule rule{.kind = kind, .api_key = std::to_underlying(api->key), .node_id = options.node_id};
  if (kind == DevFault::Kind::delay) {
    constexpr int64_t max_delay_ms = 86'400'000;
    rule.delay_ms = parse_duration_ms(options.argument).value_or(0);
    if (rule.delay_ms <= 0 || rule.delay_ms > max_delay_ms)
      return reject_fault(context, fmt::format("invalid delay '{}'", options.argument),
                          "Use 500ms or 10s, up to a day");
  }
  if (kind == DevFault::Kind::error) {
    std::vector<std::string_view> names;
    for (const protocol::ApiKey key : apis_with_injected_errors()) names.push_back(protocol::api_info(key).name);
    if (std::ranges::find(names, api->name) == names.end())
      return reject_fault(context, fmt::format("{} cannot be given an error", api->name),
                          fmt::format("Use one of {}", fmt::join(names, ", ")));
    const auto code = find_error_code(options.argument);
    if (!code)
      return reject_fault(context, fmt::format("unknown error '{}'", options.argument),
                          "Use Kafka's name, such as NOT_ENOUGH_REPLICAS");
    rule.error_code = *code;
  }
  if (options.is_lasting && options.count != 1)
    return reject_fault(context, "--always contradicts --count", "Use one of them");
  for (DevFault& fault : cluster.faults)
    if (int64_t unused = 0; fault.remaining.compare_exchange_strong(unused, -1)) {
      fault.rule = rule;
      fault.remaining = options.is_lasting ? INT64_MAX : options.count;
      return ExitCode::ok;
    }
  print_error(context, fmt::format("{} faults are pending already", cluster.faults.size()),
              "Remove them: moldau fault clear");
  return ExitCode::failed;
}

}  // namespace

void add_fault(Command app, Context& context) {
  Command fault = app.add_command("fault", "Make a cluster of moldau dev fail on demand");
  const auto options = std::make_shared<FaultOptions>();
  const auto add = [&](const char* name, const char* description, FaultAction action) {
    Command command = fault.add_command(name, description);
    command.set_handler(
        [&context, options, action = std::move(action)] { return run_fault(context, *options, action); });
    return command;
  };
  const auto add_node_change = [&](const char* name, const char* description, DevNode::TargetState target) {
    add(name, description,
        [target](Context& own, DevCluster& cluster, const FaultOptions& given) {
          return change_dev_node(own, cluster, given.node_id, target);
        })
        .add_option("node NODE", options->node_id, "The node id, from 1")
        .between(1, DevCluster::max_nodes)
        .required();
  };
  const auto add_response_change = [&](const char* name, const char* description, DevFault::Kind kind) {
    Command command = add(name, description, [kind](Context& own, DevCluster& cluster, const FaultOptions& given) {
      return add_response_fault(own, cluster, given, kind);
    });
    command.add_option("api API", options->api, "The API, such as Produce").required();
    command.add_option("-n,--count N", options->count, "How many requests are affected")
        .between(1, INT32_MAX)
        .show_default();
    command.add_flag("--always", options->is_lasting, "Affect all requests, until moldau fault clear");
    command.add_option("--node NODE", options->node_id, "Only on this node").between(1, DevCluster::max_nodes);
    return command;
  };
  add_node_change("stop", "Stop a node with a controlled shutdown", DevNode::TargetState::stopped);
  add_node_change("kill", "End a node with SIGKILL", DevNode::TargetState::killed);
  add_node_change("start", "Start a node again, with its data", DevNode::TargetState::running);
  Command move = add("move-leader", "Give partitions another leader", move_leaders);
  move.add_option("topic TOPIC[:PARTITIONS]", options->partitions, "The topic, or topic:0,2").required();
  move.add_option("--to NODE", options->node_id, "The new leader (default: another in-sync replica)")
      .between(1, DevCluster::max_nodes);
  add_response_change("delay", "Delay responses", DevFault::Kind::delay)
      .add_option("duration DURATION", options->argument, "The delay, such as 2s")
      .required();
  add_response_change("lose", "Carry out requests, but close their connections instead of responding",
                      DevFault::Kind::lose);
  add_response_change("error", "Respond with an error instead of carrying out requests", DevFault::Kind::error)
      .add_option("error ERROR", options->argument, "The error, such as NOT_ENOUGH_REPLICAS")
      .required();
  add("clear", "Remove the pending delays, losses and errors", [](Context&, DevCluster& cluster, const FaultOptions&) {
    for (DevFault& pending : cluster.faults) pending.remaining = 0;
    return ExitCode::ok;
  });
}

}  // namespace moldau::cli
