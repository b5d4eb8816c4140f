#include "groups/growth.h"

#include <algorithm>

namespace moldau::groups {
namespace {

// How a request grows an existing group. Each enumerator's value is the lowest alarm level at which such a request is
// rejected.
enum class Growth : uint8_t {
  new_entries = std::to_underlying(AlarmLevel::no_new_members),
  larger_entries = std::to_underlying(AlarmLevel::no_growth),
  nothing,
};

// Offset metadata up to this size never counts as growth: clients store variable-length values there, such as
// timestamps.
constexpr size_t short_metadata_bytes = 32;

bool adds_offsets(const OffsetStore& offsets, const auto& commit) {
  for (const auto& topic : commit.topics)
    for (const auto& partition : topic.partitions) {
      const OffsetEntry* stored = offsets.find(commit.group_id, topic.name, partition.partition_index);
      if (stored == nullptr || !stored->latest) return true;
      const size_t metadata_bytes = partition.committed_metadata ? partition.committed_metadata->size() : 0;
      if (metadata_bytes > std::max(stored->latest->metadata.size(), short_metadata_bytes)) return true;
    }
  return false;
}

// After any error, such as a disconnect, clients send a full heartbeat, so a non-null field may be unchanged.
bool is_field_unchanged(const auto& requested, const auto& stored) { return !requested || requested == stored; }

bool are_topics_unchanged(const std::optional<std::vector<std::string>>& requested,
                          const std::vector<std::string>& stored) {
  return !requested || make_subscription(*requested)->topics == stored;
}

bool is_member_unchanged(const protocol::ConsumerGroupHeartbeatRequest& request, const ConsumerMember& member) {
  return are_topics_unchanged(request.subscribed_topic_names, member.subscription->topics) &&
         is_field_unchanged(request.subscribed_topic_regex, member.subscription->regex) &&
         is_field_unchanged(request.instance_id, member.instance_id);
}

bool is_member_unchanged(const protocol::ShareGroupHeartbeatRequest& request, const ShareMember& member) {
  return are_topics_unchanged(request.subscribed_topic_names, member.topics);
}

// Task offsets are not compared. They are only assignment hints, so during a memory alarm the heartbeat handler ignores
// them instead of rejecting the request.
bool is_member_unchanged(const protocol::StreamsGroupHeartbeatRequest& request, const StreamsMember& member) {
  const auto is_known = [&member](const auto& tag) {
    const auto it = member.client_tags.find(tag.key);
    return it != member.client_tags.end() && it->second == tag.value;
  };
  return is_field_unchanged(request.instance_id, member.instance_id) &&
         is_field_unchanged(request.process_id, member.process_id) &&
         (!request.user_endpoint || (member.endpoint && member.endpoint->host == request.user_endpoint->host)) &&
         (!request.client_tags || std::ranges::all_of(*request.client_tags, is_known));
}

template <class Kind>
Growth heartbeat_growth(const Group& group, const Call& call, const auto& request) {
  const Kind* const typed_group = std::get_if<Kind>(&group.kind);
  const auto member = typed_group == nullptr ? nullptr : typed_group->find(request.member_id);
  // An unknown member with a nonzero epoch is let through so that it gets UNKNOWN_MEMBER_ID.
  if (member == nullptr) return request.member_epoch == 0 ? Growth::new_entries : Growth::nothing;
  const bool is_same = call.client_id == member->client_id && is_field_unchanged(request.rack_id, member->rack_id) &&
                       is_member_unchanged(request, *member);
  return is_same ? Growth::nothing : Growth::larger_entries;
}

Growth growth_of(const ShardState& shard, const Group& group, const Call& call, const Request& request) {
  using enum Growth;
  if (const auto* commit = std::get_if<protocol::OffsetCommitRequest>(&request))
    return adds_offsets(shard.offsets, *commit) ? new_entries : nothing;
  if (const auto* commit = std::get_if<TransactionalCommit>(&request))  // pending offsets use additional memory
    return adds_offsets(shard.offsets, commit->request) ? new_entries : larger_entries;
  if (const auto* consumer = std::get_if<ConsumerHeartbeat>(&request))
    return heartbeat_growth<ConsumerGroup>(group, call, consumer->request);
  if (const auto* share = std::get_if<protocol::ShareGroupHeartbeatRequest>(&request))
    return heartbeat_growth<ShareGroup>(group, call, *share);
  if (const auto* streams = std::get_if<protocol::StreamsGroupHeartbeatRequest>(&request))
    return heartbeat_growth<StreamsGroup>(group, call, *streams);
  if (const auto* join = std::get_if<protocol::JoinGroupRequest>(&request))
    return join->member_id.empty() ? new_entries : larger_entries;
  return std::holds_alternative<protocol::SyncGroupRequest>(request) ? larger_entries : new_entries;
}

}  // namespace

const std::string* group_that_may_grow(const Request& request) {
  const auto unless_leaving = [](const auto& heartbeat) {
    return heartbeat.member_epoch < 0 ? nullptr : &heartbeat.group_id;
  };
  if (const auto* commit = std::get_if<protocol::OffsetCommitRequest>(&request)) return &commit->group_id;
  if (const auto* commit = std::get_if<TransactionalCommit>(&request)) return &commit->request.group_id;
  if (const auto* join = std::get_if<protocol::JoinGroupRequest>(&request)) return &join->group_id;
  if (const auto* sync = std::get_if<protocol::SyncGroupRequest>(&request)) return &sync->group_id;
  if (const auto* consumer = std::get_if<ConsumerHeartbeat>(&request)) return unless_leaving(consumer->request);
  if (const auto* share = std::get_if<protocol::ShareGroupHeartbeatRequest>(&request)) return unless_leaving(*share);
  if (const auto* streams = std::get_if<protocol::StreamsGroupHeartbeatRequest>(&request))
    return unless_leaving(*streams);
  if (const auto* mirrored = std::get_if<MirroredOffsets>(&request)) return &mirrored->group;
  const auto* topics_request = std::get_if<ShareGroupTopicsRequest>(&request);
  return topics_request == nullptr || topics_request->add.empty() ? nullptr : &topics_request->group;
}

bool is_blocked_by_alarm(ShardState& shard, const Call& call, const Request& request) {
  const std::string* const id = call.memory_alarm == AlarmLevel::none ? nullptr : group_that_may_grow(request);
  if (id == nullptr) return false;
  const Group* const group = find_group(shard, *id);
  return group == nullptr ||
         std::to_underlying(call.memory_alarm) >= std::to_underlying(growth_of(shard, *group, call, request));
}

}  // namespace moldau::groups
