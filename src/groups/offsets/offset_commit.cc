// OffsetCommit, versions 2 to 10, from group members and from consumers that use manual partition assignment.

#include "groups/classic/rebalance.h"
#include "groups/consumer/consumer_commits.h"
#include "groups/error_responses.h"
#include "groups/offsets/added_partitions.h"
#include "groups/offsets/commit_records.h"
#include "groups/operations.h"
#include "groups/streams/streams_commits.h"

namespace moldau::groups {
namespace {

using protocol::OffsetCommitRequest;
using protocol::OffsetCommitResponse;

ErrorCode validate_classic(const ClassicGroup& group, const OffsetCommitRequest& request) {
  const int32_t generation = request.generation_id_or_member_epoch;
  const bool is_empty_group = group.state == ClassicState::empty;
  // A request without a generation comes from an admin client or a consumer that uses manual assignment.
  if (generation < 0 && is_empty_group) return ErrorCode::none;
  const bool claims_membership = generation >= 0 || !request.member_id.empty() || request.group_instance_id;
  if (!claims_membership) return ErrorCode::unknown_member_id;
  const ErrorCode error = validate_member(group, request.member_id, request.group_instance_id);
  if (error != ErrorCode::none) return error;
  // Fence members of other generations: their commits could overwrite the offsets of a partition's current owner.
  if (generation != group.generation) return ErrorCode::illegal_generation;
  // In CompletingRebalance, the member has the new generation but not its new assignment, so it may be committing for
  // partitions that it no longer owns.
  return group.state == ClassicState::completing_rebalance ? ErrorCode::rebalance_in_progress : ErrorCode::none;
}

ErrorCode validate(EventContext& context, const Group* group, const OffsetCommitRequest& request, int16_t version) {
  if (group == nullptr) {
    if (request.generation_id_or_member_epoch < 0) return ErrorCode::none;
    return version >= 9 ? ErrorCode::group_id_not_found : ErrorCode::illegal_generation;
  }
  if (std::holds_alternative<ShareGroup>(group->kind)) return ErrorCode::group_id_not_found;
  if (const auto* classic = std::get_if<ClassicGroup>(&group->kind)) return validate_classic(*classic, request);
  constexpr int16_t first_version_with_epochs = 9;
  if (const auto* consumer = std::get_if<ConsumerGroup>(&group->kind))
    return validate_commit(*consumer, {.member_id = request.member_id,
                                       .instance_id = request.group_instance_id,
                                       .epoch = request.generation_id_or_member_epoch,
                                       .partitions = [&] { return partitions_of(request, *context.shard.image()); },
                                       .supports_member_epoch = version >= first_version_with_epochs});
  return validate_commit(std::get<StreamsGroup>(group->kind),
                         {.member_id = request.member_id,
                          .instance_id = request.group_instance_id,
                          .epoch = request.generation_id_or_member_epoch,
                          .partitions = [&] { return topic_partitions_of(request); },
                          .supports_member_epoch = version >= first_version_with_epochs});
}

// The expiry time requested by the client; -1 if none. Overflow wraps around, as in Java.
int64_t expiry_of(int64_t now_ms, int64_t retention_ms) {
  if (retention_ms == -1) return -1;
  return static_cast<int64_t>(static_cast<uint64_t>(now_ms) + static_cast<uint64_t>(retention_ms));
}

void extend_session(EventContext& context, Group* found, const std::string& member_id) {
  ClassicGroup* group = as_classic(found);
  if (group == nullptr) return;
  if (group->state != ClassicState::stable && group->state != ClassicState::preparing_rebalance) return;
  if (const ClassicMember* member = find_member(*group, member_id)) {
    restart_session(context, {found->id, *group}, *member);
  }
}

}  // namespace

void offset_commit(EventContext& context, const Call& call, const OffsetCommitRequest& request) {
  Group* group = find_group(context.shard, request.group_id);
  const ErrorCode error = validate(context, group, request, call.version);
  if (error != ErrorCode::none) return reply(context, call.token, make_error_response(request, call.version, error));
  extend_session(context, group, request.member_id);

  OffsetCommitResponse response;
  std::vector<CoordinatorRecord> records =
      make_commit_records(context, request, response, expiry_of(context.now_ms, request.retention_time_ms));
  context.shard.committed_offsets += records.size();
  // For groups that fetched their offsets from a coordinator that stores no partition counts.
  for (const auto& topic : request.topics) add_partition_count(context, group, topic.name, records);
  if (!records.empty()) append(context, std::move(records));
  reply_after_commit(context, call, std::move(response));
}

}  // namespace moldau::groups
