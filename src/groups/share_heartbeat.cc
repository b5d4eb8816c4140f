// ShareGroupHeartbeat, version 1: a share group member joins, heartbeats, receives its assignment, or leaves (KIP-932).
//
// Partitions are shared, so there is no revocation step: each member receives its target assignment with its next
// heartbeat. Before a partition is first assigned, its share state must be initialized in the share coordinator
// (Output::initialize).

#include <algorithm>
#include <set>

#include "base/log.h"
#include "base/mutant.h"
#include "groups/consumer_rebalance.h"
#include "groups/group_kinds.h"
#include "groups/operations.h"
#include "groups/share_assignor.h"
#include "metadata/group_settings.h"

namespace moldau::groups {
namespace {

using protocol::ShareGroupHeartbeatRequest;
using protocol::ShareGroupHeartbeatResponse;

// A shorter heartbeat interval for members that are waiting for an assignment.
constexpr int32_t soon_ms = 100;
constexpr int64_t initializing_ms = 15'000;  // exceeds the share coordinator's timeout

std::unexpected<Refusal> refuse_member(ErrorCode error, std::string message) {
  return fail(Refusal{error, std::move(message)});
}

int32_t setting(const Turn& turn, const std::string& group_id, const std::string& name,
                const metadata::LimitedSetting& broker) {
  return metadata::group_setting(turn.shard.topics.image(), group_id, "share." + name, broker);
}

void restart_session(Turn& turn, const std::string& group_id, const std::string& member_id) {
  const int32_t timeout_ms = setting(turn, group_id, "session.timeout.ms", turn.shard.config.share.session_timeout_ms);
  turn.shard.deadlines.set({DeadlineKind::session, group_id, member_id}, turn.now_ms + timeout_ms);
}

result<void, Refusal> validate(const ShareGroupHeartbeatRequest& request) {
  const auto invalid = [](std::string message) {
    return refuse_member(ErrorCode::invalid_request, std::move(message));
  };
  if (request.group_id.find_first_not_of(" \t\r\n") == std::string::npos) return invalid("GroupId can't be empty.");
  if (request.member_id.empty()) return invalid("MemberId can't be empty.");
  if (request.rack_id && request.rack_id->empty()) return invalid("RackId can't be empty.");
  if (request.member_epoch == 0 && (!request.subscribed_topic_names || request.subscribed_topic_names->empty()))
    return invalid("SubscribedTopicNames must be set in first request.");
  if (request.member_epoch < leave_epoch) return invalid("MemberEpoch is invalid.");
  return {};
}

result<ShareGroup, Refusal> open_share_group(Turn& turn, const ShareGroupHeartbeatRequest& request) {
  const Group* group = find_group(turn.shard, request.group_id);
  if (group == nullptr && request.member_epoch == 0) return ShareGroup{};
  const auto* share = group == nullptr ? nullptr : std::get_if<ShareGroup>(&group->kind);
  if (share != nullptr) return *share;
  return refuse_member(ErrorCode::group_id_not_found,
                       group == nullptr ? fmt::format("Share group {} not found.", request.group_id)
                                        : fmt::format("Group {} is not a share group.", request.group_id));
}

// The partitions of all subscribed topics that exist.
Partitions subscribed_partitions(const ShareGroup& group, const TopicView& topics) {
  Partitions partitions;
  for (const auto& [id, member] : group.members)
    for (const std::string& name : member->topics) {
      const metadata::Topic* topic = topics.image().find_topic(name);
      if (topic == nullptr || partitions.contains(topic->id)) continue;
      for (const metadata::Partition& partition : topic->partitions) partitions[topic->id].push_back(partition.index);
    }
  return partitions;
}

// Returns the subset of `partitions` that is initialized in the share coordinator, or the uninitialized subset if
// `is_initialized` is false.
Partitions initialized_ones(const ShareGroup& group, const Partitions& partitions, bool is_known) {
  Partitions some;
  for (const auto& [topic_id, indexes] : partitions) {
    const SharedTopic* known = group.initialized.find(topic_id);
    for (const int32_t index : indexes)
      if ((known != nullptr && std::ranges::binary_search(known->partitions, index)) == is_known)
        some[topic_id].push_back(index);
  }
  return some;
}

InitializeShareState ask_for_state(const ShareGroupChange& change, Partitions partitions) {
  std::set<Uuid> known_topics;
  for (const auto& [topic_id, indexes] : partitions)
    if (change.group().initialized.contains(topic_id) && !MOLDAU_MUTANT("added-share-partition-begins-at-latest"))
      known_topics.insert(topic_id);
  return {change.id(), std::move(partitions), std::move(known_topics)};
}

void update_share_epoch(Turn& turn, ShareGroupChange& change, bool must_rise) {
  TopicView& topics = turn.shard.topics;
  const ShareGroup& group = change.group();
  if (!must_rise && group.checked_topics == topics.version()) return;
  std::set<std::string> names;
  for (const auto& [id, member] : group.members) names.insert(member->topics.begin(), member->topics.end());
  const int64_t hash = topics.hash_of(names);
  if (must_rise || hash != group.metadata_hash) {
    change.write_epoch(group.epoch + 1, hash);
    ++turn.shard.rebalances;
  }
  change.note(topics.version(), group.initializing_until_ms);
}

void update_share_target(Turn& turn, ShareGroupChange& change, const Partitions& partitions) {
  const ShareGroup& group = change.group();
  if (group.target_epoch >= group.epoch || !turn.may_assign()) return;
  const int64_t age_ms = turn.now_ms - group.target_computed_ms;
  const int32_t pause_ms =
      setting(turn, change.id(), "assignment.interval.ms", turn.shard.config.share.assignment_interval_ms);
  if (age_ms >= 0 && age_ms < pause_ms) return;
  std::vector<SubscribedMember> members;
  for (const auto& [id, member] : group.members) {
    const std::set<Uuid> ids = turn.shard.topics.ids_of(member->topics);
    members.push_back(
        {id, std::nullopt, std::make_shared<const std::vector<Uuid>>(ids.begin(), ids.end()), group.target_of(id)});
  }
  const std::vector<PartitionsPtr> assigned = assign_shared(members, initialized_ones(group, partitions, true));
  for (size_t i = 0; i < members.size(); ++i)
    if (assigned[i] != members[i].current) change.write_target(members[i].id, *assigned[i]);
  change.write_target_epoch(group.epoch, turn.now_ms);
  log_info("share group {}: assigned partitions to {} members for epoch {}", change.id(), members.size(), group.epoch);
}

InFlight* commit_share(Turn& turn, ShareGroupChange change) {
  if (!change.is_empty()) {
    std::vector<CoordinatorRecord> records = change.take_records();
    return &append_group(turn, change.id(), std::move(records), change.group());
  }
  Group* group = find_group(turn.shard, change.id());
  if (auto* share = group == nullptr ? nullptr : std::get_if<ShareGroup>(&group->kind)) *share = change.group();
  return nullptr;
}

void reply_after(Turn& turn, const Call& call, InFlight* in_flight, ShareGroupHeartbeatResponse response) {
  if (in_flight == nullptr) return reply_when_settled(turn, call, std::move(response));
  in_flight->replies.push_back({{call.token, std::move(response)}, call.version});
}

InFlight* remove_share_member(Turn& turn, const std::string& group_id, const ShareGroup& group,
                              const std::string& member_id) {
  turn.shard.topics.update(turn.shard.image());
  turn.shard.deadlines.cancel_member(group_id, member_id);
  ShareGroupChange change(group_id, group);
  change.delete_member(member_id);
  update_share_epoch(turn, change, true);
  return commit_share(turn, std::move(change));
}

result<void, Refusal> serve_heartbeat(Turn& turn, const Call& call, const ShareGroupHeartbeatRequest& request) {
  MOLDAU_CHECK(validate(request));
  turn.shard.topics.update(turn.shard.image());
  MOLDAU_TRY(const ShareGroup group, open_share_group(turn, request));
  const ShareMemberPtr known = group.find(request.member_id);
  if (known == nullptr && request.member_epoch != 0)
    return refuse_member(ErrorCode::unknown_member_id,
                         fmt::format("Member {} is not a member of group {}.", request.member_id, request.group_id));
  ShareGroupHeartbeatResponse response;
  response.member_id = request.member_id;
  if (request.member_epoch == leave_epoch) {
    log_info("share group {}: member {} left", request.group_id, request.member_id);
    response.member_epoch = leave_epoch;
    reply_after(turn, call, remove_share_member(turn, request.group_id, group, request.member_id), std::move(response));
    return {};
  }
  // Also accept the previous epoch, because the response that carried the current epoch may have been lost.
  if (known != nullptr && request.member_epoch != 0 && request.member_epoch != known->epoch &&
      request.member_epoch != known->previous_epoch)
    return refuse_member(
        ErrorCode::fenced_member_epoch,
        fmt::format("The share group member has a {} member epoch ({}) than the one known by the group "
                    "coordinator ({}). The member must rejoin.",
                    request.member_epoch > known->epoch ? "greater" : "smaller", request.member_epoch, known->epoch));
  if (known == nullptr && std::cmp_greater_equal(group.members.size(), turn.shard.config.share.max_size))
    return refuse_member(ErrorCode::group_max_size_reached,
                         fmt::format("The share group has reached its maximum capacity of {} members.",
                                     turn.shard.config.share.max_size));

  ShareMember member = known == nullptr ? ShareMember{.id = request.member_id} : *known;
  const std::vector<std::string> topics_before = member.topics;
  if (request.rack_id) member.rack_id = request.rack_id;
  if (request.subscribed_topic_names) member.topics = make_subscription(*request.subscribed_topic_names)->topics;
  member.client_id = call.client_id;
  member.client_host = call.client_host;
  ShareGroupChange change(request.group_id, group);
  const bool is_same = known != nullptr && member.rack_id == known->rack_id && member.topics == known->topics &&
                       member.client_id == known->client_id && member.client_host == known->client_host;
  if (!is_same) change.write_member(member);
  update_share_epoch(turn, change, known == nullptr || member.topics != topics_before);

  const Partitions partitions = subscribed_partitions(change.group(), turn.shard.topics);
  Partitions missing = initialized_ones(change.group(), partitions, false);
  const bool is_waiting = !missing.empty();
  if (is_waiting && turn.memory_alarm < AlarmLevel::no_new_members &&
      turn.now_ms >= change.group().initializing_until_ms) {
    change.note(change.group().checked_topics, turn.now_ms + initializing_ms);
    turn.output.initialize.push_back(ask_for_state(change, std::move(missing)));
  }
  update_share_target(turn, change, partitions);
  PartitionsPtr target = change.group().target_of(member.id);
  const int32_t target_epoch = change.group().target_epoch;
  if (target_epoch < change.group().epoch) {  // a stale target may include deleted or unsubscribed topics
    Partitions left = *target;
    const std::set<Uuid> subscribed = turn.shard.topics.ids_of(member.topics);
    std::erase_if(left, [&](const auto& topic) { return !subscribed.contains(topic.first); });
    target = std::make_shared<const Partitions>(std::move(left));
  }
  const bool gets_others = *target != *member.assigned;
  if (gets_others || member.epoch != target_epoch) {
    member.previous_epoch = member.epoch;
    member.epoch = target_epoch;
    member.assigned = target;
    change.write_assignment(member);
  }
  if (known == nullptr) log_info("share group {}: member {} joined", request.group_id, member.id);
  restart_session(turn, request.group_id, member.id);

  response.member_epoch = member.epoch;
  response.heartbeat_interval_ms =
      setting(turn, request.group_id, "heartbeat.interval.ms", turn.shard.config.share.heartbeat_interval_ms);
  if (is_waiting || change.group().epoch > target_epoch)
    response.heartbeat_interval_ms = std::min(response.heartbeat_interval_ms, soon_ms);
  const bool has_missed_response = known != nullptr && request.member_epoch != known->epoch;
  if (gets_others || request.subscribed_topic_names || has_missed_response) {
    response.assignment.emplace();
    for (const auto& [topic_id, assigned] : *member.assigned) {
      auto& topic = response.assignment->topic_partitions.emplace_back();
      topic.topic_id = topic_id;
      topic.partitions = assigned;
    }
  }
  reply_after(turn, call, commit_share(turn, std::move(change)), std::move(response));
  return {};
}

}  // namespace

void share_heartbeat(Turn& turn, const Call& call, const ShareGroupHeartbeatRequest& request) {
  const auto served = serve_heartbeat(turn, call, request);
  if (served) return;
  ShareGroupHeartbeatResponse response;
  response.error_code = served.error().error;
  response.error_message = served.error().message;
  reply(turn, call.token, std::move(response));
}

void restart_share_sessions(Turn& turn, const std::string& group_id, const ShareGroup& group) {
  turn.shard.topics.update(turn.shard.image());
  for (const auto& [id, member] : group.members) restart_session(turn, group_id, id);
}

void share_session_expired(Turn& turn, const std::string& group_id, const std::string& member_id) {
  const Group* group = find_group(turn.shard, group_id);
  const auto* share = group == nullptr ? nullptr : std::get_if<ShareGroup>(&group->kind);
  if (share == nullptr || share->find(member_id) == nullptr) return;
  log_info("share group {}: removed member {}: it sent no heartbeat within its session timeout", group_id, member_id);
  remove_share_member(turn, group_id, *share, member_id);
}

void note_initialized(Turn& turn, const std::string& group_id, const Partitions& partitions) {
  const Group* group = find_group(turn.shard, group_id);
  const auto* share = group == nullptr ? nullptr : std::get_if<ShareGroup>(&group->kind);
  if (share == nullptr) return;
  turn.shard.topics.update(turn.shard.image());
  ShareGroupChange change(group_id, *share);
  change.note(share->checked_topics, 0);
  SharedTopicMap topics = share->initialized;
  for (const auto& [topic_id, added] : partitions) {
    const metadata::Topic* topic = turn.shard.topics.image().find_topic(topic_id);
    if (topic == nullptr) continue;
    const SharedTopic* before = topics.find(topic_id);
    // Record a new topic only when all its partitions are initialized. Otherwise the remaining partitions would be
    // mistaken for partitions added later.
    if (before == nullptr && added.size() < topic->partitions.size() && !MOLDAU_MUTANT("half-a-share-topic-is-known"))
      continue;
    SharedTopic next = before == nullptr ? SharedTopic{topic->name, {}} : *before;
    std::vector<int32_t> all;
    std::ranges::set_union(next.partitions, added, std::back_inserter(all));
    next.partitions = std::move(all);
    topics.insert_or_assign(topic_id, std::move(next));
  }
  if (!topics.shares_all_with(share->initialized)) {
    change.write_initialized(topics);
    if (share->target_epoch >= share->epoch) change.write_epoch(share->epoch + 1, share->metadata_hash);
    change.write_target_epoch(share->target_epoch, 0);  // bypass the assignment interval
  }
  commit_share(turn, std::move(change));
}

}  // namespace moldau::groups
