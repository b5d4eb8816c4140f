// OffsetSet: a compact set of offsets, stored as the varint-encoded gaps and lengths of its ranges. A range takes about
// two bytes.
//
// Additions are buffered and merged in bulk, so they take amortized constant time. Every query first merges the
// buffered additions.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"

namespace moldau::delivery {

// The offsets from `first` up to, but not including, `end`.
struct OffsetRange {
  int64_t first = 0;
  int64_t end = 0;
  [[nodiscard]] bool empty() const { return first >= end; }
  friend bool operator==(const OffsetRange&, const OffsetRange&) = default;
};

class OffsetSet {
 public:
  // Iterates over the ranges in ascending order. The set must not change during iteration.
  class Cursor {
   public:
    explicit Cursor(ByteView encoded) : rest_(encoded) { next(); }
    explicit operator bool() const { return !range_.empty(); }
    const OffsetRange& operator*() const { return range_; }
    const OffsetRange* operator->() const { return &range_; }
    void next();
    // Drops all offsets below `offset`.
    void skip_to(int64_t offset);

   private:
    ByteView rest_;
    OffsetRange range_;
  };

  OffsetSet() = default;
  explicit OffsetSet(OffsetRange range) { add(range); }
  // Returns null unless the input is a canonical result of encoded().
  [[nodiscard]] static std::optional<OffsetSet> decode(ByteView encoded);

  // Offsets must not be negative.
  void add(OffsetRange range);
  void add(const OffsetSet& other);
  [[nodiscard]] OffsetSet without(const OffsetSet& other) const;
  [[nodiscard]] OffsetSet below(int64_t end) const { return without(OffsetSet({end, INT64_MAX})); }

  [[nodiscard]] bool empty() const { return encoded_.empty() && unmerged_.empty(); }
  [[nodiscard]] int64_t count() const;
  [[nodiscard]] Cursor ranges() const { return Cursor(encoded()); }
  [[nodiscard]] ByteView encoded() const;

 private:
  mutable Bytes encoded_;
  mutable std::vector<OffsetRange> unmerged_;  // not yet merged; unsorted
};

}  // namespace moldau::delivery
