// Reads every replica in a cluster directly from its broker with a consumer fetch (KIP-392), and compares them.
#include <fmt/ranges.h>

#include <algorithm>

#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/record_batch.h"
#include "protocol/topic_name.h"
#include "recorded_calls.h"
#include "replicas/peer_replica.h"

namespace moldau::sim {

using client::Cluster;
using client::TopicPartition;
using protocol::FetchRequest;
using protocol::FetchResponse;
using runtime::task;

namespace {

struct Replica {
  bool may_have_hanging_transaction = false;
  int32_t broker = -1;
  int64_t log_start = -1;
  int64_t last_stable_offset = -1;
  int64_t high_watermark = -1;
  std::map<int64_t, Bytes> batches;                     // by last offset
  std::map<Bytes, std::optional<Bytes>> latest_values;  // for compacted logs: the latest value of each key
};

struct FetchTarget {
  TopicPartition partition;
  Uuid topic_id;
  int64_t offset = 0;
};

// Fetches once and adds the data to `replica`. Returns the next fetch offset or an error.
task<result<int64_t, std::string>> fetch_from(Cluster& cluster, Replica& replica, FetchTarget target) {
  FetchRequest request;
  request.replica_id = request.replica_state.replica_id = replicas::debugging_consumer_id;
  request.max_bytes = 1 << 20;
  request.session_epoch = -1;  // no fetch session
  // Use read_committed: compaction removes the records of aborted transactions, so replicas may legitimately differ in
  // those records. Other logs are compared beyond a hanging transaction, where the replicas need not stop alike: one
  // that restarts forgets a transaction whose records retention has deleted.
  const auto isolation = replica.may_have_hanging_transaction && !protocol::is_internal_topic(target.partition.topic)
                             ? client::Isolation::read_uncommitted
                             : client::Isolation::read_committed;
  request.isolation_level = static_cast<int8_t>(isolation);
  auto& topic = request.topics.emplace_back();
  topic.topic = target.partition.topic;
  topic.topic_id = target.topic_id;
  auto& partition_request = topic.partitions.emplace_back();
  partition_request.partition = target.partition.partition;
  partition_request.fetch_offset = target.offset;
  partition_request.partition_max_bytes = 1 << 20;
  const auto broker = co_await cluster.broker(replica.broker);
  if (!broker) co_return fail(broker.error().message);
  const auto response = co_await (*broker)->call<FetchResponse>(std::move(request));
  if (!response) co_return fail(response.error().message);
  if (response->message.responses.empty() || response->message.responses.front().partitions.empty())
    co_return fail(fmt::format("broker {} returned an empty Fetch response", replica.broker));
  const FetchResponse::PartitionData& data = response->message.responses.front().partitions.front();
  if (data.error_code != protocol::ErrorCode::none)
    co_return fail(fmt::format("broker {} at offset {}: {}", replica.broker, target.offset,
                               protocol::error_name(data.error_code)));
  replica.log_start = data.log_start_offset;
  replica.last_stable_offset = data.last_stable_offset;
  replica.high_watermark = data.high_watermark;
  protocol::BatchCursor batches(data.records.bytes);
  while (true) {
    const auto batch = batches.next();
    if (!batch) co_return fail(fmt::format("broker {}: {}", replica.broker, batch.error().message));
    if (!*batch) break;
    replica.batches[protocol::read_batch_header((*batch)->bytes).last_offset().value()] = to_bytes((*batch)->bytes);
  }
  const auto read = client::decode_partition(data, target.partition, target.offset, isolation);
  if (read.error) co_return fail(read.error->message);
  for (const client::FetchedRecord& record : read.records)
    replica.latest_values[record.key.value_or(Bytes{})] = record.value;
  co_return read.next_offset;
}

// Reads the replica from the target offset up to `end`. If that range is empty, only fetches the log start offset and
// high watermark. Returns an error message, or an empty string on success.
task<std::string> read_replica(Cluster& cluster, Replica& replica, FetchTarget target, int64_t end) {
  do {
    const auto next = co_await fetch_from(cluster, replica, target);
    if (!next) co_return next.error();
    if (replica.high_watermark != end)
      co_return fmt::format("broker {} has high watermark {} instead of {}", replica.broker, replica.high_watermark,
                            end);
    if (*next == target.offset && replica.may_have_hanging_transaction && *next >= replica.last_stable_offset) break;
    if (*next == target.offset && *next < end)
      co_return fmt::format("broker {} returned no records at offset {}", replica.broker, *next);
    target.offset = *next;
  } while (target.offset < end);
  co_return "";
}

// Replicas compact their logs independently, so only the final value of each live key is comparable.
void drop_deleted_keys(Replica& replica) {
  std::erase_if(replica.latest_values, [](const auto& entry) { return !entry.second; });
}

std::string describe_difference(const Replica& lhs, const Replica& rhs) {
  const auto [a, b] = std::ranges::mismatch(lhs.batches, rhs.batches);
  const auto describe = [](auto it, auto end) {
    return it == end ? std::string("nothing") : fmt::format("{} bytes up to offset {}", it->second.size(), it->first);
  };
  return fmt::format("brokers {} and {} differ: {} vs. {}", lhs.broker, rhs.broker, describe(a, lhs.batches.end()),
                     describe(b, rhs.batches.end()));
}

task<std::string> compare(Cluster& cluster, const Workload& workload, TopicPartition partition, Uuid topic_id,
                          std::vector<int32_t> brokers) {
  const bool is_compacted = protocol::is_internal_topic(partition.topic);
  std::vector<client::OffsetQuery> queries{{.partition = partition, .timestamp = client::latest_offset}};
  const auto found = co_await client::find_offsets(cluster, std::move(queries));
  if (!found) co_return found.error().message;
  if (found->front().error) co_return found->front().error->message;
  const int64_t end = found->front().offset;
  std::vector<Replica> replicas;
  int64_t start = 0;
  for (const int32_t broker : brokers) {
    Replica& replica =
        replicas.emplace_back(Replica{.may_have_hanging_transaction = workload.has_lost_tails, .broker = broker});
    if (std::string problem = co_await read_replica(cluster, replica, {partition, topic_id, end}, end);
        !problem.empty())
      co_return problem;
    start = std::max(start, replica.log_start);  // replicas apply retention independently
  }
  for (Replica& replica : replicas) {
    if (start < end)
      if (std::string problem = co_await read_replica(cluster, replica, {partition, topic_id, start}, end);
          !problem.empty())
        co_return problem;
    if (is_compacted) drop_deleted_keys(replica);
    const Replica& first = replicas.front();
    const bool is_same = is_compacted ? replica.latest_values == first.latest_values : replica.batches == first.batches;
    if (!is_same) co_return describe_difference(first, replica);
  }
  co_return "";
}

// Each partition has its own connections. One after the other, the reads from a distant store would take minutes.
task<void> compare_separately(runtime::Environment& environment, const Workload& workload, TopicPartition partition,
                              Uuid topic_id, std::vector<int32_t> brokers, std::string& problem) {
  Cluster cluster(environment, cluster_options(workload));
  const std::string found = co_await compare(cluster, workload, partition, topic_id, std::move(brokers));
  co_await cluster.close();
  if (!found.empty()) problem = fmt::format("{}-{}: {}", partition.topic, partition.partition, found);
}

task<std::string> compare_all(Cluster& cluster, const Workload& workload) {
  const auto metadata = co_await cluster.metadata(std::nullopt);
  if (!metadata) co_return metadata.error().message;
  std::string problem;
  runtime::Scope comparisons;
  for (const auto& topic : metadata->topics)
    for (const auto& partition : topic.partitions) {
      const TopicPartition name{topic.name.value_or(""), partition.partition_index};
      const size_t replicas =
          name.topic == side_topic_name ? partition.replica_nodes.size() : workload.replication_factor();
      if (partition.replica_nodes.size() != replicas || partition.isr_nodes.size() != replicas)
        problem = fmt::format("{}-{} has replicas {} and ISR {}", name.topic, name.partition, partition.replica_nodes,
                              partition.isr_nodes);
      else
        comparisons.spawn(compare_separately(cluster.environment(), workload, name, topic.topic_id,
                                             partition.replica_nodes, problem));
    }
  co_await comparisons.join();
  co_return problem;
}

}  // namespace

task<void> compare_replicas(runtime::Environment& environment, const Workload& workload, std::string& problem) {
  while (!problem.empty()) {
    Cluster cluster(environment, cluster_options(workload));
    std::string current_problem = co_await compare_all(cluster, workload);
    co_await cluster.close();
    if (!current_problem.empty()) co_await runtime::sleep_ms(300);
    problem = std::move(current_problem);  // assign last: the scenario resumes as soon as this is empty
  }
}

}  // namespace moldau::sim
