#include "client/offsets.h"

#include <fmt/format.h>

#include <map>

#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"

namespace moldau::client {

namespace {

// Builds one request for the queries at `indexes`.
protocol::ListOffsetsRequest request_for(const std::vector<OffsetQuery>& queries, const std::vector<size_t>& indexes,
                                         Isolation isolation) {
  protocol::ListOffsetsRequest request;
  request.replica_id = -1;
  request.isolation_level = static_cast<int8_t>(isolation);
  request.timeout_ms = 10'000;
  for (const size_t index : indexes) {
    const OffsetQuery& query = queries[index];
    if (request.topics.empty() || request.topics.back().name != query.partition.topic)
      request.topics.emplace_back().name = query.partition.topic;
    auto& entry = request.topics.back().partitions.emplace_back();
    entry.partition_index = query.partition.partition;
    entry.timestamp = query.timestamp;
    entry.is_arrival_time = query.is_arrival_time;
    entry.counted_ranges = query.counted_ranges;
  }
  return request;
}

// Returns the partition's leader, or an error if it has none.
client_result<int32_t> leader_of(Cluster& cluster, const client_result<TopicPtr>& topic_lookup,
                                 const TopicPartition& partition) {
  if (!topic_lookup) return fail(Error(topic_lookup.error()));
  const TopicMetadata& topic = **topic_lookup;
  if (partition.partition < 0 || std::cmp_greater_equal(partition.partition, topic.partitions.size())) {
    return fail(Error{.kind = Error::Kind::invalid,
                      .code = protocol::ErrorCode::unknown_topic_or_partition,
                      .message = fmt::format("topic {} has no partition {}, only 0 to {}", partition.topic,
                                             partition.partition, static_cast<int64_t>(topic.partitions.size()) - 1),
                      .advice = fmt::format("See its partitions with: moldau topic describe {}", partition.topic)});
  }
  const int32_t leader = topic.partitions[static_cast<size_t>(partition.partition)].leader_id;
  if (leader < 0) {
    cluster.invalidate_topic(partition.topic);
    return fail(server_error(protocol::ErrorCode::leader_not_available, name_of(partition)));
  }
  return leader;
}

}  // namespace

task<client_result<std::vector<ListOffsetsResult>>> find_offsets(Cluster& cluster, std::vector<OffsetQuery> queries,
                                                                 Isolation isolation) {
  const int64_t deadline_us = cluster.retry_deadline_us();
  std::vector<ListOffsetsResult> results(queries.size());
  std::vector<size_t> pending(queries.size());
  for (size_t i = 0; i < queries.size(); ++i) {
    results[i].partition = queries[i].partition;
    pending[i] = i;
  }
  while (true) {
    // A ListOffsets request may list a partition only once, so a second query for the same partition goes into a
    // separate request.
    std::map<std::pair<int32_t, int>, std::vector<size_t>> requests;
    std::map<TopicPartition, int> query_counts;
    // Look up each topic only once: a topic with a leaderless partition is not cached, so each lookup sends a request.
    std::map<std::string, client_result<TopicPtr>> topics;
    for (const size_t index : pending) {
      const std::string& name = queries[index].partition.topic;
      auto topic = topics.find(name);
      if (topic == topics.end()) topic = topics.emplace(name, co_await cluster.topic(name)).first;
      auto leader = leader_of(cluster, topic->second, queries[index].partition);
      if (leader) {
        requests[{*leader, query_counts[queries[index].partition]++}].push_back(index);
      } else if (leader.error().kind == Error::Kind::cannot_connect) {
        co_return fail(std::move(leader).error());
      } else {
        results[index].error = std::move(leader).error();
      }
    }
    for (const auto& [target, indexes] : requests) {
      std::map<TopicPartition, size_t> expected;
      for (const size_t index : indexes) {
        expected[queries[index].partition] = index;
        results[index].error = Error{
            .kind = Error::Kind::malformed,
            .message = fmt::format("the ListOffsets response has no entry for {}", name_of(queries[index].partition))};
      }
      auto broker = co_await cluster.broker(target.first);
      auto response =
          broker ? co_await (*broker)->call<protocol::ListOffsetsResponse>(request_for(queries, indexes, isolation))
                 : fail(Error(broker.error()));
      if (!response) {
        for (const size_t index : indexes) {
          results[index].error = response.error();
          cluster.invalidate_topic(queries[index].partition.topic);
        }
        continue;
      }
      for (const auto& topic : response->message.topics) {
        for (const auto& partition_response : topic.partitions) {
          const auto match = expected.find({topic.name, partition_response.partition_index});
          if (match == expected.end()) continue;
          ListOffsetsResult& entry = results[match->second];
          entry.error.reset();
          if (partition_response.error_code != protocol::ErrorCode::none) {
            entry.error = server_error(partition_response.error_code, name_of(entry.partition));
            if (needs_metadata_refresh(entry.error->code)) cluster.invalidate_topic(topic.name);
          }
          entry.offset = partition_response.offset;
          entry.timestamp = partition_response.timestamp;
          entry.leader_epoch = partition_response.leader_epoch;
          entry.record_counts = partition_response.record_counts;
        }
      }
    }
    std::vector<size_t> to_retry;
    for (const size_t index : pending) {
      if (results[index].error && should_retry(*results[index].error)) to_retry.push_back(index);
    }
    if (to_retry.empty() || !co_await cluster.back_off(deadline_us)) co_return results;
    pending = std::move(to_retry);
  }
}

}  // namespace moldau::client
