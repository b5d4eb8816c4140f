#include "schedules/delivery/pending_records.h"

#include <algorithm>

#include "base/assert.h"
#include "schedules/delivery/record_times.h"

namespace moldau::delivery {

static_assert(max_due_ms < int64_t{1} << 44);

PendingRecords::Entry PendingRecords::pack(int64_t due_ms, OffsetRange offsets) const {
  const int64_t offset = offsets.first - base_offset_;
  return {static_cast<uint32_t>(due_ms >> 12), static_cast<uint32_t>((due_ms & 0xfff) << 20 | offset >> 24),
          static_cast<uint32_t>(offset << 8 | (offsets.end - offsets.first - 1))};
}

PendingRange PendingRecords::unpack(Entry entry, int32_t priority) const {
  const int64_t first = base_offset_ + (int64_t{entry.middle & 0xfffff} << 24 | entry.low >> 8);
  return {{first, first + (entry.low & 0xff) + 1}, int64_t{entry.high} << 12 | entry.middle >> 20, priority};
}

void PendingRecords::add(PendingRange range) {
  while (!range.offsets.empty()) {
    MOLDAU_ASSERT(range.offsets.first >= base_offset_ && can_hold(range.offsets));
    const int64_t count = std::min<int64_t>(range.offsets.end - range.offsets.first, 256);
    Lane& lane = lanes_[range.priority];
    lane.push_back(pack(range.due_ms, {range.offsets.first, range.offsets.first + count}));
    std::ranges::push_heap(lane, std::greater<>());
    range.offsets.first += count;
    count_ += count;
  }
}

std::vector<PendingRange> PendingRecords::take_due(int64_t now_ms, int64_t max_count) {
  std::vector<PendingRange> due;
  for (auto& [priority, lane] : lanes_)
    while (max_count > 0 && !lane.empty()) {
      PendingRange range = unpack(lane.front(), priority);
      if (range.due_ms > now_ms) break;
      if (range.offsets.end - range.offsets.first > max_count) {
        // The remainder is still the smallest entry, so the heap stays valid.
        lane.front() = pack(range.due_ms, {range.offsets.first + max_count, range.offsets.end});
        range.offsets.end = range.offsets.first + max_count;
      } else {
        std::ranges::pop_heap(lane, std::greater<>());
        lane.pop_back();
      }
      max_count -= range.offsets.end - range.offsets.first;
      count_ -= range.offsets.end - range.offsets.first;
      due.push_back(range);
    }
  std::erase_if(lanes_, [](const auto& lane) { return lane.second.empty(); });
  return due;
}

void PendingRecords::erase(OffsetRange offsets) {
  if (offsets.empty()) return;
  count_ = 0;
  for (auto& [priority, lane] : std::exchange(lanes_, {}))
    for (; !lane.empty(); lane.pop_front()) {
      const PendingRange range = unpack(lane.front());
      add({{range.offsets.first, std::min(range.offsets.end, offsets.first)}, range.due_ms, priority});
      add({{std::max(range.offsets.first, offsets.end), range.offsets.end}, range.due_ms, priority});
    }
}

int64_t PendingRecords::count_due_in_subtree(const Lane& lane, size_t index, int64_t now_ms) const {
  if (index >= lane.size()) return 0;
  const PendingRange range = unpack(lane[index]);
  if (range.due_ms > now_ms) return 0;
  return range.offsets.end - range.offsets.first + count_due_in_subtree(lane, 2 * index + 1, now_ms) +
         count_due_in_subtree(lane, 2 * index + 2, now_ms);
}

int64_t PendingRecords::count_due(int64_t now_ms) const {
  int64_t count = 0;
  for (const auto& [priority, lane] : lanes_) count += count_due_in_subtree(lane, 0, now_ms);
  return count;
}

std::optional<int64_t> PendingRecords::next_due_ms() const {
  std::optional<int64_t> next;
  for (const auto& [priority, lane] : lanes_) next = std::min(next.value_or(INT64_MAX), unpack(lane.front()).due_ms);
  return next;
}

size_t PendingRecords::size_bytes() const {
  size_t bytes = 0;
  for (const auto& [priority, lane] : lanes_) bytes += lane.size() * sizeof(Entry);
  return bytes;
}

}  // namespace moldau::delivery
