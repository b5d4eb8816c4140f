// WaitingRecords: which records of a schedule partition wait, in which lane, and until when.
//
// Up to 256 consecutive records with the same due time and priority take 12 bytes.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "delivery/offset_set.h"

namespace moldau::delivery {

struct WaitingRun {
  OffsetRange offsets;
  int64_t due_ms = 0;  // at most max_due_ms
  int32_t priority = 0;
};

class WaitingRecords {
 public:
  // Takes offsets from `base_offset` on, as far as can_hold() says.
  explicit WaitingRecords(int64_t base_offset = 0) : base_offset_(base_offset) {}
  [[nodiscard]] bool can_hold(OffsetRange offsets) const { return offsets.end - base_offset_ < int64_t{1} << 44; }

  void add(WaitingRun run);
  // Removes up to `max_count` due records: by priority, the highest first, then by due time, then by offset.
  [[nodiscard]] std::vector<WaitingRun> take_due(int64_t now_ms, int64_t max_count);
  // Visits all records.
  void erase(OffsetRange offsets);

  [[nodiscard]] int64_t count() const { return count_; }
  // Visits those that are due.
  [[nodiscard]] int64_t count_due(int64_t now_ms) const;
  [[nodiscard]] std::optional<int64_t> next_due_ms() const;
  [[nodiscard]] size_t size_bytes() const;

 private:
  // 44 bits of due time, 44 of offset and 8 of length, so that entries compare as their runs do.
  struct Entry {
    uint32_t high = 0;
    uint32_t middle = 0;
    uint32_t low = 0;
    friend auto operator<=>(const Entry&, const Entry&) = default;
  };
  using Lane = std::deque<Entry>;  // a heap, the smallest entry first. A vector would take up to twice the memory

  [[nodiscard]] Entry pack(int64_t due_ms, OffsetRange offsets) const;
  [[nodiscard]] WaitingRun unpack(Entry entry, int32_t priority = 0) const;
  [[nodiscard]] int64_t count_due_below(const Lane& lane, size_t index, int64_t now_ms) const;

  int64_t base_offset_;
  std::map<int32_t, Lane, std::greater<>> lanes_;  // none is empty
  int64_t count_ = 0;
};

}  // namespace moldau::delivery
