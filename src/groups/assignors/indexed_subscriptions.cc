#include "groups/assignors/indexed_subscriptions.h"

#include <algorithm>
#include <unordered_map>

#include "base/assert.h"

namespace moldau::groups {
namespace {

// Compares by content, with a fast path for identical pointers.
struct ByTopics {
  bool operator()(const std::vector<Uuid>* a, const std::vector<Uuid>* b) const { return a != b && *a < *b; }
};

}  // namespace

IndexedSubscriptions index_subscriptions(const AssignorInput& input) {
  IndexedSubscriptions result;
  std::unordered_map<Uuid, TopicIndex> topic_indexes;
  for (const auto& [topic, partitions] : input.partition_counts) {
    topic_indexes.emplace(topic, static_cast<TopicIndex>(topic_indexes.size()));
    result.topic_ids.push_back(topic);
    result.partition_counts.push_back(partitions);
  }
  std::map<const std::vector<Uuid>*, SubscriptionIndex, ByTopics> subscription_indexes;
  for (const SubscribedMember& member : input.members) {
    const auto next = static_cast<SubscriptionIndex>(result.topics_by_subscription.size());
    const auto [entry, is_new] = subscription_indexes.emplace(member.topics.get(), next);
    result.subscription_by_member.push_back(entry->second);
    if (!is_new) continue;
    std::vector<TopicIndex>& topics = result.topics_by_subscription.emplace_back();
    topics.reserve(member.topics->size());
    MOLDAU_ASSERT(std::ranges::is_sorted(*member.topics));
    for (const Uuid& topic : *member.topics) {
      const auto it = topic_indexes.find(topic);
      MOLDAU_ASSERT_MSG(it != topic_indexes.end(), "partition_counts must include every subscribed topic");
      topics.push_back(it->second);
    }
  }
  return result;
}

}  // namespace moldau::groups
