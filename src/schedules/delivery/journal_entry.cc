#include "schedules/delivery/journal_entry.h"

#include "protocol/reader.h"
#include "protocol/record_batch.h"
#include "protocol/writer.h"

namespace moldau::delivery {

static constexpr int16_t journal_version = 0;

ProducerPosition TargetProgress::position_after_intent() const {
  if (intent_offsets.empty()) return position;
  return {intent_leader_epoch,
          protocol::advance_sequence(intent_position().sequence, static_cast<int32_t>(intent_offsets.count()))};
}

Bytes encode(const JournalKey& key) {
  protocol::Writer out;
  out.int16(journal_version);
  out.uuid(key.topic_id);
  out.int32(key.partition);
  out.varlong(key.part);
  return out.take();
}

std::optional<JournalKey> decode_journal_key(ByteView bytes) {
  protocol::Reader in(bytes);
  if (in.int16() != journal_version) return std::nullopt;
  const JournalKey key{in.uuid(), in.int32(), in.varlong()};
  if (in.failed() || key.part < 0 || key.part > INT64_MAX / 2) return std::nullopt;
  return key;
}

Bytes encode(const JournalValue& value) {
  protocol::Writer out;
  out.int16(journal_version);
  out.varlong(value.metadata_offset);
  out.varlong(value.epoch_start);
  out.varlong(value.first_part);
  out.unsigned_varlong(value.preceding_offset_count);
  out.bytes(value.done_offsets.encoded(), true);
  out.uuid(value.target.topic_id);
  out.varint(value.target.position.leader_epoch);
  out.varint(value.target.position.sequence);
  out.varlong(value.target.delivered_end_offset);
  out.varlong(value.target.scan_start_offset);
  out.bytes(value.target.intent_offsets.encoded(), true);
  out.varint(value.target.intent_leader_epoch);
  return out.take();
}

std::optional<JournalValue> decode_journal_value(ByteView bytes) {
  protocol::Reader in(bytes);
  const auto read_set = [&in] {
    std::optional<OffsetSet> set = OffsetSet::decode(in.bytes(true));
    if (!set) in.fail(protocol::DecodeError::Reason::malformed);
    return std::move(set).value_or(OffsetSet());
  };
  if (in.int16() != journal_version) return std::nullopt;
  JournalValue value{.metadata_offset = in.varlong(),
                     .epoch_start = in.varlong(),
                     .first_part = in.varlong(),
                     .preceding_offset_count = in.unsigned_varlong(),
                     .done_offsets = read_set(),
                     .target = {.topic_id = in.uuid(),
                                .position = {in.varint(), in.varint()},
                                .delivered_end_offset = in.varlong(),
                                .scan_start_offset = in.varlong(),
                                .intent_offsets = read_set(),
                                .intent_leader_epoch = in.varint()}};
  const TargetProgress& target = value.target;
  if (in.failed() || value.epoch_start < 0 || value.first_part < 0 || target.position.sequence < 0 ||
      target.delivered_end_offset < 0 || target.scan_start_offset < 0 || target.intent_offsets.count() > INT32_MAX)
    return std::nullopt;
  return value;
}

}  // namespace moldau::delivery
