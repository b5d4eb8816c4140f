#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <map>
#include <memory>
#include <span>

#include "cli/cluster/leader_move_warning.h"
#include "cli/commands.h"
#include "cli/session.h"
#include "cli/units.h"
#include "client/admin/log_directories.h"
#include "client/admin/nodes.h"
#include "client/admin/reassignments.h"
#include "tooling/table.h"

namespace moldau::cli {

namespace {

struct ElectOptions {
  std::string topic;  // empty selects all topics
  int32_t partition = -1;
  bool is_unclean = false;
  bool assume_yes = false;

  [[nodiscard]] bool selects(const std::string& name, size_t index) const {
    return (topic.empty() || name == topic) && (partition < 0 || std::cmp_equal(partition, index));
  }
};

struct PreferredElections {
  std::vector<client::TopicPartition> eligible;
  std::vector<client::TopicPartition> not_in_sync;  // the preferred replica is offline or not in the ISR
};

PreferredElections preferred_elections(const std::vector<client::TopicMetadata>& topics, const ElectOptions& options) {
  PreferredElections elections;
  for (const auto& topic : topics) {
    for (size_t index = 0; index < topic.partitions.size(); ++index) {
      const auto& partition = topic.partitions[index];
      const bool is_selected = options.selects(topic.name, index);
      if (!is_selected || partition.replicas.empty() || partition.leader_id == partition.replicas.front()) continue;
      const bool is_in_sync = std::ranges::find(partition.isr, partition.replicas.front()) != partition.isr.end();
      const bool is_running =
          std::ranges::find(partition.offline_replicas, partition.replicas.front()) == partition.offline_replicas.end();
      (is_in_sync && is_running ? elections.eligible : elections.not_in_sync)
          .push_back({topic.name, static_cast<int32_t>(index)});
    }
  }
  return elections;
}

// Returns the number of partitions whose leader was elected.
task<client::client_result<size_t>> run_election(const Context& context, client::Cluster& cluster,
                                                 client::ElectionType election,
                                                 std::vector<client::TopicPartition> partitions) {
  if (partitions.empty()) co_return size_t{0};
  MOLDAU_CO_TRY(const auto failed, co_await client::elect_leaders(cluster, election, partitions));
  for (const client::PartitionError& entry : failed) print_error(context, entry.error);
  co_return partitions.size() - failed.size();
}

task<ExitCode> elect_preferred(const Context& context, const ElectOptions& options, client::Cluster& cluster) {
  const auto topics = co_await cluster.all_topics();
  if (!topics) co_return fail_with(context, topics.error());
  if (!options.topic.empty() && !std::ranges::binary_search(*topics, options.topic, {}, &client::TopicMetadata::name))
    co_return fail_with(context, client::server_error(protocol::ErrorCode::unknown_topic_or_partition, options.topic));
  const auto [eligible, not_in_sync] = preferred_elections(*topics, options);
  if (!eligible.empty()) co_await warn_about_leader_moves(context, cluster);
  const auto elected = co_await run_election(context, cluster, client::ElectionType::preferred, eligible);
  if (!elected) co_return fail_with(context, elected.error());
  const bool is_complete = *elected == eligible.size() && not_in_sync.empty();
  if (context.is_json)
    print_json(boost::json::object{{"elected", *elected}, {"not_in_sync", not_in_sync.size()}});
  else if (eligible.empty() && is_complete)
    print("The preferred replicas are already the leaders.\n");
  else
    print(fmt::format("Elected the preferred leader for {}.\n", pluralize(*elected, "partition")));
  if (!not_in_sync.empty() && !context.is_json)
    print_error(context,
                fmt::format("skipped {} because the preferred replica is not in sync",
                            pluralize(not_in_sync.size(), "partition")),
                "moldau cluster status shows which brokers are down");
  co_return is_complete ? ExitCode::ok : ExitCode::failed;
}

struct UncleanElection {
  client::TopicPartition partition;
  client::PartitionMetadata metadata;
  std::map<int32_t, int64_t> sizes_bytes;  // by broker

