#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <map>
#include <memory>

#include "cli/commands.h"
#include "cli/session.h"
#include "cli/units.h"
#include "client/admin/log_directories.h"
#include "client/admin/nodes.h"
#include "client/admin/reassignments.h"

namespace moldau::cli {

namespace {

struct ElectOptions {
  std::string topic;  // empty selects all topics
  int32_t partition = -1;
  bool is_unclean = false;
  bool assume_yes = false;
};

struct PreferredElections {
  std::vector<client::TopicPartition> eligible;
  std::vector<client::TopicPartition> not_in_sync;  // the preferred replica is offline or not in the ISR
};

PreferredElections preferred_elections(const std::vector<client::TopicMetadata>& topics, const ElectOptions& options) {
  PreferredElections elections;
  for (const auto& topic : topics) {
    if (!options.topic.empty() && topic.name != options.topic) continue;
    for (size_t index = 0; index < topic.partitions.size(); ++index) {
      const auto& partition = topic.partitions[index];
      const bool is_selected = options.partition < 0 || std::cmp_equal(options.partition, index);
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

// Moves the replica with the most data to the front of `replicas`. An unclean leader election picks the first live
// replica in the assignment, which might otherwise be on a new, empty disk.
task<std::vector<int32_t>> largest_replica_first(client::Cluster& cluster, const client::TopicPartition& partition,
                                                 std::vector<int32_t> replicas) {
  std::map<int32_t, int64_t> sizes;
  for (const int32_t broker : replicas) {
    const auto directories = co_await client::describe_broker_log_dirs(cluster, broker);
    if (!directories) continue;  // the broker is down
    for (const client::LogDirectoryMetadata& directory : *directories)
      for (const client::LogDirReplicaInfo& replica : directory.replicas)
        if (!replica.is_future && replica.topic == partition.topic && replica.partition == partition.partition)
          sizes[broker] = replica.size_bytes;
  }
  const auto largest = std::ranges::max_element(replicas, {}, [&sizes](int32_t broker) {
    const auto size = sizes.find(broker);
    return size == sizes.end() ? int64_t{-1} : size->second;
  });
  std::rotate(replicas.begin(), largest, largest + 1);
  co_return replicas;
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

task<ExitCode> elect_unclean(const Context& context, const ElectOptions& options, client::Cluster& cluster) {
  const auto topics = co_await cluster.all_topics();
  if (!topics) co_return fail_with(context, topics.error());
  const auto topic = std::ranges::find(*topics, options.topic, &client::TopicMetadata::name);
  const std::string name = fmt::format("{}-{}", options.topic, options.partition);
  if (topic == topics->end() || std::cmp_greater_equal(options.partition, topic->partitions.size())) {
    print_error(context, fmt::format("partition {} does not exist", name), "moldau topic list shows the topics");
    co_return ExitCode::failed;
  }
  const auto& partition = topic->partitions[static_cast<size_t>(options.partition)];
  if (partition.leader_id >= 0) {
    print_error(context, fmt::format("{} has a leader, broker {}", name, partition.leader_id),
                "Unclean leader election applies only to partitions without a leader");
    co_return ExitCode::failed;
  }
  const auto description = co_await client::describe_cluster(cluster);
  if (!description) co_return fail_with(context, description.error());
  if (std::ranges::none_of(partition.replicas, [&](int32_t broker) { return description->is_running(broker); })) {
    print_error(context, fmt::format("all replicas of {} are down", name),
                fmt::format("Start one of its brokers: {}", fmt::join(partition.replicas, ", ")));
    co_return ExitCode::failed;
  }
  const auto last_isr = co_await client::last_known_in_sync_replicas(cluster, {options.topic, options.partition});
  if (!last_isr) co_return fail_with(context, last_isr.error());
  print_error(context,
              fmt::format("an unclean leader election permanently loses any acknowledged records of {} that the new "
                          "leader does not have",
                          name),
              unclean_election_advice(*description, partition, *last_isr));
  if (!confirm(context, options.assume_yes, "Elect another replica anyway?")) co_return ExitCode::failed;
  const client::TopicPartition topic_partition{options.topic, options.partition};
  std::vector<int32_t> reordered_replicas =
      co_await largest_replica_first(cluster, topic_partition, partition.replicas);
  if (reordered_replicas != partition.replicas) {
    const auto errors = co_await client::reassign(cluster, {{topic_partition, std::move(reordered_replicas)}});
    if (!errors) co_return fail_with(context, errors.error());
    if (!errors->empty()) co_return fail_with(context, errors->front().error);
  }
  const auto elected = co_await run_election(context, cluster, client::ElectionType::unclean, {topic_partition});
  if (!elected) co_return fail_with(context, elected.error());
  if (*elected == 0) co_return ExitCode::failed;
  if (context.is_json)
    print_json(boost::json::object{{"elected", *elected}});
  else
    print(fmt::format("{} has a leader again.\n", name));
  co_return ExitCode::ok;
}

}  // namespace

void add_cluster_elect(Command cluster, Context& context) {
  auto options = std::make_shared<ElectOptions>();
  Command command = cluster.add_command(
      "elect",
      "Run a preferred leader election, or with --unclean an unclean leader election for a leaderless partition");
  command.add_option("--topic", options->topic, "Only this topic");
  command.add_option("--partition", options->partition, "Only this partition of the topic").non_negative();
  command.add_flag("--unclean", options->is_unclean,
                   "Allow an out-of-sync replica to become leader, which may lose acknowledged records");
  command.add_flag("-y,--yes", options->assume_yes, "Do not ask for confirmation");
  command.set_handler([options, &context] {
    const bool lacks_topic = options->topic.empty() && options->partition >= 0;
    if (lacks_topic || (options->is_unclean && (options->topic.empty() || options->partition < 0))) {
      print_error(context, lacks_topic ? "--partition needs --topic" : "--unclean needs --topic and --partition",
                  "Specify the partition: --topic orders --partition 3");
      return ExitCode::usage;
    }
    return run_with_cluster(context, [&](client::Cluster& cluster_client) {
      return options->is_unclean ? elect_unclean(context, *options, cluster_client)
                                 : elect_preferred(context, *options, cluster_client);
    });
  });
}

}  // namespace moldau::cli
