#include "groups/group_migration.h"

#include <utility>

#include "base/log.h"
#include "groups/classic/rebalance.h"
#include "groups/consumer/consumer_protocol.h"
#include "groups/group_records.h"

namespace moldau::groups {
namespace {

std::unexpected<GroupError> reject_upgrade(const std::string& group_id, std::string_view reason) {
  log_info("group {}: cannot upgrade the classic group for a joining consumer protocol member: {}", group_id, reason);
  return fail(
      GroupError{ErrorCode::group_id_not_found,
                 fmt::format("Cannot upgrade the classic group {} to a consumer group: {}.", group_id, reason)});
}

std::optional<ConsumerMember> convert_member(const ClassicMember& from, const ClassicGroup& group,
                                             const metadata::MetadataImage& image) {
  const Bytes* metadata = group.protocol_name ? from.metadata(*group.protocol_name) : nullptr;
  if (metadata == nullptr && !from.protocols.empty()) metadata = &from.protocols.front().metadata;
  if (metadata == nullptr) return std::nullopt;
  const auto subscription = parse_subscription(*metadata);
  const auto assigned = parse_assignment(from.assignment, image);
  if (!subscription || !assigned) return std::nullopt;
  ConsumerMember member;
  member.id = from.id;
  member.instance_id = from.instance_id;
  member.rack_id = subscription->rack_id;
  member.client_id = from.client_id;
  member.client_host = from.client_host;
  member.rebalance_timeout_ms = from.rebalance_timeout_ms;
  member.subscription = make_subscription(subscription->topics);
  auto& classic = *(member.classic = ConsumerMember::Classic());
  classic.session_timeout_ms = from.session_timeout_ms;
  for (const MemberProtocol& protocol : from.protocols) {
    auto& supported = classic.supported_protocols.emplace_back();
    supported.name = protocol.name;
    supported.metadata = protocol.metadata;
  }
  member.epoch = member.previous_epoch = group.generation;
  for (const auto& [topic_id, partitions] : *assigned)
    for (const int32_t partition : partitions) member.assigned[topic_id][partition] = group.generation;
  return member;
}

ClassicMember convert_member(const ConsumerMember& from) {
  ClassicMember member;
  member.id = from.id;
  member.instance_id = from.instance_id;
  member.client_id = from.client_id;
  member.client_host = from.client_host;
  member.rebalance_timeout_ms = from.rebalance_timeout_ms;
  member.session_timeout_ms = from.classic->session_timeout_ms;
  for (const auto& supported : from.classic->supported_protocols)
    if (member.metadata(supported.name) == nullptr) member.protocols.push_back({supported.name, supported.metadata});
  return member;
}

}  // namespace

result<ConsumerGroupChange, GroupError> upgrade(EventContext& context, const std::string& group_id,
                                                const ClassicGroup& group) {
  const metadata::ConsumerGroupsConfig& config = context.shard.config.consumer;
  if (!config.may_upgrade) return reject_upgrade(group_id, "group.consumer.migration.policy forbids it");
  if (!uses_consumer_protocol(group)) return reject_upgrade(group_id, "it does not use the consumer embedded protocol");
  if (std::cmp_greater(group.members.size(), config.max_size))
    return reject_upgrade(group_id, "it has more members than group.consumer.max.size allows");
  refresh_metadata(context, group_id);
  TopicView& topics = context.shard.topics;
  std::vector<ConsumerMember> members;
  for (const auto& [id, member] : group.members) {
    auto consumer_member = convert_member(member, group, topics.image());
    if (!consumer_member)
      return reject_upgrade(group_id, "it uses a custom assignor, or a member's subscription is malformed");
    members.push_back(std::move(*consumer_member));
  }

  ConsumerGroupChange change(group_id, {});
  for (const ConsumerMember& member : members) change.write_member(member);
  change.write_epoch(group.generation, topics.hash_of(change.group().subscribed_topics()));
  for (const ConsumerMember& member : members) change.write_target(member.id, without_epochs(member.assigned));
  change.write_target_epoch(group.generation, 0);
  for (const ConsumerMember& member : members) change.write_assignment(member);
  change.prepend_records({group_tombstone(group_id)});
  return change;
}

void prepare_members_for_upgrade(EventContext& context, const std::string& group_id) {
  ClassicGroup* group = find_classic(context.shard, group_id);
  if (group == nullptr) return;
  context.shard.deadlines.cancel_group(group_id);
  for (auto& [id, member] : group->members) {
    complete_parked_join(context, {group_id, *group}, member, join_error(id, ErrorCode::rebalance_in_progress));
    complete_parked_sync(context, member, {.error_code = ErrorCode::rebalance_in_progress});
    restart_consumer_session(context, group_id, id, member.session_timeout_ms);
  }
  if (!group->members.empty())
    log_info("group {}: upgraded from a classic group to a consumer group with {} members", group_id,
             group->members.size());
}

// Whether some protocol is supported by all members. JoinGroup enforces this, but replayed records may violate it.
static bool has_common_protocol(const ConsumerGroup& group) {
  return std::ranges::any_of(
      group.members().begin()->second->classic->supported_protocols,
      [&](const auto& member_protocol) { return group.classic_members_support(member_protocol.name); });
}

bool may_downgrade(const GroupConfig& config, const ConsumerGroup& group) {
  const size_t members = group.members().size();
  return members > 0 && group.classic_member_count() == members && config.consumer.may_downgrade &&
         std::cmp_less_equal(members, config.max_group_size) && has_common_protocol(group);
}

InFlightAppend& downgrade(EventContext& context, ConsumerGroupChange change) {
  const std::string id = change.id();
  const ConsumerGroup from = change.group();
  const metadata::MetadataImage& image = context.shard.topics.image();
  ClassicGroup group;
  group.state = group.previous_state = ClassicState::stable;
  group.state_timestamp_ms = context.now_ms;
  group.generation = from.epoch;
  for (const auto& [member_id, member] : from.members()) add_member(group, convert_member(*member), "consumer");
  group.protocol_name = select_protocol(group);
  refresh_subscribed_topics(group);
  std::map<std::string, Bytes> assignments;
  for (auto& [member_id, member] : group.members) {
    const Bytes* subscription = member.metadata(*group.protocol_name);
    member.assignment = encode_assignment(*from.target_of(member_id), *subscription, image);
    assignments.emplace(member_id, member.assignment);
  }

  change.delete_group();
  std::vector<CoordinatorRecord> records = change.take_records();
  records.push_back(group_record(id, group, assignments));
  InFlightAppend& in_flight = append_group(context, id, std::move(records), std::move(group));
  const AppendId append = in_flight.id;
  context.shard.deadlines.cancel_group(id);
  Group& new_group = *find_group(context.shard, id);
  const ClassicRef ref{new_group.id, std::get<ClassicGroup>(new_group.kind)};
  for (const auto& [member_id, member] : ref.group.members) restart_session(context, ref, member);
  log_info("group {}: downgraded from a consumer group to a classic group with {} members", id,
           ref.group.members.size());
  prepare_rebalance(context, ref);
  // Find the append again by id, because prepare_rebalance() may have queued more appends.
  return *std::ranges::find(context.shard.in_flight, append, &InFlightAppend::id);
}

}  // namespace moldau::groups
