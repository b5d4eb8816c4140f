// ConsumerGroupHeartbeat, versions 0 and 1 (KIP-848). Members use it to join, report their owned partitions, receive
// their assignment, and leave.

#include <fmt/ranges.h>

#include <algorithm>

#include "base/log.h"
#include "groups/consumer/consumer_rebalance.h"
#include "groups/group_migration.h"
#include "groups/group_records.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

using protocol::ConsumerGroupHeartbeatRequest;
using protocol::ConsumerGroupHeartbeatResponse;

// The heartbeat interval for a member that is waiting for partitions. Frequent heartbeats shorten the time that those
// partitions go unconsumed.
constexpr int32_t waiting_heartbeat_interval_ms = 1'000;

bool waits_for_partitions(const ConsumerGroup& group, const ConsumerMember& member) {
  return member.state == MemberState::unreleased_partitions || group.epoch > group.target_epoch;
}

bool is_empty(const std::optional<std::string>& text) { return text && text->empty(); }

result<void, GroupError> validate_join(const ConsumerGroupHeartbeatRequest& request) {
  if (request.rebalance_timeout_ms == -1) return invalid("RebalanceTimeoutMs must be provided in first request.");
  if (!request.topic_partitions || !request.topic_partitions->empty())
    return invalid("TopicPartitions must be empty when (re-)joining.");
  if (!request.subscribed_topic_names && !request.subscribed_topic_regex)
    return invalid("Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.");
  return {};
}

result<void, GroupError> validate(const ConsumerGroupHeartbeatRequest& request, int16_t version,
                                  const std::vector<std::string>& assignors) {
  // Since version 1, clients generate their own member ids (KIP-1082).
  const bool must_have_id = version >= 1 || request.member_epoch > 0 || request.member_epoch == leave_epoch;
  if (must_have_id && request.member_id.empty()) return invalid("MemberId can't be empty.");
  if (request.group_id.find_first_not_of(" \t\r\n") == std::string::npos) return invalid("GroupId can't be empty.");
  if (is_empty(request.instance_id)) return invalid("InstanceId can't be empty.");
  if (is_empty(request.rack_id)) return invalid("RackId can't be empty.");
  if (request.member_epoch == 0) MOLDAU_CHECK(validate_join(request));
  if (request.member_epoch == static_leave_epoch && !request.instance_id) return invalid("InstanceId can't be null.");
  if (request.member_epoch < static_leave_epoch) return invalid("MemberEpoch is invalid.");
  if (request.server_assignor && std::ranges::count(assignors, *request.server_assignor) == 0)
    return reject(ErrorCode::unsupported_assignor,
                  fmt::format("ServerAssignor {} is not supported. Supported assignors: {}.", *request.server_assignor,
                              fmt::join(assignors, ", ")));
  return {};
}

std::optional<Partitions> reported_partitions(const ConsumerGroupHeartbeatRequest& request) {
  if (!request.topic_partitions) return std::nullopt;
  Partitions owned;
  for (const auto& topic : *request.topic_partitions)
    if (!topic.partitions.empty()) owned[topic.topic_id] = topic.partitions;
  return owned;
}

std::unexpected<GroupError> unknown_member(const std::string& group_id, const std::string& member_id) {
  return reject(ErrorCode::unknown_member_id,
                fmt::format("Member {} is not a member of group {}.", member_id, group_id));
}

// Starts a change to the request's group. A joining member may create the group or convert it from a classic group.
result<ConsumerGroupChange, GroupError> begin_group_change(EventContext& context,
                                                           const ConsumerGroupHeartbeatRequest& request) {
  const std::string& id = request.group_id;
  const bool is_joining = request.member_epoch == 0;
  Group* group = find_group(context.shard, id);
  if (!is_joining && may_have_moved_here(context.shard, group)) return unknown_member(id, request.member_id);
  if (group == nullptr) {
    if (is_joining) return ConsumerGroupChange(id, {});
    return reject(ErrorCode::group_id_not_found, fmt::format("Consumer group {} not found.", id));
  }
  if (const ConsumerGroup* consumer = as_consumer(group)) return ConsumerGroupChange(id, *consumer);
  ClassicGroup* classic = as_classic(group);
  if (classic != nullptr && is_joining) {
    if (classic->state != ClassicState::empty) return upgrade(context, id, *classic);
    ConsumerGroupChange change(id, {});
    change.prepend_records({group_tombstone(id)});
    return change;
  }
  return reject(ErrorCode::group_id_not_found, fmt::format("Group {} is not a consumer group.", id));
}

bool is_subset(const std::optional<Partitions>& owned, const PartitionEpochs& assignment) {
  if (!owned) return false;
  return std::ranges::all_of(*owned, [&](const auto& topic) {
    const auto assigned = assignment.find(topic.first);
    return assigned != assignment.end() &&
           std::ranges::all_of(topic.second, [&](int32_t partition) { return assigned->second.contains(partition); });
  });
}

