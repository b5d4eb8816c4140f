#include "groups/streams/streams_rebalance.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log.h"
#include "groups/operations.h"
#include "groups/streams/streams_assignor.h"
#include "groups/streams/streams_reconciliation.h"
#include "metadata/group_settings.h"

namespace moldau::groups {
namespace {

constexpr std::string_view standby_config = "num.standby.replicas";
constexpr std::string_view rack_tags_config = "rack.aware.assignment.tags";

// Whether `time_ms` is less than `interval_ms` ago. False for a future time, since the clock may have been set back.
bool is_recent(const EventContext& context, int64_t time_ms, int32_t interval_ms) {
  const int64_t age_ms = context.now_ms - time_ms;
  return age_ms >= 0 && age_ms < interval_ms;
}

}  // namespace

int32_t streams_setting(const EventContext& context, const std::string& group_id, const std::string& name,
                        const metadata::BoundedSetting& broker_default) {
  return metadata::group_setting(context.shard.topics.image(), group_id, "streams." + name, broker_default);
}

AssignmentConfigs assignment_configs(const EventContext& context, const std::string& group_id) {
  const metadata::StreamsGroupsConfig& config = context.shard.config.streams;
  AssignmentConfigs configs;
  configs.emplace(standby_config, std::to_string(streams_setting(context, group_id, std::string(standby_config),
                                                                 config.num_standby_replicas)));
  const auto tags = context.shard.topics.image()
                        .config_of(metadata::ResourceType::group, group_id)
                        .find<"streams.rack.aware.assignment.tags">()
                        .value_or(config.rack_aware_assignment_tags);
  if (!tags.empty()) configs.emplace(rack_tags_config, fmt::format("{}", fmt::join(tags, ",")));
  return configs;
}

result<int64_t, GroupError> update_configured_topology(EventContext& context, StreamsGroupChange& change) {
  TopicView& topics = context.shard.topics;
  const StreamsGroup& group = change.group();
  if (group.configured_topology != nullptr && group.checked_topics_version == topics.version())
    return group.metadata_hash;
  const int64_t hash = topics.hash_of(topics_of(*group.topology));
  if (group.configured_topology == nullptr || hash != group.metadata_hash) {
    auto configured = configure_topology(*group.topology, topics.image());
    if (!configured) return fail(GroupError{ErrorCode::streams_invalid_topology, std::move(configured).error()});
    if (configured->configuration_error)
      log_info("streams group {}: {}", change.id(), configured->configuration_error->detail);
    change.transient_state().configured_topology = std::make_shared<const ConfiguredTopology>(std::move(*configured));
  }
  change.transient_state().checked_topics_version = topics.version();
  return hash;
}

void update_streams_epoch(EventContext& context, StreamsGroupChange& change, bool force_bump, int64_t metadata_hash) {
  const StreamsGroup& group = change.group();
  const int32_t validated_epoch = group.configured_topology->configuration_error ? -1 : group.topology->epoch;
  AssignmentConfigs configs = assignment_configs(context, change.id());
  if (!force_bump && metadata_hash == group.metadata_hash && validated_epoch == group.validated_topology_epoch &&
      configs == group.assignment_configs)
    return;
  change.write_epoch(group.epoch + 1, metadata_hash, validated_epoch, std::move(configs));
  ++context.shard.rebalances;
}

std::optional<std::string> update_streams_target(EventContext& context, StreamsGroupChange& change) {
  const StreamsGroup& group = change.group();
  const metadata::StreamsGroupsConfig& config = context.shard.config.streams;
  const auto setting = [&](const std::string& name, const metadata::BoundedSetting& broker_default) {
    return streams_setting(context, change.id(), name, broker_default);
  };
  if (is_recent(context, group.first_join_ms, setting("initial.rebalance.delay.ms", config.initial_rebalance_delay_ms)))
    return "Assignment delayed due to the configured initial rebalance delay.";
  if (group.target_epoch >= group.epoch) return std::nullopt;
  if (!context.may_assign()) return "Assignment delayed due to a broker memory alarm.";
  if (is_recent(context, group.target_computed_ms, setting("assignment.interval.ms", config.assignment_interval_ms)))
    return "Assignment delayed due to the configured assignment interval.";
  std::map<std::string, Tasks> target;
  if (group.configured_topology->configuration_error) {
    for (const auto& [id, member] : group.members) target[id];
  } else {
    const int32_t standbys = setting(std::string(standby_config), config.num_standby_replicas);
    target = assign_tasks(group, group.configured_topology->subtopologies, standbys);
  }
  for (const auto& [member_id, tasks] : target)
    if (!group.target.contains(member_id) || *group.target_of(member_id) != tasks)
      change.write_target(member_id, tasks);
  change.write_target_epoch(group.epoch, context.now_ms);
  log_info("streams group {}: assigned tasks to {} members for epoch {}", change.id(), target.size(), group.epoch);
  return std::nullopt;
}

result<void, GroupError> reconcile_streams_member(EventContext& context, StreamsGroupChange& change,
                                                  const std::string& member_id, const std::optional<Tasks>& owned) {
  const StreamsGroup& group = change.group();
  const StreamsMemberPtr member = group.find(member_id);
  if (member->is_reconciled_to(group.target_epoch)) return {};
  if (!context.may_assign() && member->epoch > 0 && member->state != StreamsMemberState::unrevoked_tasks) return {};
  const TasksPtr target = group.target_of(member_id);
  const auto next =
      reconcile(*member, {.group = group, .target = *target, .target_epoch = group.target_epoch, .owned = owned});
  if (!next)
    return fail(GroupError{next.error(),
                           "The streams group member is in a unknown state. The member must abandon all its "
                           "tasks and rejoin."});
  if (*next == *member) return {};
  change.write_assignment(*next);
  if (next->state == StreamsMemberState::unrevoked_tasks)
    context.shard.deadlines.set(revocation_key(change.id(), member_id), context.now_ms + next->rebalance_timeout_ms);
  else
    context.shard.deadlines.cancel(revocation_key(change.id(), member_id));
  return {};
}

InFlightAppend* append_streams_change(EventContext& context, StreamsGroupChange change) {
  if (!change.is_empty()) {
    std::vector<CoordinatorRecord> records = change.take_records();
    return &append_group(context, change.id(), std::move(records), change.group());
  }
  if (StreamsGroup* group = find_streams(context.shard, change.id())) *group = change.group();
  return nullptr;
}

InFlightAppend* remove_streams_member(EventContext& context, const std::string& group_id, const StreamsGroup& group,
                                      const std::string& member_id) {
  context.shard.deadlines.cancel_member(group_id, member_id);
  StreamsGroupChange change(group_id, group);
  change.delete_member(member_id);
  change.write_epoch(group.epoch + 1);
  if (change.group().members.empty()) change.write_target_epoch(change.group().epoch, 0);
  ++context.shard.rebalances;
  return append_streams_change(context, std::move(change));
}

void restart_streams_session(EventContext& context, const std::string& group_id, const std::string& member_id) {
  const int32_t timeout_ms =
      streams_setting(context, group_id, "session.timeout.ms", context.shard.config.streams.session_timeout_ms);
  context.shard.deadlines.set({DeadlineKind::session, group_id, member_id}, context.now_ms + timeout_ms);
}

void restart_streams_sessions(EventContext& context, const std::string& group_id, const StreamsGroup& group) {
  context.shard.topics.update(context.shard.image());
  for (const auto& [id, member] : group.members) {
    restart_streams_session(context, group_id, id);
    if (member->state == StreamsMemberState::unrevoked_tasks)
      context.shard.deadlines.set(revocation_key(group_id, id), context.now_ms + member->rebalance_timeout_ms);
  }
}

void on_streams_timeout(EventContext& context, const DeadlineKey& key) {
  const StreamsGroup* group = find_streams(context.shard, key.group);
  if (group == nullptr || group->find(key.member) == nullptr) return;
  log_info("streams group {}: removed member {}: it {}", key.group, key.member,
           key.kind == DeadlineKind::session ? "sent no heartbeat within its session timeout"
                                             : "did not revoke its tasks within the rebalance timeout");
  remove_streams_member(context, key.group, *group, key.member);
}

}  // namespace moldau::groups
