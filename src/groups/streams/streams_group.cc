#include "groups/streams/streams_group.h"

#include <algorithm>
#include <iterator>

#include "groups/typed_records.h"

namespace moldau::groups {
namespace {

using namespace protocol;

using TaskEpochs = std::map<TaskId, int32_t>;
using TaskIdsList = std::vector<StreamsGroupCurrentMemberAssignmentValue::TaskIds>;

// Kafka releases before 4.2 do not store per-task assignment epochs. The member epoch is a safe default, because it
// rejects all offset commits with an older epoch.
TaskEpochs epochs_in(const TaskIdsList& entries, int32_t member_epoch) {
  TaskEpochs tasks;
  for (const auto& entry : entries) {
    const auto& epochs = entry.assignment_epochs;
    const bool has_epochs = epochs && epochs->size() == entry.partitions.size();
    for (size_t i = 0; i < entry.partitions.size(); ++i)
      tasks.insert_or_assign(tasks.end(), {entry.subtopology_id, entry.partitions[i]},
                             has_epochs ? (*epochs)[i] : member_epoch);
  }
  return tasks;
}

void put_epochs(TaskIdsList& entries, const TaskEpochs& tasks) {
  put_tasks(entries, tasks);
  auto next = tasks.begin();  // `entries` lists the tasks in map order
  for (auto& entry : entries) {
    auto& epochs = entry.assignment_epochs.emplace();
    while (epochs.size() < entry.partitions.size()) epochs.push_back(next++->second);
  }
}

void put_member(StreamsGroup& group, StreamsMember member) {
  if (const StreamsMemberPtr previous = group.find(member.id); previous != nullptr && previous->instance_id)
    group.static_members.erase(*previous->instance_id);
  if (member.instance_id) group.static_members.insert_or_assign(*member.instance_id, member.id);
  std::string id = member.id;
  group.members.insert_or_assign(std::move(id), std::make_shared<const StreamsMember>(std::move(member)));
}

void remove_member(StreamsGroup& group, const std::string& id) {
  const StreamsMemberPtr member = group.find(id);
  if (member == nullptr) return;
  const std::string* owner = member->instance_id ? group.static_members.find(*member->instance_id) : nullptr;
  if (owner != nullptr && *owner == id) group.static_members.erase(*member->instance_id);
  group.task_offsets.erase(id);
  group.members.erase(id);
  if (group.members.begin() == group.members.end()) group.shutdown_requested_by.clear();
}

StreamsMember existing_or_new_member(const StreamsGroup& group, const std::string& id) {
  const StreamsMemberPtr member = group.find(id);
  return member != nullptr ? *member : StreamsMember{.id = id};
}

struct StreamsRecordApplier {
  StreamsGroup& group;
  const std::string& id;  // member id

