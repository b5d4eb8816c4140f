// StreamsGroupHeartbeat, versions 0 and 1: a streams group member joins, heartbeats, receives its tasks, or leaves
// (KIP-1071).

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/log.h"
#include "groups/group_records.h"
#include "groups/operations.h"
#include "groups/streams/streams_endpoints.h"
#include "groups/streams/streams_rebalance.h"
#include "metadata/config/config_value.h"
#include "metadata/group_settings.h"

namespace moldau::groups {
namespace {

using protocol::StreamsGroupHeartbeatRequest;
using protocol::StreamsGroupHeartbeatResponse;

// A shorter heartbeat interval for members that are waiting for tasks.
constexpr int32_t task_waiting_interval_ms = 1'000;

bool is_blank(std::string_view text) { return text.find_first_not_of(" \t\r\n") == std::string_view::npos; }
template <class Tasks>
bool has_any(const std::optional<std::vector<Tasks>>& tasks) {
  return tasks && !tasks->empty();
}

result<void, GroupError> validate_join(const StreamsGroupHeartbeatRequest& request) {
  if (request.rebalance_timeout_ms == -1) return invalid("RebalanceTimeoutMs must be provided in first request.");
  if (has_any(request.active_tasks)) return invalid("ActiveTasks must be empty when (re-)joining.");
  if (has_any(request.standby_tasks)) return invalid("StandbyTasks must be empty when (re-)joining.");
  if (has_any(request.warmup_tasks)) return invalid("WarmupTasks must be empty when (re-)joining.");
  if (!request.topology) return invalid("Topology must be non-null when (re-)joining.");
  for (const auto& subtopology : request.topology->subtopologies)
    for (const auto& topic : subtopology.state_changelog_topics)
      if (topic.partitions != 0)
        return reject(ErrorCode::streams_invalid_topology,
                      fmt::format("Changelog topic {} must have an undefined partition count, but it is set to {}.",
                                  topic.name, topic.partitions));
  return {};
}

result<void, GroupError> validate(const StreamsGroupHeartbeatRequest& request) {
  if (request.topology)
    for (const auto& subtopology : request.topology->subtopologies)
      if (!subtopology.source_topic_regex.empty())
        return invalid("Regular expressions for source topics are not supported yet.");
  if (is_blank(request.member_id)) return invalid("MemberId can't be empty.");
  // Every endpoint is sent to every member, so long host names would inflate all responses. Enforce the DNS name length
  // limit (RFC 1035).
  if (request.user_endpoint && request.user_endpoint->host.size() > 255)
    return invalid("The host name in application.server exceeds 255 bytes.");
  if (is_blank(request.group_id)) return invalid("GroupId can't be empty.");
  if (request.instance_id && is_blank(*request.instance_id)) return invalid("InstanceId can't be empty.");
  if (request.rack_id && is_blank(*request.rack_id)) return invalid("RackId can't be empty.");
  if (request.member_epoch == 0) MOLDAU_CHECK(validate_join(request));
  if (request.member_epoch == static_leave_epoch && !request.instance_id) return invalid("InstanceId can't be null.");
  if (request.member_epoch < static_leave_epoch)
    return invalid(fmt::format("MemberEpoch is {}, but must be greater than or equal to -2.", request.member_epoch));
  const int non_null_task_lists = int{request.active_tasks.has_value()} + int{request.standby_tasks.has_value()} +
                                  int{request.warmup_tasks.has_value()};
  if (non_null_task_lists != 0 && non_null_task_lists != 3)
    return invalid("If one task-type is non-null, all must be non-null.");
  if (request.member_epoch != 0 && request.topology) return invalid("Topology can only be provided when (re-)joining.");
  return {};
}

std::optional<Tasks> reported_tasks(const StreamsGroupHeartbeatRequest& request) {
  if (!request.active_tasks) return std::nullopt;
  return Tasks{tasks_in(*request.active_tasks), tasks_in(*request.standby_tasks), tasks_in(*request.warmup_tasks)};
}

std::unexpected<GroupError> unknown_member(const StreamsGroupHeartbeatRequest& request) {
  return reject(ErrorCode::unknown_member_id,
                fmt::format("Member {} is not a member of group {}.", request.member_id, request.group_id));
}

// Starts a change to the request's group. A joining member may create the group or convert an empty classic group.
result<StreamsGroupChange, GroupError> begin_group_change(EventContext& context,
                                                          const StreamsGroupHeartbeatRequest& request) {
  const std::string& id = request.group_id;
  const Group* group = find_group(context.shard, id);
  const bool is_joining = request.member_epoch == 0;
  if (!is_joining && may_have_moved_here(context.shard, group)) return unknown_member(request);
  if (group == nullptr) {
    if (is_joining) return StreamsGroupChange(id, {});
    return reject(ErrorCode::group_id_not_found, fmt::format("Streams group {} not found.", id));
  }
  if (const auto* streams = std::get_if<StreamsGroup>(&group->kind)) return StreamsGroupChange(id, *streams);
  const auto* classic = std::get_if<ClassicGroup>(&group->kind);
  if (!is_joining || classic == nullptr || classic->state != ClassicState::empty)
    return reject(ErrorCode::group_id_not_found, fmt::format("Group {} is not a streams group.", id));
  StreamsGroupChange change(id, {});
  change.prepend_records({group_tombstone(id)});
  return change;
}

result<void, GroupError> check_epoch(const StreamsMember& member, const StreamsGroupHeartbeatRequest& request) {
  const int32_t epoch = request.member_epoch;
  if (epoch == 0 || epoch == member.epoch) return {};
  // The response that carried the current epoch may have been lost. Accepting the previous epoch is safe as long as the
  // member owns no tasks outside its current assignment.
  if (epoch < member.epoch && epoch == member.previous_epoch) {
    const std::optional<Tasks> owned = reported_tasks(request);
    const AssignedTasks& assigned = member.assigned;
    if (owned &&
        std::ranges::all_of(owned->active, [&](const TaskId& task_id) { return assigned.active.contains(task_id); }) &&
        std::ranges::includes(assigned.standby, owned->standby) &&
        std::ranges::includes(assigned.warmup, owned->warmup))
      return {};
  }
  return reject(ErrorCode::fenced_member_epoch,
                fmt::format("The streams group member has a {} member epoch ({}) than the one known by the group "
                            "coordinator ({}). The member must abandon all its partitions and rejoin.",
                            epoch > member.epoch ? "greater" : "smaller", epoch, member.epoch));
}

result<StreamsMemberPtr, GroupError> find_static(const StreamsGroup& group,
                                                 const StreamsGroupHeartbeatRequest& request) {
  const StreamsMemberPtr member = group.find_static(request.instance_id);
  if (member == nullptr)
    return reject(ErrorCode::unknown_member_id, fmt::format("Instance id {} is unknown.", *request.instance_id));
  if (member->id != request.member_id)
    return reject(ErrorCode::fenced_instance_id, fmt::format("Static member {} with instance id {} was fenced by "
                                                             "member {}.",
                                                             request.member_id, *request.instance_id, member->id));
  return member;
}

// Replaces a static member with a joining member that has the same instance id (KIP-345). The new member inherits the
// old member's tasks, which avoids a rebalance.
StreamsMember replace_static_streams_member(StreamsGroupChange& change, const StreamsMember& replaced,
                                            const std::string& member_id) {
  const TasksPtr target = change.group().target_of(replaced.id);
  StreamsMember joining = replaced;
  joining.id = member_id;
  joining.epoch = joining.previous_epoch = 0;
  change.delete_member(replaced.id);
  change.write_member(joining);
  change.write_target(joining.id, *target);
  change.write_assignment(joining);
  return joining;
}

// Returns the existing member, or a new member if the request is a join (member epoch 0).
result<StreamsMember, GroupError> find_or_create_member(StreamsGroupChange& change,
                                                        const StreamsGroupHeartbeatRequest& request) {
  const StreamsGroup& group = change.group();
  const bool is_joining = request.member_epoch == 0;
  StreamsMemberPtr existing;
  if (!request.instance_id) {
    existing = group.find(request.member_id);
    if (existing == nullptr && !is_joining) return unknown_member(request);
  } else if (!is_joining) {
    MOLDAU_TRY(existing, find_static(group, request));
  } else if (const StreamsMemberPtr before = group.find_static(request.instance_id)) {
    if (before->epoch == static_leave_epoch) return replace_static_streams_member(change, *before, request.member_id);
    return reject(ErrorCode::unreleased_instance_id,
                  fmt::format("Static member {} with instance id {} cannot join the group because the instance id is "
                              "owned by {} member.",
                              request.member_id, *request.instance_id, before->id));
  }
  if (existing == nullptr) return StreamsMember{.id = request.member_id};
  MOLDAU_CHECK(check_epoch(*existing, request));
  return *existing;
}

// Returns the member updated from the request. Null request fields mean unchanged.
StreamsMember updated_streams_member(const StreamsMember& before, const StreamsGroupHeartbeatRequest& request,
                                     const Call& call) {
  StreamsMember member = before;
  if (request.instance_id) member.instance_id = request.instance_id;
  if (request.rack_id) member.rack_id = request.rack_id;
  if (request.rebalance_timeout_ms != -1) member.rebalance_timeout_ms = request.rebalance_timeout_ms;
  if (request.topology) member.topology_epoch = request.topology->epoch;
  if (request.process_id) member.process_id = *request.process_id;
  if (request.member_epoch == 0) member.endpoint.reset();
  if (request.user_endpoint)
    member.endpoint = StreamsMember::Endpoint{
        .host = request.user_endpoint->host, .port = request.user_endpoint->port, .unknown_tagged_fields = {}};
  if (request.client_tags) {
    member.client_tags.clear();
    for (const auto& tag : *request.client_tags) member.client_tags[tag.key] = tag.value;
  }
  member.client_id = call.client_id;
  member.client_host = call.client_host;
  return member;
}

// A static member that merely rejoins from a new address does not need a new assignment.
bool affects_assignment(const StreamsMember& before, const StreamsMember& after) {
  return !after.instance_id || before.topology_epoch != after.topology_epoch || before.rack_id != after.rack_id ||
         before.client_tags != after.client_tags || before.process_id != after.process_id;
}

// The first member to join initializes the topology.
result<void, GroupError> update_topology(StreamsGroupChange& change, const StreamsGroupHeartbeatRequest& request) {
  const TopologyPtr existing = change.group().topology;
  if (!request.topology) {
    if (existing == nullptr) return invalid("The group has no topology. The member must rejoin.");
    return {};
  }
  const Topology topology = to_stored_topology(*request.topology);
  if (topology.epoch < 0) return invalid("Topology epoch must be non-negative.");
  if (existing == nullptr)
    change.write_topology(topology);
  else if (existing->epoch <= topology.epoch && !is_same_topology(*existing, topology))
    return invalid("Topology updates are not supported yet.");
  return {};
}

// Whether the member missed a response with a new assignment. Kafka does not resend the assignment in this case, which
// leaves the tasks unprocessed.
bool has_missed_assignment(const StreamsMember& member, int32_t request_epoch, const std::optional<Tasks>& owned) {
  if (request_epoch != member.epoch) return true;
  const AssignedTasks& assigned = member.assigned;
  return owned && !(std::ranges::all_of(assigned.active,
                                        [&](const auto& entry) { return owned->active.contains(entry.first); }) &&
                    std::ranges::includes(owned->standby, assigned.standby) &&
                    std::ranges::includes(owned->warmup, assigned.warmup));
}

result<void, GroupError> check_tasks(const ConfiguredTopology& topology, const std::optional<Tasks>& owned) {
  if (!owned || topology.configuration_error) return {};
  for (const TaskSet* tasks : {&owned->active, &owned->standby, &owned->warmup})
    for (const TaskId& task : *tasks) {
      const auto subtopology = topology.subtopologies.find(task.subtopology);
      if (subtopology == topology.subtopologies.end())
        return invalid(fmt::format("Subtopology {} does not exist in the topology.", task.subtopology));
      if (task.partition < 0 || task.partition >= subtopology->second.task_count)
        return invalid(fmt::format("Task {} for subtopology {} is invalid. Number of tasks for this subtopology: {}",
                                   task.partition, task.subtopology, subtopology->second.task_count));
    }
  return {};
}

result<std::map<TaskId, int64_t>, GroupError> offsets_in(
    const std::vector<StreamsGroupHeartbeatRequest::TaskOffset>& reported) {
  std::map<TaskId, int64_t> offsets;
  for (const auto& entry : reported)
    if (!offsets.emplace(TaskId{entry.subtopology_id, entry.partition}, entry.offset).second)
      return invalid(fmt::format("Task offsets contain a duplicate entry for subtopology {} and partition {}.",
                                 entry.subtopology_id, entry.partition));
  return offsets;
}

result<void, GroupError> record_task_offsets(StreamsGroupChange& change, const StreamsGroupHeartbeatRequest& request) {
  if (!request.task_offsets && !request.task_end_offsets) return {};
  auto& offsets_by_member = change.transient_state().task_offsets;
  const TaskOffsetsPtr* before = offsets_by_member.find(request.member_id);
  TaskOffsets offsets = before == nullptr ? TaskOffsets{} : **before;
  if (request.task_offsets) {
    MOLDAU_TRY(offsets.offsets, offsets_in(*request.task_offsets));
  }
  if (request.task_end_offsets) {
    MOLDAU_TRY(offsets.end_offsets, offsets_in(*request.task_end_offsets));
  }
  offsets_by_member.insert_or_assign(request.member_id, std::make_shared<const TaskOffsets>(std::move(offsets)));
  return {};
}

void add_status(StreamsGroupHeartbeatResponse& response, StreamsStatus status, std::string detail) {
  auto& entry = response.status->emplace_back();
  entry.status_code = static_cast<int8_t>(status);
  entry.status_detail = std::move(detail);
}

// Lists the rack.aware.assignment.tags that this member has not set.
std::string missing_tags(const AssignmentConfigs& configs, const StreamsMember& member) {
  const auto tags = configs.find("rack.aware.assignment.tags");
  if (tags == configs.end()) return "";
  std::vector<std::string> missing;
  for (std::string& tag : metadata::split_list(tags->second))
    if (!member.client_tags.contains(tag)) missing.push_back(std::move(tag));
  return missing.empty() ? "" : fmt::format("[{}]", fmt::join(missing, ", "));
}

void add_statuses(StreamsGroupHeartbeatResponse& response, const StreamsGroup& group, const StreamsMember& member,
                  const std::optional<std::string>& delay_reason, int16_t version) {
  if (member.topology_epoch < group.topology->epoch)
    add_status(response, StreamsStatus::stale_topology,
               fmt::format("The member's topology epoch {} is behind the group's topology epoch {}.",
                           member.topology_epoch, group.topology->epoch));
  if (delay_reason) add_status(response, StreamsStatus::assignment_delayed, *delay_reason);
  if (group.configured_topology->configuration_error)
    add_status(response, group.configured_topology->configuration_error->status,
               group.configured_topology->configuration_error->detail);
  if (!group.shutdown_requested_by.empty())
    add_status(response, StreamsStatus::shutdown_application,
               fmt::format("Streams group member {} encountered a fatal error and requested a shutdown for the entire "
                           "application.",
                           group.shutdown_requested_by));
  const std::string tags = version >= 1 ? missing_tags(group.assignment_configs, member) : "";
  if (!tags.empty())
    add_status(response, StreamsStatus::missing_client_tags,
               fmt::format("Missing required client tags for rack-aware standby assignment: {}. Configure them via "
                           "'client.tag.<tagKey>' in your Streams config.",
                           tags));
}

int64_t acceptable_recovery_lag(const EventContext& context, const std::string& group_id) {
  const metadata::Config& config = context.shard.topics.image().config_of(metadata::ResourceType::group, group_id);
  return config.find<"streams.acceptable.recovery.lag">().value_or(
      context.shard.config.streams.acceptable_recovery_lag);
}

void reply_when_committed(EventContext& context, const Call& call, InFlightAppend* in_flight,
                          StreamsHeartbeatResult heartbeat_result) {
  if (in_flight == nullptr) return reply_after_commit(context, call, std::move(heartbeat_result));
  in_flight->replies.push_back({{call.token, std::move(heartbeat_result)}, call.version});
}

result<void, GroupError> leave(EventContext& context, const Call& call, const StreamsGroupHeartbeatRequest& request) {
  StreamsGroup* group = find_streams(context.shard, request.group_id);
  if (group == nullptr)
    return reject(ErrorCode::group_id_not_found,
                  find_group(context.shard, request.group_id) == nullptr
                      ? fmt::format("Group {} not found.", request.group_id)
                      : fmt::format("Group {} is not a streams group.", request.group_id));
  if (request.shutdown_application && group->shutdown_requested_by.empty())
    group->shutdown_requested_by = request.member_id;
  StreamsMemberPtr member = group->find(request.member_id);
  if (request.instance_id) {
    MOLDAU_TRY(member, find_static(*group, request));
  }
  if (member == nullptr) return unknown_member(request);
  StreamsHeartbeatResult heartbeat_result;
  heartbeat_result.response.member_id = request.member_id;
  heartbeat_result.response.member_epoch = request.member_epoch;
  InFlightAppend* in_flight = nullptr;
  if (request.member_epoch == static_leave_epoch) {
    log_info("streams group {}: static member {} left temporarily", request.group_id, member->id);
    StreamsMember leaving_member = *member;
    leaving_member.epoch = static_leave_epoch;
    leaving_member.revoking = {};
    // Reset the assignment epochs so that the replacement member, which starts at epoch 0, can commit offsets for these
    // tasks.
    for (auto& [task, epoch] : leaving_member.assigned.active) epoch = 0;
    StreamsGroupChange change(request.group_id, *group);
    change.write_assignment(leaving_member);
    in_flight = append_streams_change(context, std::move(change));
  } else {
    log_info("streams group {}: member {} left", request.group_id, member->id);
    in_flight = remove_streams_member(context, request.group_id, *group, member->id);
  }
  reply_when_committed(context, call, in_flight, std::move(heartbeat_result));
  return {};
}

result<void, GroupError> handle_heartbeat(EventContext& context, const Call& call,
                                          const StreamsGroupHeartbeatRequest& request) {
  MOLDAU_CHECK(validate(request));
  context.shard.topics.update(context.shard.image());
  if (request.member_epoch < 0) return leave(context, call, request);
  MOLDAU_TRY(StreamsGroupChange change, begin_group_change(context, request));
  const metadata::StreamsGroupsConfig& config = context.shard.config.streams;
  const StreamsGroup& group = change.group();
  const bool is_joining = request.member_epoch == 0;
  const bool is_known = group.find(request.member_id) != nullptr || group.find_static(request.instance_id) != nullptr;
  if (is_joining && !is_known && std::cmp_greater_equal(group.members.size(), config.max_size))
    return reject(ErrorCode::group_max_size_reached,
                  fmt::format("The streams group has reached its maximum capacity of {} members.", config.max_size));
  if (group.members.empty()) change.transient_state().first_join_ms = context.now_ms;

  MOLDAU_TRY(const StreamsMember before, find_or_create_member(change, request));
  const StreamsMember after = updated_streams_member(before, request, call);
  const bool is_changed = after != before || group.find(after.id) == nullptr;
  if (is_changed) change.write_member(after);
  MOLDAU_CHECK(update_topology(change, request));
  MOLDAU_TRY(const int64_t metadata_hash, update_configured_topology(context, change));
  const std::optional<Tasks> owned = reported_tasks(request);
  MOLDAU_CHECK(check_tasks(*group.configured_topology, owned));
  if (context.may_assign()) {
    MOLDAU_CHECK(record_task_offsets(change, request));
  }
  update_streams_epoch(context, change, is_changed && affects_assignment(before, after), metadata_hash);
  const std::optional<std::string> delay_reason = update_streams_target(context, change);
  MOLDAU_CHECK(reconcile_streams_member(context, change, after.id, owned));
  restart_streams_session(context, request.group_id, after.id);
  if (!is_known) log_info("streams group {}: member {} joined", request.group_id, after.id);
  if (request.shutdown_application && group.shutdown_requested_by.empty())
    change.transient_state().shutdown_requested_by = after.id;

  const StreamsMemberPtr member = group.find(after.id);
  const bool assignment_changed = before.assigned != member->assigned;
  StreamsHeartbeatResult heartbeat_result;
  StreamsGroupHeartbeatResponse& response = heartbeat_result.response;
  response.member_id = member->id;
  response.member_epoch = member->epoch;
  response.heartbeat_interval_ms =
      streams_setting(context, request.group_id, "heartbeat.interval.ms", config.heartbeat_interval_ms);
  if (delay_reason || !group.configured_topology->missing_topics.empty() ||
      member->state == StreamsMemberState::unreleased_tasks)
    response.heartbeat_interval_ms = std::min(response.heartbeat_interval_ms, task_waiting_interval_ms);
  response.task_offset_interval_ms =
      streams_setting(context, request.group_id, "task.offset.interval.ms", config.task_offset_interval_ms);
  response.acceptable_recovery_lag = acceptable_recovery_lag(context, request.group_id);
  if (is_joining || assignment_changed || has_missed_assignment(before, request.member_epoch, owned)) {
    put_tasks(response.active_tasks.emplace(), member->assigned.active);
    put_tasks(response.standby_tasks.emplace(), member->assigned.standby);
    put_tasks(response.warmup_tasks.emplace(), member->assigned.warmup);
  }
  if (before.endpoint != member->endpoint || (assignment_changed && member->endpoint))
    ++change.transient_state().endpoint_epoch;
  response.endpoint_information_epoch = group.endpoint_epoch;
  if (group.endpoint_epoch != request.endpoint_information_epoch)
    response.partitions_by_user_endpoint = partitions_by_endpoint(group, context.shard.topics.image());
  add_statuses(response, group, *member, delay_reason, call.version);
  heartbeat_result.missing_topics = group.configured_topology->missing_topics;
  reply_when_committed(context, call, append_streams_change(context, std::move(change)), std::move(heartbeat_result));
  return {};
}

}  // namespace

void streams_heartbeat(EventContext& context, const Call& call, const StreamsGroupHeartbeatRequest& request) {
  const auto status = handle_heartbeat(context, call, request);
  if (status) return;
  StreamsHeartbeatResult heartbeat_result;
  heartbeat_result.response.error_code = status.error().error;
  heartbeat_result.response.error_message = status.error().message;
  reply(context, call.token, std::move(heartbeat_result));
}

}  // namespace moldau::groups
