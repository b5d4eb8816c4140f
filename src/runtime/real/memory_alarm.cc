#include "runtime/real/memory_alarm.h"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "base/log.h"
#include "runtime/real/event_shard.h"

namespace moldau::runtime::real {

// Without mapped files (proc(5)); SIZE_MAX if unknown.
static size_t resident_bytes() {
  size_t total_pages = 0;
  size_t resident_pages = 0;
  size_t shared_pages = 0;
  if (!(std::ifstream("/proc/self/statm") >> total_pages >> resident_pages >> shared_pages)) return SIZE_MAX;
  return (resident_pages - shared_pages) * static_cast<size_t>(sysconf(_SC_PAGESIZE));
}

// Without what is free for reuse. Slow, because it visits every free block.
static size_t heap_bytes() {
  const struct mallinfo2 heap = mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

bool MemoryAlarm::is_raised() {
  const int64_t began_us = monotonic_us();
  if (began_us < next_measurement_us_) return is_raised_;
  const std::unique_lock lock(measuring_, std::try_to_lock);
  if (!lock) return is_raised_;
  const size_t limit_bytes = is_raised_ ? threshold_bytes_ / 16 * 15 : threshold_bytes_;
  const bool is_above = resident_bytes() > limit_bytes && heap_bytes() > limit_bytes;
  // Measuring takes at most a twentieth of one thread's time.
  next_measurement_us_ = began_us + std::clamp<int64_t>((monotonic_us() - began_us) * 20, 10'000, 5'000'000);
  if (is_raised_.exchange(is_above) == is_above) return is_above;
  if (is_above)
    log_error("memory alarm raised: the heap exceeds {} MiB; rejecting new producers, group members and offsets",
              threshold_bytes_ >> 20);
  else
    log_warning("memory alarm cleared");
  return is_above;
}

}  // namespace moldau::runtime::real
