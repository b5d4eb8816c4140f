// The records of __moldau_schedule_state. docs/internals/schedules.md
#pragma once

#include <optional>

#include "delivery/offset_set.h"
#include "delivery/schedule_producer.h"

namespace moldau::delivery {

inline constexpr int32_t journal_partitions = 8;

// How far a schedule partition has written to its target.
struct TargetProgress {
  Uuid topic_id;              // zero: unknown
  ProducerPosition position;  // after the last batch that the target has acknowledged
  int64_t delivered_end = 0;  // the end offset of that batch
  int64_t known_end = 0;      // later batches lie at or after this offset
  OffsetSet intent;           // the records of the next batch, which may have been sent
  int32_t intent_leader_epoch = -1;

  [[nodiscard]] ProducerPosition intent_position() const {
    return intent_leader_epoch == position.leader_epoch ? position : ProducerPosition{intent_leader_epoch, 0};
  }
  // Where the producer stands once all that was sent has arrived.
  [[nodiscard]] ProducerPosition furthest_position() const;
};

struct JournalKey {
  Uuid topic_id;
  int32_t partition = 0;
  int64_t part = 0;
  friend auto operator<=>(const JournalKey&, const JournalKey&) = default;
};

struct JournalValue {
  int64_t metadata_offset = 0;  // a reader that has applied it knows the topics that the entry names
  int64_t epoch_start = 0;      // where the leader epoch of its writer begins in the schedule partition
  int64_t first_part = 0;       // earlier ones are obsolete
  uint64_t earlier_count = 0;   // of the offsets in the parts from there to before this one
  OffsetSet done;
  TargetProgress target;
};

[[nodiscard]] Bytes encode(const JournalKey& key);
[[nodiscard]] Bytes encode(const JournalValue& value);
// Null for malformed bytes, and for a later version.
[[nodiscard]] std::optional<JournalKey> decode_journal_key(ByteView bytes);
[[nodiscard]] std::optional<JournalValue> decode_journal_value(ByteView bytes);

}  // namespace moldau::delivery
