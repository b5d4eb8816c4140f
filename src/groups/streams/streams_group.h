// The state of a streams group (KIP-1071): the members of a Kafka Streams application and their task assignments.
//
// Epochs have the same meaning as in a consumer group (consumer_group.h). Members send the topology, which lists the
// source topics and internal topics of each subtopology. A group changes only by applying its __consumer_offsets
// records. Its maps are persistent (structurally shared), so the copy of the group that is kept for rolling back an
// append is cheap.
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
#include "groups/consumer/consumer_group.h"
#include "groups/coordinator_types.h"
#include "groups/streams/streams_tasks.h"
#include "groups/streams/streams_topology.h"
#include "protocol/messages/streams_group_current_member_assignment_value.h"
#include "protocol/messages/streams_group_member_metadata_value.h"
#include "protocol/messages/streams_group_metadata_value.h"
#include "protocol/messages/streams_group_target_assignment_member_value.h"
#include "protocol/messages/streams_group_target_assignment_metadata_value.h"

namespace moldau::protocol {
class Reader;
}

namespace moldau::groups {

// These values are persisted in the log, and differ from those of consumer groups.
enum class StreamsMemberState : int8_t {
  stable = 1,
  unrevoked_tasks = 2,   // must revoke tasks before advancing its epoch
  unreleased_tasks = 3,  // waiting for other members to release tasks
  unknown = 127,         // written by a newer release
};

struct StreamsMember {
  // The endpoint for interactive queries (application.server).
  using Endpoint = protocol::StreamsGroupMemberMetadataValue::Endpoint;

  std::string id;
  std::optional<std::string> instance_id;
  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  int32_t rebalance_timeout_ms = -1;
  int32_t topology_epoch = -1;
  std::string process_id;  // each stream thread of a process is a separate member
  std::optional<Endpoint> endpoint;
  std::map<std::string, std::string> client_tags;
  int32_t epoch = 0;
  int32_t previous_epoch = 0;
  StreamsMemberState state = StreamsMemberState::stable;
  AssignedTasks assigned;
  AssignedTasks revoking;  // pending revocation
  friend bool operator==(const StreamsMember&, const StreamsMember&) = default;

  [[nodiscard]] bool is_reconciled_to(int32_t target_epoch) const {
    return state == StreamsMemberState::stable && epoch == target_epoch;
  }
};
using StreamsMemberPtr = std::shared_ptr<const StreamsMember>;
using TasksPtr = std::shared_ptr<const Tasks>;
using AssignmentConfigs = std::map<std::string, std::string>;

// The progress of a member's local state, as reported per task: the sum of its changelog offsets and the sum of its
// changelog end offsets.
struct TaskOffsets {
  std::map<TaskId, int64_t> offsets;
  std::map<TaskId, int64_t> end_offsets;
};
using TaskOffsetsPtr = std::shared_ptr<const TaskOffsets>;

struct StreamsGroup {
  int32_t epoch = 1;
  int64_t metadata_hash = 0;  // hash of the topology's topics (KIP-1101)
  int32_t validated_topology_epoch = -1;
  AssignmentConfigs assignment_configs;  // as of the last group epoch bump
  int32_t stored_description_epoch = -1;
  int32_t failed_description_epoch = -1;
  int32_t target_epoch = 1;
  int64_t target_computed_ms = 0;
  TopologyPtr topology;  // null until a member has sent it
  PersistentMap<std::string, StreamsMemberPtr> members;
  PersistentMap<std::string, std::string> static_members;  // instance id to member id
  PersistentMap<std::string, TasksPtr> target;             // target assignment by member id

  // The following fields are not persisted.
  uint64_t checked_topics_version = 0;        // TopicView version when the topology was last resolved; 0: never
  ConfiguredTopologyPtr configured_topology;  // the topology resolved against topic metadata
  int64_t first_join_ms = 0;                  // when the first member joined; starts the initial rebalance delay
  std::string shutdown_requested_by;          // the member that requested an application shutdown; empty if none
  int32_t endpoint_epoch = 0;                 // bumped when an endpoint or its tasks change
  PersistentMap<std::string, TaskOffsetsPtr> task_offsets;  // reported task offsets by member id

  // Null if there is no such member.
  [[nodiscard]] StreamsMemberPtr find(std::string_view member_id) const;
  [[nodiscard]] StreamsMemberPtr find_static(const std::optional<std::string>& instance_id) const;
  [[nodiscard]] TasksPtr target_of(std::string_view member_id) const;
};

// The group state as Kafka names it: Empty, NotReady, Assigning, Reconciling or Stable.
[[nodiscard]] std::string_view state_name(const StreamsGroup& group);
// Whether the group has members and its topology reads the topic.
[[nodiscard]] bool is_subscribed(const StreamsGroup& group, std::string_view topic);

struct StreamsGroupRecord {
  using Value = std::variant<protocol::StreamsGroupMetadataValue, protocol::StreamsGroupMemberMetadataValue,
                             protocol::StreamsGroupTargetAssignmentMetadataValue,
                             protocol::StreamsGroupTargetAssignmentMemberValue,
                             protocol::StreamsGroupCurrentMemberAssignmentValue, protocol::StreamsGroupTopologyValue>;
  static constexpr std::array types_with_subkey = {protocol::StreamsGroupMemberMetadataValue::record_type,
                                                   protocol::StreamsGroupTargetAssignmentMemberValue::record_type,
                                                   protocol::StreamsGroupCurrentMemberAssignmentValue::record_type};
  int16_t type = 0;
  std::string subkey;          // the member id; empty for group-level records
  std::optional<Value> value;  // null: tombstone
};

// A tombstone of this record type deletes the group. Only the topology tombstone may follow it.
inline constexpr int16_t streams_group_metadata_record_type = protocol::StreamsGroupMetadataValue::record_type;

// The only function that modifies a group's persisted state, both during loading and at runtime.
void apply(StreamsGroup& group, const StreamsGroupRecord& record);

// A pending change: the updated group and the records that produce it.
class StreamsGroupChange {
 public:
  StreamsGroupChange(std::string group_id, StreamsGroup from) : id_(std::move(group_id)), group_(std::move(from)) {}

  [[nodiscard]] const std::string& id() const { return id_; }
  [[nodiscard]] const StreamsGroup& group() const { return group_; }
  // Mutable access, only for the fields that are not persisted.
  [[nodiscard]] StreamsGroup& transient_state() { return group_; }

  void write_member(const StreamsMember& member);      // member metadata
  void write_assignment(const StreamsMember& member);  // member epoch and current assignment
  void write_topology(const Topology& topology);
  // Sets the group epoch and leaves the other group metadata fields unchanged.
  void write_epoch(int32_t epoch);
  void write_epoch(int32_t epoch, int64_t metadata_hash, int32_t validated_topology_epoch, AssignmentConfigs configs);
  void write_target(const std::string& member_id, const Tasks& tasks);
  void write_target_epoch(int32_t epoch, int64_t computed_ms);
  void delete_member(const std::string& member_id);
  void delete_group();
  // Prepends other records, such as a classic group's tombstone, that must be written atomically with this change.
  void prepend_records(std::vector<CoordinatorRecord> records);

  [[nodiscard]] bool is_empty() const { return records_.empty(); }
  [[nodiscard]] std::vector<CoordinatorRecord> take_records() { return std::move(records_); }

 private:
  void write(StreamsGroupRecord record);

  std::string id_;
  StreamsGroup group_;
  std::vector<CoordinatorRecord> records_;
};

}  // namespace moldau::groups
