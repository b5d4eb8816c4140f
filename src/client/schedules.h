// What waits in schedule topics (docs/delivery-times.md), and cancelling it. Both use tagged fields that Apache Kafka
// ignores. The calling shard's cluster.
#pragma once

#include <map>
#include <vector>

#include "client/offsets.h"
#include "protocol/messages/describe_producers_response.h"

namespace moldau::client {

using ScheduleStatus = protocol::DescribeProducersResponse::Schedule;
using ScheduleStatuses = std::map<TopicPartition, ScheduleStatus>;

// Sends one request to each leader. Partitions without a leader, or whose leader fails, are left out.
task<ScheduleStatuses> describe_schedules(Cluster& cluster, std::vector<TopicPartition> partitions);

// Cancels the waiting records with offsets in [from, end), and returns their number. A request with an unknown outcome
// is not retried, because the number would be wrong. The error is POLICY_VIOLATION if this is no schedule topic.
task<client_result<int64_t>> cancel_waiting_records(Cluster& cluster, TopicPartition partition, int64_t from,
                                                    int64_t end);

}  // namespace moldau::client
