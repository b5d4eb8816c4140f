// PendingRecords: an index of the undelivered records of a schedule partition, by priority lane and due time.
//
// Up to 256 consecutive records with the same due time and priority take 12 bytes.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "schedules/delivery/offset_set.h"

namespace moldau::delivery {

struct PendingRange {
  OffsetRange offsets;
  int64_t due_ms = 0;  // at most max_due_ms
  int32_t priority = 0;
};

class PendingRecords {
 public:
  // Accepts offsets from `base_offset` up to the limit checked by can_hold().
  explicit PendingRecords(int64_t base_offset = 0) : base_offset_(base_offset) {}
  [[nodiscard]] bool can_hold(OffsetRange offsets) const { return offsets.end - base_offset_ < int64_t{1} << 44; }

  void add(PendingRange range);
  // Removes and returns up to `max_count` due records, ordered by descending priority, then due time, then offset.
  [[nodiscard]] std::vector<PendingRange> take_due(int64_t now_ms, int64_t max_count);
  // Removes the records in this range. Takes time linear in the number of entries.
  void erase(OffsetRange offsets);

  [[nodiscard]] int64_t count() const { return count_; }
  // Counts the records that are due. Takes time linear in the number of due entries.
  [[nodiscard]] int64_t count_due(int64_t now_ms) const;
  [[nodiscard]] std::optional<int64_t> next_due_ms() const;
  [[nodiscard]] size_t size_bytes() const;

 private:
  // Packs 44 bits of due time, 44 bits of offset and 8 bits of length, so that entries sort in delivery order.
  struct Entry {
    uint32_t high = 0;
    uint32_t middle = 0;
    uint32_t low = 0;
    friend auto operator<=>(const Entry&, const Entry&) = default;
  };
  using Lane = std::deque<Entry>;  // a min-heap; a vector could use up to twice the memory

  [[nodiscard]] Entry pack(int64_t due_ms, OffsetRange offsets) const;
  [[nodiscard]] PendingRange unpack(Entry entry, int32_t priority = 0) const;
  [[nodiscard]] int64_t count_due_in_subtree(const Lane& lane, size_t index, int64_t now_ms) const;

  int64_t base_offset_;
  std::map<int32_t, Lane, std::greater<>> lanes_;  // by priority; never contains empty lanes
  int64_t count_ = 0;
};

}  // namespace moldau::delivery
