#include "storage/batch_check.h"

#include <gtest/gtest.h>

#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

// `count` consecutive batches of two records each, starting at offset `base`.
Bytes batches_from(int64_t base, int count) {
  Bytes all;
  for (int i = 0; i < count; ++i) {
    Bytes batch = batch_of(2, 1'750'000'000'000 + i);
    protocol::patch_base_offset(batch, Offset(base + 2 * i));
    add(all, batch);
  }
  return all;
}

BatchCheck run_batch_check(ByteView bytes, size_t block, BatchCheck::Bounds bounds,
                           std::vector<uint64_t>* positions = nullptr) {
  bounds.size = bytes.size();
  if (bounds.stop == 0) bounds.stop = bytes.size();
  BatchCheck check(bounds, [positions](const protocol::RecordBatchHeader&, uint64_t at) {
    if (positions != nullptr) positions->push_back(at);
  });
  for (size_t at = bounds.begin; at < bytes.size(); at += block)
    if (!check.consume(bytes.subspan(at, std::min(block, bytes.size() - at)))) break;
  check.finish();
  return check;
}

TEST(BatchVerifier, result_is_independent_of_block_size) {
  const Bytes intact = batches_from(10, 5);
  Bytes corrupted = intact;
  corrupted[3 * intact.size() / 5 + 70] ^= std::byte{1};
  for (size_t block = 1; block <= intact.size(); ++block) {
    std::vector<uint64_t> positions;
    const BatchCheck intact_check =
        run_batch_check(intact, block, {.min_offset = Offset(10), .limit = Offset(20)}, &positions);
    ASSERT_FALSE(intact_check.is_corrupt()) << block << ": " << intact_check.corruption();
    EXPECT_EQ(intact_check.valid_end(), intact.size());
    EXPECT_EQ(intact_check.next_offset(), Offset(20));
    EXPECT_EQ(positions.size(), 5U);
    const BatchCheck corrupt_check = run_batch_check(corrupted, block, {.min_offset = Offset(10), .limit = Offset(20)});
    ASSERT_TRUE(corrupt_check.is_corrupt()) << block;
    EXPECT_EQ(corrupt_check.valid_end(), 3 * intact.size() / 5);
    EXPECT_EQ(corrupt_check.next_offset(), Offset(16));
  }
}

TEST(BatchVerifier, blames_the_batch_with_the_wrong_offset) {
  Bytes bytes = batches_from(0, 5);
  const size_t batch = bytes.size() / 5;
  Bytes too_high = bytes;
  too_high[batch + 7] ^= std::byte{0x40};  // base offset 2 becomes 66
  EXPECT_EQ(run_batch_check(too_high, 100, {.min_offset = Offset(0), .limit = Offset(1000)}).valid_end(), batch);
  Bytes too_low = bytes;
  too_low[3 * batch + 7] ^= std::byte{4};  // base offset 6 becomes 2
  EXPECT_EQ(run_batch_check(too_low, 100, {.min_offset = Offset(0), .limit = Offset(1000)}).valid_end(), 3 * batch);
}

TEST(BatchVerifier, offset_gap_is_corruption_only_after_an_unverified_first_batch) {
  Bytes bytes = batches_from(0, 2);
  add(bytes, batches_from(50, 2));
  EXPECT_FALSE(run_batch_check(bytes, 64, {.min_offset = Offset(0), .limit = Offset(100)}).is_corrupt());
  Bytes late = batches_from(4, 1);
  add(late, batches_from(50, 2));
  EXPECT_FALSE(run_batch_check(late, 64, {.min_offset = Offset(0), .limit = Offset(100)}).is_corrupt());
  EXPECT_TRUE(run_batch_check(late, 64, {.min_offset = Offset(0), .limit = Offset(100), .is_min_offset_exact = false})
                  .is_corrupt());
}

TEST(BatchVerifier, stops_after_the_next_batch_header) {
  Bytes bytes = batches_from(0, 3);
  const size_t batch = bytes.size() / 3;
  bytes[batch + 70] ^= std::byte{1};  // payload of the second batch
  const BatchCheck first = run_batch_check(bytes, 32, {.stop = 1, .min_offset = Offset(0), .limit = Offset(100)});
  EXPECT_FALSE(first.is_corrupt());
  EXPECT_EQ(first.valid_end(), batch);
  bytes[batch + 16] = std::byte{9};  // magic byte of the second batch
  EXPECT_TRUE(run_batch_check(bytes, 32, {.stop = 1, .min_offset = Offset(0), .limit = Offset(100)}).is_corrupt());
}

TEST(BatchVerifier, detects_a_truncated_batch) {
  const Bytes bytes = batches_from(0, 2);
  for (size_t length = bytes.size() / 2 + 1; length < bytes.size(); ++length) {
    const BatchCheck check =
        run_batch_check(ByteView(bytes).first(length), 64, {.min_offset = Offset(0), .limit = Offset(100)});
    EXPECT_TRUE(check.is_corrupt()) << length;
    EXPECT_EQ(check.valid_end(), bytes.size() / 2) << length;
  }
}

}  // namespace
}  // namespace moldau::storage::test
