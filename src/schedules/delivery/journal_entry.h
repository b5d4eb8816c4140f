// The record format of __moldau_schedule_state. See docs/internals/schedules.md.
#pragma once

#include <optional>

#include "schedules/delivery/offset_set.h"
#include "schedules/delivery/schedule_producer.h"

namespace moldau::delivery {

inline constexpr int32_t journal_partitions = 8;

// The delivery progress of a schedule partition in its target.
struct TargetProgress {
  Uuid topic_id;                     // the target's topic id; zero if unknown
  ProducerPosition position;         // producer position after the last batch that the target acknowledged
  int64_t delivered_end_offset = 0;  // end offset in the target of the last acknowledged batch
  int64_t scan_start_offset = 0;     // any later delivery starts at or after this target offset
  OffsetSet
      intent_offsets;  // The intent record: the source offsets of the next batch, which may already have been sent.
  int32_t intent_leader_epoch = -1;

  [[nodiscard]] ProducerPosition intent_position() const {
    return intent_leader_epoch == position.leader_epoch ? position : ProducerPosition{intent_leader_epoch, 0};
  }
  // The producer position after the batch in the intent record, if any, has been appended.
  [[nodiscard]] ProducerPosition position_after_intent() const;
};

struct JournalKey {
  Uuid topic_id;
  int32_t partition = 0;
  int64_t part = 0;
  friend auto operator<=>(const JournalKey&, const JournalKey&) = default;
};

struct JournalValue {
  int64_t metadata_offset = 0;          // the writer's metadata log offset, at which the referenced topics existed
  int64_t epoch_start = 0;              // start offset of the writer's leader epoch in the schedule partition
  int64_t first_part = 0;               // journal parts with lower numbers are obsolete
  uint64_t preceding_offset_count = 0;  // number of offsets in parts [first_part, this part)
  OffsetSet done_offsets;
  TargetProgress target;
};

[[nodiscard]] Bytes encode(const JournalKey& key);
[[nodiscard]] Bytes encode(const JournalValue& value);
// These return null for malformed input or a newer version.
[[nodiscard]] std::optional<JournalKey> decode_journal_key(ByteView bytes);
[[nodiscard]] std::optional<JournalValue> decode_journal_value(ByteView bytes);

}  // namespace moldau::delivery
