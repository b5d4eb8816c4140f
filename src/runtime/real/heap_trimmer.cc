#include "runtime/real/heap_trimmer.h"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <memory>

#include "runtime/real/event_shard.h"

namespace moldau::runtime::real {

static std::atomic<int> trim_threshold_bytes{0};

size_t resident_bytes() {
  size_t total_pages = 0;
  size_t resident_pages = 0;
  size_t shared_pages = 0;
  if (!(std::ifstream("/proc/self/statm") >> total_pages >> resident_pages >> shared_pages)) return SIZE_MAX;
  return (resident_pages - shared_pages) * static_cast<size_t>(sysconf(_SC_PAGESIZE));
}

// malloc_trim() skips the end of a thread's arena. That shrinks only when at least 64 KiB are freed in the arena.
void trim_end_of_own_arena() {
  if (trim_threshold_bytes == 0) return;
  auto block = std::make_unique_for_overwrite<char[]>(64 << 10);
  *static_cast<volatile char*>(block.get()) = 0;  // keeps the compiler from removing the allocation
  mallopt(M_TRIM_THRESHOLD, 0);
  block.reset();
  mallopt(M_TRIM_THRESHOLD, trim_threshold_bytes);
}

// The larger thresholds are those that glibc reaches by itself, which it no longer does after any call of mallopt().
void HeapTrimmer::start(int64_t interval_ms) {
  const int mmap_threshold_bytes = environment_.memory_limit_bytes() < size_t{4} << 30 ? 2 << 20 : 32 << 20;
  trim_threshold_bytes = 2 * mmap_threshold_bytes;
  mallopt(M_MMAP_THRESHOLD, mmap_threshold_bytes);
  mallopt(M_TRIM_THRESHOLD, trim_threshold_bytes);
  loop_.spawn(run(interval_ms));
}

task<void> HeapTrimmer::stop() {
  is_stopping_ = true;
  stopping_.notify_all();
  return loop_.join();
}

task<void> HeapTrimmer::run(int64_t interval_ms) {
  for (int64_t duration_us = 0; !is_stopping_;) {
    const int64_t pause_us = std::max(interval_ms * 1000, duration_us * 2000);
    if (!co_await stopping_.wait_until(Shard::current().now_us() + pause_us)) duration_us = co_await trim();
  }
}

// Returns for how many microseconds the arenas were locked in turn.
task<int64_t> HeapTrimmer::trim() {
  for (Shard* shard : environment_.shards())
    co_await call_on(*shard, [] {
      trim_end_of_own_arena();
      return ready();
    });
  int64_t duration_us = 0;
  co_await environment_.run_off_shard([&] {
    trim_end_of_own_arena();
    const int64_t start_us = monotonic_us();
    malloc_trim(0);
    duration_us = monotonic_us() - start_us;
  });
  co_return duration_us;
}

}  // namespace moldau::runtime::real
