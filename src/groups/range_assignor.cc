#include "groups/range_assignor.h"

#include <algorithm>
#include <numeric>
#include <tuple>

#include "groups/numbered_subscriptions.h"

namespace moldau::groups {
namespace {

// The unassigned partitions of a topic and the number of subscribers still to be served.
struct Rest {
  int32_t first_partition = 0;
  int32_t partitions = 0;
  int32_t subscribers = 0;
};

// Returns member indexes in assignment order: static members by instance id, then dynamic members by member id. This
// lets static members keep their partitions when they rejoin with a new member id (KIP-345).
std::vector<std::size_t> in_order(const std::vector<SubscribedMember>& members) {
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
  const NumberedSubscriptions subscriptions = number_subscriptions(input);
  std::vector<Rest> rests;
  for (const int32_t partitions : subscriptions.partition_counts) rests.push_back({.partitions = partitions});
  for (const SubscriptionNumber subscription : subscriptions.of_member)
    for (const TopicNumber topic : subscriptions.topics_of[subscription]) ++rests[topic].subscribers;

  std::vector<Partitions> result(input.members.size());
  for (const std::size_t member : in_order(input.members)) {
    for (const TopicNumber topic : subscriptions.topics_of[subscriptions.of_member[member]]) {
      Rest& rest = rests[topic];
      if (rest.partitions == 0) continue;
      const int32_t count = (rest.partitions + rest.subscribers - 1) / rest.subscribers;
      std::vector<int32_t>& run = result[member][subscriptions.topic_ids[topic]];
      run.resize(static_cast<std::size_t>(count));
      std::iota(run.begin(), run.end(), rest.first_partition);
      rest.first_partition += count;
      rest.partitions -= count;
      --rest.subscribers;
    }
  }
  return result;
}

}  // namespace moldau::groups
