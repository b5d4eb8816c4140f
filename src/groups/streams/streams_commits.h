// Validates offset commits and offset fetches for streams groups (KIP-1071).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "groups/streams/streams_group.h"

namespace moldau::groups {

struct StreamsCommitContext {
  using TopicPartition = std::pair<std::string, int32_t>;

  std::string member_id;
  std::optional<std::string> instance_id;
  int32_t epoch = -1;
  std::function<std::vector<TopicPartition>()> partitions;  // called only for an older member epoch
  bool is_transactional = false;
  bool supports_member_epoch = true;  // false for OffsetCommit versions that predate member epochs
};

// The partitions in an OffsetCommit or TxnOffsetCommit request.
template <class Request>
std::vector<StreamsCommitContext::TopicPartition> topic_partitions_of(const Request& request) {
  std::vector<StreamsCommitContext::TopicPartition> partitions;
  for (const auto& topic : request.topics)
    for (const auto& partition : topic.partitions) partitions.emplace_back(topic.name, partition.partition_index);
  return partitions;
}

// An offset commit can race with an epoch bump, so an older member epoch is accepted if the member has owned the task
// since that epoch. Otherwise the commit is rejected, because it could overwrite the offsets of a later owner. Returns
// NONE, UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH or UNSUPPORTED_VERSION.
[[nodiscard]] ErrorCode validate_commit(const StreamsGroup& group, const StreamsCommitContext& commit);
// Validates the member id and epoch of an OffsetFetch request; a request with neither is always accepted. Returns NONE,
// UNKNOWN_MEMBER_ID or STALE_MEMBER_EPOCH.
[[nodiscard]] ErrorCode validate_fetch(const StreamsGroup& group, const std::optional<std::string>& member_id,
                                       int32_t member_epoch);

}  // namespace moldau::groups
