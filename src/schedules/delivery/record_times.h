// Due and expiry times of schedule topic records: the headers that producers set, and the headers added on delivery.
// See docs/delivery-times.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "protocol/delivery_headers.h"
#include "protocol/record.h"

namespace moldau::delivery {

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

}  // namespace moldau::delivery
