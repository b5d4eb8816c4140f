// Validates offset commits and fetches against the membership of a consumer group (KIP-848).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "groups/consumer/consumer_group.h"
#include "metadata/image.h"

namespace moldau::groups {

struct OffsetCommitContext {
  std::string member_id;
  std::optional<std::string> instance_id;
  int32_t epoch = -1;
  std::function<std::vector<TopicIdPartition>()> partitions;  // called only if `epoch` is stale
  bool is_transactional = false;
  bool supports_member_epoch = true;  // false for OffsetCommit versions that predate member epochs
};

// The partitions in an OffsetCommit or TxnOffsetCommit request.
template <class Request>
std::vector<TopicIdPartition> partitions_of(const Request& request, const metadata::MetadataImage& image) {
  std::vector<TopicIdPartition> partitions;
  for (const auto& topic : request.topics) {
    const metadata::Topic* topic_metadata = image.find_topic(topic.name);
    for (const auto& partition : topic.partitions)
      partitions.push_back({topic_metadata == nullptr ? zero_uuid : topic_metadata->id, partition.partition_index});
  }
  return partitions;
}

// Fences zombie members, which could otherwise overwrite the offsets of a partition's new owner. A member may commit
// with an older epoch if it already owned the partitions in that epoch (KIP-1251). Returns NONE, UNKNOWN_MEMBER_ID,
// STALE_MEMBER_EPOCH, UNSUPPORTED_VERSION or, for classic protocol members, ILLEGAL_GENERATION.
[[nodiscard]] ErrorCode validate_commit(const ConsumerGroup& group, const OffsetCommitContext& commit);
// Validates the member id and epoch of an OffsetFetch request; a request with neither is always accepted. Returns NONE,
// UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH or, for classic protocol members, ILLEGAL_GENERATION.
[[nodiscard]] ErrorCode validate_fetch(const ConsumerGroup& group, const std::optional<std::string>& member_id,
                                       int32_t member_epoch);

}  // namespace moldau::groups
