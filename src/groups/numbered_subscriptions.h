// Maps a group's topics and subscriptions to dense integers, so that assignors can index vectors instead of comparing
// ids, and process each distinct subscription only once.
#pragma once

#include <cstdint>
#include <vector>

#include "groups/assignor.h"

namespace moldau::groups {

using TopicNumber = uint32_t;         // index into NumberedSubscriptions::topic_ids
using SubscriptionNumber = uint32_t;  // index into NumberedSubscriptions::topics_of

struct NumberedSubscriptions {
  std::vector<Uuid> topic_ids;                      // ascending
  std::vector<int32_t> partition_counts;            // by topic
  std::vector<std::vector<TopicNumber>> topics_of;  // sorted topics of each distinct subscription
  std::vector<SubscriptionNumber> of_member;        // by member, in input order
};

[[nodiscard]] NumberedSubscriptions number_subscriptions(const AssignorInput& input);

}  // namespace moldau::groups
