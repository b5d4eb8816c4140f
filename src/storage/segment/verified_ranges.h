// VerifiedRanges tracks the byte ranges of a file that this process has written or verified.
//
// Sequential access needs only one inline range; other access patterns use a short list. When there are too many
// ranges, the smallest is evicted, and its bytes are verified again on the next read. Owned by a Segment and used on
// its shard.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

namespace moldau::storage {

class VerifiedRanges {
 public:
  struct Range {
    uint32_t begin = 0;
    uint32_t end = 0;
    friend bool operator==(const Range&, const Range&) = default;
  };

  [[nodiscard]] bool contains(uint32_t begin, uint32_t end) const {
    return (begin >= last_.begin && end <= last_.end) || verified_end(begin) >= end;
  }
  // Returns the end of the verified range that contains `position`, or `position` if it is unverified.
  [[nodiscard]] uint32_t verified_end(uint32_t position) const;
  void add(uint32_t begin, uint32_t end);
  void remove(uint32_t begin, uint32_t end);
  // Call after the file is truncated to `size`.
  void truncate(uint32_t size) { remove(size, UINT32_MAX); }
  [[nodiscard]] std::vector<Range> ranges() const;  // ascending

 private:
  static constexpr size_t max_ranges = 64;

  // Replaces all ranges with `sorted`. If there are too many, evicts the smallest ranges, except for the range that
  // contains position `kept`.
  void assign(std::vector<Range> sorted, uint32_t kept);

  Range last_;                                  // the highest range
  std::unique_ptr<std::vector<Range>> others_;  // lower ranges, ascending; null if none
};

}  // namespace moldau::storage
