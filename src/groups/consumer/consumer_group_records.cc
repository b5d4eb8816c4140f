#include "groups/consumer/consumer_group_records.h"

#include <algorithm>
#include <iterator>

#include "groups/typed_records.h"

namespace moldau::groups {
namespace {

using namespace protocol;

using TopicPartitionsList = std::vector<ConsumerGroupCurrentMemberAssignmentValue::TopicPartitions>;

// Kafka releases before 4.2 do not store per-partition assignment epochs. The member epoch is a safe default, because
// it rejects all offset commits with an older epoch.
PartitionEpochs epochs_of(const TopicPartitionsList& topics, int32_t member_epoch) {
  PartitionEpochs all;
  for (const auto& topic : topics) {
    const auto& epochs = topic.assignment_epochs;
    const bool has_epochs = epochs && epochs->size() == topic.partitions.size();
    for (std::size_t i = 0; i < topic.partitions.size(); ++i)
      all[topic.topic_id][topic.partitions[i]] = has_epochs ? (*epochs)[i] : member_epoch;
  }
  return all;
}

TopicPartitionsList to_topic_partitions(const PartitionEpochs& partitions) {
  TopicPartitionsList topics;
  for (const auto& [topic_id, epochs] : partitions) {
    auto& topic = topics.emplace_back();
    topic.topic_id = topic_id;
    topic.assignment_epochs.emplace();
    for (const auto& [partition, epoch] : epochs) {
      topic.partitions.push_back(partition);
      topic.assignment_epochs->push_back(epoch);
    }
  }
  return topics;
}

ConsumerMember existing_or_new_member(const ConsumerGroup& group, const std::string& id) {
  const ConsumerMemberPtr member = group.find(id);
  return member != nullptr ? *member : ConsumerMember{.id = id};
}

struct ConsumerRecordApplier {
  ConsumerGroup& group;
  const std::string& subkey;

