#include "tiers/catalog/metadata_records.h"

#include <array>

#include "client/partitioner.h"
#include "protocol/messages/remote_log_segment_metadata_record.h"
#include "protocol/messages/remote_log_segment_metadata_update_record.h"
#include "protocol/record_frame.h"

namespace moldau::tiers {

namespace {

using SegmentRecord = protocol::RemoteLogSegmentMetadataRecord;
using UpdateRecord = protocol::RemoteLogSegmentMetadataUpdateRecord;

template <class Record>
Bytes encode_framed(Record record, const RemoteSegment& segment) {
  record.remote_log_segment_id = {.topic_id_partition = {.name = segment.topic,
                                                         .id = segment.partition.topic_id,
                                                         .partition = segment.partition.index},
                                  .id = segment.id};
  protocol::Writer writer;
  protocol::write_metadata_frame(writer, {.type = Record::record_type});
  protocol::encode(writer, record, 0);
  return writer.take();
}

result<MetadataRecord, std::string> from_record(SegmentRecord record) {
  auto& name = record.remote_log_segment_id.topic_id_partition;
  if (record.end_offset == INT64_MAX || record.remote_log_segment_state != 0)
    return fail(std::string("invalid end offset or state"));
  RemoteSegment segment{.topic = std::move(name.name),
                        .partition = {name.id, name.partition},
                        .id = record.remote_log_segment_id.id,
                        .base_offset = Offset(record.start_offset),
                        .end_offset = Offset(record.end_offset + 1),
                        .broker_id = record.broker_id,
                        .max_timestamp_ms = record.max_timestamp_ms,
                        .event_timestamp_ms = record.event_timestamp_ms,
                        .size_bytes = static_cast<uint32_t>(record.segment_size_in_bytes),
                        .is_transaction_index_empty = record.txn_index_empty};
  std::ranges::sort(record.segment_leader_epochs, {}, &SegmentRecord::SegmentLeaderEpochEntry::leader_epoch);
  for (const auto& entry : record.segment_leader_epochs)
    if (entry.leader_epoch >= 0 && entry.offset >= 0)
      (void)segment.epochs.assign(LeaderEpoch(entry.leader_epoch), Offset(entry.offset));
  if (auto problem = segment.problem()) return fail(std::move(*problem));
  return segment;
}

result<MetadataRecord, std::string> from_record(const UpdateRecord& record) {
  const auto state = static_cast<SegmentState>(record.remote_log_segment_state);
  if (state < SegmentState::copied || state > SegmentState::deleted)
    return fail(fmt::format("invalid state {}", record.remote_log_segment_state));
  const auto& name = record.remote_log_segment_id.topic_id_partition;
  return StateChange{{name.id, name.partition}, record.remote_log_segment_id.id, state};
}

template <class Record>
result<MetadataRecord, std::string> decode_framed(protocol::Reader& reader, int16_t version) {
  if (!Record::valid_versions.contains(version)) return fail(fmt::format("unsupported version {}", version));
  auto record = protocol::decode<Record>(reader, version);
  if (!record) return fail(record.error().to_string());
  return from_record(std::move(*record));
}

}  // namespace

Bytes encode_metadata_record(const RemoteSegment& segment, SegmentState state, int32_t broker_id, int64_t now_ms) {
  if (state != SegmentState::copy_started)
    return encode_framed(UpdateRecord{.broker_id = broker_id,
                                      .event_timestamp_ms = now_ms,
                                      .remote_log_segment_state = static_cast<int8_t>(state)},
                         segment);
  SegmentRecord record{.start_offset = segment.base_offset.value(),
                       .end_offset = segment.end_offset.value() - 1,
                       .broker_id = segment.broker_id,
                       .max_timestamp_ms = segment.max_timestamp_ms,
                       .event_timestamp_ms = segment.event_timestamp_ms,
                       .segment_size_in_bytes = static_cast<int32_t>(segment.size_bytes),
                       .txn_index_empty = segment.is_transaction_index_empty};
  for (const EpochEntry& entry : segment.epochs.entries())
    record.segment_leader_epochs.push_back({.leader_epoch = entry.epoch.value(), .offset = entry.start_offset.value()});
  return encode_framed(std::move(record), segment);
}

result<MetadataRecord, std::string> decode_metadata_record(ByteView value) {
  protocol::Reader reader(value);
  const auto frame = protocol::read_metadata_frame(reader);
  if (!frame) return fail(frame.error().to_string());
  if (frame->type == SegmentRecord::record_type) return decode_framed<SegmentRecord>(reader, frame->version);
  if (frame->type == UpdateRecord::record_type) return decode_framed<UpdateRecord>(reader, frame->version);
  return MetadataRecord();
}

int32_t metadata_partition_of(const PartitionId& partition, int32_t partition_count) {
  // Java's Objects.hash() of two longs and an int.
  const auto hash_code = [](int64_t bits) { return static_cast<uint32_t>(bits ^ (bits >> 32)); };
  const uint32_t hash =
      ((31 + hash_code(partition.topic_id.least_significant)) * 31 + hash_code(partition.topic_id.most_significant)) *
          31 +
      static_cast<uint32_t>(partition.index);
  std::array<std::byte, sizeof hash> key;
  store_be(key.data(), hash);
  return client::partition_of_key(key, partition_count);
}

}  // namespace moldau::tiers
