// The state of one streams group (KIP-1071): a Kafka Streams application, its members, and who has which of its tasks.
//
// The epochs have the same meaning as in a consumer group (consumer_group.h). The members send the topology: which
// topics each part of the application reads, and which ones it needs for itself. A group changes only by its records in
// __consumer_offsets. It consists of persistent maps, so a copy, as kept to undo an append, costs next to nothing.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/persistent_map.h"
#include "base/result.h"
#include "groups/consumer_group.h"
#include "groups/coordinator_types.h"
#include "groups/streams_tasks.h"
#include "groups/streams_topology.h"
#include "protocol/messages/streams_group_current_member_assignment_value.h"
#include "protocol/messages/streams_group_member_metadata_value.h"
#include "protocol/messages/streams_group_metadata_value.h"
#include "protocol/messages/streams_group_target_assignment_member_value.h"
#include "protocol/messages/streams_group_target_assignment_metadata_value.h"

namespace moldau::protocol {
class Reader;
}

namespace moldau::groups {

// The values are those of the log, and others than in consumer groups.
enum class StreamsMemberState : int8_t {
  stable = 1,
  unrevoked_tasks = 2,   // it must give up tasks first
  unreleased_tasks = 3,  // others still hold some of its tasks
  unknown = 127,         // written by a newer release
};

struct StreamsMember {
  // Where other members can query this one's state.
  using Endpoint = protocol::StreamsGroupMemberMetadataValue::Endpoint;

  std::string id;
  std::optional<std::string> instance_id;
  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  int32_t rebalance_timeout_ms = -1;
  int32_t topology_epoch = -1;
  std::string process_id;  // the threads of one process are members of their own
  std::optional<Endpoint> endpoint;
  std::map<std::string, std::string> client_tags;
  int32_t epoch = 0;
  int32_t previous_epoch = 0;
  StreamsMemberState state = StreamsMemberState::stable;
  HeldTasks assigned;
  HeldTasks revoking;  // to be given up
  friend bool operator==(const StreamsMember&, const StreamsMember&) = default;

  [[nodiscard]] bool is_reconciled_to(int32_t target_epoch) const {
    return state == StreamsMemberState::stable && epoch == target_epoch;
  }
};
using StreamsMemberPtr = std::shared_ptr<const StreamsMember>;
using TasksPtr = std::shared_ptr<const Tasks>;
using AssignmentConfigs = std::map<std::string, std::string>;

// How far a member's copies of the state are, as it says: the sums of their offsets, and of the ends of the changelogs.
struct TaskOffsets {
  std::map<TaskId, int64_t> at;
  std::map<TaskId, int64_t> end;
};
using TaskOffsetsPtr = std::shared_ptr<const TaskOffsets>;

struct StreamsGroup {
  int32_t epoch = 1;
  int64_t metadata_hash = 0;  // of the topics that the topology needs (KIP-1101)
  int32_t validated_topology_epoch = -1;
  AssignmentConfigs assignment_configs;  // those of the last group epoch
  int32_t stored_description_epoch = -1;
  int32_t failed_description_epoch = -1;
  int32_t target_epoch = 1;
  int64_t target_computed_ms = 0;
  TopologyPtr topology;  // null until a member has sent it
  PersistentMap<std::string, StreamsMemberPtr> members;
  PersistentMap<std::string, std::string> static_members;  // instance id to member id
  PersistentMap<std::string, TasksPtr> target;             // by member

  // Not stored.
  uint64_t checked_topics = 0;  // the state of the cluster's topics when `plan` was made; 0: to be made
  TopologyPlanPtr plan;         // how the topology fits the cluster's topics
  int64_t first_join_ms = 0;    // when a member joined the empty group, which delays the first assignment
  std::string shutdown_by;      // the member that has asked all others to stop; empty: none
  int32_t endpoint_epoch = 0;   // rises when members with an endpoint get other tasks
  PersistentMap<std::string, TaskOffsetsPtr> offsets;  // by member

  // Null if there is no such member.
  [[nodiscard]] StreamsMemberPtr find(std::string_view member_id) const;
  [[nodiscard]] StreamsMemberPtr find_static(const std::optional<std::string>& instance_id) const;
  [[nodiscard]] TasksPtr target_of(std::string_view member_id) const;
};

// Kafka's name of the state: Empty, NotReady, Assigning, Reconciling or Stable.
[[nodiscard]] std::string_view state_name(const StreamsGroup& group);
// Whether the application reads the topic, and has members.
[[nodiscard]] bool is_subscribed(const StreamsGroup& group, std::string_view topic);

struct StreamsGroupRecord {
  using Value = std::variant<protocol::StreamsGroupMetadataValue, protocol::StreamsGroupMemberMetadataValue,
                             protocol::StreamsGroupTargetAssignmentMetadataValue,
                             protocol::StreamsGroupTargetAssignmentMemberValue,
                             protocol::StreamsGroupCurrentMemberAssignmentValue, protocol::StreamsGroupTopologyValue>;
  static constexpr std::array types_with_part = {protocol::StreamsGroupMemberMetadataValue::record_type,
                                                 protocol::StreamsGroupTargetAssignmentMemberValue::record_type,
                                                 protocol::StreamsGroupCurrentMemberAssignmentValue::record_type};
  int16_t type = 0;
  std::string part;            // the member id; empty if the record is about the whole group
  std::optional<Value> value;  // null: tombstone
};

// Ends the group. The tombstone of its topology may follow.
inline constexpr int16_t streams_group_epoch_record = protocol::StreamsGroupMetadataValue::record_type;

// The only function that changes what is stored of a group, both while loading and while running.
void apply(StreamsGroup& group, const StreamsGroupRecord& record);

// A change in the making: the group as it will be, and the records that lead there.
class StreamsGroupChange {
 public:
  StreamsGroupChange(std::string group_id, StreamsGroup from) : id_(std::move(group_id)), group_(std::move(from)) {}

  [[nodiscard]] const std::string& id() const { return id_; }
  [[nodiscard]] const StreamsGroup& group() const { return group_; }
  // To change what is not stored.
  [[nodiscard]] StreamsGroup& unstored() { return group_; }

  void write_member(const StreamsMember& member);      // who it is
  void write_assignment(const StreamsMember& member);  // its epoch and tasks
  void write_topology(const Topology& topology);
  // The other values stay as they are.
  void write_epoch(int32_t epoch);
  void write_epoch(int32_t epoch, int64_t metadata_hash, int32_t validated_topology_epoch, AssignmentConfigs configs);
  void write_target(const std::string& member_id, const Tasks& tasks);
  void write_target_epoch(int32_t epoch, int64_t computed_ms);
  void delete_member(const std::string& member_id);
  void delete_group();
  // Records of another kind that belong to the same change; they come first.
  void write_first(std::vector<CoordinatorRecord> records);

  [[nodiscard]] bool is_empty() const { return records_.empty(); }
  [[nodiscard]] std::vector<CoordinatorRecord> take_records() { return std::move(records_); }

 private:
  void write(StreamsGroupRecord record);

  std::string id_;
  StreamsGroup group_;
  std::vector<CoordinatorRecord> records_;
};

}  // namespace moldau::groups
