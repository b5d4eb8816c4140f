// Describes and cancels pending records in schedule topics (docs/delivery-times.md). Both operations use tagged fields
// that Apache Kafka ignores. Call on the shard that owns the Cluster.
#pragma once

#include <map>
#include <vector>

#include "client/offsets.h"
#include "protocol/messages/describe_producers_response.h"

namespace moldau::client {

using ScheduleStatus = protocol::DescribeProducersResponse::Schedule;
using ScheduleStatuses = std::map<TopicPartition, ScheduleStatus>;

// Returns the delivery status of each schedule topic partition, using one request per leader. Partitions that are
// leaderless or whose request fails are omitted.
task<ScheduleStatuses> describe_schedules(Cluster& cluster, std::vector<TopicPartition> partitions);

// Cancels the pending records with offsets in [from, end), and returns how many were canceled. A request with an
// unknown outcome is not retried, because the retry would not count the records that the first attempt canceled. Fails
// with POLICY_VIOLATION if the topic is not a schedule topic.
task<client_result<int64_t>> cancel_pending_records(Cluster& cluster, TopicPartition partition, int64_t from,
                                                    int64_t end);

}  // namespace moldau::client
