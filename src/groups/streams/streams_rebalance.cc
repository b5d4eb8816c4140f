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
bool is_recent(const Turn& turn, int64_t time_ms, int32_t interval_ms) {
  const int64_t age_ms = turn.now_ms - time_ms;
  return age_ms >= 0 && age_ms < interval_ms;
}

std::string without_spaces(std::string text) {
  std::erase(text, ' ');
  return text;
}

}  // namespace

int32_t streams_setting(const Turn& turn, const std::string& group_id, const std::string& name,
                        const metadata::LimitedSetting& broker_default) {
  return metadata::group_setting(turn.shard.topics.image(), group_id, "streams." + name, broker_default);
}

AssignmentConfigs assignment_configs(const Turn& turn, const std::string& group_id) {
  const metadata::StreamsGroupsConfig& config = turn.shard.config.streams;
  AssignmentConfigs configs;
  configs.emplace(standby_config, std::to_string(streams_setting(turn, group_id, std::string(standby_config),
                                                                 config.num_standby_replicas)));
  std::string tags = without_spaces(
      metadata::group_setting(turn.shard.topics.image(), group_id, fmt::format("streams.{}", rack_tags_config),
                              fmt::format("{}", fmt::join(config.rack_aware_assignment_tags, ","))));
  if (!tags.empty()) configs.emplace(rack_tags_config, std::move(tags));
  return configs;
}

result<int64_t, GroupError> update_plan(Turn& turn, StreamsGroupChange& change) {
  TopicView& topics = turn.shard.topics;
  const StreamsGroup& group = change.group();
  if (group.plan != nullptr && group.checked_topics_version == topics.version()) return group.metadata_hash;
  const int64_t hash = topics.hash_of(topics_of(*group.topology));
  if (group.plan == nullptr || hash != group.metadata_hash) {
    auto plan = plan_topology(*group.topology, topics.image());
    if (!plan) return fail(GroupError{ErrorCode::streams_invalid_topology, std::move(plan).error()});
    if (plan->problem) log_info("streams group {}: {}", change.id(), plan->problem->detail);
    change.transient_state().plan = std::make_shared<const TopologyPlan>(std::move(*plan));
  }
  change.transient_state().checked_topics_version = topics.version();
  return hash;
}

void update_streams_epoch(Turn& turn, StreamsGroupChange& change, bool force_bump, int64_t metadata_hash) {
  const StreamsGroup& group = change.group();
  const int32_t validated = group.plan->problem ? -1 : group.topology->epoch;
  AssignmentConfigs configs = assignment_configs(turn, change.id());
  if (!force_bump && metadata_hash == group.metadata_hash && validated == group.validated_topology_epoch &&
      configs == group.assignment_configs)
    return;
  change.write_epoch(group.epoch + 1, metadata_hash, validated, std::move(configs));
  ++turn.shard.rebalances;
}

std::optional<std::string> update_streams_target(Turn& turn, StreamsGroupChange& change) {
  const StreamsGroup& group = change.group();
  const metadata::StreamsGroupsConfig& config = turn.shard.config.streams;
  const auto setting = [&](const std::string& name, const metadata::LimitedSetting& broker_default) {
    return streams_setting(turn, change.id(), name, broker_default);
  };
  if (is_recent(turn, group.first_join_ms, setting("initial.rebalance.delay.ms", config.initial_rebalance_delay_ms)))
    return "Assignment delayed due to the configured initial rebalance delay.";
  if (group.target_epoch >= group.epoch) return std::nullopt;
  if (!turn.may_assign()) return "Assignment delayed due to a broker memory alarm.";
  if (is_recent(turn, group.target_computed_ms, setting("assignment.interval.ms", config.assignment_interval_ms)))
    return "Assignment delayed due to the configured assignment interval.";
  std::map<std::string, Tasks> target;
  if (group.plan->problem) {
    for (const auto& [id, member] : group.members) target[id];
  } else {
    const int32_t standbys = setting(std::string(standby_config), config.num_standby_replicas);
    target = assign_tasks(group, group.plan->subtopologies, standbys);
  }
  for (const auto& [member_id, tasks] : target)
    if (!group.target.contains(member_id) || *group.target_of(member_id) != tasks)
      change.write_target(member_id, tasks);
  change.write_target_epoch(group.epoch, turn.now_ms);
  log_info("streams group {}: assigned tasks to {} members for epoch {}", change.id(), target.size(), group.epoch);
  return std::nullopt;
}

result<void, GroupError> reconcile_streams_member(Turn& turn, StreamsGroupChange& change, const std::string& member_id,
                                                  const std::optional<Tasks>& owned) {
  const StreamsGroup& group = change.group();
  const StreamsMemberPtr member = group.find(member_id);
  if (member->is_reconciled_to(group.target_epoch)) return {};
  if (!turn.may_assign() && member->epoch > 0 && member->state != StreamsMemberState::unrevoked_tasks) return {};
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
    turn.shard.deadlines.set(revocation_key(change.id(), member_id), turn.now_ms + next->rebalance_timeout_ms);
  else
    turn.shard.deadlines.cancel(revocation_key(change.id(), member_id));
  return {};
}

InFlightAppend* commit_streams(Turn& turn, StreamsGroupChange change) {
  if (!change.is_empty()) {
    std::vector<CoordinatorRecord> records = change.take_records();
    return &append_group(turn, change.id(), std::move(records), change.group());
  }
  if (StreamsGroup* group = find_streams(turn.shard, change.id())) *group = change.group();
  return nullptr;
}

InFlightAppend* remove_streams_member(Turn& turn, const std::string& group_id, const StreamsGroup& group,
                                      const std::string& member_id) {
  turn.shard.deadlines.cancel_member(group_id, member_id);
  StreamsGroupChange change(group_id, group);
  change.delete_member(member_id);
  change.write_epoch(group.epoch + 1);
  if (change.group().members.empty()) change.write_target_epoch(change.group().epoch, 0);
  ++turn.shard.rebalances;
  return commit_streams(turn, std::move(change));
}

void restart_streams_session(Turn& turn, const std::string& group_id, const std::string& member_id) {
  const int32_t timeout_ms =
      streams_setting(turn, group_id, "session.timeout.ms", turn.shard.config.streams.session_timeout_ms);
  turn.shard.deadlines.set({DeadlineKind::session, group_id, member_id}, turn.now_ms + timeout_ms);
}

void restart_streams_sessions(Turn& turn, const std::string& group_id, const StreamsGroup& group) {
  turn.shard.topics.update(turn.shard.image());
  for (const auto& [id, member] : group.members) {
    restart_streams_session(turn, group_id, id);
    if (member->state == StreamsMemberState::unrevoked_tasks)
      turn.shard.deadlines.set(revocation_key(group_id, id), turn.now_ms + member->rebalance_timeout_ms);
  }
}

void on_streams_timeout(Turn& turn, const DeadlineKey& key) {
  const StreamsGroup* group = find_streams(turn.shard, key.group);
  if (group == nullptr || group->find(key.member) == nullptr) return;
  log_info("streams group {}: removed member {}: it {}", key.group, key.member,
           key.kind == DeadlineKind::session ? "sent no heartbeat within its session timeout"
                                             : "did not revoke its tasks within the rebalance timeout");
  remove_streams_member(turn, key.group, *group, key.member);
}

}  // namespace moldau::groups
