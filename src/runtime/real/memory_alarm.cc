#include "runtime/real/memory_alarm.h"

#include <malloc.h>

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "runtime/real/event_shard.h"
#include "runtime/real/heap_trimmer.h"

namespace moldau::runtime::real {

// Allocated bytes, excluding free blocks. Slow, because it walks the free lists.
static size_t heap_bytes() {
  const struct mallinfo2 heap = mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

// The heap usage including fragmentation, which matters because a free block can be reused only by its own thread, and
// only for allocations that fit. Completely free pages are first returned to the kernel; the free memory that stays
// resident beyond `slack_bytes` counts as used.
static size_t used_bytes(size_t resident, size_t slack_bytes) {
  const size_t heap = heap_bytes();  // 0 if the allocator is not glibc's
  if (heap == 0 || resident == SIZE_MAX || resident < heap + slack_bytes / 2) return heap;
  malloc_trim(0);
  const size_t trimmed = std::min(resident, resident_bytes());
  return std::max(heap, trimmed - std::min(trimmed, slack_bytes));
}

AlarmLevel MemoryAlarm::level_of(size_t bytes) const {
  const uint8_t current = std::to_underlying(level_.load());
  uint8_t level = 0;
  while (level < thresholds_bytes_.size() && bytes > thresholds_bytes_[level] / 32 * (level < current ? 31 : 32))
    ++level;
  return AlarmLevel{level};
}

AlarmLevel MemoryAlarm::level() {
  const int64_t start_us = monotonic_us();
  if (start_us < next_check_us_) return level_;
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock) return level_;
  next_check_us_ = start_us + 10'000;
  const size_t resident = resident_bytes();
  AlarmLevel level = level_of(resident);
  if (level != AlarmLevel::none) {
    // Spend at most 5% of one thread's time measuring the heap, unless the resident size is growing quickly.
    const bool has_grown = resident - std::min(resident, last_resident_bytes_) > thresholds_bytes_[0] / 32;
    if (start_us < next_measurement_us_ && !has_grown) return level_;
    level = std::min(level, level_of(used_bytes(resident, thresholds_bytes_[0] / 4)));
    last_resident_bytes_ = resident_bytes();
    next_measurement_us_ = start_us + std::min<int64_t>((monotonic_us() - start_us) * 20, 5'000'000);
  }
  if (level_.exchange(level) == level) return level;
  if (level == AlarmLevel::none)
    log_warning("memory alarm cleared");
  else
    log_error("memory alarm at level {}: the heap exceeds {} MiB; rejecting {}", std::to_underlying(level),
              thresholds_bytes_[std::to_underlying(level) - 1] >> 20, describe_rejected_operations(level));
  return level;
}

}  // namespace moldau::runtime::real
