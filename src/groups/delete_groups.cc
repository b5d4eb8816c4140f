// DeleteGroups, versions 0 to 3: writes tombstones for an empty group and its offsets.

#include <algorithm>
#include <set>

#include "base/log.h"
#include "groups/cleanup.h"
#include "groups/group_kinds.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

ErrorCode validate_deletion(const Group* group) {
  if (group == nullptr) return ErrorCode::group_id_not_found;
  return is_empty(*group) ? ErrorCode::none : ErrorCode::non_empty_group;
}

// Adds tombstones for the group's committed and pending transactional offsets. Returns false if the limit on in-flight
// tombstones was reached before all were added.
bool add_offset_tombstones(const OffsetStore& offsets, const std::string& group_id, Tombstones& tombstones) {
  if (const TopicOffsets* topics = offsets.group_offsets(group_id))
    for (const auto& [topic, partitions] : *topics)
      for (const auto& [partition, entry] : partitions)
        if (entry.latest && !tombstones.add(OffsetKey{group_id, topic, partition})) return false;
  return std::ranges::all_of(offsets.pending_keys(group_id), [&](const OffsetKey& key) { return tombstones.add(key); });
}

// Returns false if the deletion is incomplete and must resume later.
bool delete_one_group(EventContext& context, const Group& group, Tombstones& tombstones) {
  if (tombstones.is_full()) return false;
  if (!add_offset_tombstones(context.shard.offsets, group.id, tombstones)) {
    context.shard.cleanup.partially_deleted_group = group.id;
    return false;
  }
  if (const auto* share = std::get_if<ShareGroup>(&group.kind); share != nullptr && !share->initialized.empty()) {
    DeleteShareState& deletion = context.output.share_states_to_delete.emplace_back(group.id, Partitions{});
    for (const auto& [topic_id, topic] : share->initialized) deletion.partitions.emplace(topic_id, topic.partitions);
  }
  tombstones.add(group);
  log_info("group {}: deleted by a DeleteGroups request", group.id);
  return true;
}

}  // namespace

void continue_deleting_groups(EventContext& context, Tombstones& tombstones) {
  for (Cleanup& cleanup = context.shard.cleanup; !cleanup.deletions.empty(); cleanup.deletions.pop_front()) {
    auto& [call, response, processed_groups] = cleanup.deletions.front();
    for (; processed_groups < response.results.size(); ++processed_groups) {
      auto& result = response.results[processed_groups];
      const Group* const group = find_group(context.shard, result.group_id);
      result.error_code = validate_deletion(group);
      if (result.error_code == ErrorCode::none && !delete_one_group(context, *group, tombstones))
        return tombstones.flush();
      cleanup.partially_deleted_group.reset();
    }
    tombstones.flush();
    reply_after_commit(context, call, std::move(response));
  }
}

void delete_groups(EventContext& context, const Call& call, const protocol::DeleteGroupsRequest& request) {
  protocol::DeleteGroupsResponse response;
  std::set<std::string_view> seen;
  for (const std::string& id : request.groups_names)
    if (seen.insert(id).second) response.results.emplace_back().group_id = id;
  context.shard.cleanup.deletions.push_back({call, std::move(response)});
  continue_cleanup(context);
}

}  // namespace moldau::groups
