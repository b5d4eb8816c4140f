// Due and expiry times of schedule topic records: the headers that producers set, and the headers added on delivery.
// See docs/delivery-times.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "protocol/record.h"

namespace moldau::delivery {

inline constexpr std::string_view deliver_after_header = "moldau.deliver.after";
inline constexpr std::string_view deliver_at_header = "moldau.deliver.at";
inline constexpr std::string_view expire_after_header = "moldau.expire.after";
inline constexpr std::string_view expire_at_header = "moldau.expire.at";
inline constexpr std::string_view priority_header = "moldau.priority";
// Added to delivered records: the source offset in the schedule topic, and the original producer timestamp.
inline constexpr std::string_view delayed_offset_header = "moldau.delayed.offset";
inline constexpr std::string_view delayed_timestamp_header = "moldau.delayed.timestamp";

inline constexpr int64_t max_due_ms = 16'756'761'599'999;  // the end of the year 2500
inline constexpr int64_t never_ms = INT64_MAX;

struct RecordTimes {
  int64_t due_ms = 0;  // from 0 to max_due_ms
  int64_t expiry_ms = never_ms;
  int32_t priority = 0;
};

// Computes a record's due time, expiry time and priority from its headers, its log append time and the topic's default
// delay. Fails if a header is invalid. If several headers set the same property, the last header wins, because an
// application that forwards records may append its own headers.
[[nodiscard]] result<RecordTimes, std::string> read_times(const protocol::RecordHeaders& headers, int64_t append_ms,
                                                          int64_t topic_delay_ms);

// Returns the value of the last header with this key; null if there is none or it is not a non-negative int64.
[[nodiscard]] std::optional<int64_t> find_numeric_header(const protocol::RecordHeaders& headers, std::string_view key);

}  // namespace moldau::delivery
