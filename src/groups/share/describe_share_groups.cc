// ShareGroupDescribe, version 1 (KIP-932), and access to a share group's initialized partitions. The broker adds the
// authorized operations.

#include <fmt/format.h>

#include <algorithm>

#include "groups/operations.h"

namespace moldau::groups {
namespace {

using protocol::ShareGroupDescribeResponse;
using DescribedShareGroup = ShareGroupDescribeResponse::DescribedGroup;

const ShareGroup* find_share(EventContext& context, const std::string& id) {
  const Group* group = find_group(context.shard, id);
  return group == nullptr || !is_visible(*group) ? nullptr : std::get_if<ShareGroup>(&group->kind);
}

DescribedShareGroup describe(const std::string& id, const ShareGroup& group, const metadata::MetadataImage& image,
                             protocol::ResponseBudget* budget) {
  protocol::ResponseBudget::Part budget_part(budget);
  DescribedShareGroup description;
  description.group_id = id;
  description.group_state = state_name(group);
  description.group_epoch = group.epoch;
  description.assignment_epoch = group.target_epoch;
  description.assignor_name = "simple";
  budget_part.add(description);
  for (const auto& [member_id, member] : group.members) {
    if (budget_part.is_full()) break;
    auto& entry = description.members.emplace_back();
    entry.member_id = member_id;
    entry.rack_id = member->rack_id;
    entry.member_epoch = member->epoch;
    entry.client_id = member->client_id;
    entry.client_host = member->client_host;
    entry.subscribed_topic_names = member->topics;
    for (const auto& [topic_id, partitions] : *member->assigned) {
      const metadata::Topic* topic = image.find_topic(topic_id);
      if (topic == nullptr) continue;  // deleted topic
      auto& assigned = entry.assignment.topic_partitions.emplace_back();
      assigned.topic_id = topic_id;
      assigned.topic_name = topic->name;
      assigned.partitions = partitions;
    }
    budget_part.add(entry);
  }
  return budget_part.finish(std::move(description));
}

}  // namespace

void describe_share_groups(EventContext& context, const Call& call,
                           const protocol::ShareGroupDescribeRequest& request) {
  context.shard.topics.update(context.shard.image());
  ShareGroupDescribeResponse response;
  for (const std::string& id : request.group_ids) {
    if (const ShareGroup* share = find_share(context, id)) {
      response.groups.push_back(describe(id, *share, context.shard.topics.image(), call.budget));
      continue;
    }
    auto& missing = response.groups.emplace_back();
    missing.group_id = id;
    missing.error_code = ErrorCode::group_id_not_found;
    const Group* other = find_group(context.shard, id);
    missing.error_message = other != nullptr && is_visible(*other) ? fmt::format("Group {} is not a share group.", id)
                                                                   : fmt::format("Group {} not found.", id);
  }
  reply_after_commit(context, call, std::move(response));
}

void share_group_topics(EventContext& context, const Call& call, const ShareGroupTopicsRequest& request) {
  const Group* group = find_group(context.shard, request.group);
  const auto* share = group == nullptr ? nullptr : std::get_if<ShareGroup>(&group->kind);
  const bool has_changes = !request.add.empty() || !request.remove.empty();
  const bool creates_group = group == nullptr && !request.add.empty();
  if (share == nullptr && !creates_group)
    return reply(context, call.token,
                 ShareGroupTopicsResponse{.error_code = ErrorCode::group_id_not_found, .topics = {}});
  const ShareGroup before = share == nullptr ? ShareGroup{} : *share;
  if (has_changes && !before.members.empty())
    return reply(context, call.token, ShareGroupTopicsResponse{.error_code = ErrorCode::non_empty_group, .topics = {}});
  if (!has_changes) return reply_after_commit(context, call, ShareGroupTopicsResponse{.topics = before.initialized});
  ShareGroupTopicMap topics = before.initialized;
  for (const Uuid& id : request.remove) topics.erase(id);
  for (const auto& [id, added] : request.add) {
    const ShareGroupTopic* existing = topics.find(id);
    ShareGroupTopic next{added.name, {}};
    std::ranges::set_union(existing == nullptr ? std::vector<int32_t>{} : existing->partitions, added.partitions,
                           std::back_inserter(next.partitions));
    topics.insert_or_assign(id, std::move(next));
  }
  ShareGroupChange change(request.group, before);
  if (creates_group) change.write_epoch(1, 0);
  change.write_initialized(topics);
  InFlightAppend& in_flight = append_group(context, request.group, change.take_records(), change.group());
  in_flight.replies.push_back({{call.token, ShareGroupTopicsResponse{.topics = std::move(topics)}}, call.version});
}

}  // namespace moldau::groups
