// What the records of a schedule topic (docs/delivery-times.md) show to everybody who reads them: their headers, and
// the producer ids that deliver them.
#pragma once

#include <optional>
#include <string_view>

#include "base/ids.h"
#include "base/text.h"
#include "protocol/record.h"

namespace moldau::protocol {

inline constexpr std::string_view deliver_after_header = "moldau.deliver.after";
inline constexpr std::string_view deliver_at_header = "moldau.deliver.at";
inline constexpr std::string_view expire_after_header = "moldau.expire.after";
inline constexpr std::string_view expire_at_header = "moldau.expire.at";
inline constexpr std::string_view priority_header = "moldau.priority";
// Added to delivered records: the source offset in the schedule topic, and the original producer timestamp.
inline constexpr std::string_view delayed_offset_header = "moldau.delayed.offset";
inline constexpr std::string_view delayed_timestamp_header = "moldau.delayed.timestamp";

// The controller allocates ordinary producer ids from 0 upward.
inline constexpr int64_t first_schedule_producer_id = int64_t{1} << 62;
[[nodiscard]] inline bool is_schedule_producer(ProducerId id) { return id.value() >= first_schedule_producer_id; }

// Returns the value of the last header with this key; null if there is none or it is not a non-negative int64.
[[nodiscard]] inline std::optional<int64_t> find_numeric_header(const RecordHeaders& headers, std::string_view key) {
  std::optional<int64_t> number;
  for (const RecordHeader& header : headers)
    if (header.key == key) number = parse_number(as_text(header.value.value_or(ByteView())), 0);
  return number;
}

}  // namespace moldau::protocol
