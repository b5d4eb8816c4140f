// The range assignor, which the leader of a classic group runs. It is the first entry in Kafka's default
// partition.assignment.strategy.
#pragma once

#include <compare>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/offsets.h"

namespace moldau::client {

struct Subscriber {
  std::string member_id;
  std::optional<std::string> instance_id;
  std::vector<std::string> topics;
};

// Splits each topic's partitions into one contiguous range per subscriber, with the larger ranges first. Static members
// come first, ordered by instance id, so that their assignment survives a restart (KIP-345); dynamic members follow,
// ordered by member id. `partition_counts` lists the existing topics. Every member has an entry in the result.
[[nodiscard]] std::map<std::string, std::vector<TopicPartition>> assign_ranges(
    std::vector<Subscriber> subscribers, const std::map<std::string, int32_t>& partition_counts);

}  // namespace moldau::client
