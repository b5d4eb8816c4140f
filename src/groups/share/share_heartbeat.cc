// ShareGroupHeartbeat, version 1: a share group member joins, heartbeats, receives its assignment, or leaves (KIP-932).
//
// Partitions are shared, so there is no revocation step: each member receives its target assignment with its next
// heartbeat. Before a partition is first assigned, its share state must be initialized in the share coordinator (see
// InitializeShareState).

#include <algorithm>
#include <set>

#include "base/log.h"
#include "groups/consumer/consumer_rebalance.h"
#include "groups/group_kinds.h"
#include "groups/operations.h"
#include "groups/share/share_assignor.h"
#include "metadata/group_settings.h"

namespace moldau::groups {
namespace {

using protocol::ShareGroupHeartbeatRequest;
using protocol::ShareGroupHeartbeatResponse;

// A shorter heartbeat interval for members that are waiting for an assignment.
constexpr int32_t fast_heartbeat_interval_ms = 100;
constexpr int64_t initialize_timeout_ms = 15'000;  // exceeds the share coordinator's timeout

std::unexpected<GroupError> reject_member(ErrorCode error, std::string message) {
  return fail(GroupError{error, std::move(message)});
}

int32_t setting(const EventContext& context, const std::string& group_id, const std::string& name,
                const metadata::BoundedSetting& broker_default) {
  return metadata::group_setting(context.shard.topics.image(), group_id, "share." + name, broker_default);
}

void restart_session(EventContext& context, const std::string& group_id, const std::string& member_id) {
  const int32_t timeout_ms =
      setting(context, group_id, "session.timeout.ms", context.shard.config.share.session_timeout_ms);
  context.shard.deadlines.set({DeadlineKind::session, group_id, member_id}, context.now_ms + timeout_ms);
}

result<void, GroupError> validate(const ShareGroupHeartbeatRequest& request) {
  const auto invalid = [](std::string message) {
    return reject_member(ErrorCode::invalid_request, std::move(message));
  };
  if (request.group_id.find_first_not_of(" \t\r\n") == std::string::npos) return invalid("GroupId can't be empty.");
  if (request.member_id.empty()) return invalid("MemberId can't be empty.");
  if (request.rack_id && request.rack_id->empty()) return invalid("RackId can't be empty.");
  if (request.member_epoch == 0 && (!request.subscribed_topic_names || request.subscribed_topic_names->empty()))
    return invalid("SubscribedTopicNames must be set in first request.");
  if (request.member_epoch < leave_epoch) return invalid("MemberEpoch is invalid.");
  return {};
}

result<ShareGroup, GroupError> find_or_create_share_group(EventContext& context,
                                                          const ShareGroupHeartbeatRequest& request) {
  const Group* group = find_group(context.shard, request.group_id);
  if (group == nullptr && request.member_epoch == 0) return ShareGroup{};
  const auto* share = group == nullptr ? nullptr : std::get_if<ShareGroup>(&group->kind);
  if (share != nullptr) return *share;
  if (group == nullptr && may_have_moved_here(context.shard, group))
    return reject_member(ErrorCode::unknown_member_id,
                         fmt::format("Member {} is not a member of group {}.", request.member_id, request.group_id));
  return reject_member(ErrorCode::group_id_not_found,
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
Partitions filter_initialized(const ShareGroup& group, const Partitions& partitions, bool is_initialized) {
  Partitions subset;
  for (const auto& [topic_id, indexes] : partitions) {
    const ShareGroupTopic* existing = group.initialized.find(topic_id);
    for (const int32_t index : indexes)
      if ((existing != nullptr && std::ranges::binary_search(existing->partitions, index)) == is_initialized)
        subset[topic_id].push_back(index);
  }
  return subset;
}

InitializeShareState make_initialize_request(const ShareGroupChange& change, Partitions partitions) {
  std::set<Uuid> known_topics;
  for (const auto& [topic_id, indexes] : partitions)
    if (change.group().initialized.contains(topic_id)) known_topics.insert(topic_id);
  return {change.id(), std::move(partitions), std::move(known_topics)};
}

void update_share_epoch(EventContext& context, ShareGroupChange& change, bool force_bump) {
  TopicView& topics = context.shard.topics;
  const ShareGroup& group = change.group();
  if (!force_bump && group.checked_topics_version == topics.version()) return;
  std::set<std::string> names;
  for (const auto& [id, member] : group.members) names.insert(member->topics.begin(), member->topics.end());
  const int64_t hash = topics.hash_of(names);
  if (force_bump || hash != group.metadata_hash) {
    change.write_epoch(group.epoch + 1, hash);
    ++context.shard.rebalances;
  }
  change.set_transient_state(topics.version(), group.initializing_until_ms);
}

void update_share_target(EventContext& context, ShareGroupChange& change, const Partitions& partitions) {
  const ShareGroup& group = change.group();
  if (group.target_epoch >= group.epoch || !context.may_assign()) return;
  const int64_t age_ms = context.now_ms - group.target_computed_ms;
  const int32_t interval_ms =
      setting(context, change.id(), "assignment.interval.ms", context.shard.config.share.assignment_interval_ms);
  if (age_ms >= 0 && age_ms < interval_ms) return;
  std::vector<SubscribedMember> members;
  for (const auto& [id, member] : group.members) {
    const std::set<Uuid> ids = context.shard.topics.ids_of(member->topics);
    members.push_back(
        {id, std::nullopt, std::make_shared<const std::vector<Uuid>>(ids.begin(), ids.end()), group.target_of(id)});
  }
  const std::vector<PartitionsPtr> assigned =
      assign_share_partitions(members, filter_initialized(group, partitions, true));
  for (size_t i = 0; i < members.size(); ++i)
    if (assigned[i] != members[i].current) change.write_target(members[i].id, *assigned[i]);
  change.write_target_epoch(group.epoch, context.now_ms);
  log_info("share group {}: assigned partitions to {} members for epoch {}", change.id(), members.size(), group.epoch);
}

InFlightAppend* append_share_change(EventContext& context, ShareGroupChange change) {
  if (!change.is_empty()) {
    std::vector<CoordinatorRecord> records = change.take_records();
    return &append_group(context, change.id(), std::move(records), change.group());
  }
  Group* group = find_group(context.shard, change.id());
  if (auto* share = group == nullptr ? nullptr : std::get_if<ShareGroup>(&group->kind)) *share = change.group();
  return nullptr;
}

void reply_after_append(EventContext& context, const Call& call, InFlightAppend* in_flight,
                        ShareGroupHeartbeatResponse response) {
  if (in_flight == nullptr) return reply_after_commit(context, call, std::move(response));
  in_flight->replies.push_back({{call.token, std::move(response)}, call.version});
}

InFlightAppend* remove_share_member(EventContext& context, const std::string& group_id, const ShareGroup& group,
                                    const std::string& member_id) {
  context.shard.topics.update(context.shard.image());
  context.shard.deadlines.cancel_member(group_id, member_id);
  ShareGroupChange change(group_id, group);
  change.delete_member(member_id);
  update_share_epoch(context, change, true);
  return append_share_change(context, std::move(change));
}

result<void, GroupError> handle_heartbeat(EventContext& context, const Call& call,
                                          const ShareGroupHeartbeatRequest& request) {
  MOLDAU_CHECK(validate(request));
  context.shard.topics.update(context.shard.image());
  MOLDAU_TRY(const ShareGroup group, find_or_create_share_group(context, request));
  const ShareMemberPtr existing = group.find(request.member_id);
  if (existing == nullptr && request.member_epoch != 0)
    return reject_member(ErrorCode::unknown_member_id,
                         fmt::format("Member {} is not a member of group {}.", request.member_id, request.group_id));
  ShareGroupHeartbeatResponse response;
  response.member_id = request.member_id;
  if (request.member_epoch == leave_epoch) {
    log_info("share group {}: member {} left", request.group_id, request.member_id);
    response.member_epoch = leave_epoch;
    reply_after_append(context, call, remove_share_member(context, request.group_id, group, request.member_id),
                       std::move(response));
    return {};
  }
  // Also accept the previous epoch, because the response that carried the current epoch may have been lost.
  if (existing != nullptr && request.member_epoch != 0 && request.member_epoch != existing->epoch &&
      request.member_epoch != existing->previous_epoch)
    return reject_member(
        ErrorCode::fenced_member_epoch,
        fmt::format("The share group member has a {} member epoch ({}) than the one known by the group "
                    "coordinator ({}). The member must rejoin.",
                    request.member_epoch > existing->epoch ? "greater" : "smaller", request.member_epoch,
                    existing->epoch));
  if (existing == nullptr && std::cmp_greater_equal(group.members.size(), context.shard.config.share.max_size))
    return reject_member(ErrorCode::group_max_size_reached,
                         fmt::format("The share group has reached its maximum capacity of {} members.",
                                     context.shard.config.share.max_size));

  ShareMember member = existing == nullptr ? ShareMember{.id = request.member_id} : *existing;
  const std::vector<std::string> previous_topics = member.topics;
  if (request.rack_id) member.rack_id = request.rack_id;
  if (request.subscribed_topic_names) member.topics = make_subscription(*request.subscribed_topic_names)->topics;
  member.client_id = call.client_id;
  member.client_host = call.client_host;
  ShareGroupChange change(request.group_id, group);
  const bool is_metadata_unchanged = existing != nullptr && member.rack_id == existing->rack_id &&
                                     member.topics == existing->topics && member.client_id == existing->client_id &&
                                     member.client_host == existing->client_host;
  if (!is_metadata_unchanged) change.write_member(member);
  update_share_epoch(context, change, existing == nullptr || member.topics != previous_topics);

  const Partitions partitions = subscribed_partitions(change.group(), context.shard.topics);
  Partitions uninitialized = filter_initialized(change.group(), partitions, false);
  const bool awaits_initialization = !uninitialized.empty();
  if (awaits_initialization && context.memory_alarm < AlarmLevel::no_new_members &&
      context.now_ms >= change.group().initializing_until_ms) {
    change.set_transient_state(change.group().checked_topics_version, context.now_ms + initialize_timeout_ms);
    context.output.share_states_to_initialize.push_back(make_initialize_request(change, std::move(uninitialized)));
  }
  update_share_target(context, change, partitions);
  PartitionsPtr target = change.group().target_of(member.id);
  const int32_t target_epoch = change.group().target_epoch;
  if (target_epoch < change.group().epoch) {  // a stale target may include deleted or unsubscribed topics
    Partitions remaining = *target;
    const std::set<Uuid> subscribed = context.shard.topics.ids_of(member.topics);
    std::erase_if(remaining, [&](const auto& topic) { return !subscribed.contains(topic.first); });
    target = std::make_shared<const Partitions>(std::move(remaining));
  }
  const bool assignment_changed = *target != *member.assigned;
  if (assignment_changed || member.epoch != target_epoch) {
    member.previous_epoch = member.epoch;
    member.epoch = target_epoch;
    member.assigned = target;
    change.write_assignment(member);
  }
  if (existing == nullptr) log_info("share group {}: member {} joined", request.group_id, member.id);
  restart_session(context, request.group_id, member.id);

  response.member_epoch = member.epoch;
  response.heartbeat_interval_ms =
      setting(context, request.group_id, "heartbeat.interval.ms", context.shard.config.share.heartbeat_interval_ms);
  if (awaits_initialization || change.group().epoch > target_epoch)
    response.heartbeat_interval_ms = std::min(response.heartbeat_interval_ms, fast_heartbeat_interval_ms);
  const bool has_missed_response = existing != nullptr && request.member_epoch != existing->epoch;
  if (assignment_changed || request.subscribed_topic_names || has_missed_response) {
    response.assignment.emplace();
    for (const auto& [topic_id, assigned] : *member.assigned) {
      auto& topic = response.assignment->topic_partitions.emplace_back();
      topic.topic_id = topic_id;
      topic.partitions = assigned;
    }
  }
  reply_after_append(context, call, append_share_change(context, std::move(change)), std::move(response));
  return {};
}

}  // namespace

void share_heartbeat(EventContext& context, const Call& call, const ShareGroupHeartbeatRequest& request) {
  const auto status = handle_heartbeat(context, call, request);
  if (status) return;
  ShareGroupHeartbeatResponse response;
  response.error_code = status.error().error;
  response.error_message = status.error().message;
  reply(context, call.token, std::move(response));
}

void restart_share_sessions(EventContext& context, const std::string& group_id, const ShareGroup& group) {
  context.shard.topics.update(context.shard.image());
  for (const auto& [id, member] : group.members) restart_session(context, group_id, id);
}

void on_share_session_timeout(EventContext& context, const std::string& group_id, const std::string& member_id) {
  const Group* group = find_group(context.shard, group_id);
  const auto* share = group == nullptr ? nullptr : std::get_if<ShareGroup>(&group->kind);
  if (share == nullptr || share->find(member_id) == nullptr) return;
  log_info("share group {}: removed member {}: it sent no heartbeat within its session timeout", group_id, member_id);
  remove_share_member(context, group_id, *share, member_id);
}

void on_share_state_initialized(EventContext& context, const std::string& group_id, const Partitions& partitions) {
  const Group* group = find_group(context.shard, group_id);
  const auto* share = group == nullptr ? nullptr : std::get_if<ShareGroup>(&group->kind);
  if (share == nullptr) return;
  context.shard.topics.update(context.shard.image());
  ShareGroupChange change(group_id, *share);
  change.set_transient_state(share->checked_topics_version, 0);
  ShareGroupTopicMap topics = share->initialized;
  for (const auto& [topic_id, added] : partitions) {
    const metadata::Topic* topic = context.shard.topics.image().find_topic(topic_id);
    if (topic == nullptr) continue;
    const ShareGroupTopic* existing = topics.find(topic_id);
    // Record a new topic only when all its partitions are initialized. Otherwise the remaining partitions would be
    // mistaken for partitions added later, and would start at offset 0 instead of following share.auto.offset.reset.
    if (existing == nullptr && added.size() < topic->partitions.size()) continue;
    ShareGroupTopic next = existing == nullptr ? ShareGroupTopic{topic->name, {}} : *existing;
    std::vector<int32_t> merged;
    std::ranges::set_union(next.partitions, added, std::back_inserter(merged));
    next.partitions = std::move(merged);
    topics.insert_or_assign(topic_id, std::move(next));
  }
  if (!topics.shares_root_with(share->initialized)) {
    change.write_initialized(topics);
    if (share->target_epoch >= share->epoch) change.write_epoch(share->epoch + 1, share->metadata_hash);
    change.write_target_epoch(share->target_epoch, 0);  // bypass the assignment interval
  }
  append_share_change(context, std::move(change));
}

}  // namespace moldau::groups
