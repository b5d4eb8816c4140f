#include "schedules/delivery/waiting_records.h"

#include <algorithm>

#include "base/assert.h"
#include "schedules/delivery/record_times.h"

namespace moldau::delivery {

static_assert(max_due_ms < int64_t{1} << 44);

WaitingRecords::Entry WaitingRecords::pack(int64_t due_ms, OffsetRange offsets) const {
  const int64_t offset = offsets.first - base_offset_;
  return {static_cast<uint32_t>(due_ms >> 12), static_cast<uint32_t>((due_ms & 0xfff) << 20 | offset >> 24),
          static_cast<uint32_t>(offset << 8 | (offsets.end - offsets.first - 1))};
}

WaitingRun WaitingRecords::unpack(Entry entry, int32_t priority) const {
  const int64_t first = base_offset_ + (int64_t{entry.middle & 0xfffff} << 24 | entry.low >> 8);
  return {{first, first + (entry.low & 0xff) + 1}, int64_t{entry.high} << 12 | entry.middle >> 20, priority};
}

void WaitingRecords::add(WaitingRun run) {
  while (!run.offsets.empty()) {
    MOLDAU_ASSERT(run.offsets.first >= base_offset_ && can_hold(run.offsets));
    const int64_t count = std::min<int64_t>(run.offsets.end - run.offsets.first, 256);
    Lane& lane = lanes_[run.priority];
    lane.push_back(pack(run.due_ms, {run.offsets.first, run.offsets.first + count}));
    std::ranges::push_heap(lane, std::greater<>());
    run.offsets.first += count;
    count_ += count;
  }
}

std::vector<WaitingRun> WaitingRecords::take_due(int64_t now_ms, int64_t max_count) {
  std::vector<WaitingRun> due;
  for (auto& [priority, lane] : lanes_)
    while (max_count > 0 && !lane.empty()) {
      WaitingRun run = unpack(lane.front(), priority);
      if (run.due_ms > now_ms) break;
      if (run.offsets.end - run.offsets.first > max_count) {
        // The remainder is still the smallest entry, so the heap stays valid.
        lane.front() = pack(run.due_ms, {run.offsets.first + max_count, run.offsets.end});
        run.offsets.end = run.offsets.first + max_count;
      } else {
        std::ranges::pop_heap(lane, std::greater<>());
        lane.pop_back();
      }
      max_count -= run.offsets.end - run.offsets.first;
      count_ -= run.offsets.end - run.offsets.first;
      due.push_back(run);
    }
  std::erase_if(lanes_, [](const auto& lane) { return lane.second.empty(); });
  return due;
}

void WaitingRecords::erase(OffsetRange offsets) {
  if (offsets.empty()) return;
  count_ = 0;
  for (auto& [priority, lane] : std::exchange(lanes_, {}))
    for (; !lane.empty(); lane.pop_front()) {
      const WaitingRun run = unpack(lane.front());
      add({{run.offsets.first, std::min(run.offsets.end, offsets.first)}, run.due_ms, priority});
      add({{std::max(run.offsets.first, offsets.end), run.offsets.end}, run.due_ms, priority});
    }
}

int64_t WaitingRecords::count_due_in_subtree(const Lane& lane, size_t index, int64_t now_ms) const {
  if (index >= lane.size()) return 0;
  const WaitingRun run = unpack(lane[index]);
  if (run.due_ms > now_ms) return 0;
  return run.offsets.end - run.offsets.first + count_due_in_subtree(lane, 2 * index + 1, now_ms) +
         count_due_in_subtree(lane, 2 * index + 2, now_ms);
}

int64_t WaitingRecords::count_due(int64_t now_ms) const {
  int64_t count = 0;
  for (const auto& [priority, lane] : lanes_) count += count_due_in_subtree(lane, 0, now_ms);
  return count;
}

std::optional<int64_t> WaitingRecords::next_due_ms() const {
  std::optional<int64_t> next;
  for (const auto& [priority, lane] : lanes_) next = std::min(next.value_or(INT64_MAX), unpack(lane.front()).due_ms);
  return next;
}

size_t WaitingRecords::size_bytes() const {
  size_t bytes = 0;
  for (const auto& [priority, lane] : lanes_) bytes += lane.size() * sizeof(Entry);
  return bytes;
}

}  // namespace moldau::delivery
