// OffsetDelete (KIP-496): deletes offsets of topics that the group is not subscribed to.

#include <algorithm>

#include "groups/error_responses.h"
#include "groups/group_kinds.h"
#include "groups/group_records.h"
#include "groups/offsets/added_partitions.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

ErrorCode validate(const Group* group) {
  if (group == nullptr) return ErrorCode::group_id_not_found;
  if (type_of(*group) == GroupType::share) return ErrorCode::group_id_not_found;
  const auto* classic = std::get_if<ClassicGroup>(&group->kind);
  // The coordinator cannot parse the subscriptions of a classic group with a non-consumer protocol type.
  const bool has_known_subscriptions =
      classic == nullptr || classic->state == ClassicState::empty || uses_consumer_protocol(*classic);
  return has_known_subscriptions ? ErrorCode::none : ErrorCode::non_empty_group;
}

}  // namespace

void offset_delete(EventContext& context, const Call& call, const protocol::OffsetDeleteRequest& request) {
  if (request.group_id.empty()) {
    return reply(context, call.token, make_error_response(request, call.version, ErrorCode::invalid_group_id));
  }
  const Group* group = find_group(context.shard, request.group_id);
  const ErrorCode error = validate(group);
  if (error != ErrorCode::none) return reply(context, call.token, make_error_response(request, call.version, error));

  protocol::OffsetDeleteResponse response;
  std::vector<CoordinatorRecord> records;
  for (const auto& topic : request.topics) {
    const bool is_subscribed_topic = is_subscribed(*group, topic.name);
    auto& topic_response = response.topics.emplace_back();
    topic_response.name = topic.name;
    std::vector<int32_t> deleted;
    for (const auto& partition : topic.partitions) {
      auto& partition_response = topic_response.partitions.emplace_back();
      partition_response.partition_index = partition.partition_index;
      if (is_subscribed_topic) {
        partition_response.error_code = ErrorCode::group_subscribed_to_topic;
        continue;
      }
      deleted.push_back(partition.partition_index);
      const OffsetEntry* entry = context.shard.offsets.find(request.group_id, topic.name, partition.partition_index);
      const bool has_offset = entry != nullptr && entry->latest;
      if (has_offset || context.shard.offsets.has_pending(request.group_id, topic.name, partition.partition_index)) {
        records.push_back(offset_tombstone({request.group_id, topic.name, partition.partition_index}));
      }
    }
    std::ranges::sort(deleted);
    const TopicOffsets* topics = context.shard.offsets.group_offsets(request.group_id);
    if (deleted.empty() || topics == nullptr || !topics->contains(topic.name)) continue;
    const PartitionOffsets& partitions = topics->at(topic.name);
    if (has_added_partition(partitions, deleted) ||
        (leaves_only_partition_count(partitions, deleted) &&
         uncommitted_added_partitions(context.shard, request.group_id, topic.name, partitions).empty()))
      records.push_back(offset_tombstone({request.group_id, topic.name, partition_count_index}));
  }
  if (!records.empty()) append(context, std::move(records));
  reply_after_commit(context, call, std::move(response));
}

}  // namespace moldau::groups
