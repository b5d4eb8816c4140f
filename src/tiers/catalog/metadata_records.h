// The records of the topic __remote_log_metadata (KIP-405), and which of its partitions holds them.
#pragma once

#include <string>
#include <variant>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/topic_name.h"
#include "tiers/catalog/remote_segment.h"

namespace moldau::tiers {

using protocol::remote_log_metadata_topic;

// Kafka's RemoteLogSegmentMetadataUpdateRecord.
struct StateChange {
  PartitionId partition;
  Uuid segment_id;
  SegmentState state = SegmentState::copied;
};
// A RemoteSegment announces an upload, in state copy_started. Kafka defines further record types, but never writes
// them; they decode to std::monostate.
using MetadataRecord = std::variant<std::monostate, RemoteSegment, StateChange>;

// The record value that puts `segment` into `state`. `broker_id` and `now_ms` describe who changed the state, and when.
[[nodiscard]] Bytes encode_metadata_record(const RemoteSegment& segment, SegmentState state, int32_t broker_id,
                                           int64_t now_ms);
[[nodiscard]] result<MetadataRecord, std::string> decode_metadata_record(ByteView value);

// Kafka: RemoteLogMetadataTopicPartitioner.
[[nodiscard]] int32_t metadata_partition_of(const PartitionId& partition, int32_t partition_count);

}  // namespace moldau::tiers
