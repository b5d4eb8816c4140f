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
// if it supports this DescribeProducers extension. Errors are ignored, because other collectors report unresponsive
// brokers.
static task<void> fetch_producers(CollectorContext& context, int32_t broker, std::set<int32_t>& supporting_brokers,
                                  std::vector<FlaggedProducer>& producers) {
  const auto connection = co_await context.cluster.broker(broker);
  if (!connection) co_return;
  DescribeProducersRequest request;
  request.lists_notable_writers = true;
  const auto response = co_await (*connection)->call<DescribeProducersResponse>(std::move(request));
  if (!response || !response->message.notable_writers) co_return;
  supporting_brokers.insert(broker);
  if (response->message.memory_alarm > 0)
    context.snapshot.memory_alarms[broker] = static_cast<AlarmLevel>(response->message.memory_alarm);
  std::ranges::copy(*response->message.notable_writers, std::back_inserter(producers));
  std::ranges::copy(response->message.notable_clients, std::back_inserter(context.snapshot.flagged_clients));
}

// A transaction that ends between the queries is open in the first only, and one that begins in the last only.
static task<void> collect_untracked_transactions(CollectorContext& context) {
  ClusterSnapshot& snapshot = context.snapshot;
  const auto state = snapshot.topics.find(std::string(protocol::transaction_state_topic));
  if (state == snapshot.topics.end() || !snapshot.unresponsive_brokers.empty() ||
      std::ranges::any_of(state->second.metadata.partitions,
                          [](const auto& partition) { return partition.leader_id < 0; }))
    co_return;
  const auto before = co_await client::list_open_transactions(context.cluster);
  if (!before || before->empty()) co_return;
  const auto listings = co_await client::list_transactions(context.cluster);
  const auto after = co_await client::list_open_transactions(context.cluster);
  if (!listings || !after) co_return;
  for (const client::OpenTransaction& open : *after) {
    const auto is_same = [&](const auto& other) {
      return other.partition == open.partition && other.start_offset == open.start_offset;
    };
    const auto is_in_progress = [&](const client::TransactionListing& listing) {
      return listing.producer_id == open.producer_id &&
             (listing.state == "Ongoing" || listing.state.starts_with("Prepare"));
    };
    if (std::ranges::any_of(*before, is_same) && std::ranges::none_of(*listings, is_in_progress))
      snapshot.untracked_transactions.push_back(open);
  }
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
  co_await collect_untracked_transactions(context);
}

}  // namespace moldau::doctor
