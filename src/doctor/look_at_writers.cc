#include <algorithm>
#include <utility>

#include "doctor/looks.h"
#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/describe_producers_response.h"

namespace moldau::doctor {

using protocol::DescribeProducersRequest;
using protocol::DescribeProducersResponse;

// Adds the broker to `supporting_brokers` if it tracks notable writers. Unresponsive brokers are reported by other
// steps.
static task<void> ask_for_writers(Examination& examination, int32_t broker, std::set<int32_t>& knowing,
                                  std::vector<NotableWriter>& writers) {
  const auto connection = co_await examination.cluster.broker(broker);
  if (!connection) co_return;
  DescribeProducersRequest request;
  request.lists_notable_writers = true;
  const auto reply = co_await (*connection)->call<DescribeProducersResponse>(std::move(request));
  if (!reply || !reply->message.notable_writers) co_return;
  knowing.insert(broker);
  if (reply->message.memory_alarm > 0)
    examination.facts.memory_alarms[broker] = static_cast<AlarmLevel>(reply->message.memory_alarm);
  std::ranges::copy(*reply->message.notable_writers, std::back_inserter(writers));
}

task<void> look_at_writers(Examination& examination) {
  Facts& facts = examination.facts;
  std::set<int32_t> knowing;
  std::vector<NotableWriter> writers;
  runtime::Scope asking;
  for (const auto& broker : facts.brokers)
    if (!broker.is_fenced && !facts.silent_brokers.contains(broker.id))
      asking.spawn(ask_for_writers(examination, broker.id, knowing, writers));
  co_await asking.join();
  for (auto& [name, topic] : facts.topics)
    topic.are_writers_known = std::ranges::all_of(
        topic.metadata.partitions, [&](const auto& partition) { return knowing.contains(partition.leader_id); });
  for (NotableWriter& writer : writers)
    if (const auto topic = facts.topics.find(writer.topic); topic != facts.topics.end())
      topic->second.notable_writers.push_back(std::move(writer));
}

}  // namespace moldau::doctor
