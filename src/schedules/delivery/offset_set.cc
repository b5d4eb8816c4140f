#include "schedules/delivery/offset_set.h"

#include <algorithm>

#include "base/assert.h"
#include "protocol/reader.h"
#include "protocol/writer.h"

namespace moldau::delivery {

namespace {

// Encodes ranges, which must be sorted by first offset, and coalesces adjacent or overlapping ones.
class RangeEncoder {
 public:
  void add(OffsetRange range) {
    if (range.empty()) return;
    if (range.first > current_range_.end) {
      close();
      current_range_ = range;
    }
    current_range_.end = std::max(current_range_.end, range.end);
  }
  Bytes finish() {
    close();
    Bytes bytes = out_.take();
    bytes.shrink_to_fit();
    return bytes;
  }

 private:
  void close() {
    if (current_range_.empty()) return;
    out_.unsigned_varlong(static_cast<uint64_t>(current_range_.first - written_end_));
    out_.unsigned_varlong(static_cast<uint64_t>(current_range_.end - current_range_.first));
    written_end_ = current_range_.end;
  }

  protocol::Writer out_;
  int64_t written_end_ = 0;
  OffsetRange current_range_;
};

}  // namespace

void OffsetSet::Cursor::next() {
  range_.first = range_.end;
  if (rest_.empty()) return;
  protocol::Reader in(rest_);
  const uint64_t gap = in.unsigned_varlong();
  const uint64_t length = in.unsigned_varlong();
  const auto max_delta = static_cast<uint64_t>(INT64_MAX - range_.end);
  if (in.failed() || gap > max_delta || length > max_delta - gap) return;
  range_.first += static_cast<int64_t>(gap);
  range_.end = range_.first + static_cast<int64_t>(length);
  rest_ = in.peek_rest();
}

void OffsetSet::Cursor::skip_to(int64_t offset) {
  while (*this && range_.end <= offset) next();
  if (*this) range_.first = std::max(range_.first, offset);
}

std::optional<OffsetSet> OffsetSet::decode(ByteView encoded) {
  RangeEncoder canonical;
  for (Cursor range(encoded); range; range.next()) canonical.add(*range);
  OffsetSet set;
  set.encoded_ = canonical.finish();
  if (!std::ranges::equal(set.encoded_, encoded)) return std::nullopt;
  return set;
}

void OffsetSet::add(OffsetRange range) {
  if (range.empty()) return;
  MOLDAU_ASSERT(range.first >= 0);
  if (!unmerged_.empty() && unmerged_.back().end == range.first) {
    unmerged_.back().end = range.end;
    return;
  }
  unmerged_.push_back(range);
  if (unmerged_.size() > 1'000 + encoded_.size() / 16) (void)encoded();
}

void OffsetSet::add(const OffsetSet& other) {
  for (Cursor range = other.ranges(); range; range.next()) add(*range);
}

ByteView OffsetSet::encoded() const {
  if (unmerged_.empty()) return encoded_;
  std::ranges::sort(unmerged_, {}, &OffsetRange::first);
  RangeEncoder merged;
  Cursor old(encoded_);
  for (const OffsetRange& range : std::exchange(unmerged_, {})) {
    for (; old && old->first < range.first; old.next()) merged.add(*old);
    merged.add(range);
  }
  for (; old; old.next()) merged.add(*old);
  encoded_ = merged.finish();
  return encoded_;
}

OffsetSet OffsetSet::without(const OffsetSet& other) const {
  RangeEncoder difference;
  Cursor removed = other.ranges();
  for (Cursor range = ranges(); range;) {
    removed.skip_to(range->first);
    const bool overlaps = removed && removed->first < range->end;
    difference.add({range->first, overlaps ? removed->first : range->end});
    range.skip_to(overlaps ? removed->end : range->end);
  }
  OffsetSet set;
  set.encoded_ = difference.finish();
  return set;
}

int64_t OffsetSet::count() const {
  int64_t count = 0;
  for (Cursor range = ranges(); range; range.next()) count += range->end - range->first;
  return count;
}

}  // namespace moldau::delivery
