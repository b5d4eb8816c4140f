#include <algorithm>
#include <utility>

#include "doctor/collectors/collectors.h"
#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/describe_producers_response.h"
#include "protocol/topic_name.h"

namespace moldau::doctor {

using protocol::DescribeProducersRequest;
using protocol::DescribeProducersResponse;

// Fetches the broker's flagged producers and clients and its memory alarm, and adds the broker to `supporting_brokers`
// if it supports this DescribeProducers extension.
static task<void> fetch_producers(CollectorContext& context, int32_t broker, std::set<int32_t>& supporting_brokers,
                                  std::vector<FlaggedProducer>& producers) {
  const auto connection = co_await context.cluster.broker(broker);
  if (!connection) co_return;
  DescribeProducersRequest request;
  request.lists_notable_writers = true;
  const auto response = co_await (*connection)->call<DescribeProducersResponse>(std::move(request));
  if (!response && response.error().kind != client::Error::Kind::unsupported)
    context.record_failure(broker, response.error());
  if (!response || !response->message.notable_writers) co_return;
  supporting_brokers.insert(broker);
  if (response->message.hides_clients)
    context.record_skipped("not authorized to describe the cluster (DESCRIBE)",
                           "rejected records and client libraries");
  if (response->message.memory_alarm > 0)
    context.snapshot.memory_alarms[broker] = static_cast<AlarmLevel>(response->message.memory_alarm);
  if (response->message.refuses_to_wake) context.snapshot.crowded_brokers.insert(broker);
  std::ranges::copy(*response->message.notable_writers, std::back_inserter(producers));
  std::ranges::copy(response->message.notable_clients, std::back_inserter(context.snapshot.flagged_clients));
}

task<void> collect_producers(CollectorContext& context) {
  ClusterSnapshot& snapshot = context.snapshot;
  std::set<int32_t> supporting_brokers;
  std::vector<FlaggedProducer> producers;
  runtime::Scope scope;
  for (const auto& broker : snapshot.brokers)
    if (!broker.is_fenced && !snapshot.unresponsive_brokers.contains(broker.id))
      scope.spawn(fetch_producers(context, broker.id, supporting_brokers, producers));
  co_await scope.join();
  for (auto& [name, topic] : snapshot.topics)
    topic.are_producers_known = std::ranges::all_of(topic.metadata.partitions, [&](const auto& partition) {
      return supporting_brokers.contains(partition.leader_id);
    });
  for (FlaggedProducer& producer : producers)
    if (const auto topic = snapshot.topics.find(producer.topic); topic != snapshot.topics.end())
      topic->second.flagged_producers.push_back(std::move(producer));
}

}  // namespace moldau::doctor
