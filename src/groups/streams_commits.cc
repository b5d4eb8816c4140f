#include "groups/streams_commits.h"

#include <algorithm>

namespace moldau::groups {
namespace {

// The subtopology that reads the topic; null if none does.
const std::string* reader_of(const Topology& topology, const std::string& topic) {
  for (const auto& one : topology.subtopologies)
    if (std::ranges::count(one.source_topics, topic) > 0 ||
        std::ranges::count(one.repartition_source_topics, topic, &Topology::TopicInfo::name) > 0)
      return &one.subtopology_id;
  return nullptr;
}

std::optional<int32_t> had_since(const StreamsMember& member, const TaskId& task) {
  for (const HeldTasks* held : {&member.assigned, &member.revoking})
    if (const auto found = held->active.find(task); found != held->active.end()) return found->second;
  return std::nullopt;
}

}  // namespace

ErrorCode validate_commit(const StreamsGroup& group, const StreamsOffsetClaim& claim) {
  if (claim.epoch < 0 && group.members.empty()) return ErrorCode::none;
  const bool claims_membership = claim.epoch != -1 || !claim.member_id.empty() || claim.instance_id;
  if (claim.is_transactional && !claims_membership) return ErrorCode::none;
  const StreamsMemberPtr member = group.find(claim.member_id);
  if (member == nullptr) return ErrorCode::unknown_member_id;
  if (!claim.knows_epochs) return ErrorCode::unsupported_version;
  if (claim.epoch == member->epoch) return ErrorCode::none;
  if (claim.epoch > member->epoch || group.topology == nullptr) return ErrorCode::stale_member_epoch;
  const bool had_them = std::ranges::all_of(claim.partitions(), [&](const auto& one) {
    const std::string* subtopology = reader_of(*group.topology, one.first);
    const auto since = subtopology == nullptr ? std::nullopt : had_since(*member, {*subtopology, one.second});
    return since && claim.epoch >= *since;
  });
  return had_them ? ErrorCode::none : ErrorCode::stale_member_epoch;
}

ErrorCode validate_fetch(const StreamsGroup& group, const std::optional<std::string>& member_id, int32_t member_epoch) {
  if (!member_id && member_epoch < 0) return ErrorCode::none;
  const StreamsMemberPtr member = group.find(member_id.value_or(""));
  if (member == nullptr) return ErrorCode::unknown_member_id;
  return member_epoch == member->epoch ? ErrorCode::none : ErrorCode::stale_member_epoch;
}

}  // namespace moldau::groups
