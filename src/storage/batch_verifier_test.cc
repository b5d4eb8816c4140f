#include "storage/batch_verifier.h"

#include <gtest/gtest.h>

#include "storage/log/log_for_test.h"

namespace moldau::storage::test {
namespace {

// `count` consecutive batches of two records each, starting at offset `base`.
Bytes batches_from(int64_t base, int count) {
  Bytes batches;
  for (int i = 0; i < count; ++i) {
    Bytes batch = batch_of(2, 1'750'000'000'000 + i);
    protocol::patch_base_offset(batch, Offset(base + 2 * i));
    append_bytes(batches, batch);
  }
  return batches;
}

BatchVerifier run_verifier(ByteView bytes, size_t block_bytes, BatchVerifier::Bounds bounds,
                           std::vector<uint64_t>* positions = nullptr) {
  bounds.file_size = bytes.size();
  if (bounds.stop_position == 0) bounds.stop_position = bytes.size();
  BatchVerifier verifier(bounds, [positions](const protocol::RecordBatchHeader&, uint64_t at) {
    if (positions != nullptr) positions->push_back(at);
  });
  for (size_t at = bounds.start_position; at < bytes.size(); at += block_bytes)
    if (!verifier.consume(bytes.subspan(at, std::min(block_bytes, bytes.size() - at)))) break;
  verifier.finish();
  return verifier;
}

TEST(BatchVerifier, result_is_independent_of_block_size) {
  const Bytes intact = batches_from(10, 5);
  Bytes corrupted = intact;
  corrupted[3 * intact.size() / 5 + 70] ^= std::byte{1};
  for (size_t block_bytes = 1; block_bytes <= intact.size(); ++block_bytes) {
    std::vector<uint64_t> positions;
    const BatchVerifier intact_verifier =
        run_verifier(intact, block_bytes, {.min_offset = Offset(10), .offset_limit = Offset(20)}, &positions);
    ASSERT_FALSE(intact_verifier.is_corrupt()) << block_bytes << ": " << intact_verifier.corruption();
    EXPECT_EQ(intact_verifier.valid_end(), intact.size());
    EXPECT_EQ(intact_verifier.next_offset(), Offset(20));
    EXPECT_EQ(positions.size(), 5U);
    const BatchVerifier corrupt_verifier =
        run_verifier(corrupted, block_bytes, {.min_offset = Offset(10), .offset_limit = Offset(20)});
    ASSERT_TRUE(corrupt_verifier.is_corrupt()) << block_bytes;
    EXPECT_EQ(corrupt_verifier.valid_end(), 3 * intact.size() / 5);
    EXPECT_EQ(corrupt_verifier.next_offset(), Offset(16));
  }
}

TEST(BatchVerifier, blames_the_batch_with_the_wrong_offset) {
  Bytes bytes = batches_from(0, 5);
  const size_t batch = bytes.size() / 5;
  Bytes too_high = bytes;
  too_high[batch + 7] ^= std::byte{0x40};  // base offset 2 becomes 66
  EXPECT_EQ(run_verifier(too_high, 100, {.min_offset = Offset(0), .offset_limit = Offset(1000)}).valid_end(), batch);
  Bytes too_low = bytes;
  too_low[3 * batch + 7] ^= std::byte{4};  // base offset 6 becomes 2
  EXPECT_EQ(run_verifier(too_low, 100, {.min_offset = Offset(0), .offset_limit = Offset(1000)}).valid_end(), 3 * batch);
}

TEST(BatchVerifier, offset_gap_is_corruption_only_after_an_unverified_first_batch) {
  Bytes bytes = batches_from(0, 2);
  append_bytes(bytes, batches_from(50, 2));
  EXPECT_FALSE(run_verifier(bytes, 64, {.min_offset = Offset(0), .offset_limit = Offset(100)}).is_corrupt());
  Bytes with_leading_gap = batches_from(4, 1);
  append_bytes(with_leading_gap, batches_from(50, 2));
  EXPECT_FALSE(run_verifier(with_leading_gap, 64, {.min_offset = Offset(0), .offset_limit = Offset(100)}).is_corrupt());
  EXPECT_TRUE(run_verifier(with_leading_gap, 64,
                           {.min_offset = Offset(0), .offset_limit = Offset(100), .is_min_offset_exact = false})
                  .is_corrupt());
}

TEST(BatchVerifier, stops_after_the_next_batch_header) {
  Bytes bytes = batches_from(0, 3);
  const size_t batch = bytes.size() / 3;
  bytes[batch + 70] ^= std::byte{1};  // payload of the second batch
  const BatchVerifier first =
      run_verifier(bytes, 32, {.stop_position = 1, .min_offset = Offset(0), .offset_limit = Offset(100)});
  EXPECT_FALSE(first.is_corrupt());
  EXPECT_EQ(first.valid_end(), batch);
  bytes[batch + 16] = std::byte{9};  // magic byte of the second batch
  EXPECT_TRUE(
      run_verifier(bytes, 32, {.stop_position = 1, .min_offset = Offset(0), .offset_limit = Offset(100)}).is_corrupt());
}

TEST(BatchVerifier, detects_a_truncated_batch) {
  const Bytes bytes = batches_from(0, 2);
  for (size_t length = bytes.size() / 2 + 1; length < bytes.size(); ++length) {
    const BatchVerifier verifier =
        run_verifier(ByteView(bytes).first(length), 64, {.min_offset = Offset(0), .offset_limit = Offset(100)});
    EXPECT_TRUE(verifier.is_corrupt()) << length;
    EXPECT_EQ(verifier.valid_end(), bytes.size() / 2) << length;
  }
}

}  // namespace
}  // namespace moldau::storage::test
