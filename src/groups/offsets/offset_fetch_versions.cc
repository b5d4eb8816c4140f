#include "groups/offsets/offset_fetch_versions.h"

#include "base/assert.h"

namespace moldau::groups {

std::vector<OffsetFetchGroup> offset_fetch_groups(const protocol::OffsetFetchRequest& request, int16_t version) {
  std::vector<OffsetFetchGroup> groups;
  if (version >= 8) {
    groups.reserve(request.groups.size());
    for (const auto& group : request.groups) groups.push_back({group, request.require_stable});
    return groups;
  }
  OffsetFetchGroup& single_group = groups.emplace_back();
  single_group.require_stable = request.require_stable;
  single_group.group.group_id = request.group_id;
  single_group.group.topics.reset();
  if (!request.topics) return groups;
  for (const auto& topic : *request.topics) {
    if (!single_group.group.topics) single_group.group.topics.emplace();
    auto& topic_entry = single_group.group.topics->emplace_back();
    topic_entry.name = topic.name;
    topic_entry.partition_indexes = topic.partition_indexes;
  }
  if (!single_group.group.topics) single_group.group.topics.emplace();
  return groups;
}

protocol::OffsetFetchResponse offset_fetch_response(
    std::vector<protocol::OffsetFetchResponse::OffsetFetchResponseGroup> groups, int16_t version) {
  protocol::OffsetFetchResponse response;
  if (version >= 8) {
    response.groups = std::move(groups);
    return response;
  }
  MOLDAU_ASSERT_MSG(groups.size() == 1, "before version 8 a request has exactly one group");
  auto& group = groups.front();
  if (version >= 2) response.error_code = group.error_code;
  for (auto& topic : group.topics) {
    auto& topic_entry = response.topics.emplace_back();
    topic_entry.name = std::move(topic.name);
    for (auto& partition : topic.partitions) {
      auto& partition_response = topic_entry.partitions.emplace_back();
      partition_response.partition_index = partition.partition_index;
      partition_response.committed_offset = partition.committed_offset;
      partition_response.committed_leader_epoch = partition.committed_leader_epoch;
      partition_response.metadata = std::move(partition.metadata);
      partition_response.error_code = partition.error_code;
    }
  }
  return response;
}

}  // namespace moldau::groups