result<void, GroupError> check_epoch(const ConsumerMember& member, const ConsumerGroupHeartbeatRequest& request) {
  const int32_t epoch = request.member_epoch;
  // The response with the current epoch may have been lost. Accepting the previous epoch is safe as long as the member
  // owns nothing outside its current assignment. Any other mismatch, except for a rejoin with epoch 0, is fenced: the
  // member might be consuming partitions that have moved.
  const bool is_retry = epoch == member.previous_epoch && is_subset(reported_partitions(request), member.assigned);
  if (epoch == 0 || epoch == member.epoch || (epoch < member.epoch && is_retry)) return {};
  return reject(ErrorCode::fenced_member_epoch,
                fmt::format("The consumer group member has a {} member epoch ({}) than the one known by the group "
                            "coordinator ({}). The member must abandon all its partitions and rejoin.",
                            epoch > member.epoch ? "greater" : "smaller", epoch, member.epoch));
}

result<ConsumerMemberPtr, GroupError> find_static(const ConsumerGroup& group, const std::string& instance_id,
                                                  const std::string& member_id) {
  const ConsumerMemberPtr member = group.find_static(instance_id);
  if (member == nullptr)
    return reject(ErrorCode::unknown_member_id, fmt::format("Instance id {} is unknown.", instance_id));
  if (member->id != member_id)
    return reject(ErrorCode::fenced_instance_id, fmt::format("Static member {} with instance id {} was fenced by "
                                                             "member {}.",
                                                             member_id, instance_id, member->id));
  return member;
}

result<ConsumerMember, GroupError> find_or_create_static(ConsumerGroupChange& change,
                                                         const ConsumerGroupHeartbeatRequest& request,
                                                         const std::string& member_id) {
  const std::string& instance_id = *request.instance_id;
  if (request.member_epoch != 0) {
    MOLDAU_TRY(const ConsumerMemberPtr member, find_static(change.group(), instance_id, member_id));
    MOLDAU_CHECK(check_epoch(*member, request));
    return *member;
  }
  const ConsumerMemberPtr existing = change.group().find_static(request.instance_id);
  if (existing == nullptr) return ConsumerMember{.id = member_id};
  if (!existing->classic && existing->epoch != static_leave_epoch)
    return reject(ErrorCode::unreleased_instance_id,
                  fmt::format("Static member {} with instance id {} cannot join the group because the instance id is "
                              "owned by member {}.",
                              member_id, instance_id, existing->id));
  return replace_static_consumer(change, *existing, member_id);
}

result<ConsumerMember, GroupError> find_or_create_member(ConsumerGroupChange& change,
                                                         const ConsumerGroupHeartbeatRequest& request,
                                                         const std::string& member_id) {
  if (request.instance_id) return find_or_create_static(change, request, member_id);
  if (const ConsumerMemberPtr existing = change.group().find(member_id)) {
    MOLDAU_CHECK(check_epoch(*existing, request));
    return *existing;
  }
  if (request.member_epoch != 0) return unknown_member(request.group_id, member_id);
  return ConsumerMember{.id = member_id};
}

// Returns the member with the request's fields applied. Null fields mean no change.
ConsumerMember apply_heartbeat_request(const ConsumerMember& before, const ConsumerGroupHeartbeatRequest& request,
                                       const Call& call) {
  ConsumerMember member = before;
  if (request.instance_id) member.instance_id = request.instance_id;
  if (request.rack_id) member.rack_id = request.rack_id;
  if (request.rebalance_timeout_ms != -1) member.rebalance_timeout_ms = request.rebalance_timeout_ms;
  if (request.server_assignor) member.assignor = request.server_assignor;
  if (request.subscribed_topic_names || request.subscribed_topic_regex) {
    member.subscription = make_subscription(request.subscribed_topic_names.value_or(before.subscription->topics),
                                            request.subscribed_topic_regex.value_or(before.subscription->regex));
  }
  member.client_id = call.client_id;
  member.client_host = call.client_host;
  member.classic.reset();
  return member;
}

void add_assignment(ConsumerGroupHeartbeatResponse& response, const PartitionEpochs& assigned) {
  response.assignment.emplace();
  for (auto& [topic_id, partitions] : without_epochs(assigned)) {
    auto& topic = response.assignment->topic_partitions.emplace_back();
    topic.topic_id = topic_id;
    topic.partitions = partitions;
  }
}

result<ConsumerMemberPtr, GroupError> find_leaving_member(const ConsumerGroup& group,
                                                          const ConsumerGroupHeartbeatRequest& request) {
  if (request.instance_id) return find_static(group, *request.instance_id, request.member_id);
  const ConsumerMemberPtr member = group.find(request.member_id);
  if (member == nullptr) return unknown_member(request.group_id, request.member_id);
  return member;
}

