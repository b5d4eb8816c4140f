// When a record may be read: the headers with which a producer says it, and the marks that tell readers and the leader
// which batches to look into. docs/delivery-times.md
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/batch_validation.h"
#include "protocol/delivery_marks.h"
#include "protocol/record_batch.h"

namespace moldau::delivery {

inline constexpr std::string_view deliver_after_header = "moldau.deliver.after";
inline constexpr std::string_view deliver_at_header = "moldau.deliver.at";
inline constexpr std::string_view expire_after_header = "moldau.expire.after";
inline constexpr std::string_view expire_at_header = "moldau.expire.at";
inline constexpr std::string_view priority_header = "moldau.priority";
// Of the copy of a record that has waited: where and when it was written.
inline constexpr std::string_view delayed_offset_header = "moldau.delayed.offset";
inline constexpr std::string_view delayed_timestamp_header = "moldau.delayed.timestamp";

struct RecordTimes {
  std::optional<int64_t> deliver_at_ms;
  std::optional<int64_t> expire_at_ms;
  std::optional<int64_t> expire_after_ms;  // after its delivery time, or its timestamp without one
  int32_t priority = 0;

  // When a record expires that may be read from `since_ms` on; INT64_MAX: never.
  [[nodiscard]] int64_t expiry_ms(int64_t since_ms) const;
};

// What the record's headers say, or what is wrong with them. Of several that say the same, the last one counts: whoever
// sends a record on may add it to those that were there.
[[nodiscard]] result<RecordTimes, std::string> read_times(const protocol::Record& record);

struct DeliveryTerms {
  int64_t topic_delay_ms = 0;  // moldau.delivery.delay.ms, at least 0
  int32_t priorities = 1;      // moldau.delivery.priorities
  int64_t retention_ms = -1;   // retention.ms, the longest wait; -1: none
  int64_t now_ms = 0;
  bool sets_timestamps = false;          // message.timestamp.type=LogAppendTime
  size_t batch_memory_bytes = 16 << 20;  // for a compressed batch: see protocol::max_decompressed_bytes
};

// Whether the records of a batch are better read off the shard: a few compressed bytes may hold many megabytes.
[[nodiscard]] bool takes_long(ByteView batch);

// Checks the times in a producer's batch, and marks the batch if records have some. INVALID_RECORD for times that are
// invalid or too far away, and for offsets out of order; MESSAGE_TOO_LARGE if it decompresses to too much. Leaves a
// damaged batch as it is, for the log to refuse.
[[nodiscard]] result<void, protocol::BatchRejection> mark_times(MutableByteView batch, const DeliveryTerms& terms);

// Whether a record of a marked batch waits, or has waited, for its time where it lies. Consumers never read it there.
[[nodiscard]] constexpr bool is_held_back(int16_t attributes, const RecordTimes& times) {
  if ((attributes & protocol::delivered_bit) != 0) return false;
  return times.deliver_at_ms.has_value() || (attributes & protocol::delayed_bit) != 0;
}

}  // namespace moldau::delivery
