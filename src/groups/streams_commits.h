// Whether a streams group (KIP-1071) takes or shows the offsets that a request is about.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "groups/streams_group.h"

namespace moldau::groups {

struct StreamsOffsetClaim {
  using TopicPartition = std::pair<std::string, int32_t>;

  std::string member_id;
  std::optional<std::string> instance_id;
  int32_t epoch = -1;
  std::function<std::vector<TopicPartition>()> partitions;  // called only if the epoch is not the member's
  bool is_transactional = false;
  bool knows_epochs = true;  // false for versions of OffsetCommit that only know generations
};

// Those of an OffsetCommit or TxnOffsetCommit.
template <class Request>
std::vector<StreamsOffsetClaim::TopicPartition> topic_partitions_of(const Request& request) {
  std::vector<StreamsOffsetClaim::TopicPartition> partitions;
  for (const auto& topic : request.topics)
    for (const auto& partition : topic.partitions) partitions.emplace_back(topic.name, partition.partition_index);
  return partitions;
}

// A member may commit with an earlier epoch, if it already had the task then. Returns NONE, UNKNOWN_MEMBER_ID,
// STALE_MEMBER_EPOCH or UNSUPPORTED_VERSION.
[[nodiscard]] ErrorCode validate_commit(const StreamsGroup& group, const StreamsOffsetClaim& claim);
[[nodiscard]] ErrorCode validate_fetch(const StreamsGroup& group, const std::optional<std::string>& member_id,
                                       int32_t member_epoch);

}  // namespace moldau::groups
