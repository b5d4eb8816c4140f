// Reads from the tail cache must match reads from the segment files.
#include "storage/log/tail_cache.h"

#include <gtest/gtest.h>

#include <random>

#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

TEST(TailCache, matches_files_across_rolls_truncations_and_wraparound) {
  TailCache cache;
  LogWorld world;
  world.config.segment_bytes = 50'000;
  world.open();
  Log& log = *world.log;
  log.set_tail_cache(&cache);
  std::minstd_rand random(1);
  const auto random_below = [&](int limit) { return static_cast<int>(random() % static_cast<unsigned>(limit)); };
  std::vector<Offset> ends{Offset(0)};
  const auto recent = [&] { return ends[ends.size() - 1 - random() % std::min<size_t>(ends.size(), 5)]; };
  int hits = 0;
  for (int step = 0; step < 3000; ++step) {
    ASSERT_TRUE(append(world, batch_of(1 + random_below(random_below(20) == 0 ? 800 : 30), 1'750'000'000'000 + step)));
    ends.push_back(log.log_end_offset());
    if (random_below(20) == 0) ASSERT_TRUE(now(log.truncate_to(recent(), LeaderEpoch(0))));
    while (ends.back() > log.log_end_offset()) ends.pop_back();
    log.update_high_watermark(std::max(recent(), log.high_watermark()));
    // Simulate appends to other logs.
    for (int others = random_below(10) == 0 ? random_below(40) : 0; others > 0; --others)
      (void)cache.add(TailCache::Handle::none, Bytes(8000), Offset(0), Offset(1), 0);
    const Offset from = std::min(recent() + (random_below(10) == 0 ? 1 : 0), log.log_end_offset());
    const auto max_bytes = static_cast<uint32_t>(random_below(3000));
    const auto isolation = random_below(2) == 0 ? ReadIsolation::log_end : ReadIsolation::high_watermark;
    const std::optional<Bytes> tail = log.read_tail(from, max_bytes, isolation);
    if (!tail) continue;
    hits += tail->empty() ? 0 : 1;
    ASSERT_EQ(*tail, bytes_of(*now(log.read(from, max_bytes, false, isolation)))) << "step " << step;
  }
  EXPECT_GT(hits, 500);
}

TEST(TailCache, batches_expire_after_max_age) {
  TailCache cache;
  const Bytes batch = batch_of(1);
  const auto handle = cache.add(TailCache::Handle::none, batch, Offset(0), Offset(1), 0);
  EXPECT_EQ(cache.read(handle, Offset(0), Offset(1), 1000, TailCache::max_age_ms - 1), batch);
  EXPECT_TRUE(cache.read(handle, Offset(0), Offset(1), 1000, TailCache::max_age_ms).empty());
}

}  // namespace
}  // namespace moldau::storage::test
