#include "metadata/image_changes.h"

namespace moldau::metadata {

namespace {

template <class Value>
bool is_same(const Value& a, const Value& b) {
  return a == b;
}
template <class Value>
bool is_same(const std::shared_ptr<const Value>& a, const std::shared_ptr<const Value>& b) {
  return a == b || *a == *b;
}

// Calls `on_change(key)` for each added, removed or modified entry.
template <class Map, class Callback>
void compare(const Map& before, const Map& after, const Callback& on_change) {
  if (before.shares_root_with(after)) return;
  for (const auto& [key, value] : after)
    if (const auto* old = before.find(key); old == nullptr || !is_same(*old, value)) on_change(key);
  for (const auto& [key, value] : before)
    if (!after.contains(key)) on_change(key);
}

MetadataChanges::TopicChange diff_topic(const Topic* before, const Topic& after) {
  MetadataChanges::TopicChange change;
  change.is_new = before == nullptr;
  for (const Partition& partition : after.partitions) {
    const Partition* old = before == nullptr ? nullptr : before->find(partition.index);
    if (old == nullptr || !(*old == partition)) change.partitions.insert(partition.index);
  }
  return change;
}

}  // namespace

MetadataChanges changes_between(const MetadataImage& before, const MetadataImage& after) {
  MetadataChanges changes;
  for (const auto& [id, topic] : after.topics_by_id) {
    const Topic* old = before.find_topic(id);
    if (old == topic.get()) continue;
    if (MetadataChanges::TopicChange change = diff_topic(old, *topic); change.is_new || !change.partitions.empty())
      changes.topics.emplace(id, std::move(change));
  }
  for (const auto& [id, topic] : before.topics_by_id)
    if (!after.topics_by_id.contains(id)) changes.deleted_topics.push_back(topic);
  compare(before.brokers, after.brokers, [&](int32_t id) { changes.brokers.insert(id); });
  compare(before.configs, after.configs, [&](const ConfigResource& resource) { changes.configs.insert(resource); });
  changes.features = !(before.features == after.features) || before.kraft_version != after.kraft_version;
  compare(before.controllers, after.controllers, [&](int32_t) { changes.controllers = true; });
  changes.client_quotas = !(before.client_quotas == after.client_quotas);
  changes.producer_ids = before.next_producer_id != after.next_producer_id;
  changes.acls = !(before.acls == after.acls);
  changes.scram_credentials = !(before.scram_credentials == after.scram_credentials);
  changes.delegation_tokens = !(before.delegation_tokens == after.delegation_tokens);
  return changes;
}

}  // namespace moldau::metadata
