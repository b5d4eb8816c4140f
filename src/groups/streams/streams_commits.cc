#include "groups/streams/streams_commits.h"

#include <algorithm>

namespace moldau::groups {
namespace {

// The subtopology that reads the topic; null if none does.
const std::string* subtopology_for_topic(const Topology& topology, const std::string& topic) {
  for (const auto& subtopology : topology.subtopologies)
    if (std::ranges::count(subtopology.source_topics, topic) > 0 ||
        std::ranges::count(subtopology.repartition_source_topics, topic, &Topology::TopicInfo::name) > 0)
      return &subtopology.subtopology_id;
  return nullptr;
}

std::optional<int32_t> task_assignment_epoch(const StreamsMember& member, const TaskId& task) {
  for (const AssignedTasks* tasks : {&member.assigned, &member.revoking})
    if (const auto found = tasks->active.find(task); found != tasks->active.end()) return found->second;
  return std::nullopt;
}

}  // namespace

ErrorCode validate_commit(const StreamsGroup& group, const StreamsCommitContext& commit) {
  if (commit.epoch < 0 && group.members.empty()) return ErrorCode::none;
  const bool claims_membership = commit.epoch != -1 || !commit.member_id.empty() || commit.instance_id;
  if (commit.is_transactional && !claims_membership) return ErrorCode::none;
  const StreamsMemberPtr member = group.find(commit.member_id);
  if (member == nullptr) return ErrorCode::unknown_member_id;
  if (!commit.supports_member_epoch) return ErrorCode::unsupported_version;
  if (commit.epoch == member->epoch) return ErrorCode::none;
  if (commit.epoch > member->epoch || group.topology == nullptr) return ErrorCode::stale_member_epoch;
  const bool owned_at_epoch = std::ranges::all_of(commit.partitions(), [&](const auto& partition) {
    const std::string* subtopology = subtopology_for_topic(*group.topology, partition.first);
    const auto assignment_epoch =
        subtopology == nullptr ? std::nullopt : task_assignment_epoch(*member, {*subtopology, partition.second});
    return assignment_epoch && commit.epoch >= *assignment_epoch;
  });
  return owned_at_epoch ? ErrorCode::none : ErrorCode::stale_member_epoch;
}

ErrorCode validate_fetch(const StreamsGroup& group, const std::optional<std::string>& member_id, int32_t member_epoch) {
  if (!member_id && member_epoch < 0) return ErrorCode::none;
  const StreamsMemberPtr member = group.find(member_id.value_or(""));
  if (member == nullptr) return ErrorCode::unknown_member_id;
  return member_epoch == member->epoch ? ErrorCode::none : ErrorCode::stale_member_epoch;
}

}  // namespace moldau::groups
