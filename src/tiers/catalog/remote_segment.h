// RemoteSegment: the metadata of one attempt to upload a log segment (KIP-405), and the keys of its objects. Plain
// data. Kafka: RemoteLogSegmentMetadata.
#pragma once

#include <compare>
#include <memory>
#include <optional>
#include <string>

#include "base/leader_epochs.h"
#include "base/uuid.h"

namespace moldau::tiers {

struct PartitionId {
  Uuid topic_id;
  int32_t index = 0;
  friend auto operator<=>(const PartitionId&, const PartitionId&) = default;
};

// Kafka's RemoteLogSegmentState. A segment's state only increases.
enum class SegmentState : int8_t { copy_started = 0, copied = 1, deletion_started = 2, deleted = 3 };

struct RemoteSegment {
  std::string topic;
  PartitionId partition;
  Uuid id;  // random for each attempt, so that no object is ever overwritten
  Offset base_offset;
  Offset end_offset;  // exclusive, unlike in records and manifests
  int32_t broker_id = -1;
  int64_t max_timestamp_ms = -1;
  int64_t event_timestamp_ms = -1;  // when the upload started
  LeaderEpochs epochs;              // the epochs within the segment; never empty
  uint32_t size_bytes = 0;
  bool is_transaction_index_empty = false;

  [[nodiscard]] LeaderEpoch last_epoch() const { return epochs.latest()->epoch; }
  // Describes why the fields cannot be those of a real segment; null if they can. Check this for all external input.
  [[nodiscard]] std::optional<std::string> problem() const;
};
using RemoteSegmentPtr = std::shared_ptr<const RemoteSegment>;

// The leader epochs of a replica's log. They identify its records: if two logs have an offset in the same epoch, they
// are identical up to that offset (Log Matching, Raft paper, section 5.3).
struct History {
  LeaderEpochs epochs;
  Offset end;  // the log end offset
};

// The offset up to which `segment` holds the records of `history`: its end offset, less if an unclean leader election
// truncated the rest or the replica lags, and its base offset if they have nothing in common.
[[nodiscard]] Offset matching_end(const RemoteSegment& segment, const History& history);

// --- object keys, in the layout of Aiven's storage plugin ---

// In the order of upload: a segment with a manifest is complete.
enum class ObjectKind : uint8_t { log, indexes, manifest };

// `TOPIC-TOPICID/PARTITION/`
[[nodiscard]] std::string partition_prefix(std::string_view topic, const PartitionId& partition);
// `TOPIC-TOPICID/PARTITION/BASEOFFSET-SEGMENTID.SUFFIX`
[[nodiscard]] std::string object_key(const RemoteSegment& segment, ObjectKind kind);

struct TopicName {
  std::string name;
  Uuid id;
};
// Parses `TOPIC-TOPICID/`.
[[nodiscard]] std::optional<TopicName> parse_topic_prefix(std::string_view prefix);

struct ObjectName {
  std::string topic;
  PartitionId partition;
  Offset base_offset;
  Uuid segment_id;
  ObjectKind kind = ObjectKind::log;
};
// Null for any key that object_key() cannot return.
[[nodiscard]] std::optional<ObjectName> parse_object_key(std::string_view key);
[[nodiscard]] bool is_manifest_key(std::string_view key);

}  // namespace moldau::tiers
