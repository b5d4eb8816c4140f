#include "groups/consumer/consumer_rebalance.h"

#include <algorithm>

#include "base/log.h"
#include "groups/classic/rebalance.h"
#include "groups/consumer/consumer_topics.h"
#include "groups/consumer/reconciliation.h"
#include "groups/group_migration.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

// After topics are created or deleted, the next heartbeat re-resolves a regular expression, but at most this often.
constexpr int64_t min_regex_refresh_interval_ms = 5'000;

// Deletes the resolved regular expressions that no longer have subscribers.
void drop_unused_regexes(ConsumerGroupChange& change) {
  const auto resolved = change.group().resolved_regexes;
  for (const auto& [regex, topics] : resolved)
    if (change.group().regex_subscriber_count(regex) == 0) change.delete_regex(regex);
}

// Stores the topics that match a regular expression. Returns whether they differ from the previously stored topics.
bool store_resolved_regex(const EventContext& context, ConsumerGroupChange& change, const MatchedTopics& matched) {
  const ResolvedRegexPtr* before = change.group().resolved_regexes.find(matched.regex);
  const bool has_changed = before == nullptr || (*before)->topics != matched.topics;
  change.write_regex(matched.regex, {matched.topics, matched.metadata_offset, context.now_ms});
  return has_changed;
}

// Bumps the group epoch if members or subscriptions have changed (`force_bump`), or if the metadata of the subscribed
// topics has changed.
void update_epoch(EventContext& context, ConsumerGroupChange& change, bool force_bump) {
  const ConsumerGroup& group = change.group();
  TopicView& topics = context.shard.topics;
  if (!force_bump && group.checked_topics_version == topics.version()) return;
  const int64_t hash = topics.hash_of(group.subscribed_topics());
  if (force_bump || hash != group.metadata_hash) {
    change.write_epoch(group.epoch + 1, hash);
    ++context.shard.rebalances;
  }
  if (group.has_partition_metadata) change.delete_partition_metadata();
  change.set_checked_topics_version(topics.version());
}

void update_target(EventContext& context, ConsumerGroupChange& change, int32_t interval_ms) {
  const ConsumerGroup& group = change.group();
  if (group.target_epoch >= group.epoch || !context.may_assign()) return;
  const int64_t age_ms = context.now_ms - group.target_computed_ms;  // negative if the clock was set back
  if (age_ms >= 0 && age_ms < interval_ms) return;
  const std::string name = group.preferred_assignor().value_or(context.shard.config.consumer.assignors.front());
  const Assignor assignor = find_assignor(name).value_or(Assignor::uniform);
  const auto target = compute_target(group, context.shard.topics, assignor);
  for (const auto& [member_id, partitions] : target) {
    const PartitionsPtr* before = group.target.find(member_id);
    if (before != nullptr && (*before == partitions || **before == *partitions)) continue;
    change.write_target(member_id, *partitions);
  }
  change.write_target_epoch(group.epoch, context.now_ms);
  log_info("group {}: computed a new target assignment for {} members at epoch {} ({} assignor)", change.id(),
           target.size(), group.epoch, name_of(assignor));
}

bool is_same_assignment(const ConsumerMember& a, const ConsumerMember& b) {
  return a.epoch == b.epoch && a.previous_epoch == b.previous_epoch && a.state == b.state && a.assigned == b.assigned &&
         a.revoking == b.revoking;
}

result<void, GroupError> reconcile_member(EventContext& context, ConsumerGroupChange& change,
                                          const std::string& member_id, bool has_subscription_changed,
                                          const std::optional<Partitions>& owned) {
  const ConsumerGroup& group = change.group();
  const ConsumerMemberPtr member = group.find(member_id);
  if (!has_subscription_changed && member->is_reconciled_to(group.target_epoch)) return {};
  if (!context.may_assign() && member->epoch > 0 && member->revoking.empty()) return {};
  const PartitionsPtr target = group.target_of(member_id);
  const std::set<Uuid> subscribed = context.shard.topics.ids_of(group.topics_of(*member->subscription));
  const auto next = reconcile(*member, {.group = group,
                                        .target = *target,
                                        .target_epoch = group.target_epoch,
                                        .subscribed = subscribed,
                                        .has_subscription_changed = has_subscription_changed,
                                        .owned = owned});
  if (!next)
    return fail(
        GroupError{next.error(), "The member is in an unknown state. It must abandon its partitions and rejoin."});
  if (is_same_assignment(*next, *member)) return {};
  change.write_assignment(*next);
  if (next->classic) return {};  // classic members use the JoinGroup and SyncGroup timeouts instead
  if (next->state == MemberState::unrevoked_partitions)
    context.shard.deadlines.set(revocation_key(change.id(), member_id), context.now_ms + next->rebalance_timeout_ms);
  else
    context.shard.deadlines.cancel(revocation_key(change.id(), member_id));
  return {};
}

bool is_same_metadata(const ConsumerMember& a, const ConsumerMember& b) {
  return a.instance_id == b.instance_id && a.rack_id == b.rack_id && a.client_id == b.client_id &&
         a.client_host == b.client_host && a.rebalance_timeout_ms == b.rebalance_timeout_ms &&
         a.assignor == b.assignor && *a.subscription == *b.subscription && a.classic == b.classic;
}

std::string_view timeout_reason(DeadlineKind kind) {
  switch (kind) {
    case DeadlineKind::session:
      return "sent no heartbeat within its session timeout";
    case DeadlineKind::revocation:
      return "did not revoke its partitions within the rebalance timeout";
    case DeadlineKind::rejoin:
      return "did not rejoin within the rebalance timeout";
    default:
      return "did not send SyncGroup within the rebalance timeout";
  }
}

}  // namespace

