#include <algorithm>
#include <utility>

#include "doctor/collectors/collectors.h"
#include "doctor/rebalances.h"
#include "groups/group_records.h"
#include "protocol/topic_name.h"

namespace moldau::doctor {

namespace {

// Share groups do not commit offsets to __consumer_offsets, so their consumption rate is measured from the offsets seen
// in the two collection passes.
void record_progress(ConsumerPosition& position, int64_t now_ms) {
  if (position.commits.empty() || position.commits.back().offset != position.committed)
    position.commits.push_back({now_ms, position.committed});
}

// A broker that is asked for a share group's offsets waits for the share coordinator.
bool lacks_share_coordinator(const ClusterSnapshot& snapshot) {
  const auto topic = snapshot.topics.find(std::string(protocol::share_group_state_topic));
  return topic != snapshot.topics.end() &&
         std::ranges::any_of(topic->second.metadata.partitions, [](const auto& state) { return state.leader_id < 0; });
}

task<void> fetch_groups(CollectorContext& context, int32_t broker) {
  auto groups = co_await client::groups_coordinated_by(context.cluster, broker);
  if (!groups && groups.error().kind == client::Error::Kind::timed_out && lacks_share_coordinator(context.snapshot))
    co_return context.record_skipped("its groups, while share group state has no leader",
                                     fmt::format("broker {}", broker));
  if (!groups) co_return context.record_failure(broker, groups.error());
  for (client::GroupWithOffsets& group : *groups) {
    const std::string& id = group.description.id;
    if (group.error) {  // skip the group, or it would appear to have no members or offsets
      context.record_skipped(std::string(protocol::error_name(group.error->code)), "group " + id);
      context.snapshot.groups.erase(id);
      continue;
    }
    GroupSnapshot& snapshot = context.snapshot.groups[id];
    snapshot.description = std::move(group.description);
    std::map<TopicPartition, ConsumerPosition> previous_positions = std::exchange(snapshot.positions, {});
    for (const client::CommittedOffset& offset : group.offsets) {
      ConsumerPosition& position = snapshot.positions[offset.partition] =
          std::move(previous_positions[offset.partition]);
      position.first_pass_committed = std::exchange(position.committed, offset.offset);
      position.share_lag = offset.lag;
      if (snapshot.is_share_group()) record_progress(position, context.cluster.environment().wall_clock_ms());
    }
  }
}

// Reconstructs commit and rebalance history from __consumer_offsets records.
class GroupHistory {
 public:
  explicit GroupHistory(ClusterSnapshot& snapshot) : snapshot_(snapshot) {}

  // Returns the bytes of memory retained for the record.
  size_t add(const client::FetchedRecord& record) {
    if (!record.key) return 0;
    const auto parsed =
        groups::parse_record(*record.key, record.value ? std::optional<ByteView>(*record.value) : std::nullopt);
    if (!parsed) return 0;  // truncated, or written by a newer release
    if (const auto* commit = std::get_if<groups::OffsetRecord>(&*parsed)) add(*commit, record.timestamp_ms);
    if (const auto* classic = std::get_if<groups::ClassicGroupRecord>(&*parsed)) add(*classic, record.timestamp_ms);
    if (const auto* consumer = std::get_if<groups::ParsedConsumerGroupRecord>(&*parsed))
      add<protocol::ConsumerGroupMemberMetadataValue, protocol::ConsumerGroupMetadataValue>(*consumer,
                                                                                            record.timestamp_ms);
    if (const auto* streams = std::get_if<groups::ParsedStreamsGroupRecord>(&*parsed))
      add<protocol::StreamsGroupMemberMetadataValue, protocol::StreamsGroupMetadataValue>(*streams,
                                                                                          record.timestamp_ms);
    return static_cast<size_t>(size_of(record)) + std::exchange(generation_bytes_, 0);
  }

 private:
  // The commit's own timestamp is on the coordinator's clock for expiration, which can be days behind the wall clock.
  void add(const groups::OffsetRecord& record, int64_t time_ms) {
    const auto group = snapshot_.groups.find(record.key.group);
    if (group == snapshot_.groups.end() || !record.offset) return;
    const auto position = group->second.positions.find({record.key.topic, record.key.partition});
    if (position != group->second.positions.end()) position->second.commits.push_back({time_ms, record.offset->offset});
  }

