#include "client/groups/range_assignor.h"

#include <algorithm>
#include <tuple>

namespace moldau::client {

std::map<std::string, std::vector<TopicPartition>> assign_ranges(
    std::vector<Subscriber> subscribers, const std::map<std::string, int32_t>& partition_counts) {
  std::ranges::sort(subscribers, {}, [](const Subscriber& subscriber) {
    return std::tuple(!subscriber.instance_id, subscriber.instance_id.value_or(""), subscriber.member_id);
  });
  std::map<std::string, std::vector<TopicPartition>> assignment;
  for (const Subscriber& subscriber : subscribers) assignment[subscriber.member_id];
  for (const auto& [topic, partitions] : partition_counts) {
    std::vector<const Subscriber*> topic_subscribers;
    for (const Subscriber& subscriber : subscribers)
      if (std::ranges::find(subscriber.topics, topic) != subscriber.topics.end())
        topic_subscribers.push_back(&subscriber);
    int32_t next = 0;
    const auto count = static_cast<int32_t>(topic_subscribers.size());
    for (int32_t i = 0; i < count; ++i) {
      const int32_t end = next + partitions / count + (i < partitions % count ? 1 : 0);
      for (; next < end; ++next)
        assignment[topic_subscribers[static_cast<size_t>(i)]->member_id].push_back({topic, next});
    }
  }
  return assignment;
}

}  // namespace moldau::client