  void operator()(const ConsumerGroupMetadataValue& value) const {
    group.epoch = value.epoch;
    group.metadata_hash = value.metadata_hash;
  }
  void operator()(const ConsumerGroupPartitionMetadataValue&) const { group.has_partition_metadata = true; }
  void operator()(const ConsumerGroupMemberMetadataValue& value) const {
    ConsumerMember member = existing_or_new_member(group, subkey);
    member.instance_id = value.instance_id;
    member.rack_id = value.rack_id;
    member.client_id = value.client_id;
    member.client_host = value.client_host;
    member.rebalance_timeout_ms = value.rebalance_timeout_ms;
    member.assignor = value.server_assignor;
    member.subscription = make_subscription(value.subscribed_topic_names, value.subscribed_topic_regex.value_or(""));
    member.classic = value.classic_member_metadata;
    group.put(std::move(member));
  }
  void operator()(const ConsumerGroupTargetAssignmentMetadataValue& value) const {
    group.target_epoch = value.assignment_epoch;
    group.target_computed_ms = value.assignment_timestamp;
  }
  void operator()(const ConsumerGroupTargetAssignmentMemberValue& value) const {
    Partitions partitions;
    for (const auto& topic : value.topic_partitions) {
      if (topic.partitions.empty()) continue;
      auto& assigned = partitions[topic.topic_id];
      assigned = topic.partitions;
      std::ranges::sort(assigned);
    }
    group.target.insert_or_assign(subkey, std::make_shared<const Partitions>(std::move(partitions)));
  }
  void operator()(const ConsumerGroupCurrentMemberAssignmentValue& value) const {
    ConsumerMember member = existing_or_new_member(group, subkey);
    member.epoch = value.member_epoch;
    member.previous_epoch = value.previous_member_epoch;
    const bool is_known = value.state >= 0 && value.state <= 2;
    member.state = is_known ? static_cast<MemberState>(value.state) : MemberState::unknown;
    member.assigned = epochs_of(value.assigned_partitions, value.member_epoch);
    member.revoking = epochs_of(value.partitions_pending_revocation, value.member_epoch);
    group.put(std::move(member));
  }
  void operator()(const ConsumerGroupRegularExpressionValue& value) const {
    ResolvedRegex resolved{value.topics, value.version, value.timestamp};
    std::ranges::sort(resolved.topics);
    group.resolved_regexes.insert_or_assign(subkey, std::make_shared<const ResolvedRegex>(std::move(resolved)));
  }
};

void apply_tombstone(ConsumerGroup& group, const ConsumerGroupRecord& record) {
  switch (record.type) {
    case ConsumerGroupPartitionMetadataValue::record_type:
      group.has_partition_metadata = false;
      break;
    case ConsumerGroupMemberMetadataValue::record_type:
      group.remove(record.subkey);
      break;
    case ConsumerGroupTargetAssignmentMetadataValue::record_type:
      group.target_epoch = -1;
      group.target_computed_ms = 0;
      break;
    case ConsumerGroupTargetAssignmentMemberValue::record_type:
      group.target.erase(record.subkey);
      break;
    case ConsumerGroupCurrentMemberAssignmentValue::record_type:
      if (const ConsumerMemberPtr existing = group.find(record.subkey)) {
        ConsumerMember member = *existing;
        member.epoch = member.previous_epoch = -1;
        member.assigned.clear();
        member.revoking.clear();
        group.put(std::move(member));
      }
      break;
    case ConsumerGroupRegularExpressionValue::record_type:
      group.resolved_regexes.erase(record.subkey);
      break;
    default:
      break;
  }
}

}  // namespace

void apply(ConsumerGroup& group, const ConsumerGroupRecord& record) {
  if (record.value)
    std::visit(ConsumerRecordApplier{group, record.subkey}, *record.value);
  else
    apply_tombstone(group, record);
}

void ConsumerGroupChange::write(ConsumerGroupRecord record) {
  apply(group_, record);
  records_.push_back(encode_typed_record(id_, record));
}

void ConsumerGroupChange::prepend_records(std::vector<CoordinatorRecord> records) {
  records_.insert(records_.begin(), std::make_move_iterator(records.begin()), std::make_move_iterator(records.end()));
}

void ConsumerGroupChange::write_member(const ConsumerMember& member) {
  ConsumerGroupMemberMetadataValue value;
  value.instance_id = member.instance_id;
  value.rack_id = member.rack_id;
  value.client_id = member.client_id;
  value.client_host = member.client_host;
  value.subscribed_topic_names = member.subscription->topics;
  value.subscribed_topic_regex = member.subscription->regex;
  value.rebalance_timeout_ms = member.rebalance_timeout_ms;
  value.server_assignor = member.assignor;
  value.classic_member_metadata = member.classic;
  write({value.record_type, member.id, std::move(value)});
}

void ConsumerGroupChange::write_assignment(const ConsumerMember& member) {
  ConsumerGroupCurrentMemberAssignmentValue value;
  value.member_epoch = member.epoch;
  value.previous_member_epoch = member.previous_epoch;
  value.state = static_cast<int8_t>(member.state);
  value.assigned_partitions = to_topic_partitions(member.assigned);
  value.partitions_pending_revocation = to_topic_partitions(member.revoking);
  write({value.record_type, member.id, std::move(value)});
}

void ConsumerGroupChange::write_epoch(int32_t epoch, int64_t metadata_hash) {
  ConsumerGroupMetadataValue value;
  value.epoch = epoch;
  value.metadata_hash = metadata_hash;
  write({value.record_type, "", std::move(value)});
}

void ConsumerGroupChange::write_target(const std::string& member_id, const Partitions& partitions) {
  ConsumerGroupTargetAssignmentMemberValue value;
  for (const auto& [topic_id, assigned] : partitions) {
    auto& topic = value.topic_partitions.emplace_back();
    topic.topic_id = topic_id;
    topic.partitions = assigned;
  }
  write({value.record_type, member_id, std::move(value)});
}

void ConsumerGroupChange::write_target_epoch(int32_t epoch, int64_t computed_ms) {
  ConsumerGroupTargetAssignmentMetadataValue value;
  value.assignment_epoch = epoch;
  value.assignment_timestamp = computed_ms;
  write({value.record_type, "", std::move(value)});
}

void ConsumerGroupChange::write_regex(const std::string& regex, const ResolvedRegex& resolved) {
  ConsumerGroupRegularExpressionValue value;
  value.topics = resolved.topics;
  value.version = resolved.version;
  value.timestamp = resolved.timestamp_ms;
  write({value.record_type, regex, std::move(value)});
}

void ConsumerGroupChange::delete_regex(const std::string& regex) {
  write_tombstone<ConsumerGroupRegularExpressionValue>(regex);
}

void ConsumerGroupChange::delete_partition_metadata() { write_tombstone<ConsumerGroupPartitionMetadataValue>(); }

// Order matters: Kafka fails to load a log in which a member's tombstone precedes the tombstones of its assignments.
void ConsumerGroupChange::delete_member(const std::string& member_id) {
  write_tombstone<ConsumerGroupCurrentMemberAssignmentValue>(member_id);
  write_tombstone<ConsumerGroupTargetAssignmentMemberValue>(member_id);
  write_tombstone<ConsumerGroupMemberMetadataValue>(member_id);
}

void ConsumerGroupChange::delete_group() {
  const auto members = group_.members();
  for (const auto& [id, member] : members) delete_member(id);
  write_tombstone<ConsumerGroupTargetAssignmentMetadataValue>();
  const auto regexes = group_.resolved_regexes;
  for (const auto& [regex, resolved] : regexes) delete_regex(regex);
  write_tombstone<ConsumerGroupPartitionMetadataValue>();
  write_tombstone<ConsumerGroupMetadataValue>();
}

}  // namespace moldau::groups
