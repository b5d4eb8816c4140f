#include "server/network/frame_buffer.h"

#include <gtest/gtest.h>

#include <random>

namespace moldau::server {
namespace {

Bytes frame_of(size_t size, int seed) {
  Bytes bytes(4 + size);
  store_be<int32_t>(bytes.data(), static_cast<int32_t>(size));
  for (size_t i = 0; i < size; ++i) bytes[4 + i] = static_cast<std::byte>((i * 7 + static_cast<size_t>(seed)) & 0xff);
  return bytes;
}

void feed(FrameBuffer& buffer, ByteView bytes) {
  while (!bytes.empty()) {
    const MutableByteView space = buffer.space();
    ASSERT_FALSE(space.empty());
    const size_t step = std::min(space.size(), bytes.size());
    std::memcpy(space.data(), bytes.data(), step);
    buffer.commit_read(step);
    bytes = bytes.subspan(step);
    if (!bytes.empty()) ASSERT_FALSE(buffer.next()->has_value()) << "the test feeds one frame at a time";
  }
}

TEST(FrameBuffer, reassembles_frames_from_arbitrary_reads) {
  std::mt19937 random(1);
  MemoryBudget budget(64 << 20);
  FrameBuffer buffer(budget, 10 << 20);
  Bytes stream;
  std::vector<size_t> sizes;
  for (int i = 0; i < 300; ++i) {
    const size_t size = random() % 20 == 0 ? random() % 700'000 : random() % 3000;
    sizes.push_back(size);
    const Bytes frame = frame_of(size, i);
    stream.insert(stream.end(), frame.begin(), frame.end());
  }
  std::vector<Frame> held;  // keeps some frames alive, like pending requests
  size_t position = 0;
  int seen = 0;
  while (seen < 300) {
    auto next = buffer.next();
    ASSERT_TRUE(next.has_value());
    if (next->has_value()) {
      const Bytes expected = frame_of(sizes[static_cast<size_t>(seen)], seen);
      ASSERT_TRUE(equal((*next)->bytes, ByteView(expected).subspan(4))) << "frame " << seen;
      if (random() % 3 == 0) held.push_back(std::move(**next));
      if (held.size() > 10) held.erase(held.begin());
      ++seen;
      continue;
    }
    const MutableByteView space = buffer.space();
    const size_t step = std::min({space.size(), stream.size() - position, size_t{1} + random() % 100'000});
    std::memcpy(space.data(), stream.data() + position, step);
    buffer.commit_read(step);
    position += step;
  }
}

TEST(FrameBuffer, rejects_invalid_frame_sizes) {
  MemoryBudget budget(1 << 20);
  FrameBuffer negative(budget, 1000);
  feed(negative, from_hex("ffffffff"));
  EXPECT_EQ(negative.next().error(), FrameError::negative_size);
  FrameBuffer large(budget, 1000);
  feed(large, from_hex("000003e9"));
  EXPECT_EQ(large.next().error(), FrameError::too_large);
}

TEST(FrameBuffer, does_not_allocate_declared_frame_size) {
  MemoryBudget budget(1 << 20);
  FrameBuffer buffer(budget, 100 << 20);
  feed(buffer, from_hex("05f5e100"));
  ASSERT_FALSE(buffer.next()->has_value());
  (void)buffer.space();
  EXPECT_LE(budget.bytes.used(), 512U << 10);
}

TEST(FrameBuffer, preallocates_for_frame_as_large_as_previous) {
  MemoryBudget budget(64 << 20);
  FrameBuffer buffer(budget, 100 << 20);
  const Bytes frame = frame_of(1'000'000, 1);
  for (int i = 0; i < 3; ++i) {
    feed(buffer, ByteView(frame).first(4));
    ASSERT_FALSE(buffer.next()->has_value());
    EXPECT_EQ(buffer.space().size() == 1'000'000, i > 0) << "frame " << i;
    feed(buffer, ByteView(frame).subspan(4));
    const auto whole = buffer.next();
    ASSERT_TRUE(whole && *whole && equal((*whole)->bytes, ByteView(frame).subspan(4)));
  }
  // For a larger frame, the buffer preallocates at most 2 MiB.
  feed(buffer, from_hex("05f5e100"));
  ASSERT_FALSE(buffer.next()->has_value());
  EXPECT_LE(buffer.space().size(), 2U << 20);
}

TEST(FrameBuffer, keeps_no_large_block_between_requests) {
  MemoryBudget budget(64 << 20);
  FrameBuffer buffer(budget, 100 << 20);
  feed(buffer, frame_of(1'000'000, 1));
  ASSERT_TRUE(buffer.next()->has_value());
  (void)buffer.space();
  EXPECT_LE(budget.bytes.used(), FrameBuffer::default_block_bytes);
}

TEST(FrameBuffer, frame_after_a_large_frame_starts_in_a_new_block) {
  MemoryBudget budget(64 << 20);
  FrameBuffer buffer(budget, 100 << 20);
  feed(buffer, ByteView(frame_of(300'000, 1)).first(200'000));
  ASSERT_FALSE(buffer.next()->has_value());
  EXPECT_LE(buffer.space().size(), 100'004U);
}

TEST(BufferPool, keeps_blocks_of_useful_size_up_to_its_limit) {
  BufferPool cache;
  size_t capacity = 1'000'000;
  auto memory = cache.acquire(capacity);
  EXPECT_EQ(capacity, 1U << 20);
  const std::byte* const first = memory.get();
  cache.release(std::move(memory), capacity);
  size_t small = 300'000;
  const auto other = cache.acquire(small);
  EXPECT_NE(other.get(), first) << "a block of 1 MiB for 300 kB would waste the budget";
  capacity = 900'000;
  memory = cache.acquire(capacity);
  EXPECT_EQ(memory.get(), first);
  EXPECT_EQ(capacity, 1U << 20);
  cache.release(std::move(memory), capacity);
  for (int i = 0; i < 10; ++i) cache.release(std::make_unique<std::byte[]>(700'000), 700'000);
  EXPECT_LE(cache.cached_bytes(), BufferPool::max_cached_bytes);
  cache.release(std::make_unique<std::byte[]>(3 << 20), 3 << 20);
  cache.release(std::make_unique<std::byte[]>(1000), 1000);
  EXPECT_EQ(cache.cached_bytes(), 1'400'000U);
}

TEST(FrameBuffer, releases_its_memory) {
  MemoryBudget budget(1 << 20);
  {
    FrameBuffer buffer(budget, 1 << 20);
    feed(buffer, frame_of(500'000, 1));
    auto frame = buffer.next();
    ASSERT_TRUE(frame.has_value() && frame->has_value());
  }
  EXPECT_EQ(budget.bytes.used(), 0U);
}

TEST(FrameBuffer, copies_a_large_frame_that_arrives_in_pieces_less_than_twice) {
  MemoryBudget budget(64 << 20);
  FrameBuffer buffer(budget, 100 << 20);
  const Bytes frame = frame_of(4'000'000, 1);
  size_t copied_bytes = 0;
  for (ByteView rest = frame; !rest.empty() && !buffer.next()->has_value();) {
    const ByteView before = buffer.pending();
    const size_t step = std::min({buffer.space().size(), rest.size(), size_t{65'536}});
    if (buffer.pending().data() != before.data()) copied_bytes += before.size();
    feed(buffer, rest.first(step));
    rest = rest.subspan(step);
  }
  EXPECT_LT(copied_bytes, 2 * frame.size());
}

TEST(FrameBuffer, one_frame_at_a_time_may_overcommit_the_budget) {
  MemoryBudget budget(100'000);
  FrameBuffer first(budget, 1 << 20);
  FrameBuffer second(budget, 1 << 20);
  const Bytes frame = frame_of(500'000, 1);
  feed(first, frame);
  feed(second, ByteView(frame).first(FrameBuffer::initial_block_bytes));
  ASSERT_FALSE(second.next()->has_value());
  EXPECT_TRUE(second.lacks_memory());
  ASSERT_TRUE(first.next()->has_value());
  (void)first.space();
  EXPECT_FALSE(second.lacks_memory());
}

}  // namespace
}  // namespace moldau::server