  [[nodiscard]] std::string name() const { return fmt::format("{}-{}", partition.topic, partition.partition); }
};
using UncleanElections = std::vector<UncleanElection>;  // sorted by partition

task<void> add_replica_sizes(client::Cluster& cluster, int32_t broker, UncleanElections& elections) {
  const auto directories = co_await client::describe_broker_log_dirs(cluster, broker);
  if (!directories) co_return;  // the broker is down
  for (const client::LogDirectoryMetadata& directory : *directories)
    for (const client::LogDirReplicaInfo& replica : directory.replicas) {
      const client::TopicPartition partition{replica.topic, replica.partition};
      const auto election = std::ranges::lower_bound(elections, partition, {}, &UncleanElection::partition);
      if (!replica.is_future && election != elections.end() && election->partition == partition)
        election->sizes_bytes[broker] = replica.size_bytes;
    }
}

// Moves the replica with the most data to the front. An unclean leader election picks the first live replica in the
// assignment, which might otherwise be on a new, empty disk.
std::vector<int32_t> largest_replica_first(const UncleanElection& election) {
  std::vector<int32_t> replicas = election.metadata.replicas;
  const auto largest = std::ranges::max_element(replicas, {}, [&election](int32_t broker) {
    const auto size = election.sizes_bytes.find(broker);
    return size == election.sizes_bytes.end() ? int64_t{-1} : size->second;
  });
  std::rotate(replicas.begin(), largest, largest + 1);
  return replicas;
}

// Returns the number of partitions that have a leader again.
task<client::client_result<size_t>> elect_largest_replicas(const Context& context, client::Cluster& cluster,
                                                           std::span<const UncleanElection> elections) {
  std::vector<client::NewPartitionReassignment> orders;
  std::vector<client::TopicPartition> partitions;
  for (const UncleanElection& election : elections) {
    partitions.push_back(election.partition);
    if (auto replicas = largest_replica_first(election); replicas != election.metadata.replicas)
      orders.push_back({election.partition, std::move(replicas)});
  }
  MOLDAU_CO_TRY(const auto rejected, co_await client::reassign(cluster, std::move(orders)));
  for (const client::PartitionError& entry : rejected) {
    print_error(context, entry.error);
    std::erase(partitions, entry.partition);
  }
  co_return co_await run_election(context, cluster, client::ElectionType::unclean, std::move(partitions));
}

std::string unclean_election_advice(const client::ClusterDescription& cluster,
                                    const client::PartitionMetadata& partition, std::vector<int32_t> last_known_isr) {
  const auto is_running = [&cluster](int32_t broker) { return cluster.is_running(broker); };
  std::erase_if(last_known_isr, is_running);
  if (!last_known_isr.empty())
    return fmt::format("Start broker {} instead if you can: it was in the last known ISR",
                       fmt::join(last_known_isr, " or "));
  const auto offline = std::ranges::find_if(partition.offline_replicas, is_running);
  if (offline == partition.offline_replicas.end()) return "No broker is known to have all acknowledged records";
  return fmt::format(
      "Broker {} is running, but its replica is offline. Restart it with that disk instead if you can{}", *offline,
      partition.offline_replicas.size() == partition.replicas.size() ? ": the partition may start empty" : "");
}

task<client::client_result<>> warn_of_data_loss(const Context& context, client::Cluster& cluster,
                                                const client::ClusterDescription& description,
                                                const UncleanElections& elections) {
  tooling::Table table({{"PARTITION"}, {"NOTE"}});
  std::string advice;
  for (const UncleanElection& election : elections) {
    std::vector<int32_t> last_isr;  // only its stopped brokers matter
    if (!std::ranges::all_of(election.metadata.replicas, [&](int32_t id) { return description.is_running(id); })) {
      MOLDAU_CO_TRY(last_isr, co_await client::last_known_in_sync_replicas(cluster, election.partition));
    }
    advice = unclean_election_advice(description, election.metadata, std::move(last_isr));
    table.add({election.name(), advice});
  }
  const bool is_single = elections.size() == 1;
  if (!is_single && !context.is_json) print(table.to_string());
  std::fflush(stdout);
  print_error(
      context,
      fmt::format("an unclean leader election permanently loses any acknowledged records of {} that the new "
                  "leader does not have",
                  is_single ? elections.front().name() : fmt::format("each of {} partitions", elections.size())),
      is_single ? advice : "");
  co_return client::client_result<>{};
}

// A partition that the operator has named must exist and lack a leader.
bool check_unclean_selection(const Context& context, const ElectOptions& options,
                             const std::vector<client::TopicMetadata>& topics) {
  if (options.topic.empty()) return true;
  const auto topic = std::ranges::find(topics, options.topic, &client::TopicMetadata::name);
  const std::string name = fmt::format("{}-{}", options.topic, options.partition);
  if (topic == topics.end() || std::cmp_greater_equal(options.partition, topic->partitions.size())) {
    print_error(context, (options.partition < 0 ? "topic " + options.topic : "partition " + name) + " does not exist",
                "moldau topic list shows the topics");
    return false;
  }
  const int32_t leader =
      options.partition < 0 ? -1 : topic->partitions[static_cast<size_t>(options.partition)].leader_id;
  if (leader >= 0)
    print_error(context, fmt::format("{} has a leader, broker {}", name, leader),
                "Unclean leader election applies only to partitions without a leader");
  return leader < 0;
}

UncleanElections leaderless_partitions(const std::vector<client::TopicMetadata>& topics, const ElectOptions& options) {
  UncleanElections elections;
  for (const auto& topic : topics)
    for (size_t index = 0; index < topic.partitions.size(); ++index)
      if (const auto& partition = topic.partitions[index];
          options.selects(topic.name, index) && partition.leader_id < 0 && !partition.replicas.empty())
        elections.push_back({{topic.name, static_cast<int32_t>(index)}, partition});
  return elections;
}

task<ExitCode> elect_unclean(const Context& context, const ElectOptions& options, client::Cluster& cluster) {
  constexpr size_t max_request_partitions = 1000;  // a controller limits the records of one request
  const auto topics = co_await cluster.all_topics();
  if (!topics) co_return fail_with(context, topics.error());
  if (!check_unclean_selection(context, options, *topics)) co_return ExitCode::failed;
  const auto description = co_await client::describe_cluster(cluster);
  if (!description) co_return fail_with(context, description.error());
  UncleanElections elections = leaderless_partitions(*topics, options);
  const size_t leaderless_count = elections.size();
  std::erase_if(elections, [&](const UncleanElection& election) {
    const std::vector<int32_t>& replicas = election.metadata.replicas;
    if (std::ranges::any_of(replicas, [&](int32_t broker) { return description->is_running(broker); })) return false;
    print_error(context, fmt::format("all replicas of {} are down", election.name()),
                fmt::format("Start one of its brokers: {}", fmt::join(replicas, ", ")));
    return true;
  });
  if (!elections.empty()) {
    const auto warned = co_await warn_of_data_loss(context, cluster, *description, elections);
    if (!warned) co_return fail_with(context, warned.error());
    if (!confirm(context, options.assume_yes,
                 elections.size() == 1 ? "Elect another replica anyway?" : "Elect other replicas anyway?"))
      co_return ExitCode::failed;
    for (const client::BrokerDescription& broker : description->brokers)
      if (!broker.is_fenced) co_await add_replica_sizes(cluster, broker.id, elections);
  }
  size_t elected_count = 0;
  for (std::span<const UncleanElection> rest = elections; !rest.empty();) {
    const auto batch = rest.first(std::min(rest.size(), max_request_partitions));
    const auto elected = co_await elect_largest_replicas(context, cluster, batch);
    if (!elected) co_return fail_with(context, elected.error());
    elected_count += *elected;
    rest = rest.subspan(batch.size());
  }
  if (elected_count == 0 && leaderless_count > 0) co_return ExitCode::failed;
  if (context.is_json)
    print_json(boost::json::object{{"elected", elected_count}, {"leaderless", leaderless_count - elected_count}});
  else if (leaderless_count == 0)
    print(fmt::format("Every partition{} has a leader.\n", options.topic.empty() ? "" : " of " + options.topic));
  else if (leaderless_count == 1)
    print(fmt::format("{} has a leader again.\n", elections.front().name()));
  else
    print(fmt::format("Elected a leader for {} of {} partitions.\n", elected_count, leaderless_count));
  co_return elected_count == leaderless_count ? ExitCode::ok : ExitCode::failed;
}

}  // namespace

void add_cluster_elect(Command cluster, Context& context) {
  auto options = std::make_shared<ElectOptions>();
  Command command = cluster.add_command(
      "elect",
      "Run a preferred leader election, or with --unclean an unclean leader election for the leaderless partitions");
  command.add_option("--topic", options->topic, "Only this topic");
  command.add_option("--partition", options->partition, "Only this partition of the topic").non_negative();
  command.add_flag("--unclean", options->is_unclean,
                   "Allow an out-of-sync replica to become leader, which may lose acknowledged records");
  command.add_flag("-y,--yes", options->assume_yes, "Do not ask for confirmation");
  command.set_handler([options, &context] {
    if (options->topic.empty() && options->partition >= 0) {
      print_error(context, "--partition needs --topic", "Specify the partition: --topic orders --partition 3");
      return ExitCode::usage;
    }
    return run_with_cluster(context, [&](client::Cluster& cluster_client) {
      return options->is_unclean ? elect_unclean(context, *options, cluster_client)
                                 : elect_preferred(context, *options, cluster_client);
    });
  });
}

}  // namespace moldau::cli