  void operator()(const StreamsGroupMetadataValue& value) const {
    group.epoch = value.epoch;
    group.metadata_hash = value.metadata_hash;
    group.validated_topology_epoch = value.validated_topology_epoch;
    group.stored_description_epoch = value.stored_description_topology_epoch;
    group.failed_description_epoch = value.failed_description_topology_epoch;
    group.assignment_configs.clear();
    if (value.last_assignment_configs)
      for (const auto& config : *value.last_assignment_configs) group.assignment_configs[config.key] = config.value;
  }
  void operator()(const StreamsGroupMemberMetadataValue& value) const {
    StreamsMember member = existing_or_new_member(group, id);
    member.instance_id = value.instance_id;
    member.rack_id = value.rack_id;
    member.client_id = value.client_id;
    member.client_host = value.client_host;
    member.rebalance_timeout_ms = value.rebalance_timeout_ms;
    member.topology_epoch = value.topology_epoch;
    member.process_id = value.process_id;
    member.endpoint = value.user_endpoint;
    member.client_tags.clear();
    for (const auto& tag : value.client_tags) member.client_tags[tag.key] = tag.value;
    put_member(group, std::move(member));
  }
  void operator()(const StreamsGroupTargetAssignmentMetadataValue& value) const {
    group.target_epoch = value.assignment_epoch;
    group.target_computed_ms = value.assignment_timestamp;
  }
  void operator()(const StreamsGroupTargetAssignmentMemberValue& value) const {
    group.target.insert_or_assign(
        id, std::make_shared<const Tasks>(
                Tasks{tasks_in(value.active_tasks), tasks_in(value.standby_tasks), tasks_in(value.warmup_tasks)}));
  }
  void operator()(const StreamsGroupCurrentMemberAssignmentValue& value) const {
    StreamsMember member = existing_or_new_member(group, id);
    member.epoch = value.member_epoch;
    member.previous_epoch = value.previous_member_epoch;
    const bool is_known = value.state >= 1 && value.state <= 3;
    member.state = is_known ? static_cast<StreamsMemberState>(value.state) : StreamsMemberState::unknown;
    member.assigned = {epochs_in(value.active_tasks, value.member_epoch), tasks_in(value.standby_tasks),
                       tasks_in(value.warmup_tasks)};
    member.revoking = {epochs_in(value.active_tasks_pending_revocation, value.member_epoch),
                       tasks_in(value.standby_tasks_pending_revocation),
                       tasks_in(value.warmup_tasks_pending_revocation)};
    put_member(group, std::move(member));
  }
  void operator()(const StreamsGroupTopologyValue& value) const {
    group.topology = std::make_shared<const Topology>(value);
    group.configured_topology = nullptr;
    group.checked_topics_version = 0;
  }
};

}  // namespace

StreamsMemberPtr StreamsGroup::find(std::string_view member_id) const {
  const StreamsMemberPtr* member = members.find(member_id);
  return member == nullptr ? nullptr : *member;
}

StreamsMemberPtr StreamsGroup::find_static(const std::optional<std::string>& instance_id) const {
  const std::string* member_id = instance_id ? static_members.find(*instance_id) : nullptr;
  return member_id == nullptr ? nullptr : find(*member_id);
}

TasksPtr StreamsGroup::target_of(std::string_view member_id) const {
  static const auto none = std::make_shared<const Tasks>();
  const TasksPtr* found = target.find(member_id);
  return found == nullptr ? none : *found;
}

std::string_view state_name(const StreamsGroup& group) {
  if (group.members.empty()) return "Empty";
  if (group.topology == nullptr || group.topology->epoch != group.validated_topology_epoch) return "NotReady";
  if (group.epoch > group.target_epoch) return "Assigning";
  const bool is_stable = std::ranges::all_of(
      group.members, [&](const auto& entry) { return entry.second->is_reconciled_to(group.target_epoch); });
  return is_stable ? "Stable" : "Reconciling";
}

bool is_subscribed(const StreamsGroup& group, std::string_view topic) {
  if (group.members.empty() || group.topology == nullptr) return false;
  return std::ranges::any_of(group.topology->subtopologies, [&](const auto& subtopology) {
    return std::ranges::count(subtopology.source_topics, topic) > 0 ||
           std::ranges::count(subtopology.repartition_source_topics, topic, &Topology::TopicInfo::name) > 0;
  });
}

void apply(StreamsGroup& group, const StreamsGroupRecord& record) {
  if (record.value) return std::visit(StreamsRecordApplier{group, record.subkey}, *record.value);
  switch (record.type) {
    case StreamsGroupMemberMetadataValue::record_type:
      remove_member(group, record.subkey);
      break;
    case StreamsGroupTargetAssignmentMetadataValue::record_type:
      group.target_epoch = -1;
      group.target_computed_ms = 0;
      break;
    case StreamsGroupTargetAssignmentMemberValue::record_type:
      group.target.erase(record.subkey);
      break;
    case StreamsGroupCurrentMemberAssignmentValue::record_type:
      if (const StreamsMemberPtr existing = group.find(record.subkey)) {
        StreamsMember member = *existing;
        member.epoch = member.previous_epoch = -1;
        member.assigned = member.revoking = {};
        put_member(group, std::move(member));
      }
      break;
    case StreamsGroupTopologyValue::record_type:
      group.topology = nullptr;
      group.configured_topology = nullptr;
      break;
    default:
      break;
  }
}

void StreamsGroupChange::write(StreamsGroupRecord record) {
  apply(group_, record);
  records_.push_back(encode_typed_record(id_, record));
}

void StreamsGroupChange::write_member(const StreamsMember& member) {
  StreamsGroupMemberMetadataValue value;
  value.instance_id = member.instance_id;
  value.rack_id = member.rack_id;
  value.client_id = member.client_id;
  value.client_host = member.client_host;
  value.rebalance_timeout_ms = member.rebalance_timeout_ms;
  value.topology_epoch = member.topology_epoch;
  value.process_id = member.process_id;
  value.user_endpoint = member.endpoint;
  for (const auto& [key, tag] : member.client_tags) {
    auto& entry = value.client_tags.emplace_back();
    entry.key = key;
    entry.value = tag;
  }
  write({value.record_type, member.id, std::move(value)});
}

void StreamsGroupChange::write_assignment(const StreamsMember& member) {
  StreamsGroupCurrentMemberAssignmentValue value;
  value.member_epoch = member.epoch;
  value.previous_member_epoch = member.previous_epoch;
  value.state = static_cast<int8_t>(member.state);
  put_epochs(value.active_tasks, member.assigned.active);
  put_tasks(value.standby_tasks, member.assigned.standby);
  put_tasks(value.warmup_tasks, member.assigned.warmup);
  put_epochs(value.active_tasks_pending_revocation, member.revoking.active);
  put_tasks(value.standby_tasks_pending_revocation, member.revoking.standby);
  put_tasks(value.warmup_tasks_pending_revocation, member.revoking.warmup);
  write({value.record_type, member.id, std::move(value)});
}

void StreamsGroupChange::write_topology(const Topology& topology) { write({topology.record_type, "", topology}); }

void StreamsGroupChange::write_epoch(int32_t epoch) {
  write_epoch(epoch, group_.metadata_hash, group_.validated_topology_epoch, group_.assignment_configs);
}

void StreamsGroupChange::write_epoch(int32_t epoch, int64_t metadata_hash, int32_t validated_topology_epoch,
                                     AssignmentConfigs configs) {
  StreamsGroupMetadataValue value;
  value.epoch = epoch;
  value.metadata_hash = metadata_hash;
  value.validated_topology_epoch = validated_topology_epoch;
  value.stored_description_topology_epoch = group_.stored_description_epoch;
  value.failed_description_topology_epoch = group_.failed_description_epoch;
  value.last_assignment_configs.emplace();
  for (auto& [key, setting] : configs) {
    auto& entry = value.last_assignment_configs->emplace_back();
    entry.key = key;
    entry.value = setting;
  }
  write({value.record_type, "", std::move(value)});
}

void StreamsGroupChange::write_target(const std::string& member_id, const Tasks& tasks) {
  StreamsGroupTargetAssignmentMemberValue value;
  put_tasks(value.active_tasks, tasks.active);
  put_tasks(value.standby_tasks, tasks.standby);
  put_tasks(value.warmup_tasks, tasks.warmup);
  write({value.record_type, member_id, std::move(value)});
}

void StreamsGroupChange::write_target_epoch(int32_t epoch, int64_t computed_ms) {
  StreamsGroupTargetAssignmentMetadataValue value;
  value.assignment_epoch = epoch;
  value.assignment_timestamp = computed_ms;
  write({value.record_type, "", std::move(value)});
}

// Kafka fails to load a log in which a member's tombstone precedes the tombstones of its assignments.
void StreamsGroupChange::delete_member(const std::string& member_id) {
  write({StreamsGroupCurrentMemberAssignmentValue::record_type, member_id, std::nullopt});
  write({StreamsGroupTargetAssignmentMemberValue::record_type, member_id, std::nullopt});
  write({StreamsGroupMemberMetadataValue::record_type, member_id, std::nullopt});
}

// Uses Kafka's tombstone order: only the topology tombstone may follow the group metadata tombstone.
void StreamsGroupChange::delete_group() {
  const auto members = group_.members;
  for (const auto& [id, member] : members) delete_member(id);
  for (const int16_t type : {StreamsGroupTargetAssignmentMetadataValue::record_type,
                             StreamsGroupMetadataValue::record_type, StreamsGroupTopologyValue::record_type})
    write({type, "", std::nullopt});
}

void StreamsGroupChange::prepend_records(std::vector<CoordinatorRecord> records) {
  records_.insert(records_.begin(), std::make_move_iterator(records.begin()), std::make_move_iterator(records.end()));
}

}  // namespace moldau::groups
