// When a record of a schedule topic is due, and when it expires: the headers with which its producer says so, and those
// of the delivered record. docs/delivery-times.md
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
// Of a delivered record: its offset in the schedule topic, and its producer's timestamp.
inline constexpr std::string_view delayed_offset_header = "moldau.delayed.offset";
inline constexpr std::string_view delayed_timestamp_header = "moldau.delayed.timestamp";

inline constexpr int64_t max_due_ms = 16'756'761'599'999;  // the end of the year 2500
inline constexpr int64_t never_ms = INT64_MAX;

struct RecordTimes {
  int64_t due_ms = 0;  // from 0 to max_due_ms
  int64_t expiry_ms = never_ms;
  int32_t priority = 0;
};

// What the headers of a record say that was appended at `append_ms` to a topic with this delay, or what is wrong with
// them. Of several that say the same, the last one counts: whoever forwards a record may add to its headers.
[[nodiscard]] result<RecordTimes, std::string> read_times(const protocol::RecordHeaders& headers, int64_t append_ms,
                                                          int64_t topic_delay_ms);

// The value of the last header with this key; null if there is none, or it is no number from 0 to INT64_MAX.
[[nodiscard]] std::optional<int64_t> find_number(const protocol::RecordHeaders& headers, std::string_view key);

}  // namespace moldau::delivery
