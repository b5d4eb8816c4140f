// Encodes and decodes the records of __consumer_offsets, like Kafka 4.4. A key starts with the record type, a value
// with its version, both int16. docs/internals/groups.md lists the types.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <variant>

#include "base/result.h"
#include "groups/classic/classic_group.h"
#include "groups/consumer/consumer_group_records.h"
#include "groups/coordinator_types.h"
#include "groups/offsets/offset_store.h"
#include "groups/share/share_group.h"
#include "groups/streams/streams_group.h"
#include "protocol/messages/group_metadata_value.h"

namespace moldau::groups {

// The record of `partition_count_index`. Not one of Kafka's types, so its coordinators and tools skip it.
inline constexpr int16_t partition_count_record_type = 1000;

// Builds an offset commit record. The value uses version 4, which has the topic id, unless the client set an expiry
// time, which only version 1 can store.
[[nodiscard]] CoordinatorRecord offset_record(const OffsetKey& key, const CommittedOffset& offset);
[[nodiscard]] CoordinatorRecord offset_tombstone(const OffsetKey& key);

// Builds a version 3 group metadata record. Uses `assignments`, keyed by member id, instead of the members' current
// assignments; members without an entry get an empty assignment.
[[nodiscard]] CoordinatorRecord group_record(const std::string& group_id, const ClassicGroup& group,
                                             const std::map<std::string, Bytes>& assignments);
// Builds the group metadata record for a new group, with generation 0 and no members.
[[nodiscard]] CoordinatorRecord new_group_record(const std::string& group_id, const ClassicGroup& group);
[[nodiscard]] CoordinatorRecord group_tombstone(const std::string& group_id);

struct OffsetRecord {
  OffsetKey key;
  std::optional<CommittedOffset> offset;  // null: tombstone
};
struct ClassicGroupRecord {
  std::string group;
  std::optional<protocol::GroupMetadataValue> value;
};
struct ParsedConsumerGroupRecord {
  std::string group;
  ConsumerGroupRecord record;
};
struct ParsedShareGroupRecord {
  std::string group;
  ShareGroupRecord record;
};
struct ParsedStreamsGroupRecord {
  std::string group;
  StreamsGroupRecord record;
};
// A record type that Kafka 4.4 does not define.
struct UnknownRecord {
  int16_t record_type = 0;
};
using ParsedRecord = std::variant<OffsetRecord, ClassicGroupRecord, ParsedConsumerGroupRecord, ParsedShareGroupRecord,
                                  ParsedStreamsGroupRecord, UnknownRecord>;

// Parses a __consumer_offsets record; a null `value` is a tombstone. On failure, returns a loggable description of why
// the record is invalid.
[[nodiscard]] result<ParsedRecord, std::string> parse_record(ByteView key, std::optional<ByteView> value);

}  // namespace moldau::groups
