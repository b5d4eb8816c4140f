#include "runtime/real/heap_trimmer.h"

#include <gtest/gtest.h>

#include <vector>

#include "runtime/real/environment.h"

// The sanitizers replace glibc's allocator.
#if !__has_feature(address_sanitizer) && !__has_feature(thread_sanitizer)
namespace moldau::runtime::real {
namespace {

constexpr size_t burst_bytes = 24 << 20;

// Returns the resident size while the buffer exists.
task<size_t> use_large_buffer() {
  (void)resident_bytes();  // caches the small blocks that it needs, so that the buffer is the last one in the arena
  std::vector<char> buffer(burst_bytes, 1);
  asm volatile("" : : "r"(buffer.data()) : "memory");  // keeps the compiler from removing it
  co_return resident_bytes();
}

void expect_burst_to_be_returned(RealOptions options) {
  const auto environment = make_real_environment(std::move(options));
  environment->run([&]() -> task<void> {
    const size_t peak_bytes = co_await call_on(*environment->shards()[1], use_large_buffer);
    const auto has_shrunk = [&] { return resident_bytes() + burst_bytes / 2 < peak_bytes; };
    const int64_t deadline_ms = Shard::current().now_ms() + 60'000;
    while (!has_shrunk() && Shard::current().now_ms() < deadline_ms) co_await sleep_ms(10);
    EXPECT_TRUE(has_shrunk());
  });
}

TEST(HeapTrimmer, returns_a_burst_of_another_shard_to_the_kernel) {
  expect_burst_to_be_returned({.shards = 2, .heap_trim_interval_ms = 20});
}

// The idle shard leaves its thread after half a second.
TEST(HeapTrimmer, returns_a_burst_of_a_thread_that_has_been_parked_since) {
  expect_burst_to_be_returned({.shards = 2, .shares_threads = true, .heap_trim_interval_ms = 1500});
}

}  // namespace
}  // namespace moldau::runtime::real
#endif
