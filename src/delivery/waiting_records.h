// WaitingRecords: which records of a partition wait, and until when. 16 bytes for each.
//
// It is filled in the order of the log: records begin to wait, and copies of them show that they have been delivered.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"

namespace moldau::delivery {

struct WaitingRecord {
  WaitingRecord(int64_t due, Offset at, int32_t with_priority = 0)
      : due_ms(due), offset_(at.value()), priority_(static_cast<uint8_t>(with_priority)) {}
  [[nodiscard]] Offset offset() const { return Offset(offset_); }
  [[nodiscard]] int32_t priority() const { return priority_; }

  int64_t due_ms;

 private:
  int64_t offset_ : 56;
  uint8_t priority_ : 8;
};
static_assert(sizeof(WaitingRecord) == 16);

class WaitingRecords {
 public:
  void add(WaitingRecord record);
  // A copy of this record is in the log. Call forget_delivered() before records are taken.
  void delivered(Offset offset) { delivered_.push_back(offset); }
  void forget_delivered();

  // Takes up to `max_count` records that are due, the first one first.
  [[nodiscard]] std::vector<WaitingRecord> take_due(int64_t now_ms, size_t max_count);
  // The same, but those of the highest priority first. Among them, those that were due at an earlier call go first.
  [[nodiscard]] std::vector<WaitingRecord> take_most_urgent(int64_t now_ms, size_t max_count);

  [[nodiscard]] size_t size() const { return by_time_.size() + by_priority_.size(); }
  // Of those that were not due yet when records were last taken.
  [[nodiscard]] std::optional<int64_t> next_due_ms() const;
  // The lowest offset. Looks at all records.
  [[nodiscard]] std::optional<Offset> oldest() const;
  // The same of those whose time has not come.
  [[nodiscard]] std::optional<Offset> oldest_not_due(int64_t now_ms) const;

 private:
  std::vector<WaitingRecord> by_time_;      // a heap: the next one first
  std::vector<WaitingRecord> by_priority_;  // a heap of those that are due; instead of the time, they have their turn
  int64_t next_turn_ = 0;
  std::vector<Offset> delivered_;  // to be removed
};

}  // namespace moldau::delivery
