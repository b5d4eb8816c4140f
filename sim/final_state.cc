// Reads the final state through the brokers' API.
#include <fmt/ranges.h>

#include <algorithm>

#include "protocol/messages/describe_log_dirs_request.h"
#include "protocol/messages/describe_log_dirs_response.h"
#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/describe_producers_response.h"
#include "recorded_calls.h"
#include "values.h"

namespace moldau::sim {

using client::Cluster;
using runtime::task;

namespace {

using State = Workload::State;
using OffsetsByPartition = std::map<client::TopicPartition, int64_t>;
constexpr int64_t producer_id_expiration_ms = 86'400'000;          // the default of producer.id.expiration.ms
using Producers = std::map<int64_t, std::pair<int32_t, int32_t>>;  // producer id -> (epoch, last sequence)

task<bool> list_partition_offsets(Cluster& cluster, const Workload& workload, int64_t timestamp,
                                  OffsetsByPartition& offsets) {
  std::vector<client::OffsetQuery> queries;
  for (const client::TopicPartition& partition : all_partitions(workload))
    queries.push_back({.partition = partition, .timestamp = timestamp});
  const auto found = co_await client::find_offsets(cluster, std::move(queries), workload.isolation);
  if (!found) co_return false;
  for (const client::ListOffsetsResult& entry : *found) {
    if (entry.error) co_return false;
    offsets[entry.partition] = entry.offset;
  }
  co_return true;
}

task<bool> read_records(Cluster& cluster, Workload& workload, State& state) {
  OffsetsByPartition start_offsets;
  OffsetsByPartition end_offsets;
  if (!co_await list_partition_offsets(cluster, workload, client::earliest_offset, start_offsets)) co_return false;
  if (!co_await list_partition_offsets(cluster, workload, client::latest_offset, end_offsets)) co_return false;
  client::Fetcher fetcher(cluster, {.isolation = workload.isolation});
  for (const auto& [partition, start] : start_offsets) {
    state.logs[partition_name(partition)].start_offset = start;
    if (start < end_offsets[partition])
      fetcher.assign(partition, start);
    else
      end_offsets.erase(partition);
  }
  while (!end_offsets.empty()) {
    const auto fetched = co_await fetcher.poll(500);
    if (!fetched) co_return false;
    for (const client::FetchedPartition& entry : *fetched) {
      if (entry.error) check_client_error(workload, "the final reader", *entry.error);
      if (entry.error) co_return false;
      const Partition partition = partition_name(entry.partition);
      for (const client::FetchedRecord& record : entry.records)
        state.logs[partition].records.push_back(
            {partition, record.offset, value_of(record.value), record.timestamp_ms});
      const auto end = end_offsets.find(entry.partition);
      if (end == end_offsets.end() || entry.next_offset < end->second) continue;
      end_offsets.erase(end);
      fetcher.unassign(entry.partition);
    }
  }
  co_return true;
}

// Returns the partitions of each leader, or an empty map on error.
task<std::map<int32_t, std::vector<int32_t>>> find_leaders(Cluster& cluster) {
  std::map<int32_t, std::vector<int32_t>> by_leader;
  const auto topic = co_await cluster.topic(topic_name);
  if (!topic) co_return by_leader;
  for (size_t i = 0; i < (*topic)->partitions.size(); ++i)
    by_leader[(*topic)->partitions[i].leader_id].push_back(static_cast<int32_t>(i));
  co_return by_leader;
}

// Followers may still be catching up, so use the leaders' log sizes.
task<bool> read_sizes(Cluster& cluster, Workload& workload, State& state) {
  const auto leaders = co_await find_leaders(cluster);
  for (const auto& [leader, partitions] : leaders) {
    const auto broker = co_await cluster.broker(leader);
    if (!broker) co_return false;
    protocol::DescribeLogDirsRequest request;
    auto& topic_request = request.topics.emplace().emplace_back();
    topic_request.topic = topic_name;
    topic_request.partitions = partitions;
    const auto response = co_await (*broker)->call<protocol::DescribeLogDirsResponse>(std::move(request));
    if (!response || response->message.results.empty()) co_return false;
    for (const auto& directory : response->message.results) {
      if (directory.error_code != protocol::ErrorCode::none) co_return false;
      for (const auto& topic : directory.topics)
        for (const auto& partition : topic.partitions) {
          if (partition.is_future_key) continue;
          int64_t& size_bytes = state.logs[partition_name(partition.partition_index)].size_bytes;
          if (size_bytes >= 0)
            workload.violations.push_back(fmt::format("in the final state, {} is in two log directories",
                                                      partition_name(partition.partition_index)));
          size_bytes = partition.partition_size;
        }
    }
  }
  co_return std::ssize(state.logs) == workload.partitions;
}

// Reads each partition's producer state from its leader, using DescribeProducers.
task<bool> read_producers(Cluster& cluster, State& state) {
  const auto leaders = co_await find_leaders(cluster);
  for (const auto& [leader, partitions] : leaders) {
    const auto broker = co_await cluster.broker(leader);
    if (!broker) co_return false;
    protocol::DescribeProducersRequest request;
    auto& topic_request = request.topics.emplace_back();
    topic_request.name = topic_name;
    topic_request.partition_indexes = partitions;
    const auto response = co_await (*broker)->call<protocol::DescribeProducersResponse>(std::move(request));
    if (!response || response->message.topics.empty()) co_return false;
    for (const auto& partition : response->message.topics.front().partitions) {
      if (partition.error_code != protocol::ErrorCode::none) co_return false;
      for (const auto& producer : partition.active_producers) {
        // Skip producers whose timestamps are old because of clock skew: a restart may legitimately expire their state.
        if (producer.last_timestamp < cluster.environment().wall_clock_ms() - producer_id_expiration_ms) continue;
        state.producers[partition_name(partition.partition_index)][producer.producer_id] = {producer.producer_epoch,
                                                                                            producer.last_sequence};
      }
    }
  }
  co_return true;
}

task<bool> read_topics(Cluster& cluster, State& state) {
  const auto metadata = co_await cluster.metadata(std::nullopt);
  if (!metadata) co_return false;
  for (const auto& topic : metadata->topics)
    state.topics[topic.name.value_or("")] = fmt::format("{} {}", topic.topic_id, topic.partitions.size());
  co_return true;
}

task<bool> read_groups(Cluster& cluster, Workload& workload, const std::vector<std::string>& groups, State& state) {
  for (const std::string& group : groups) {
    const std::map<int, int64_t> committed = co_await fetch_committed(cluster, workload, group);
    if (committed.empty()) co_return false;
    for (const auto& [partition, offset] : committed) state.committed[{group, partition_name(partition)}] = offset;
  }
  co_return true;
}

// Describes the first differing record, starting at the higher of the two log start offsets.
std::optional<std::string> difference_of(const Partition& partition, const State::Log& before,
                                         const State::Log& after) {
  const int64_t start = std::max(before.start_offset, after.start_offset);
  const auto from_start = [start](const std::vector<ConsumedRecord>& records) {
    return std::ranges::subrange(std::ranges::lower_bound(records, start, {}, &ConsumedRecord::offset), records.end());
  };
  const auto same = [](const ConsumedRecord& a, const ConsumedRecord& b) {
    return a.offset == b.offset && a.value == b.value;
  };
  const auto old_records = from_start(before.records);
  const auto new_records = from_start(after.records);
  const auto [a, b] = std::ranges::mismatch(old_records, new_records, same);
  if (a == old_records.end() && b == new_records.end()) return std::nullopt;
  const auto describe = [](auto it, auto end) {
    return it == end ? std::string("the end") : fmt::format("value {} at offset {}", it->value, it->offset);
  };
  return fmt::format("{} had {} records from offset {} and now has {}; first difference: {} became {}", partition,
                     old_records.size(), start, new_records.size(), describe(a, old_records.end()),
                     describe(b, new_records.end()));
}

}  // namespace

std::optional<std::string> describe_state_difference(const State& before, const State& after, bool has_retention) {
  for (const auto& [partition, log] : before.logs)
    if (auto mismatch_text = difference_of(partition, log, after.logs.at(partition))) return mismatch_text;
  if (before.committed != after.committed) return "committed offsets";
  if (before.topics != after.topics) return "topics";
  // The node may drop the state of a producer whose records have all been deleted.
  if (has_retention || before.producers == after.producers) return std::nullopt;
  for (const auto& [partition, producers] : before.producers)
    if (const auto current = after.producers.find(partition);
        current == after.producers.end() || current->second != producers)
      return fmt::format("the producers of {} were {} and are now {}", partition, producers,
                         current == after.producers.end() ? Producers{} : current->second);
  return std::nullopt;
}

task<void> read_state(runtime::Environment& environment, Workload& workload, std::vector<std::string> groups,
                      Workload::State& state, bool& done) {
  while (true) {
    Cluster cluster(environment, cluster_options(workload));
    State found;
    bool is_ok = co_await read_groups(cluster, workload, groups, found);
    if (is_ok) is_ok = co_await read_sizes(cluster, workload, found);
    if (is_ok) is_ok = co_await read_records(cluster, workload, found);
    if (is_ok) is_ok = co_await read_producers(cluster, found);
    if (is_ok) is_ok = co_await read_topics(cluster, found);
    co_await cluster.close();
    if (is_ok) {
      state = std::move(found);
      done = true;
      co_return;  // the waiting scenario resumes immediately and may destroy the referenced objects
    }
    co_await runtime::sleep_ms(200);
  }
}

}  // namespace moldau::sim