ConsumerSettings refresh_metadata(EventContext& context, const std::string& group_id) {
  context.shard.topics.update(context.shard.image());
  return consumer_settings(context.shard.config, context.shard.topics.image(), group_id);
}

bool needs_regex_resolution(const EventContext& context, const ConsumerGroup& group, const std::string& regex) {
  if (regex.empty() || !context.may_assign()) return false;
  const ResolvedRegexPtr* resolved = group.resolved_regexes.find(regex);
  if (resolved == nullptr) return true;
  const int64_t age_ms = context.now_ms - (*resolved)->timestamp_ms;
  return (age_ms >= min_regex_refresh_interval_ms &&
          (*resolved)->version < context.shard.topics.last_topic_change_offset()) ||
         age_ms >= context.shard.config.consumer.regex_refresh_interval_ms;
}

ConsumerMember replace_static_consumer(ConsumerGroupChange& change, const ConsumerMember& replaced,
                                       const std::string& member_id) {
  const PartitionsPtr target = change.group().target_of(replaced.id);
  ConsumerMember joining = replaced;
  joining.id = member_id;
  joining.epoch = joining.previous_epoch = 0;
  change.delete_member(replaced.id);
  change.write_member(joining);
  change.write_target(joining.id, *target);
  change.write_assignment(joining);
  return joining;
}

result<void, GroupError> update_member(EventContext& context, ConsumerGroupChange& change, const MemberUpdate& update) {
  const ConsumerMember& before = update.before;
  const ConsumerMember& after = update.after;
  const std::string& default_assignor = context.shard.config.consumer.assignors.front();
  const bool preference_changed = before.assignor != after.assignor;
  const auto preferred = [&] { return change.group().preferred_assignor().value_or(default_assignor); };
  const std::string preferred_before = preference_changed ? preferred() : "";
  if (change.group().find(after.id) == nullptr || !is_same_metadata(before, after)) change.write_member(after);
  const bool has_subscription_changed = *before.subscription != *after.subscription;
  drop_unused_regexes(change);
  const bool regex_topics_changed = update.matched != nullptr && store_resolved_regex(context, change, *update.matched);
  const bool assignor_changed = preference_changed && preferred_before != preferred();
  update_epoch(context, change, has_subscription_changed || regex_topics_changed || assignor_changed);
  update_target(context, change, refresh_metadata(context, change.id()).assignment_interval_ms);
  return reconcile_member(context, change, after.id, has_subscription_changed, update.owned);
}

InFlightAppend* append_consumer_change(EventContext& context, ConsumerGroupChange change) {
  if (!change.is_empty()) {
    std::vector<CoordinatorRecord> records = change.take_records();
    return &append_group(context, change.id(), std::move(records), change.group());
  }
  if (ConsumerGroup* group = find_consumer(context.shard, change.id()))
    group->checked_topics_version = change.group().checked_topics_version;
  return nullptr;
}

void reply_when_committed(EventContext& context, const Call& call, ConsumerGroupChange change, Response response) {
  InFlightAppend* in_flight = append_consumer_change(context, std::move(change));
  if (in_flight == nullptr) return reply_after_commit(context, call, std::move(response));
  in_flight->replies.push_back({{call.token, std::move(response)}, call.version});
}

InFlightAppend* remove_members(EventContext& context, const std::string& group_id,
                               const std::vector<std::string>& member_ids) {
  const ConsumerGroup* group = find_consumer(context.shard, group_id);
  if (group == nullptr || member_ids.empty()) return nullptr;
  refresh_metadata(context, group_id);
  ConsumerGroupChange change(group_id, *group);
  for (const std::string& id : member_ids) {
    change.delete_member(id);
    context.shard.deadlines.cancel_member(group_id, id);
  }
  if (may_downgrade(context.shard.config, change.group())) return &downgrade(context, std::move(change));
  drop_unused_regexes(change);
  update_epoch(context, change, true);
  if (change.group().members().empty()) change.write_target_epoch(change.group().epoch, 0);
  return append_consumer_change(context, std::move(change));
}

void restart_consumer_session(EventContext& context, const std::string& group_id, const std::string& member_id,
                              int64_t timeout_ms) {
  context.shard.deadlines.set({DeadlineKind::session, group_id, member_id}, context.now_ms + timeout_ms);
}

void restart_sessions(EventContext& context, Group& group) {
  if (ClassicGroup* classic = as_classic(&group))
    for (const auto& [id, member] : classic->members) restart_session(context, {group.id, *classic}, member);
  if (const auto* share = std::get_if<ShareGroup>(&group.kind)) restart_share_sessions(context, group.id, *share);
  if (const auto* streams = std::get_if<StreamsGroup>(&group.kind))
    restart_streams_sessions(context, group.id, *streams);
  const ConsumerGroup* consumer = as_consumer(&group);
  if (consumer == nullptr) return;
  const ConsumerSettings settings = refresh_metadata(context, group.id);
  for (const auto& [id, member] : consumer->members()) {
    const int32_t timeout_ms = member->classic ? member->classic->session_timeout_ms : settings.session_timeout_ms;
    restart_consumer_session(context, group.id, id, timeout_ms);
    if (member->state == MemberState::unrevoked_partitions && !member->classic)
      context.shard.deadlines.set(revocation_key(group.id, id), context.now_ms + member->rebalance_timeout_ms);
  }
}

void on_consumer_timeout(EventContext& context, const DeadlineKey& key) {
  const ConsumerGroup* group = find_consumer(context.shard, key.group);
  if (group == nullptr || group->find(key.member) == nullptr) return;
  log_info("group {}: removed member {}: it {}", key.group, key.member, timeout_reason(key.kind));
  remove_members(context, key.group, {key.member});
}

}  // namespace moldau::groups
