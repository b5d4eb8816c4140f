#include "groups/numbered_subscriptions.h"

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

NumberedSubscriptions number_subscriptions(const AssignorInput& input) {
  NumberedSubscriptions result;
  std::unordered_map<Uuid, TopicNumber> numbers;
  for (const auto& [topic, partitions] : input.partition_counts) {
    numbers.emplace(topic, static_cast<TopicNumber>(numbers.size()));
    result.topic_ids.push_back(topic);
    result.partition_counts.push_back(partitions);
  }
  std::map<const std::vector<Uuid>*, SubscriptionNumber, ByTopics> known;
  for (const SubscribedMember& member : input.members) {
    const auto next = static_cast<SubscriptionNumber>(result.topics_of.size());
    const auto [entry, is_new] = known.emplace(member.topics.get(), next);
    result.of_member.push_back(entry->second);
    if (!is_new) continue;
    std::vector<TopicNumber>& topics = result.topics_of.emplace_back();
    topics.reserve(member.topics->size());
    MOLDAU_ASSERT(std::ranges::is_sorted(*member.topics));
    for (const Uuid& topic : *member.topics) {
      const auto number = numbers.find(topic);
      MOLDAU_ASSERT_MSG(number != numbers.end(), "partition_counts must include every subscribed topic");
      topics.push_back(number->second);
    }
  }
  return result;
}

}  // namespace moldau::groups
