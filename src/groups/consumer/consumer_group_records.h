// Consumer group (KIP-848) records in __consumer_offsets, and how they are applied to a group.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/result.h"
#include "groups/consumer/consumer_group.h"
#include "protocol/messages/consumer_group_current_member_assignment_value.h"
#include "protocol/messages/consumer_group_member_metadata_value.h"
#include "protocol/messages/consumer_group_metadata_value.h"
#include "protocol/messages/consumer_group_partition_metadata_value.h"
#include "protocol/messages/consumer_group_regular_expression_value.h"
#include "protocol/messages/consumer_group_target_assignment_member_value.h"
#include "protocol/messages/consumer_group_target_assignment_metadata_value.h"

namespace moldau::protocol {
class Reader;
}

namespace moldau::groups {

// The tombstone of this record type deletes the group, so it is written last.
inline constexpr int16_t consumer_group_metadata_record_type = protocol::ConsumerGroupMetadataValue::record_type;

struct ConsumerGroupRecord {
  using Value =
      std::variant<protocol::ConsumerGroupMetadataValue, protocol::ConsumerGroupPartitionMetadataValue,
                   protocol::ConsumerGroupMemberMetadataValue, protocol::ConsumerGroupTargetAssignmentMetadataValue,
                   protocol::ConsumerGroupTargetAssignmentMemberValue,
                   protocol::ConsumerGroupCurrentMemberAssignmentValue, protocol::ConsumerGroupRegularExpressionValue>;
  static constexpr std::array types_with_subkey = {protocol::ConsumerGroupMemberMetadataValue::record_type,
                                                   protocol::ConsumerGroupTargetAssignmentMemberValue::record_type,
                                                   protocol::ConsumerGroupCurrentMemberAssignmentValue::record_type,
                                                   protocol::ConsumerGroupRegularExpressionValue::record_type};
  int16_t type = 0;
  std::string subkey;          // member id or regular expression; empty for group-level records
  std::optional<Value> value;  // null: tombstone
};

// Applies a record. This is the only way a group is modified, both during loading and at run time.
void apply(ConsumerGroup& group, const ConsumerGroupRecord& record);

// A pending change: the resulting group state and the records that produce it.
class ConsumerGroupChange {
 public:
  ConsumerGroupChange(std::string group_id, ConsumerGroup from) : id_(std::move(group_id)), group_(std::move(from)) {}

  [[nodiscard]] const std::string& id() const { return id_; }
  [[nodiscard]] const ConsumerGroup& group() const { return group_; }

  void write_member(const ConsumerMember& member);      // member metadata and subscription
  void write_assignment(const ConsumerMember& member);  // member epoch and current assignment
  void write_epoch(int32_t epoch, int64_t metadata_hash);
  void write_target(const std::string& member_id, const Partitions& partitions);
  void write_target_epoch(int32_t epoch, int64_t computed_ms);
  void write_regex(const std::string& regex, const ResolvedRegex& resolved);
  void delete_regex(const std::string& regex);
  void delete_partition_metadata();
  void delete_member(const std::string& member_id);
  void delete_group();
  void set_checked_topics_version(uint64_t version) { group_.checked_topics_version = version; }

  // Prepends other records, such as a classic group's tombstone, that must be written atomically with this change.
  void prepend_records(std::vector<CoordinatorRecord> records);

  [[nodiscard]] bool is_empty() const { return records_.empty(); }
  [[nodiscard]] std::vector<CoordinatorRecord> take_records() { return std::move(records_); }

 private:
  void write(ConsumerGroupRecord record);
  template <class Value>
  void write_tombstone(std::string subkey = "") {
    write({Value::record_type, std::move(subkey), std::nullopt});
  }

  std::string id_;
  ConsumerGroup group_;
  std::vector<CoordinatorRecord> records_;
};

}  // namespace moldau::groups
