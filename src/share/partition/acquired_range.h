// A contiguous range of records that a share group member has acquired.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

namespace moldau::share {

struct AcquiredRange {
  int64_t first_offset = 0;
  int64_t last_offset = 0;
  int16_t delivery_count = 0;
  friend bool operator==(const AcquiredRange&, const AcquiredRange&) = default;
};

inline void add(std::vector<AcquiredRange>& ranges, AcquiredRange range) {
  if (!ranges.empty() && ranges.back().last_offset + 1 == range.first_offset &&
      ranges.back().delivery_count == range.delivery_count)
    ranges.back().last_offset = range.last_offset;
  else
    ranges.push_back(range);
}

// A poison record often causes the records delivered with it to fail too. Records that have used half of their delivery
// attempts are therefore delivered in ever smaller ranges, and finally one at a time. `limit` is
// share.delivery.count.limit.
inline bool is_poison_suspect(int16_t delivery_count, int32_t limit) {
  return delivery_count >= std::max(2, (limit + 1) / 2);
}
inline int64_t max_redelivery_size(int64_t length, int16_t delivery_count, int32_t limit) {
  if (!is_poison_suspect(delivery_count, limit)) return length;
  if (delivery_count >= limit - 1) return 1;
  return std::max<int64_t>(1, length >> std::min(delivery_count - std::max(2, (limit + 1) / 2) + 1, 62));
}

}  // namespace moldau::share
