// SegmentIntegrity tracks which bytes of a segment this process has verified, and which bytes it has found to be
// corrupt.
//
// Corrupt bytes are quarantined: they stay in the file but are never served. This state is kept only in memory, so
// bytes are verified again after a restart. Owned by a Segment and used on its shard. See docs/internals/scrubbing.md.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "storage/segment/verified_ranges.h"

namespace moldau::storage {

// A corrupt part of a segment, covering whole batches or their remnants. If the tail of the file is missing, `begin`
// and `end` both equal the file size.
struct CorruptRange {
  uint32_t begin = 0;  // file positions
  uint32_t end = 0;
  Offset first_offset;  // first unreadable offset
  Offset end_offset;    // exclusive
  std::string reason;
  friend bool operator==(const CorruptRange&, const CorruptRange&) = default;
};

class SegmentIntegrity {
 public:
  [[nodiscard]] bool is_verified(uint32_t begin, uint32_t end) const { return verified_.contains(begin, end); }
  // Whether every byte in [begin, end) is either verified or known to be corrupt.
  [[nodiscard]] bool is_checked(uint32_t begin, uint32_t end) const;
  // Returns the end of the verified range that contains `position`, or `position` if it is unverified.
  [[nodiscard]] uint32_t verified_end(uint32_t position) const { return verified_.verified_end(position); }
  void mark_verified(uint32_t begin, uint32_t end) { verified_.add(begin, end); }

  [[nodiscard]] bool has_corruption() const { return corrupt_ranges_ != nullptr; }
  // Sorted by position, and therefore by offset.
  [[nodiscard]] const std::vector<CorruptRange>& corrupt_ranges() const;
  // Records a full scan of the first `size` bytes: the given ranges are corrupt, and everything else is intact.
  void record_full_scan(uint32_t size, std::vector<CorruptRange> corrupt_ranges);

  // Whether the segment has had a full scan since it was opened, which includes validating its indexes.
  [[nodiscard]] bool is_fully_scanned() const { return is_fully_scanned_; }

  [[nodiscard]] const CorruptRange* corrupt_range_at(Offset offset) const;
  // Returns the end of the intact range that contains `position`: the start of the next corrupt range, or `size`.
  [[nodiscard]] uint32_t intact_end(uint32_t position, uint32_t size) const;
  // Returns the end of the corrupt range that starts at `position`, or `position` if there is none.
  [[nodiscard]] uint32_t corruption_end(uint32_t position) const;
  // Requires all bytes outside corrupt ranges to be verified again before they are read.
  void clear_verified() { verified_.truncate(0); }
  void clear_verified(uint32_t begin, uint32_t end) { verified_.remove(begin, end); }
  // Like clear_verified(), but also invalidates the last full scan. Call after the file was modified externally.
  void invalidate() {
    clear_verified();
    is_fully_scanned_ = false;
  }

  void truncate(uint32_t size);

 private:
  VerifiedRanges verified_;
  bool is_fully_scanned_ = false;
  std::unique_ptr<std::vector<CorruptRange>> corrupt_ranges_;  // null if empty
};

}  // namespace moldau::storage
