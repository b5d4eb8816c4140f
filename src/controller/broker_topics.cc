#include "controller/broker_topics.h"

#include "base/assert.h"

namespace moldau::controller {

BrokerTopics::BrokerTopics(const metadata::MetadataImage& image) {
  for (const auto& [id, topic] : image.topics_by_id)
    for (const metadata::Partition& partition : topic->partitions) count(id, partition, 1);
}

void BrokerTopics::update(const metadata::MetadataImage& before, const metadata::PublishedMetadata& after) {
  for (const metadata::TopicPtr& deleted : after.changes.deleted_topics) {
    const metadata::Topic* topic = before.find_topic(deleted->id);
    MOLDAU_ASSERT(topic != nullptr);
    for (const metadata::Partition& partition : topic->partitions) count(topic->id, partition, -1);
  }
  for (const auto& [id, change] : after.changes.topics) {
    const metadata::Topic* old = before.find_topic(id);
    const metadata::Topic* current = after.image->find_topic(id);
    for (const int32_t index : change.partitions) {
      const metadata::Partition* from = old == nullptr ? nullptr : old->find(index);
      const metadata::Partition* to = current == nullptr ? nullptr : current->find(index);
      if (from == nullptr || to == nullptr || from->replicas != to->replicas) {
        if (from != nullptr) count(id, *from, -1);
        if (to != nullptr) count(id, *to, 1);
      } else if (from->leader != to->leader) {
        count(leaders_, from->leader, id, -1);
        count(leaders_, to->leader, id, 1);
      }
    }
  }
}

void BrokerTopics::count(const Uuid& topic, const metadata::Partition& partition, int32_t delta) {
  for (const int32_t broker : partition.replicas) count(replicas_, broker, topic, delta);
  count(leaders_, partition.leader, topic, delta);
}

void BrokerTopics::count(ByBroker& topics, int32_t broker, const Uuid& topic, int32_t delta) {
  const auto broker_it = topics.try_emplace(broker).first;
  const auto topic_it = broker_it->second.try_emplace(topic).first;
  topic_it->second += delta;
  MOLDAU_ASSERT(topic_it->second >= 0);
  if (topic_it->second > 0) return;
  broker_it->second.erase(topic_it);
  if (broker_it->second.empty()) topics.erase(broker_it);
}

const BrokerTopics::Topics& BrokerTopics::find(const ByBroker& topics, int32_t broker) {
  static const Topics none;
  const auto found = topics.find(broker);
  return found == topics.end() ? none : found->second;
}

}  // namespace moldau::controller
