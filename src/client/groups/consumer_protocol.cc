#include "client/groups/consumer_protocol.h"

#include <algorithm>
#include <optional>

#include "client/groups/group_budget.h"
#include "protocol/messages/consumer_protocol_assignment.h"
#include "protocol/messages/consumer_protocol_subscription.h"
#include "protocol/reader.h"
#include "protocol/writer.h"

namespace moldau::client {

namespace {

template <class Message>
Bytes encode_versioned(const Message& message, int16_t version) {
  protocol::Writer writer;
  writer.int16(version);
  protocol::encode(writer, message, version);
  return writer.take();
}

// A newer version is decoded as the latest supported version, since new versions only append fields.
template <class Message>
std::optional<Message> decode_versioned(ByteView bytes, GroupBudget& budget) {
  protocol::Reader reader(bytes, budget.free_bytes());
  const int16_t version = std::min(reader.int16(), Message::valid_versions.max);
  if (reader.failed() || version < 0) return std::nullopt;
  auto message = protocol::decode<Message>(reader, version);
  // weight_bytes() estimates the decoded size, and counts the topic name once per partition.
  if (!budget.charge(1, reader.weight_bytes()) || !message) return std::nullopt;
  return std::move(*message);
}

}  // namespace

Bytes encode_subscription(const std::vector<std::string>& topics) {
  protocol::ConsumerProtocolSubscription subscription;
  subscription.topics.assign(topics.begin(), topics.end());
  return encode_versioned(subscription, protocol::ConsumerProtocolSubscription::valid_versions.max);
}

std::vector<std::string> decode_subscription(ByteView bytes, GroupBudget& budget) {
  const auto subscription = decode_versioned<protocol::ConsumerProtocolSubscription>(bytes, budget);
  if (!subscription) return {};
  return {subscription->topics.begin(), subscription->topics.end()};
}

Bytes encode_assignment(const std::vector<TopicPartition>& partitions) {
  protocol::ConsumerProtocolAssignment assignment;
  for (const TopicPartition& entry : partitions) {
    auto& topics = assignment.assigned_partitions;
    if (topics.empty() || topics.back().topic != entry.topic) topics.emplace_back().topic = entry.topic;
    topics.back().partitions.push_back(entry.partition);
  }
  return encode_versioned(assignment, protocol::ConsumerProtocolAssignment::valid_versions.max);
}

std::vector<TopicPartition> decode_assignment(ByteView bytes, GroupBudget& budget) {
  std::vector<TopicPartition> partitions;
  const auto assignment = decode_versioned<protocol::ConsumerProtocolAssignment>(bytes, budget);
  if (!assignment) return partitions;
  for (const auto& topic : assignment->assigned_partitions)
    for (const int32_t partition : topic.partitions) partitions.push_back({topic.topic, partition});
  std::ranges::sort(partitions);
  return partitions;
}

std::vector<std::string> decode_subscription(ByteView bytes) {
  GroupBudget unlimited;
  return decode_subscription(bytes, unlimited);
}

std::vector<TopicPartition> decode_assignment(ByteView bytes) {
  GroupBudget unlimited;
  return decode_assignment(bytes, unlimited);
}

}  // namespace moldau::client
