#include "client/admin/schedules.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/messages/delete_records_request.h"
#include "protocol/messages/delete_records_response.h"
#include "protocol/messages/describe_producers_request.h"

namespace moldau::client {

using protocol::ErrorCode;

namespace {

Error not_schedule_topic_error(const TopicPartition& partition) {
  return {.kind = Error::Kind::server,
          .code = ErrorCode::policy_violation,
          .message = fmt::format("{} is not a schedule topic, or Apache Kafka leads its partition {}", partition.topic,
                                 partition.partition),
          .advice =
              "Specify the schedule topic that holds the pending records, not its target. moldau doctor lists schedule "
              "topics"};
}

Error with_unknown_outcome(Error error) {
  error.kind = Error::Kind::timed_out;
  error.advice =
      "The records may or may not have been canceled. Try again; moldau doctor shows what is blocking the leader";
  return error;
}

task<client_result<int64_t>> cancel_at_leader(Cluster& cluster, const TopicPartition& partition, int64_t from,
                                              int64_t end) {
  const std::string error_prefix = "cannot cancel records of " + name_of(partition);
  MOLDAU_CO_TRY(const TopicPtr topic, co_await cluster.topic(partition.topic, false, false));
  const auto index = static_cast<size_t>(partition.partition);
  if (index >= topic->partitions.size())
    co_return fail(server_error(ErrorCode::unknown_topic_or_partition, error_prefix));
  const int32_t leader_id = topic->partitions[index].leader_id;
  if (leader_id < 0) co_return fail(server_error(ErrorCode::leader_not_available, error_prefix));
  MOLDAU_CO_TRY(const BrokerPtr leader, co_await cluster.broker(leader_id));
  protocol::DeleteRecordsRequest request;
  request.timeout_ms = static_cast<int32_t>(std::min<int64_t>(cluster.options().retry_timeout_ms, INT32_MAX));
  request.topics.push_back(
      {.name = partition.topic,
       .partitions = {{.partition_index = partition.partition, .offset = 0, .cancel_from = from, .cancel_end = end}}});
  const auto decoded = co_await leader->call<protocol::DeleteRecordsResponse>(std::move(request));
  if (!decoded) co_return fail(with_unknown_outcome(decoded.error()));
  if (decoded->message.topics.empty() || decoded->message.topics.front().partitions.empty())
    co_return fail(
        Error{.kind = Error::Kind::malformed, .message = "the response has no entry for " + name_of(partition)});
  const auto& response = decoded->message.topics.front().partitions.front();
  if (response.error_code == ErrorCode::none && response.cancelled_count >= 0) co_return response.cancelled_count;
  // Success without a canceled count means that the leader did not treat the request as a cancellation. A compacted
  // topic instead rejects every DeleteRecords request with POLICY_VIOLATION.
  if (response.error_code == ErrorCode::none || response.error_code == ErrorCode::policy_violation)
    co_return fail(not_schedule_topic_error(partition));
  const Error error = server_error(response.error_code, error_prefix);
  co_return fail(error.code == ErrorCode::request_timed_out ? with_unknown_outcome(error) : Error(error));
}

}  // namespace

task<ScheduleStatuses> describe_schedules(Cluster& cluster, std::vector<TopicPartition> partitions) {
  std::map<int32_t, protocol::DescribeProducersRequest> by_leader;
  for (const auto& [name, index] : partitions) {
    const auto topic = co_await cluster.topic(name, false, false);
    if (!topic || static_cast<size_t>(index) >= (*topic)->partitions.size()) continue;
    auto& topics = by_leader[(*topic)->partitions[static_cast<size_t>(index)].leader_id].topics;
    if (topics.empty() || topics.back().name != name) topics.emplace_back().name = name;
    topics.back().partition_indexes.push_back(index);
  }
  ScheduleStatuses statuses;
  for (auto& [leader_id, request] : by_leader) {
    if (leader_id < 0) continue;
    const auto leader = co_await cluster.broker(leader_id);
    if (!leader) continue;
    request.describes_schedules = true;
    const auto decoded = co_await (*leader)->call<protocol::DescribeProducersResponse>(std::move(request));
    if (!decoded) continue;
    for (const auto& topic : decoded->message.topics)
      for (const auto& partition : topic.partitions)
        // TOPIC_AUTHORIZATION_FAILED implies an Apache Kafka leader, because Moldau requires no more permissions for
        // this request than for the topic's metadata. Treat it like any other response from Apache Kafka.
        if (partition.error_code == ErrorCode::none || partition.error_code == ErrorCode::topic_authorization_failed)
          statuses[{topic.name, partition.partition_index}] = partition.schedule;
  }
  co_return statuses;
}

task<client_result<int64_t>> cancel_pending_records(Cluster& cluster, TopicPartition partition, int64_t from,
                                                    int64_t end) {
  const int64_t deadline_us = cluster.retry_deadline_us();
  while (true) {
    auto count = co_await cancel_at_leader(cluster, partition, from, end);
    if (count || count.error().kind == Error::Kind::timed_out || !should_retry(count.error())) co_return count;
    if (!co_await cluster.back_off(deadline_us)) co_return count;
    cluster.invalidate_topic(partition.topic);
  }
}

}  // namespace moldau::client