result<void, GroupError> leave(EventContext& context, const Call& call, const ConsumerGroupHeartbeatRequest& request) {
  const ConsumerGroup* group = find_consumer(context.shard, request.group_id);
  if (group == nullptr)
    return reject(ErrorCode::group_id_not_found, fmt::format("Group {} is not a consumer group.", request.group_id));
  MOLDAU_TRY(const ConsumerMemberPtr member, find_leaving_member(*group, request));
  ConsumerGroupHeartbeatResponse response;
  response.member_id = request.member_id;
  response.member_epoch = request.member_epoch;
  if (request.member_epoch == static_leave_epoch) {
    log_info("group {}: static member {} left temporarily", request.group_id, member->id);
    ConsumerMember leaving_member = *member;
    leaving_member.epoch = static_leave_epoch;
    leaving_member.revoking.clear();
    for (auto& [topic_id, epochs] : leaving_member.assigned)
      for (auto& [partition, epoch] : epochs) epoch = 0;  // lets the replacement member commit offsets (KIP-1251)
    ConsumerGroupChange change(request.group_id, *group);
    change.write_assignment(leaving_member);
    reply_when_committed(context, call, std::move(change), std::move(response));
    return {};
  }
  log_info("group {}: member {} left", request.group_id, member->id);
  InFlightAppend* in_flight = remove_members(context, request.group_id, {member->id});
  in_flight->replies.push_back({{call.token, std::move(response)}, call.version});
  return {};
}

result<void, GroupError> handle_heartbeat(EventContext& context, const Call& call, const ConsumerHeartbeat& heartbeat) {
  const ConsumerGroupHeartbeatRequest& request = heartbeat.request;
  const metadata::ConsumerGroupsConfig& config = context.shard.config.consumer;
  MOLDAU_CHECK(validate(request, call.version, config.assignors));
  if (request.member_epoch < 0) return leave(context, call, request);
  const ConsumerSettings settings = refresh_metadata(context, request.group_id);
  MOLDAU_TRY(ConsumerGroupChange change, begin_group_change(context, request));
  const std::string member_id = request.member_id.empty() ? new_consumer_member_id(context.shard) : request.member_id;
  const bool is_known =
      change.group().find(member_id) != nullptr || change.group().find_static(request.instance_id) != nullptr;
  if (!is_known && std::cmp_greater_equal(change.group().members().size(), config.max_size))
    return reject(ErrorCode::group_max_size_reached,
                  fmt::format("The consumer group has reached its maximum capacity of {} members.", config.max_size));

  MOLDAU_TRY(const ConsumerMember before, find_or_create_member(change, request, member_id));
  const ConsumerMember after = apply_heartbeat_request(before, request, call);
  const MatchedTopics* matched = nullptr;
  if (const std::string& regex = after.subscription->regex; needs_regex_resolution(context, change.group(), regex)) {
    if (!heartbeat.matched || heartbeat.matched->regex != regex) {
      reply(context, call.token, UnresolvedRegex{regex});
      return {};
    }
    matched = &*heartbeat.matched;
  }
  MOLDAU_CHECK(update_member(
      context, change, {.before = before, .after = after, .matched = matched, .owned = reported_partitions(request)}));
  if (!is_known) log_info("group {}: member {} joined", request.group_id, member_id);
  prepare_members_for_upgrade(context, request.group_id);
  restart_consumer_session(context, request.group_id, member_id, settings.session_timeout_ms);

  const ConsumerMemberPtr member = change.group().find(member_id);
  ConsumerGroupHeartbeatResponse response;
  response.member_id = member_id;
  response.member_epoch = member->epoch;
  response.heartbeat_interval_ms = settings.heartbeat_interval_ms;
  if (waits_for_partitions(change.group(), *member))
    response.heartbeat_interval_ms = std::min(settings.heartbeat_interval_ms, waiting_heartbeat_interval_ms);
  const bool is_full_request = request.rebalance_timeout_ms != -1 && request.topic_partitions &&
                               (request.subscribed_topic_names || request.subscribed_topic_regex);
  if (request.member_epoch == 0 || is_full_request || before.assigned != member->assigned)
    add_assignment(response, member->assigned);
  reply_when_committed(context, call, std::move(change), std::move(response));
  return {};
}

}  // namespace

void consumer_heartbeat(EventContext& context, const Call& call, const ConsumerHeartbeat& heartbeat) {
  const auto status = handle_heartbeat(context, call, heartbeat);
  if (status) return;
  ConsumerGroupHeartbeatResponse response;
  response.error_code = status.error().error;
  response.error_message = status.error().message;
  reply(context, call.token, std::move(response));
}

}  // namespace moldau::groups
