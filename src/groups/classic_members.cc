#include "groups/classic_members.h"

#include <algorithm>

#include "base/log.h"
#include "groups/classic/leave_group_versions.h"
#include "groups/classic/rebalance.h"
#include "groups/consumer/consumer_protocol.h"
#include "groups/consumer/consumer_rebalance.h"
#include "groups/group_migration.h"

namespace moldau::groups {
namespace {

using protocol::JoinGroupRequest;
using protocol::SyncGroupRequest;

bool supports_classic_protocols(const ConsumerGroup& group, const JoinGroupRequest& request) {
  if (request.protocol_type != "consumer" || request.protocols.empty()) return false;
  return std::ranges::any_of(request.protocols, [&](const auto& member_protocol) {
    return group.classic_members_support(member_protocol.name);
  });
}

result<ConsumerMemberPtr, ErrorCode> find_classic_member(const ConsumerGroup& group, const std::string& member_id,
                                                         const std::optional<std::string>& instance_id) {
  const ConsumerMemberPtr member = instance_id ? group.find_static(instance_id) : group.find(member_id);
  if (member == nullptr) return fail(ErrorCode::unknown_member_id);
  if (member->id != member_id) return fail(ErrorCode::fenced_instance_id);
  return member;
}

ConsumerMember apply_join_request(const ConsumerMember& before, const JoinGroupRequest& request, const Call& call,
                                  const protocol::ConsumerProtocolSubscription& subscription) {
  ConsumerMember member = before;
  member.instance_id = request.group_instance_id;
  if (subscription.rack_id) member.rack_id = subscription.rack_id;
  member.rebalance_timeout_ms = call.version == 0 ? request.session_timeout_ms : request.rebalance_timeout_ms;
  member.subscription = make_subscription(subscription.topics);
  member.client_id = call.client_id;
  member.client_host = call.client_host;
  auto& classic = *(member.classic = ConsumerMember::Classic());
  classic.session_timeout_ms = request.session_timeout_ms;
  std::set<std::string_view> seen;
  for (const auto& member_protocol : request.protocols) {
    if (!seen.insert(member_protocol.name).second) continue;  // ignore duplicate protocol names
    auto& supported = classic.supported_protocols.emplace_back();
    supported.name = member_protocol.name;
    supported.metadata = member_protocol.metadata;
  }
  return member;
}

result<ConsumerMember, ErrorCode> find_or_create_member(ConsumerGroupChange& change, const JoinGroupRequest& request,
                                                        const std::string& member_id) {
  const ConsumerGroup& group = change.group();
  const ConsumerMember new_member{.id = member_id};
  if (!request.group_instance_id) {
    const ConsumerMemberPtr existing = group.find(member_id);
    return existing == nullptr ? new_member : *existing;
  }
  if (!request.member_id.empty()) {
    MOLDAU_TRY(const ConsumerMemberPtr existing, find_classic_member(group, member_id, request.group_instance_id));
    return *existing;
  }
  const ConsumerMemberPtr replaced = group.find_static(request.group_instance_id);
  return replaced == nullptr ? new_member : replace_static_consumer(change, *replaced, member_id);
}

result<void, ErrorCode> join(EventContext& context, const Call& call, const JoinGroupRequest& request,
                             const ConsumerGroup& group) {
  const metadata::ConsumerGroupsConfig& config = context.shard.config.consumer;
  if (!config.may_upgrade && !config.may_downgrade) return fail(ErrorCode::inconsistent_group_protocol);
  const bool is_known =
      group.find(request.member_id) != nullptr || group.find_static(request.group_instance_id) != nullptr;
  if (!is_known && std::cmp_greater_equal(group.members().size(), config.max_size))
    return fail(ErrorCode::group_max_size_reached);
  if (!supports_classic_protocols(group, request)) return fail(ErrorCode::inconsistent_group_protocol);
  const std::string member_id = request.member_id.empty() ? new_consumer_member_id(context.shard) : request.member_id;
  if (call.version >= 4 && request.member_id.empty() && !request.group_instance_id) {
    send_join_response(context, {call.token, call.version}, join_error(member_id, ErrorCode::member_id_required));
    return {};
  }
  const auto subscription = parse_subscription(request.protocols.front().metadata);
  if (!subscription) return fail(ErrorCode::inconsistent_group_protocol);

  const std::string group_id = request.group_id;
  refresh_metadata(context, group_id);
  ConsumerGroupChange change(group_id, group);
  MOLDAU_TRY(const ConsumerMember before, find_or_create_member(change, request, member_id));
  const ConsumerMember after = apply_join_request(before, request, call, *subscription);
  const auto updated = update_member(
      context, change,
      {.before = before, .after = after, .owned = owned_partitions(*subscription, context.shard.topics.image())});
  if (!updated) return fail(updated.error().error);
  if (!is_known) log_info("group {}: member {} joined with the classic protocol", group_id, member_id);
  context.shard.deadlines.cancel({DeadlineKind::rejoin, group_id, member_id});
  restart_consumer_session(context, group_id, member_id, request.session_timeout_ms);
  context.shard.deadlines.set({DeadlineKind::resync, group_id, member_id}, context.now_ms + after.rebalance_timeout_ms);

  protocol::JoinGroupResponse response;
  response.member_id = member_id;
  response.generation_id = change.group().find(member_id)->epoch;
  response.protocol_type = "consumer";
  response.protocol_name = request.protocols.front().name;
  reply_when_committed(context, call, std::move(change), std::move(response));
  // A rejoining static member may have replaced the last member that used the consumer protocol, in which case the
  // group can be downgraded.
  const ConsumerGroup updated_group = *find_consumer(context.shard, group_id);
  if (may_downgrade(context.shard.config, updated_group))
    downgrade(context, ConsumerGroupChange(group_id, updated_group));
  return {};
}

bool is_mismatch(const std::optional<std::string>& requested, std::string_view actual) {
  return requested && *requested != actual;
}

result<void, ErrorCode> sync(EventContext& context, const Call& call, const SyncGroupRequest& request,
                             const ConsumerGroup& group) {
  MOLDAU_TRY(const ConsumerMemberPtr member, find_classic_member(group, request.member_id, request.group_instance_id));
  if (!member->classic) return fail(ErrorCode::unknown_member_id);
  if (request.generation_id != member->epoch) return fail(ErrorCode::illegal_generation);
  const auto& protocol = member->classic->supported_protocols.front();
  if (is_mismatch(request.protocol_type, "consumer") || is_mismatch(request.protocol_name, protocol.name))
    return fail(ErrorCode::inconsistent_group_protocol);
  Deadlines& deadlines = context.shard.deadlines;
  if (group.target_epoch > member->epoch && member->state != MemberState::unrevoked_partitions) {
    deadlines.set_if_absent({DeadlineKind::rejoin, request.group_id, member->id},
                            context.now_ms + member->rebalance_timeout_ms);
    return fail(ErrorCode::rebalance_in_progress);
  }
  deadlines.cancel({DeadlineKind::resync, request.group_id, member->id});
  restart_consumer_session(context, request.group_id, member->id, member->classic->session_timeout_ms);
  refresh_metadata(context, request.group_id);
  protocol::SyncGroupResponse response;
  response.protocol_type = request.protocol_type;
  response.protocol_name = request.protocol_name;
  response.assignment =
      encode_assignment(without_epochs(member->assigned), protocol.metadata, context.shard.topics.image());
  reply_after_commit(context, call, std::move(response));
  return {};
}

// Whether another member still owns a partition in this member's target assignment.
bool waits_on_unreleased_partitions(const ConsumerGroup& group, const ConsumerMember& member) {
  return std::ranges::any_of(*group.target_of(member.id), [&](const auto& topic) {
    const auto assigned = member.assigned.find(topic.first);
    return std::ranges::any_of(topic.second, [&](int32_t partition) {
      const bool is_assigned = assigned != member.assigned.end() && assigned->second.contains(partition);
      return !is_assigned && !group.is_unowned({topic.first, partition});
    });
  });
}

bool must_rejoin(const ConsumerGroup& group, const ConsumerMember& member) {
  return member.epoch < group.target_epoch || member.state == MemberState::unrevoked_partitions ||
         (member.state == MemberState::unreleased_partitions && !waits_on_unreleased_partitions(group, member));
}

}  // namespace

void join_consumer_group(EventContext& context, const Call& call, const JoinGroupRequest& request,
                         const ConsumerGroup& group) {
  if (const auto join_result = join(context, call, request, group); !join_result)
    send_join_response(context, {call.token, call.version}, join_error(request.member_id, join_result.error()));
}

void sync_in_consumer_group(EventContext& context, const Call& call, const SyncGroupRequest& request,
                            const ConsumerGroup& group) {
  if (const auto sync_result = sync(context, call, request, group); !sync_result)
    send_sync_response(context, {call.token, call.version}, {.error_code = sync_result.error()});
}

ErrorCode heartbeat_in_consumer_group(EventContext& context, const protocol::HeartbeatRequest& request,
                                      const ConsumerGroup& group) {
  const auto found = find_classic_member(group, request.member_id, request.group_instance_id);
  if (!found) return found.error();
  const ConsumerMember& member = **found;
  if (!member.classic) return ErrorCode::unknown_member_id;
  if (request.generation_id != member.epoch) return ErrorCode::illegal_generation;
  restart_consumer_session(context, request.group_id, member.id, member.classic->session_timeout_ms);
  if (!must_rejoin(group, member)) return ErrorCode::none;
  context.shard.deadlines.set_if_absent({DeadlineKind::rejoin, request.group_id, member.id},
                                        context.now_ms + member.rebalance_timeout_ms);
  return ErrorCode::rebalance_in_progress;
}

void leave_consumer_group(EventContext& context, const Call& call, const protocol::LeaveGroupRequest& request,
                          const ConsumerGroup& group) {
  protocol::LeaveGroupResponse response;
  std::vector<std::string> leaving;
  for (const auto& identity : leaving_members(request, call.version)) {
    auto& member_response = response.members.emplace_back();
    member_response.member_id = identity.member_id;
    member_response.group_instance_id = identity.group_instance_id;
    const ConsumerMemberPtr member =
        identity.group_instance_id ? group.find_static(identity.group_instance_id) : group.find(identity.member_id);
    if (member == nullptr) {
      member_response.error_code = ErrorCode::unknown_member_id;
    } else if (identity.group_instance_id && !identity.member_id.empty() && member->id != identity.member_id) {
      member_response.error_code = ErrorCode::fenced_instance_id;
    } else if (std::ranges::count(leaving, member->id) == 0) {
      log_info("group {}: member {} left; reason: {}", request.group_id, member->id,
               identity.reason.value_or("not provided"));
      leaving.push_back(member->id);
    }
  }
  remove_members(context, request.group_id, leaving);
  reply_after_commit(context, call, to_response_version(std::move(response), call.version));
}

}  // namespace moldau::groups
