// OffsetFetch, versions 1 to 10, for one group. A missing offset is reported as -1 without an error, even if the group
// does not exist.

#include <algorithm>

#include "groups/cleanup.h"
#include "groups/consumer/consumer_commits.h"
#include "groups/error_responses.h"
#include "groups/offsets/added_partitions.h"
#include "groups/offsets/lost_tails.h"
#include "groups/operations.h"
#include "groups/streams/streams_commits.h"

namespace moldau::groups {
namespace {

using protocol::OffsetFetchResponse;
using OffsetFetchGroupResponse = OffsetFetchResponse::OffsetFetchResponseGroup;
using OffsetFetchPartitionResponse = OffsetFetchResponse::OffsetFetchResponsePartitions;

OffsetFetchPartitionResponse no_offset(int32_t partition, ErrorCode error) {
  OffsetFetchPartitionResponse response;
  response.partition_index = partition;
  response.committed_offset = -1;
  response.metadata = "";
  response.error_code = error;
  return response;
}

OffsetFetchPartitionResponse offset_response(int32_t partition, const CommittedOffset& offset) {
  OffsetFetchPartitionResponse response;
  response.partition_index = partition;
  response.committed_offset = offset.offset;
  response.committed_leader_epoch = offset.leader_epoch;
  response.metadata = offset.metadata;
  return response;
}

// An OffsetFetch with require_stable reads the latest offset and waits for that offset's record to be committed. Other
// fetches read the last offset whose record is already committed.
//
// A new partition leader is the exception: it does not yet know which records are committed, and must not return an
// offset older than the last offset that the previous leader acknowledged. So it also reads the latest offset and
// waits. If replication times out, later fetches get the latest offset without waiting. This is safe because the
// consumer that sent the offset has already processed all earlier records.
bool reads_latest(const ShardState& shard, const OffsetFetchGroup& request) {
  return request.require_stable || shard.uncommitted_tail != 0;
}
bool waits_for_latest(const ShardState& shard, const OffsetFetchGroup& request) {
  return request.require_stable || (shard.uncommitted_tail != 0 && !shard.is_tail_timed_out);
}
const std::optional<CommittedOffset>& visible_offset(const ShardState& shard, const OffsetFetchGroup& request,
                                                     const OffsetEntry& entry) {
  return reads_latest(shard, request) ? entry.latest : entry.committed();
}

void fetch_requested(const ShardState& shard, const OffsetFetchGroup& request, bool exists,
                     OffsetFetchGroupResponse& response, protocol::ResponseBudget::Part& budget_part) {
  const std::string& id = request.group.group_id;
  for (const auto& topic : *request.group.topics) {
    auto& topic_response = response.topics.emplace_back();
    topic_response.name = topic.name;
    topic_response.topic_id = topic.topic_id;
    const TopicOffsetFilter filter(shard, topic.name, topic.topic_id);
    // The client may know of a partition before this broker does.
    const int32_t first_added = exists ? first_added_partition(shard, id, topic.name) : INT32_MAX;
    topic_response.partitions.reserve(topic.partition_indexes.size());
    for (const int32_t partition : topic.partition_indexes) {
      if (budget_part.is_full()) return;
      const OffsetEntry* entry = exists && partition >= 0 ? shard.offsets.find(id, topic.name, partition) : nullptr;
      const CommittedOffset* offset = nullptr;
      if (entry != nullptr && visible_offset(shard, request, *entry)) offset = &*visible_offset(shard, request, *entry);
      // KIP-447: the client must retry until the transaction ends. If it resumed from the older offset and the
      // transaction then committed, records would be processed twice.
      if (request.require_stable && shard.offsets.has_pending(id, topic.name, partition)) {
        topic_response.partitions.push_back(no_offset(partition, ErrorCode::unstable_offset_commit));
      } else if (offset == nullptr || !filter.includes(*offset)) {
        const bool is_added = first_added != INT32_MAX && partition >= first_added;
        topic_response.partitions.push_back(is_added ? offset_response(partition, start_of_added_partition())
                                                     : no_offset(partition, ErrorCode::none));
      } else {
        topic_response.partitions.push_back(offset_response(partition, *offset));
      }
      budget_part.add(topic_response.partitions.back());
    }
  }
}

void fetch_all(const ShardState& shard, const OffsetFetchGroup& request, bool exists,
               OffsetFetchGroupResponse& response, protocol::ResponseBudget::Part& budget_part) {
  const std::string& id = request.group.group_id;
  const TopicOffsets* topics = exists ? shard.offsets.group_offsets(id) : nullptr;
  if (topics == nullptr) return;
  for (const auto& [topic, partitions] : *topics) {
    OffsetFetchResponse::OffsetFetchResponseTopics topic_response;
    topic_response.name = topic;
    budget_part.add(topic_response);
    const TopicOffsetFilter filter(shard, topic);
    const auto add = [&](int32_t partition, const CommittedOffset& offset) {
      const bool is_unstable = request.require_stable && shard.offsets.has_pending(id, topic, partition);
      topic_response.partitions.push_back(is_unstable ? no_offset(partition, ErrorCode::unstable_offset_commit)
                                                      : offset_response(partition, offset));
      budget_part.add(topic_response.partitions.back());
    };
    for (const auto& [partition, entry] : partitions) {
      if (budget_part.is_full()) return;
      const auto& offset = visible_offset(shard, request, entry);
      if (partition != partition_count_index && offset && filter.includes(*offset)) add(partition, *offset);
    }
    for (const int32_t partition : uncommitted_added_partitions(shard, id, topic, partitions)) {
      if (budget_part.is_full()) return;
      const auto entry = partitions.find(partition);  // its first commit may be in flight
      const bool is_listed = entry != partitions.end() && visible_offset(shard, request, entry->second) &&
                             filter.includes(*visible_offset(shard, request, entry->second));
      if (!is_listed) add(partition, start_of_added_partition());
    }
    std::ranges::sort(topic_response.partitions, {}, &OffsetFetchPartitionResponse::partition_index);
    if (!topic_response.partitions.empty()) response.topics.push_back(std::move(topic_response));
  }
}

ErrorCode validate(const Group& group, const OffsetFetchGroup& request) {
  const auto& [member_id, member_epoch] = std::tie(request.group.member_id, request.group.member_epoch);
  if (const auto* consumer = std::get_if<ConsumerGroup>(&group.kind))
    return validate_fetch(*consumer, member_id, member_epoch);
  if (std::holds_alternative<ShareGroup>(group.kind)) return ErrorCode::group_id_not_found;
  if (const auto* streams = std::get_if<StreamsGroup>(&group.kind))
    return validate_fetch(*streams, member_id, member_epoch);
  return ErrorCode::none;
}

}  // namespace

void offset_fetch(EventContext& context, const Call& call, const OffsetFetchGroup& request) {
  if (must_withhold(context, request))
    return reply(context, call.token,
                 offset_fetch_error(request.group, call.version, ErrorCode::coordinator_load_in_progress));
  const Group* group = find_group(context.shard, request.group.group_id);
  // Offsets survive a change of group type, so return them even while the group is being recreated for another
  // protocol.
  bool exists = group != nullptr;
  const bool is_known = exists && (reads_latest(context.shard, request) || is_visible(*group));
  const ErrorCode error = is_known ? validate(*group, request) : ErrorCode::none;
  if (error == ErrorCode::group_id_not_found)
    exists = false;
  else if (error != ErrorCode::none)
    return reply(context, call.token, offset_fetch_error(request.group, call.version, error));
  OffsetFetchGroupResponse response;
  response.group_id = request.group.group_id;
  protocol::ResponseBudget::Part budget_part(call.budget);
  if (request.group.topics) {
    fetch_requested(context.shard, request, exists, response, budget_part);
  } else {
    fetch_all(context.shard, request, exists, response, budget_part);
  }
  if (const ErrorCode budget_error = budget_part.reserve(); budget_error != ErrorCode::none)
    return reply(context, call.token, offset_fetch_error(request.group, call.version, budget_error));
  // The counts are committed before the consumer has a position. One batch each, because a group may have many topics.
  bool has_new_counts = false;
  if (request.group.topics && exists)
    for (const auto& topic : *request.group.topics) {
      std::vector<CoordinatorRecord> records;
      add_partition_count(context, group, topic.name, records);
      has_new_counts |= !records.empty();
      if (!records.empty()) append(context, std::move(records));
    }
  if (has_new_counts || waits_for_latest(context.shard, request)) {
    reply_after_commit(context, call, std::move(response));
  } else {
    reply(context, call.token, std::move(response));
  }
}

}  // namespace moldau::groups
