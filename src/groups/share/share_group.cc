#include "groups/share/share_group.h"

#include <algorithm>

#include "groups/typed_records.h"

namespace moldau::groups {
namespace {

using namespace protocol;

template <class Topics>
PartitionsPtr partitions_in(const Topics& topics) {
  Partitions partitions;
  for (const auto& topic : topics) {
    if (topic.partitions.empty()) continue;
    auto& assigned = partitions[topic.topic_id];
    assigned = topic.partitions;
    std::ranges::sort(assigned);
  }
  return std::make_shared<const Partitions>(std::move(partitions));
}

template <class Topics>
void put_partitions(Topics& topics, const Partitions& partitions) {
  for (const auto& [topic_id, assigned] : partitions) {
    auto& topic = topics.emplace_back();
    topic.topic_id = topic_id;
    topic.partitions = assigned;
  }
}

void put_member(ShareGroup& group, ShareMember member) {
  std::string id = member.id;
  group.members.insert_or_assign(std::move(id), std::make_shared<const ShareMember>(std::move(member)));
}

ShareMember existing_or_new_member(const ShareGroup& group, const std::string& id) {
  const ShareMemberPtr member = group.find(id);
  return member != nullptr ? *member : ShareMember{.id = id};
}

struct ShareRecordApplier {
  ShareGroup& group;
  const std::string& id;  // member id

  void operator()(const ShareGroupMetadataValue& value) const {
    group.epoch = value.epoch;
    group.metadata_hash = value.metadata_hash;
  }
  void operator()(const ShareGroupMemberMetadataValue& value) const {
    ShareMember member = existing_or_new_member(group, id);
    member.rack_id = value.rack_id;
    member.client_id = value.client_id;
    member.client_host = value.client_host;
    member.topics = value.subscribed_topic_names;
    put_member(group, std::move(member));
  }
  void operator()(const ShareGroupTargetAssignmentMetadataValue& value) const {
    group.target_epoch = value.assignment_epoch;
    group.target_computed_ms = value.assignment_timestamp;
  }
  void operator()(const ShareGroupTargetAssignmentMemberValue& value) const {
    group.target.insert_or_assign(id, partitions_in(value.topic_partitions));
  }
  void operator()(const ShareGroupCurrentMemberAssignmentValue& value) const {
    ShareMember member = existing_or_new_member(group, id);
    member.epoch = value.member_epoch;
    member.previous_epoch = value.previous_member_epoch;
    member.assigned = partitions_in(value.assigned_partitions);
    put_member(group, std::move(member));
  }
  void operator()(const ShareGroupStatePartitionMetadataValue& value) const {
    group.initialized.clear();
    for (const auto& topic : value.initialized_topics) {
      std::vector<int32_t> partitions = topic.partitions;
      std::ranges::sort(partitions);
      group.initialized.insert_or_assign(topic.topic_id, ShareGroupTopic{topic.topic_name, std::move(partitions)});
    }
  }
};

}  // namespace

ShareMemberPtr ShareGroup::find(std::string_view member_id) const {
  const ShareMemberPtr* member = members.find(member_id);
  return member == nullptr ? nullptr : *member;
}

PartitionsPtr ShareGroup::target_of(std::string_view member_id) const {
  static const auto none = std::make_shared<const Partitions>();
  const PartitionsPtr* found = target.find(member_id);
  return found == nullptr ? none : *found;
}

std::string_view state_name(const ShareGroup& group) { return group.members.empty() ? "Empty" : "Stable"; }

void apply(ShareGroup& group, const ShareGroupRecord& record) {
  if (record.value) return std::visit(ShareRecordApplier{group, record.subkey}, *record.value);
  switch (record.type) {
    case ShareGroupMemberMetadataValue::record_type:
      group.members.erase(record.subkey);
      break;
    case ShareGroupTargetAssignmentMetadataValue::record_type:
      group.target_epoch = -1;
      group.target_computed_ms = 0;
      break;
    case ShareGroupTargetAssignmentMemberValue::record_type:
      group.target.erase(record.subkey);
      break;
    case ShareGroupCurrentMemberAssignmentValue::record_type:
      if (const ShareMemberPtr existing = group.find(record.subkey)) {
        ShareMember member = *existing;
        member.epoch = member.previous_epoch = -1;
        member.assigned = std::make_shared<const Partitions>();
        put_member(group, std::move(member));
      }
      break;
    case ShareGroupStatePartitionMetadataValue::record_type:
      group.initialized.clear();
      break;
    default:
      break;
  }
}

void ShareGroupChange::write(ShareGroupRecord record) {
  apply(group_, record);
  records_.push_back(encode_typed_record(id_, record));
}

void ShareGroupChange::write_member(const ShareMember& member) {
  ShareGroupMemberMetadataValue value;
  value.rack_id = member.rack_id;
  value.client_id = member.client_id;
  value.client_host = member.client_host;
  value.subscribed_topic_names = member.topics;
  write({value.record_type, member.id, std::move(value)});
}

void ShareGroupChange::write_assignment(const ShareMember& member) {
  ShareGroupCurrentMemberAssignmentValue value;
  value.member_epoch = member.epoch;
  value.previous_member_epoch = member.previous_epoch;
  put_partitions(value.assigned_partitions, *member.assigned);
  write({value.record_type, member.id, std::move(value)});
}

void ShareGroupChange::write_epoch(int32_t epoch, int64_t metadata_hash) {
  ShareGroupMetadataValue value;
  value.epoch = epoch;
  value.metadata_hash = metadata_hash;
  write({value.record_type, "", std::move(value)});
}

void ShareGroupChange::write_target(const std::string& member_id, const Partitions& partitions) {
  ShareGroupTargetAssignmentMemberValue value;
  put_partitions(value.topic_partitions, partitions);
  write({value.record_type, member_id, std::move(value)});
}

void ShareGroupChange::write_target_epoch(int32_t epoch, int64_t computed_ms) {
  ShareGroupTargetAssignmentMetadataValue value;
  value.assignment_epoch = epoch;
  value.assignment_timestamp = computed_ms;
  write({value.record_type, "", std::move(value)});
}

void ShareGroupChange::write_initialized(const ShareGroupTopicMap& topics) {
  ShareGroupStatePartitionMetadataValue value;
  for (const auto& [topic_id, share_topic] : topics) {
    auto& topic = value.initialized_topics.emplace_back();
    topic.topic_id = topic_id;
    topic.topic_name = share_topic.name;
    topic.partitions = share_topic.partitions;
  }
  write({value.record_type, "", std::move(value)});
}

// Kafka fails to load a log in which a member's tombstone precedes the tombstones of its assignments.
void ShareGroupChange::delete_member(const std::string& member_id) {
  write({ShareGroupCurrentMemberAssignmentValue::record_type, member_id, std::nullopt});
  write({ShareGroupTargetAssignmentMemberValue::record_type, member_id, std::nullopt});
  write({ShareGroupMemberMetadataValue::record_type, member_id, std::nullopt});
}

void ShareGroupChange::delete_group() {
  const auto members = group_.members;
  for (const auto& [id, member] : members) delete_member(id);
  for (const int16_t type : {ShareGroupTargetAssignmentMetadataValue::record_type,
                             ShareGroupStatePartitionMetadataValue::record_type, ShareGroupMetadataValue::record_type})
    write({type, "", std::nullopt});
}

}  // namespace moldau::groups
