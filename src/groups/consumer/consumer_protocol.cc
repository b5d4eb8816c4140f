#include "groups/consumer/consumer_protocol.h"

#include <algorithm>

#include "protocol/messages/consumer_protocol_assignment.h"
#include "protocol/reader.h"
#include "protocol/writer.h"

namespace moldau::groups {
namespace {

using protocol::ConsumerProtocolAssignment;
using protocol::ConsumerProtocolSubscription;

// Subscriptions and assignments both start with a version. Newer versions only append fields, so an unknown version is
// parsed as the latest known version.
template <class Message>
std::optional<Message> parse(ByteView bytes) {
  if (bytes.size() < 2) return std::nullopt;
  const auto version = load_be<int16_t>(bytes.data());
  if (version < 0) return std::nullopt;
  protocol::Reader reader(bytes.subspan(2));
  auto message = protocol::decode<Message>(reader, std::min(version, Message::valid_versions.max));
  if (!message) return std::nullopt;
  return std::move(*message);
}

template <class Topics>
Partitions by_id(const Topics& topics, const metadata::MetadataImage& image) {
  Partitions partitions;
  for (const auto& topic : topics) {
    const metadata::Topic* topic_metadata = image.find_topic(topic.topic);
    if (topic_metadata == nullptr || topic.partitions.empty()) continue;
    auto& entry = partitions[topic_metadata->id];
    entry.insert(entry.end(), topic.partitions.begin(), topic.partitions.end());
    std::ranges::sort(entry);
  }
  return partitions;
}

}  // namespace

std::optional<ConsumerProtocolSubscription> parse_subscription(ByteView metadata) {
  return parse<ConsumerProtocolSubscription>(metadata);
}

std::optional<Partitions> parse_assignment(ByteView assignment, const metadata::MetadataImage& image) {
  if (assignment.empty()) return Partitions();
  const auto parsed = parse<ConsumerProtocolAssignment>(assignment);
  if (!parsed || (parsed->user_data && !parsed->user_data->empty())) return std::nullopt;
  return by_id(parsed->assigned_partitions, image);
}

Bytes encode_assignment(const Partitions& partitions, ByteView subscription, const metadata::MetadataImage& image) {
  ConsumerProtocolAssignment assignment;
  for (const auto& [topic_id, assigned] : partitions) {
    const metadata::Topic* topic = image.find_topic(topic_id);
    if (topic == nullptr) continue;
    auto& entry = assignment.assigned_partitions.emplace_back();
    entry.topic = topic->name;
    entry.partitions = assigned;
  }
  const int16_t subscription_version = subscription.size() < 2 ? int16_t{0} : load_be<int16_t>(subscription.data());
  const int16_t version = std::clamp<int16_t>(subscription_version, 0, ConsumerProtocolAssignment::valid_versions.max);
  protocol::Writer writer;
  writer.int16(version);
  protocol::encode(writer, assignment, version);
  return writer.take();
}

Partitions owned_partitions(const ConsumerProtocolSubscription& subscription, const metadata::MetadataImage& image) {
  return by_id(subscription.owned_partitions, image);
}

}  // namespace moldau::groups
