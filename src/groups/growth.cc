#include "groups/growth.h"

#include <algorithm>

namespace moldau::groups {
namespace {

// How a request grows an existing group. Each value is the lowest alarm level that rejects it.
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
bool repeats(const auto& sent, const auto& stored) { return !sent || sent == stored; }

bool repeats_topics(const std::optional<std::vector<std::string>>& sent, const std::vector<std::string>& stored) {
  return !sent || make_subscription(*sent)->topics == stored;
}

bool repeats_member(const protocol::ConsumerGroupHeartbeatRequest& sent, const ConsumerMember& member) {
  return repeats_topics(sent.subscribed_topic_names, member.subscription->topics) &&
         repeats(sent.subscribed_topic_regex, member.subscription->regex) &&
         repeats(sent.instance_id, member.instance_id);
}

bool repeats_member(const protocol::ShareGroupHeartbeatRequest& sent, const ShareMember& member) {
  return repeats_topics(sent.subscribed_topic_names, member.topics);
}

// Task offsets are not compared: they are only hints, which the heartbeat handler drops instead.
bool repeats_member(const protocol::StreamsGroupHeartbeatRequest& sent, const StreamsMember& member) {
  const auto is_known = [&member](const auto& tag) {
    const auto known = member.client_tags.find(tag.key);
    return known != member.client_tags.end() && known->second == tag.value;
  };
  return repeats(sent.instance_id, member.instance_id) && repeats(sent.process_id, member.process_id) &&
         (!sent.user_endpoint || (member.endpoint && member.endpoint->host == sent.user_endpoint->host)) &&
         (!sent.client_tags || std::ranges::all_of(*sent.client_tags, is_known));
}

template <class Kind>
Growth growth_by_heartbeat(const Group& group, const Call& call, const auto& sent) {
  const Kind* const kind = std::get_if<Kind>(&group.kind);
  const auto member = kind == nullptr ? nullptr : kind->find(sent.member_id);
  // An unknown member with a nonzero epoch is let through so that it gets UNKNOWN_MEMBER_ID.
  if (member == nullptr) return sent.member_epoch == 0 ? Growth::new_entries : Growth::nothing;
  const bool is_same =
      call.client_id == member->client_id && repeats(sent.rack_id, member->rack_id) && repeats_member(sent, *member);
  return is_same ? Growth::nothing : Growth::larger_entries;
}

Growth growth_of(const ShardState& shard, const Group& group, const Call& call, const Request& request) {
  using enum Growth;
  if (const auto* commit = std::get_if<protocol::OffsetCommitRequest>(&request))
    return adds_offsets(shard.offsets, *commit) ? new_entries : nothing;
  if (const auto* commit = std::get_if<TransactionalCommit>(&request))  // pending offsets use additional memory
    return adds_offsets(shard.offsets, commit->request) ? new_entries : larger_entries;
  if (const auto* consumer = std::get_if<ConsumerHeartbeat>(&request))
    return growth_by_heartbeat<ConsumerGroup>(group, call, consumer->request);
  if (const auto* share = std::get_if<protocol::ShareGroupHeartbeatRequest>(&request))
    return growth_by_heartbeat<ShareGroup>(group, call, *share);
  if (const auto* streams = std::get_if<protocol::StreamsGroupHeartbeatRequest>(&request))
    return growth_by_heartbeat<StreamsGroup>(group, call, *streams);
  if (const auto* join = std::get_if<protocol::JoinGroupRequest>(&request))
    return join->member_id.empty() ? new_entries : larger_entries;
  return std::holds_alternative<protocol::SyncGroupRequest>(request) ? larger_entries : new_entries;
}

}  // namespace

const std::string* growing_group(const Request& request) {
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
  const auto* shared = std::get_if<SharedTopicsRequest>(&request);
  return shared == nullptr || shared->add.empty() ? nullptr : &shared->group;
}

bool is_stopped_by_alarm(ShardState& shard, const Call& call, const Request& request) {
  const std::string* const id = call.memory_alarm == AlarmLevel::none ? nullptr : growing_group(request);
  if (id == nullptr) return false;
  const Group* const group = find_group(shard, *id);
  return group == nullptr ||
         std::to_underlying(call.memory_alarm) >= std::to_underlying(growth_of(shard, *group, call, request));
}

}  // namespace moldau::groups
