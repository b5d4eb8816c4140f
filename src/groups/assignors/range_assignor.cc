#include "groups/assignors/range_assignor.h"

#include <algorithm>
#include <numeric>
#include <tuple>

#include "groups/assignors/indexed_subscriptions.h"

namespace moldau::groups {
namespace {

// The unassigned partitions of a topic, and the number of subscribers that have not received a range yet.
struct UnassignedRange {
  int32_t first_partition = 0;
  int32_t partitions = 0;
  int32_t subscribers = 0;
};

// Returns member indexes in assignment order: static members by instance id, then dynamic members by member id. This
// lets static members keep their partitions when they rejoin with a new member id (KIP-345).
std::vector<std::size_t> assignment_order(const std::vector<SubscribedMember>& members) {
  std::vector<std::size_t> order(members.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::sort(order, {}, [&](std::size_t i) {
    const auto& instance_id = members[i].instance_id;
    return std::tuple(!instance_id, instance_id ? std::string_view(*instance_id) : std::string_view(), i);
  });
  return order;
}

}  // namespace

std::vector<Partitions> assign_range(const AssignorInput& input) {
  const IndexedSubscriptions subscriptions = index_subscriptions(input);
  std::vector<UnassignedRange> unassigned;
  for (const int32_t partitions : subscriptions.partition_counts) unassigned.push_back({.partitions = partitions});
  for (const SubscriptionIndex subscription : subscriptions.subscription_by_member)
    for (const TopicIndex topic : subscriptions.topics_by_subscription[subscription]) ++unassigned[topic].subscribers;

  std::vector<Partitions> result(input.members.size());
  for (const std::size_t member : assignment_order(input.members)) {
    for (const TopicIndex topic : subscriptions.topics_by_subscription[subscriptions.subscription_by_member[member]]) {
      UnassignedRange& remaining = unassigned[topic];
      if (remaining.partitions == 0) continue;
      const int32_t count = (remaining.partitions + remaining.subscribers - 1) / remaining.subscribers;
      std::vector<int32_t>& range = result[member][subscriptions.topic_ids[topic]];
      range.resize(static_cast<std::size_t>(count));
      std::iota(range.begin(), range.end(), remaining.first_partition);
      remaining.first_partition += count;
      remaining.partitions -= count;
      --remaining.subscribers;
    }
  }
  return result;
}

}  // namespace moldau::groups
