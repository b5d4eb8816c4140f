// A simulated cluster operator that runs preferred leader elections and partition reassignments. At the end, it
// assigns every partition to the first three brokers.
#include "protocol/messages/alter_partition_reassignments_request.h"
#include "protocol/messages/alter_partition_reassignments_response.h"
#include "protocol/messages/elect_leaders_request.h"
#include "protocol/messages/elect_leaders_response.h"
#include "protocol/topic_name.h"
#include "recorded_calls.h"

namespace moldau::sim {

using client::Cluster;
using protocol::ErrorCode;
using runtime::task;
using runtime::simulated::Random;

namespace {

constexpr int32_t timeout_ms = 5000;
constexpr int8_t preferred_election = 0;
// How long a broker keeps retrying a request that it forwarded to the controller, even after the client has given up.
constexpr int64_t forwarding_timeout_ms = 31'000;

client::TopicPartition pick_partition(const Workload& workload, Random& random) {
  const bool is_offsets_topic = random.chance(0.3);
  const int count = is_offsets_topic ? offsets_partitions : workload.partitions;
  return {.topic = is_offsets_topic ? std::string(protocol::offsets_topic) : topic_name,
          .partition = static_cast<int32_t>(random.below(static_cast<uint64_t>(count)))};
}

// Three brokers, or two, in a random order: the first is the preferred leader.
std::vector<int32_t> pick_replicas(const Workload& workload, Random& random) {
  std::vector<int32_t> replicas;
  for (const Server* broker : workload.brokers) replicas.push_back(broker->id);
  for (size_t i = replicas.size(); i > 1; --i) std::swap(replicas[i - 1], replicas[random.below(i)]);
  replicas.resize(workload.replication_factor());
  if (random.chance(0.3)) replicas.pop_back();
  return replicas;
}

// Returns false if no broker responded.
task<bool> elect_leader(Cluster& cluster, Workload& workload, client::TopicPartition partition) {
  protocol::ElectLeadersRequest request;
  request.election_type = preferred_election;
  request.timeout_ms = timeout_ms;
  auto& topic = request.topic_partitions.emplace().emplace_back();
  topic.topic = partition.topic;
  topic.partitions = {partition.partition};
  const auto response = co_await cluster.call_any<protocol::ElectLeadersResponse>(std::move(request));
  if (!response) co_return false;
  check_client_error(workload, "the operator", client::server_error(response->message.error_code, "electing a leader"));
  for (const auto& result : response->message.replica_election_results)
    for (const auto& partition_result : result.partition_result)
      check_client_error(workload, "the operator",
                         client::server_error(partition_result.error_code, "electing a leader"));
  co_return true;
}

// Null `replicas` cancels a reassignment. Returns the partition's error code, or null if no broker responded.
task<std::optional<ErrorCode>> reassign(Cluster& cluster, Workload& workload, client::TopicPartition partition,
                                        std::optional<std::vector<int32_t>> replicas) {
  protocol::AlterPartitionReassignmentsRequest request;
  request.timeout_ms = timeout_ms;
  auto& topic = request.topics.emplace_back();
  topic.name = partition.topic;
  auto& move = topic.partitions.emplace_back();
  move.partition_index = partition.partition;
  move.replicas = std::move(replicas);
  const auto response = co_await cluster.call_any<protocol::AlterPartitionReassignmentsResponse>(std::move(request));
  if (!response) co_return std::nullopt;
  ErrorCode error = response->message.error_code;
  for (const auto& result : response->message.responses)
    for (const auto& partition_result : result.partitions)
      if (error == ErrorCode::none) error = partition_result.error_code;
  check_client_error(workload, "the operator", client::server_error(error, "reassigning a partition"));
  co_return error;
}

// Assigns every partition to the first three brokers, overriding any reassignment in progress. Returns false if the
// caller must retry.
task<bool> assign_to_first_brokers(Cluster& cluster, Workload& workload) {
  std::vector<int32_t> first_brokers;
  for (const Server* broker : workload.brokers) first_brokers.push_back(broker->id);
  first_brokers.resize(workload.replication_factor());
  const auto metadata = co_await cluster.metadata(std::nullopt);
  // The balancer cancels reassignments to a broker that it considers lost, so wait until it has seen them all return.
  if (!metadata || metadata->brokers.size() < workload.brokers.size()) co_return false;
  co_await runtime::sleep_ms(2000);
  for (const auto& topic : metadata->topics)
    for (const auto& partition : topic.partitions)
      if (co_await reassign(cluster, workload, {topic.name.value_or(""), partition.partition_index}, first_brokers) !=
          ErrorCode::none)
        co_return false;
  co_return true;
}

}  // namespace

task<void> run_operator(runtime::Environment& environment, Workload& workload, int64_t interval_ms, uint64_t seed) {
  Random random(seed);
  while (!workload.topic_exists) co_await runtime::sleep_ms(50);
  bool is_done = false;
  int64_t quiescent_at_ms = 0;  // after this time, no earlier request can still take effect
  while (!is_done) {
    Cluster cluster(environment, cluster_options(workload));
    bool is_connected = true;
    while (!workload.draining && is_connected) {
      co_await runtime::sleep_ms(random.between(interval_ms / 4, interval_ms * 7 / 4));
      const client::TopicPartition partition = pick_partition(workload, random);
      if (random.chance(0.5)) {
        is_connected = co_await elect_leader(cluster, workload, partition);
      } else {
        std::optional<std::vector<int32_t>> replicas = pick_replicas(workload, random);
        if (random.chance(0.2)) replicas.reset();
        const auto error = co_await reassign(cluster, workload, partition, std::move(replicas));
        is_connected = error.has_value();
        if (!is_connected) quiescent_at_ms = runtime::Shard::current().now_ms() + forwarding_timeout_ms;
        if (error == ErrorCode::none) ++workload.moves;
      }
    }
    if (workload.draining) {
      const int64_t wait_ms = quiescent_at_ms - runtime::Shard::current().now_ms();
      if (wait_ms > 0) co_await runtime::sleep_ms(wait_ms);
      is_done = co_await assign_to_first_brokers(cluster, workload);
    }
    co_await cluster.close();
    co_await runtime::sleep_ms(100);
  }
}

}  // namespace moldau::sim
