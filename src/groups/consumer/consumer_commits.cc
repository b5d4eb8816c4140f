#include "groups/consumer/consumer_commits.h"

#include <algorithm>

namespace moldau::groups {
namespace {

std::optional<int32_t> partition_assignment_epoch(const PartitionEpochs& partitions, const TopicIdPartition& key) {
  const auto topic = partitions.find(key.topic_id);
  if (topic == partitions.end()) return std::nullopt;
  const auto partition = topic->second.find(key.partition);
  return partition == topic->second.end() ? std::nullopt : std::optional(partition->second);
}

ErrorCode epoch_mismatch_error(const ConsumerMember& member) {
  return member.classic ? ErrorCode::illegal_generation : ErrorCode::stale_member_epoch;
}

}  // namespace

ErrorCode validate_commit(const ConsumerGroup& group, const OffsetCommitContext& commit) {
  if (commit.epoch < 0 && group.members().empty()) return ErrorCode::none;
  const bool claims_membership = commit.epoch != -1 || !commit.member_id.empty() || commit.instance_id;
  if (commit.is_transactional && !claims_membership) return ErrorCode::none;
  const ConsumerMemberPtr member = group.find(commit.member_id);
  if (member == nullptr) return ErrorCode::unknown_member_id;
  if (!commit.supports_member_epoch && !member->classic) return ErrorCode::unsupported_version;
  if (commit.epoch == member->epoch) return ErrorCode::none;
  const bool owned_at_epoch = commit.epoch < member->epoch &&
                              std::ranges::all_of(
                                  commit.partitions(),
                                  [&](const TopicIdPartition& partition) {
                                    auto assignment_epoch = partition_assignment_epoch(member->assigned, partition);
                                    if (!assignment_epoch)
                                      assignment_epoch = partition_assignment_epoch(member->revoking, partition);
                                    return assignment_epoch && commit.epoch >= *assignment_epoch;
                                  });
  return owned_at_epoch ? ErrorCode::none : epoch_mismatch_error(*member);
}

ErrorCode validate_fetch(const ConsumerGroup& group, const std::optional<std::string>& member_id,
                         int32_t member_epoch) {
  if (!member_id && member_epoch < 0) return ErrorCode::none;
  const ConsumerMemberPtr member = group.find(member_id.value_or(""));
  if (member == nullptr) return ErrorCode::unknown_member_id;
  return member_epoch == member->epoch ? ErrorCode::none : epoch_mismatch_error(*member);
}

}  // namespace moldau::groups
