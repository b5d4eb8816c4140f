#include "storage/segment/segment_integrity.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::storage {

const std::vector<CorruptRange>& SegmentIntegrity::corrupt_ranges() const {
  static const std::vector<CorruptRange> none;
  return corrupt_ranges_ == nullptr ? none : *corrupt_ranges_;
}

bool SegmentIntegrity::is_checked(uint32_t begin, uint32_t end) const {
  for (uint32_t at = begin; at < end;) {
    uint32_t range_end = verified_.verified_end(at);
    for (const CorruptRange& range : corrupt_ranges())
      if (range.begin <= at && at < range.end) range_end = range.end;
    if (range_end == at) return false;
    at = range_end;
  }
  return true;
}

void SegmentIntegrity::record_full_scan(uint32_t size, std::vector<CorruptRange> corrupt_ranges) {
  is_fully_scanned_ = true;
  verified_.add(0, size);
  for (const CorruptRange& range : corrupt_ranges) {
    MOLDAU_ASSERT(range.begin <= range.end && range.end <= size && range.first_offset <= range.end_offset);
    verified_.remove(range.begin, range.end);
  }
  corrupt_ranges_ =
      corrupt_ranges.empty() ? nullptr : std::make_unique<std::vector<CorruptRange>>(std::move(corrupt_ranges));
}

const CorruptRange* SegmentIntegrity::corrupt_range_at(Offset offset) const {
  for (const CorruptRange& range : corrupt_ranges())
    if (range.first_offset <= offset && offset < range.end_offset) return &range;
  return nullptr;
}

uint32_t SegmentIntegrity::intact_end(uint32_t position, uint32_t size) const {
  for (const CorruptRange& range : corrupt_ranges())
    if (position < range.end || position == range.begin) return std::min(range.begin, size);
  return size;
}

uint32_t SegmentIntegrity::corruption_end(uint32_t position) const {
  for (const CorruptRange& range : corrupt_ranges())
    if (range.begin == position) return range.end;
  return position;
}

void SegmentIntegrity::truncate(uint32_t size) {
  verified_.truncate(size);
  if (corrupt_ranges_ == nullptr) return;
  std::erase_if(*corrupt_ranges_, [size](const CorruptRange& range) { return range.end > size; });
  if (corrupt_ranges_->empty()) corrupt_ranges_.reset();
}

}  // namespace moldau::storage
