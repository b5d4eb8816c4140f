// ShareGroupDescribe, version 1 (KIP-932), and access to a share group's initialized partitions. The broker adds the
// authorized operations.

#include <fmt/format.h>

#include <algorithm>

#include "groups/operations.h"

namespace moldau::groups {
namespace {

using protocol::ShareGroupDescribeResponse;
using DescribedShareGroup = ShareGroupDescribeResponse::DescribedGroup;

const ShareGroup* find_share(Turn& turn, const std::string& id) {
  const Group* group = find_group(turn.shard, id);
  return group == nullptr || !is_visible(*group) ? nullptr : std::get_if<ShareGroup>(&group->kind);
}

DescribedShareGroup describe(const std::string& id, const ShareGroup& group, const metadata::MetadataImage& image,
                             protocol::ResponseBudget* budget) {
  protocol::ResponseBudget::Part part(budget);
  DescribedShareGroup described;
  described.group_id = id;
  described.group_state = state_name(group);
  described.group_epoch = group.epoch;
  described.assignment_epoch = group.target_epoch;
  described.assignor_name = "simple";
  part.add(described);
  for (const auto& [member_id, member] : group.members) {
    if (part.is_full()) break;
    auto& one = described.members.emplace_back();
    one.member_id = member_id;
    one.rack_id = member->rack_id;
    one.member_epoch = member->epoch;
    one.client_id = member->client_id;
    one.client_host = member->client_host;
    one.subscribed_topic_names = member->topics;
    for (const auto& [topic_id, partitions] : *member->assigned) {
      const metadata::Topic* topic = image.find_topic(topic_id);
      if (topic == nullptr) continue;  // deleted topic
      auto& assigned = one.assignment.topic_partitions.emplace_back();
      assigned.topic_id = topic_id;
      assigned.topic_name = topic->name;
      assigned.partitions = partitions;
    }
    part.add(one);
  }
  return part.finish(std::move(described));
}

}  // namespace

void describe_share_groups(Turn& turn, const Call& call, const protocol::ShareGroupDescribeRequest& request) {
  turn.shard.topics.update(turn.shard.image());
  ShareGroupDescribeResponse response;
  for (const std::string& id : request.group_ids) {
    if (const ShareGroup* share = find_share(turn, id)) {
      response.groups.push_back(describe(id, *share, turn.shard.topics.image(), call.budget));
      continue;
    }
    auto& missing = response.groups.emplace_back();
    missing.group_id = id;
    missing.error_code = ErrorCode::group_id_not_found;
    const Group* other = find_group(turn.shard, id);
    missing.error_message = other != nullptr && is_visible(*other) ? fmt::format("Group {} is not a share group.", id)
                                                                   : fmt::format("Group {} not found.", id);
  }
  reply_when_settled(turn, call, std::move(response));
}

void shared_topics(Turn& turn, const Call& call, const SharedTopicsRequest& request) {
  const Group* group = find_group(turn.shard, request.group);
  const auto* share = group == nullptr ? nullptr : std::get_if<ShareGroup>(&group->kind);
  const bool changes = !request.add.empty() || !request.remove.empty();
  const bool creates = group == nullptr && !request.add.empty();
  if (share == nullptr && !creates)
    return reply(turn, call.token, SharedTopics{.error_code = ErrorCode::group_id_not_found, .topics = {}});
  const ShareGroup before = share == nullptr ? ShareGroup{} : *share;
  if (changes && !before.members.empty())
    return reply(turn, call.token, SharedTopics{.error_code = ErrorCode::non_empty_group, .topics = {}});
  if (!changes) return reply_when_settled(turn, call, SharedTopics{.topics = before.initialized});
  SharedTopicMap topics = before.initialized;
  for (const Uuid& id : request.remove) topics.erase(id);
  for (const auto& [id, added] : request.add) {
    const SharedTopic* known = topics.find(id);
    SharedTopic next{added.name, {}};
    std::ranges::set_union(known == nullptr ? std::vector<int32_t>{} : known->partitions, added.partitions,
                           std::back_inserter(next.partitions));
    topics.insert_or_assign(id, std::move(next));
  }
  ShareGroupChange change(request.group, before);
  if (creates) change.write_epoch(1, 0);
  change.write_initialized(topics);
  InFlight& in_flight = append_group(turn, request.group, change.take_records(), change.group());
  in_flight.replies.push_back({{call.token, SharedTopics{.topics = std::move(topics)}}, call.version});
}

}  // namespace moldau::groups
