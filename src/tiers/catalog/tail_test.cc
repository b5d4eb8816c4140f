#include <gmock/gmock.h>

#include "protocol/batch_builder.h"
#include "tiers/catalog/segments_for_test.h"
#include "tiers/catalog/tail_plan.h"

namespace moldau::tiers::test {
namespace {

using testing::ElementsAre;

// Tails are named by their sequence numbers.
Tail tail_of(int64_t sequence, int64_t from, int64_t to, int32_t epoch = 0, int64_t log_start = 0) {
  return {.partition = {Uuid{1, 2}, 3},
          .from = Offset(from),
          .to = Offset(to),
          .epoch = LeaderEpoch(epoch),
          .log_start = Offset(log_start),
          .writer = LeaderEpoch(epoch),
          .sequence = sequence,
          .size_bytes = 100};
}

std::vector<int64_t> sequences_of(const std::vector<Tail>& tails) {
  std::vector<int64_t> sequences;
  for (const Tail& tail : tails) sequences.push_back(tail.sequence);
  return sequences;
}

TailSource source_of(int64_t log_start, int64_t start, EpochStarts epochs = {{0, 0}}) {
  return {.history = {epochs_of(epochs), Offset(1000)}, .log_start = Offset(log_start), .start = Offset(start)};
}

TEST(Tail, key_holds_everything_that_plans_need) {
  Tail tail = tail_of(7, 10, 20, 2, 5);
  tail.crc32c = 0xabc;
  tail.follows_gap = true;
  const std::string key = "moldau/tails/AAAAAAAAAAEAAAAAAAAAAg/3/00000000000000000010-20-2-5-2-7-00000abc.gap.log";
  EXPECT_EQ(tail.key(), key);
  EXPECT_EQ(parse_tail({key}).value().key(), key);
  for (size_t size = 0; size < key.size(); ++size) EXPECT_FALSE(parse_tail({key.substr(0, size)}));
  EXPECT_FALSE(parse_tail({tail_of(1, 20, 10).key()}));
}

TEST(Tail, every_flipped_bit_is_detected) {
  protocol::BatchBuilder builder({.base_offset = Offset(10), .leader_epoch = LeaderEpoch(2)});
  builder.append(0, std::nullopt, as_bytes("value"));
  const Bytes batch = builder.finish();
  Tail tail = tail_of(0, 10, 11, 2);
  const Bytes object = encode_tail(tail, batch, epochs_of({{0, 0}, {2, 8}})).value();
  const TailContents contents = decode_tail(tail, object).value();
  EXPECT_EQ(contents.batches, batch);
  EXPECT_EQ(contents.epochs.epoch_of(Offset(8)), LeaderEpoch(2));
  for (size_t bit = 0; bit < 8 * object.size(); ++bit) {
    Bytes damaged = object;
    damaged[bit / 8] ^= std::byte{1} << (bit % 8);
    EXPECT_FALSE(decode_tail(tail, damaged));
  }
  Bytes corrupt = batch;
  corrupt.back() ^= std::byte{1};
  EXPECT_FALSE(encode_tail(tail, corrupt, {}));
}

TEST(Tail, chain_prefers_the_most_recent_tail_and_ends_at_a_hole) {
  const std::vector tails{tail_of(1, 0, 30), tail_of(2, 30, 40), tail_of(3, 50, 60), tail_of(4, 0, 20),
                          tail_of(5, 20, 35)};
  EXPECT_THAT(sequences_of(chain_from(Offset(0), tails)), ElementsAre(4, 5, 2));
  EXPECT_THAT(chain_from(Offset(40), tails), testing::IsEmpty());
}

TEST(TailPlan, deletes_what_segments_hold_but_keeps_the_end_known) {
  std::vector tails{tail_of(1, 0, 10), tail_of(2, 10, 20)};
  EXPECT_THAT(sequences_of(plan_tails(source_of(0, 15), tails, 1000).obsolete), ElementsAre(1));
  EXPECT_FALSE(plan_tails(source_of(0, 15), tails, 1000).needs_marker);
  EXPECT_TRUE(plan_tails(source_of(0, 25), tails, 1000).needs_marker);
  tails.push_back(tail_of(3, 25, 25));
  const TailPlan plan = plan_tails(source_of(0, 25), tails, 1000);
  EXPECT_FALSE(plan.needs_marker);
  EXPECT_THAT(sequences_of(plan.obsolete), ElementsAre(1, 2));
}

TEST(TailPlan, states_a_new_log_start_offset_without_new_records) {
  EXPECT_TRUE(plan_tails(source_of(5, 5), {tail_of(1, 0, 10)}, 1000).needs_marker);
  EXPECT_FALSE(plan_tails(source_of(5, 5), {tail_of(1, 0, 10), tail_of(2, 10, 10, 0, 5)}, 1000).needs_marker);
  EXPECT_FALSE(plan_tails(source_of(0, 0), {}, 1000).needs_marker);
}

TEST(TailPlan, continues_before_a_truncated_history_and_before_a_hole) {
  const std::vector tails{tail_of(1, 0, 10), tail_of(2, 10, 20)};
  const TailPlan truncated = plan_tails(source_of(0, 0, {{0, 0}, {1, 15}}), tails, 1000);
  EXPECT_EQ(truncated.end, Offset(10));
  EXPECT_THAT(sequences_of(truncated.obsolete), ElementsAre(2));
  const TailPlan hole = plan_tails(source_of(0, 0), {tails[0], tail_of(3, 20, 30)}, 1000);
  EXPECT_EQ(hole.end, Offset(10));
  EXPECT_THAT(hole.obsolete, testing::IsEmpty());
}

TEST(TailPlan, rewrites_tails_that_are_many_or_large_or_may_lack_a_tombstone) {
  TailSource log = source_of(0, 0);
  log.compacted_bytes = 100'000;
  std::vector tails{tail_of(0, 0, 1)};
  const auto is_rewritten = [&] { return plan_tails(log, tails, 1 << 20).needs_rewrite; };
  tails[0].size_bytes = 200'000;
  EXPECT_FALSE(is_rewritten());
  tails[0].size_bytes = 300'000;
  EXPECT_TRUE(is_rewritten());
  tails[0].size_bytes = 1;
  Tail of_later_leader = tails[0];
  of_later_leader.writer = LeaderEpoch(1);
  EXPECT_TRUE(plan_tails(log, {of_later_leader, tail_of(1, 1, 2)}, 1 << 20).needs_rewrite);
  tails[0].follows_gap = true;
  EXPECT_TRUE(is_rewritten());
  log.compacted_bytes.reset();
  EXPECT_FALSE(is_rewritten());
  for (int64_t i = 1; i < 70; ++i) tails.push_back(tail_of(i, i, i + 1));
  EXPECT_TRUE(is_rewritten());
}

}  // namespace
}  // namespace moldau::tiers::test
