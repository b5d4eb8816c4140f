#include "tiers/catalog/block_checker.h"

#include <gtest/gtest.h>

#include "protocol/batch_builder.h"
#include "tiers/catalog/segments_for_test.h"

namespace moldau::tiers {
namespace {

// The second block of a segment: eight batches of two records from offset 100, with an index point at every other one.
struct TestBlock {
  TestBlock() {
    for (int64_t offset = 100; offset < 116; offset += 2) {
      if (offset % 4 == 0) bounds.points.push_back({Offset(offset + 1), 5000 + static_cast<uint32_t>(bytes.size())});
      protocol::BatchBuilder builder({.base_offset = Offset(offset), .leader_epoch = LeaderEpoch(0)});
      for (int i = 0; i < 2; ++i) builder.append(1, std::nullopt, as_bytes("value"));
      const Bytes batch = builder.finish();
      bytes.insert(bytes.end(), batch.begin(), batch.end());
    }
    bounds.end_position = 5000 + static_cast<uint32_t>(bytes.size());
  }

  [[nodiscard]] BlockContents check(ByteView input, size_t piece_bytes) const {
    BlockChecker checker(segment, bounds, true);
    for (; !input.empty(); input = input.subspan(std::min(piece_bytes, input.size())))
      checker.consume(input.first(std::min(piece_bytes, input.size())));
    return std::move(checker).finish();
  }
  [[nodiscard]] size_t batch_bytes() const { return bytes.size() / 8; }

  RemoteSegment segment = test::segment_of(1, 0, 200);
  BlockBounds bounds{.offset_limit = Offset(117)};
  Bytes bytes;
};

TEST(BlockChecker, accepts_an_intact_block_in_pieces_of_any_size) {
  const TestBlock block;
  for (const size_t piece_bytes : {size_t{1}, size_t{70}, block.bytes.size()}) {
    const BlockContents contents = block.check(block.bytes, piece_bytes);
    EXPECT_EQ(contents.corruption, "");
    EXPECT_EQ(contents.run_from(Offset(115))->end, block.bytes.size());
    EXPECT_EQ(contents.end_offset, Offset(116));
  }
}

TEST(BlockChecker, never_offers_a_flipped_bit_and_resumes_at_the_next_index_point) {
  const TestBlock block;
  for (size_t bit = 0; bit < 8 * block.bytes.size(); ++bit) {
    Bytes damaged = block.bytes;
    damaged[bit / 8] ^= std::byte{1} << (bit % 8);
    const BlockContents contents = block.check(damaged, damaged.size());
    ASSERT_NE(contents.corruption, "") << bit;
    const size_t damaged_batch = bit / 8 / block.batch_bytes();
    for (size_t batch = 0; batch < 8; ++batch) {
      const auto run = contents.run_from(Offset(100 + 2 * static_cast<int64_t>(batch)));
      if (run) ASSERT_TRUE(bit / 8 < run->begin || bit / 8 >= run->end) << bit;
      const bool is_offered =
          run && run->begin <= batch * block.batch_bytes() && batch * block.batch_bytes() < run->end;
      if (batch / 2 != damaged_batch / 2) ASSERT_TRUE(is_offered) << "bit " << bit << ", batch " << batch;
    }
  }
}

// The CRC does not cover the base offset, and an index entry only has to lie within the batch or after it.
TEST(BlockChecker, never_offers_a_first_batch_whose_offset_is_off_by_one) {
  for (const size_t batches : {size_t{1}, size_t{2}})
    for (const int64_t base_offset : {99, 101}) {
      TestBlock block;
      block.bytes.resize(batches * block.batch_bytes());
      block.bounds.points.resize(1);
      block.bounds.end_position = 5000 + static_cast<uint32_t>(block.bytes.size());
      protocol::patch_base_offset(block.bytes, Offset(base_offset));
      EXPECT_FALSE(block.check(block.bytes, 100).run_from(Offset(100))) << batches << " " << base_offset;
    }
}

TEST(BlockChecker, takes_missing_bytes_for_corruption) {
  const TestBlock block;
  for (size_t size = 0; size < block.bytes.size(); ++size) {
    const BlockContents contents = block.check(ByteView(block.bytes).first(size), 100);
    ASSERT_NE(contents.corruption, "") << size;
    ASSERT_FALSE(contents.run_from(Offset(115))) << size;
  }
}

TEST(BlockChecker, rejects_an_index_point_that_would_make_readers_skip_records) {
  TestBlock block;
  block.bounds.points.front().offset = Offset(99);
  EXPECT_FALSE(block.check(block.bytes, 100).run_from(Offset(99)));
}

}  // namespace
}  // namespace moldau::tiers