  void add(const groups::ClassicGroupRecord& record, int64_t time_ms) {
    const auto group = snapshot_.groups.find(record.group);
    if (group == snapshot_.groups.end() || !record.value) return;
    std::vector<GenerationMember> members;
    for (const auto& member : record.value->members)
      members.push_back(
          {member.member_id, stable_client_id(member.client_id), member.client_host, member.rebalance_timeout});
    record_generation(group->second, {record.value->generation, time_ms, std::move(members)});
  }

  // KIP-848 and KIP-1071 groups write member records, followed by a record for the resulting group epoch.
  template <class Member, class Epoch, class ParsedGroupRecord>
  void add(const ParsedGroupRecord& record, int64_t time_ms) {
    const auto group = snapshot_.groups.find(record.group);
    if (group == snapshot_.groups.end()) return;
    std::map<std::string, GenerationMember>& members = members_[record.group];
    if (record.record.type == Member::record_type && !record.record.value) members.erase(record.record.subkey);
    if (!record.record.value) return;
    if (const auto* member = std::get_if<Member>(&*record.record.value))
      members[record.record.subkey] = {record.record.subkey, stable_client_id(member->client_id), member->client_host,
                                       member->rebalance_timeout_ms};
    if (const auto* epoch = std::get_if<Epoch>(&*record.record.value)) {
      Generation generation{.number = epoch->epoch, .time_ms = time_ms};
      for (const auto& [id, member] : members) generation.members.push_back(member);
      record_generation(group->second, std::move(generation));
    }
  }

  // Adds the generation, replacing a duplicate: coordinators write some generations twice.
  void record_generation(GroupSnapshot& group, Generation generation) {
    for (const GenerationMember& member : generation.members)
      generation_bytes_ += sizeof member + member.id.size() + member.client_id.size() + member.host.size();
    if (!group.generations.empty() && group.generations.back().number == generation.number)
      group.generations.back() = std::move(generation);
    else
      group.generations.push_back(std::move(generation));
  }

  ClusterSnapshot& snapshot_;
  // Members of consumer and streams groups, by group ID and member ID.
  std::map<std::string, std::map<std::string, GenerationMember>> members_;
  size_t generation_bytes_ = 0;  // memory retained for the current record, which may copy the whole member list
};

constexpr int64_t offsets_record_bytes = 200;  // estimated size of a __consumer_offsets record

}  // namespace

task<void> collect_groups(CollectorContext& context) {
  runtime::Scope scope;
  for (const auto& broker : context.snapshot.brokers)
    if (!broker.is_fenced && !context.snapshot.unresponsive_brokers.contains(broker.id))
      scope.spawn(fetch_groups(context, broker.id));
  co_await scope.join();
}

task<void> collect_group_history(CollectorContext& context) {
  ClusterSnapshot& snapshot = context.snapshot;
  if (snapshot.groups.empty()) co_return;
  const std::string name(protocol::offsets_topic);
  const auto topic = snapshot.topics.find(name);
  if (topic != snapshot.topics.end()) {
    std::map<TopicPartition, int64_t> start_offsets;
    const int64_t max_bytes = context.options.sample_max_bytes / 2;
    const auto partitions = static_cast<int64_t>(std::max<size_t>(topic->second.partitions.size(), 1));
    const int64_t max_records = max_bytes / partitions / offsets_record_bytes;
    for (size_t index = 0; index < topic->second.partitions.size(); ++index) {
      const PartitionSnapshot& partition = topic->second.partitions[index];
      if (partition.recent_records() > 0)
        start_offsets[{name, static_cast<int32_t>(index)}] =
            std::max(partition.window_start_offset, partition.end - max_records);
    }
    GroupHistory history(snapshot);
    snapshot.has_group_history = true;
    co_await read_records(
        context, std::move(start_offsets), 2 * max_bytes,
        [&history](const TopicPartition&, client::FetchedRecord& record) { return history.add(record); });
    const auto unreadable = snapshot.not_examined.find(unreadable_topic_reason);
    if (unreadable == snapshot.not_examined.end() || !unreadable->second.contains("topic " + name)) co_return;
  }
  snapshot.has_group_history = false;
  context.record_skipped(
      "not authorized to read it (DESCRIBE, READ), so rebalances and stalled consumers were not examined",
      "topic " + name);
}

}  // namespace moldau::doctor
