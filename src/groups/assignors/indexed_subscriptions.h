// Maps a group's topics and subscriptions to dense integers, so that assignors can index vectors instead of comparing
// ids, and process each distinct subscription only once.
#pragma once

#include <cstdint>
#include <vector>

#include "groups/assignors/assignor.h"

namespace moldau::groups {

using TopicIndex = uint32_t;         // index into IndexedSubscriptions::topic_ids
using SubscriptionIndex = uint32_t;  // index into IndexedSubscriptions::topics_by_subscription

struct IndexedSubscriptions {
  std::vector<Uuid> topic_ids;                                  // ascending
  std::vector<int32_t> partition_counts;                        // by topic
  std::vector<std::vector<TopicIndex>> topics_by_subscription;  // sorted topics of each distinct subscription
  std::vector<SubscriptionIndex> subscription_by_member;        // by member, in input order
};

[[nodiscard]] IndexedSubscriptions index_subscriptions(const AssignorInput& input);

}  // namespace moldau::groups
