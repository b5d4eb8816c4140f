#include "client/admin/delete_records.h"

#include <algorithm>

#include "protocol/messages/delete_records_request.h"
#include "protocol/messages/delete_records_response.h"

namespace moldau::client {

namespace {

task<client_result<int32_t>> current_leader_of(Cluster& cluster, const TopicPartition& partition) {
  MOLDAU_CO_TRY(const TopicPtr topic, co_await cluster.topic(partition.topic, false, false));
  const auto index = static_cast<size_t>(partition.partition);
  if (index >= topic->partitions.size())
    co_return fail(server_error(protocol::ErrorCode::unknown_topic_or_partition, name_of(partition)));
  if (topic->partitions[index].leader_id < 0)
    co_return fail(server_error(protocol::ErrorCode::leader_not_available, name_of(partition)));
  co_return topic->partitions[index].leader_id;
}

// Sets the `results` of the partitions that the response mentions.
task<client_result<>> delete_records_at(Cluster& cluster, int32_t leader_id,
                                        const std::map<TopicPartition, int64_t>& offsets, NewStartOffsets& results) {
  protocol::DeleteRecordsRequest request;
  // The leader waits this long for its followers. Its error is more useful than our own request timeout.
  request.timeout_ms =
      static_cast<int32_t>(std::min<int64_t>(cluster.options().connection.request_timeout_ms / 2, INT32_MAX));
  for (const auto& [partition, offset] : offsets) {
    if (request.topics.empty() || request.topics.back().name != partition.topic)
      request.topics.emplace_back().name = partition.topic;
    request.topics.back().partitions.push_back({.partition_index = partition.partition, .offset = offset});
  }
  MOLDAU_CO_TRY(const BrokerPtr leader, co_await cluster.broker(leader_id));
  MOLDAU_CO_TRY(const auto decoded, co_await leader->call<protocol::DeleteRecordsResponse>(std::move(request)));
  for (const auto& topic : decoded.message.topics) {
    for (const auto& entry : topic.partitions) {
      const TopicPartition partition{topic.name, entry.partition_index};
      if (!offsets.contains(partition)) continue;
      if (entry.error_code == protocol::ErrorCode::none)
        results[partition] = entry.low_watermark;
      else
        results[partition] = fail(server_error(entry.error_code, "cannot delete records of " + name_of(partition)));
    }
  }
  co_return client_result<>{};
}

}  // namespace

task<NewStartOffsets> delete_records(Cluster& cluster, std::map<TopicPartition, int64_t> offsets) {
  const int64_t deadline_us = cluster.retry_deadline_us();
  NewStartOffsets results;
  while (true) {
    std::map<int32_t, std::map<TopicPartition, int64_t>> by_leader;
    for (const auto& [partition, offset] : offsets) {
      const auto leader_id = co_await current_leader_of(cluster, partition);
      if (leader_id) by_leader[*leader_id][partition] = offset;
      const Error no_entry{.kind = Error::Kind::malformed,
                           .message = "the DeleteRecords response has no entry for " + name_of(partition)};
      results[partition] = fail(Error(leader_id ? no_entry : leader_id.error()));
    }
    for (const auto& [leader_id, led] : by_leader) {
      const auto sent = co_await delete_records_at(cluster, leader_id, led, results);
      if (sent) continue;
      for (const auto& [partition, offset] : led) results[partition] = fail(Error(sent.error()));
    }
    // Repeating the request is harmless, because its offsets are absolute.
    std::erase_if(offsets, [&](const auto& entry) {
      return results[entry.first] || !should_retry(results[entry.first].error());
    });
    if (offsets.empty()) co_return results;
    if (!co_await cluster.back_off(deadline_us)) co_return results;
    for (const auto& [partition, offset] : offsets) cluster.invalidate_topic(partition.topic);
  }
}

}  // namespace moldau::client
