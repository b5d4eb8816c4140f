#include <algorithm>
#include <utility>

#include "doctor/collectors/collectors.h"
#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/describe_producers_response.h"

namespace moldau::doctor {

using protocol::DescribeProducersRequest;
using protocol::DescribeProducersResponse;

// Fetches the broker's flagged producers and memory alarm, and adds the broker to `supporting_brokers` if it supports
// this DescribeProducers extension. Errors are ignored, because other collectors report unresponsive brokers.
static task<void> fetch_writers(Examination& examination, int32_t broker, std::set<int32_t>& supporting_brokers,
                                std::vector<NotableWriter>& writers) {
  const auto connection = co_await examination.cluster.broker(broker);
  if (!connection) co_return;
  DescribeProducersRequest request;
  request.lists_notable_writers = true;
  const auto response = co_await (*connection)->call<DescribeProducersResponse>(std::move(request));
  if (!response || !response->message.notable_writers) co_return;
  supporting_brokers.insert(broker);
  if (response->message.memory_alarm > 0)
    examination.snapshot.memory_alarms[broker] = static_cast<AlarmLevel>(response->message.memory_alarm);
  std::ranges::copy(*response->message.notable_writers, std::back_inserter(writers));
}

task<void> collect_writers(Examination& examination) {
  ClusterSnapshot& snapshot = examination.snapshot;
  std::set<int32_t> supporting_brokers;
  std::vector<NotableWriter> writers;
  runtime::Scope scope;
  for (const auto& broker : snapshot.brokers)
    if (!broker.is_fenced && !snapshot.unresponsive_brokers.contains(broker.id))
      scope.spawn(fetch_writers(examination, broker.id, supporting_brokers, writers));
  co_await scope.join();
  for (auto& [name, topic] : snapshot.topics)
    topic.are_writers_known = std::ranges::all_of(topic.metadata.partitions, [&](const auto& partition) {
      return supporting_brokers.contains(partition.leader_id);
    });
  for (NotableWriter& writer : writers)
    if (const auto topic = snapshot.topics.find(writer.topic); topic != snapshot.topics.end())
      topic->second.notable_writers.push_back(std::move(writer));
}

}  // namespace moldau::doctor
