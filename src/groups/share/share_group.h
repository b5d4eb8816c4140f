// The state of a share group (KIP-932): its members, their assignments, and the partitions initialized in the share
// coordinator. A group changes only by applying its __consumer_offsets records. Its maps are persistent (structurally
// shared), so the copy of the group that is kept for rolling back an append is cheap.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/persistent_map.h"
#include "base/result.h"
#include "groups/assignors/assignor.h"
#include "groups/coordinator_types.h"
#include "protocol/messages/share_group_current_member_assignment_value.h"
#include "protocol/messages/share_group_member_metadata_value.h"
#include "protocol/messages/share_group_metadata_value.h"
#include "protocol/messages/share_group_state_partition_metadata_value.h"
#include "protocol/messages/share_group_target_assignment_member_value.h"
#include "protocol/messages/share_group_target_assignment_metadata_value.h"

namespace moldau::protocol {
class Reader;
}

namespace moldau::groups {

struct ShareMember {
  std::string id;
  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  std::vector<std::string> topics;  // sorted and unique
  int32_t epoch = 0;
  int32_t previous_epoch = -1;
  PartitionsPtr assigned = std::make_shared<const Partitions>();
};
using ShareMemberPtr = std::shared_ptr<const ShareMember>;

struct ShareGroup {
  int32_t epoch = 1;          // the first member's join bumps the epoch to 2, as in Kafka
  int64_t metadata_hash = 0;  // hash of the subscribed topics (KIP-1101)
  int32_t target_epoch = 0;
  int64_t target_computed_ms = 0;
  PersistentMap<std::string, ShareMemberPtr> members;
  PersistentMap<std::string, PartitionsPtr> target;  // target assignment by member id
  ShareGroupTopicMap initialized;                    // partitions with share state; only these are assignable

  // The following fields are not persisted.
  uint64_t checked_topics_version = 0;  // TopicView version when `metadata_hash` was last checked
  int64_t initializing_until_ms = 0;    // when to retry an in-flight share state initialization

  [[nodiscard]] ShareMemberPtr find(std::string_view member_id) const;
  [[nodiscard]] PartitionsPtr target_of(std::string_view member_id) const;
};

// The group state as Kafka names it: Empty or Stable.
[[nodiscard]] std::string_view state_name(const ShareGroup& group);

struct ShareGroupRecord {
  using Value =
      std::variant<protocol::ShareGroupMetadataValue, protocol::ShareGroupMemberMetadataValue,
                   protocol::ShareGroupTargetAssignmentMetadataValue, protocol::ShareGroupTargetAssignmentMemberValue,
                   protocol::ShareGroupCurrentMemberAssignmentValue, protocol::ShareGroupStatePartitionMetadataValue>;
  static constexpr std::array types_with_subkey = {protocol::ShareGroupMemberMetadataValue::record_type,
                                                   protocol::ShareGroupTargetAssignmentMemberValue::record_type,
                                                   protocol::ShareGroupCurrentMemberAssignmentValue::record_type};
  int16_t type = 0;
  std::string subkey;          // the member id; empty for group-level records
  std::optional<Value> value;  // null: tombstone
};

// A tombstone of this record type deletes the group, so it is written last.
inline constexpr int16_t share_group_metadata_record_type = protocol::ShareGroupMetadataValue::record_type;

// The only function that modifies a group's persisted state, both during loading and at runtime.
void apply(ShareGroup& group, const ShareGroupRecord& record);

// A pending change: the updated group and the records that produce it.
class ShareGroupChange {
 public:
  ShareGroupChange(std::string group_id, ShareGroup from) : id_(std::move(group_id)), group_(std::move(from)) {}

  [[nodiscard]] const std::string& id() const { return id_; }
  [[nodiscard]] const ShareGroup& group() const { return group_; }

  void write_member(const ShareMember& member);      // member metadata and subscription
  void write_assignment(const ShareMember& member);  // member epoch and current assignment
  void write_epoch(int32_t epoch, int64_t metadata_hash);
  void write_target(const std::string& member_id, const Partitions& partitions);
  void write_target_epoch(int32_t epoch, int64_t computed_ms);
  void write_initialized(const ShareGroupTopicMap& topics);
  void delete_member(const std::string& member_id);
  void delete_group();
  void set_transient_state(uint64_t checked_topics_version, int64_t initializing_until_ms) {
    group_.checked_topics_version = checked_topics_version;
    group_.initializing_until_ms = initializing_until_ms;
  }

  [[nodiscard]] bool is_empty() const { return records_.empty(); }
  [[nodiscard]] std::vector<CoordinatorRecord> take_records() { return std::move(records_); }

 private:
  void write(ShareGroupRecord record);

  std::string id_;
  ShareGroup group_;
  std::vector<CoordinatorRecord> records_;
};

}  // namespace moldau::groups
