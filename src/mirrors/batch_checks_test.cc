#include "mirrors/batch_checks.h"

#include <gmock/gmock.h>

#include "protocol/batch_builder.h"

namespace moldau::mirrors {
namespace {

using ::testing::HasSubstr;

// Two records.
Bytes source_batch(int64_t offset, int32_t epoch, std::string_view value = "v") {
  protocol::BatchBuilder builder({});
  for (int i = 0; i < 2; ++i) builder.append(1, std::nullopt, as_bytes(value));
  Bytes batch = builder.finish();
  protocol::patch_base_offset(batch, Offset(offset));
  protocol::patch_leader_epoch(batch, LeaderEpoch(epoch));
  return batch;
}

struct BatchChecks : ::testing::Test {
  CheckedBatches check(const std::vector<Bytes>& batches) {
    records.clear();
    for (const Bytes& batch : batches) records.insert(records.end(), batch.begin(), batch.end());
    return check_batches(records, tail, Offset(100), LeaderEpoch(1000));
  }
  void ask_for_last_batch() { tail.last_batch = protocol::read_batch_header(source_batch(8, 3)); }

  LogTail tail{.end = Offset(10), .last_epoch = LeaderEpoch(3)};
  Bytes records;
  const size_t batch_bytes = source_batch(0, 0).size();
};

TEST_F(BatchChecks, takes_whole_batches_across_gaps_and_epochs) {
  Bytes partial = source_batch(22, 4);
  partial.pop_back();
  const CheckedBatches checked = check({source_batch(10, 3), source_batch(20, 4), partial});
  EXPECT_EQ(checked.fault, "");
  EXPECT_EQ(checked.batches.size(), 2 * batch_bytes);
  EXPECT_EQ(checked.last.next_offset(), Offset(22));
}

TEST_F(BatchChecks, takes_batches_that_were_committed_while_the_source_was_reading) {
  const CheckedBatches checked = check({source_batch(98, 3), source_batch(100, 3), source_batch(102, 3)});
  EXPECT_EQ(checked.fault, "");
  EXPECT_EQ(checked.last.next_offset(), Offset(104));
}

TEST_F(BatchChecks, keeps_what_precedes_a_corrupt_batch) {
  Bytes flipped = source_batch(12, 3);
  flipped.back() ^= std::byte{1};
  for (const Bytes& corrupt : {flipped, source_batch(101, 3), source_batch(INT64_MAX, 3), source_batch(-5, 3),
                               source_batch(4, 3), source_batch(12, 1000)}) {
    const CheckedBatches checked = check({source_batch(10, 3), corrupt, source_batch(14, 3)});
    EXPECT_THAT(checked.fault, HasSubstr("at or after offset 12"));
    EXPECT_FALSE(checked.has_diverged);
    EXPECT_EQ(checked.batches.size(), batch_bytes);
  }
}

TEST_F(BatchChecks, a_lower_epoch_or_other_batch_boundaries_are_another_history) {
  EXPECT_TRUE(check({source_batch(10, 2)}).has_diverged);
  EXPECT_TRUE(check({source_batch(9, 3)}).has_diverged);
  EXPECT_EQ(check({source_batch(10, -1)}).fault, "");
  tail.is_empty = true;
  EXPECT_EQ(check({source_batch(9, 3)}).first_offset, Offset(9));
}

TEST_F(BatchChecks, the_last_batch_must_still_be_the_same) {
  ask_for_last_batch();
  const CheckedBatches checked = check({source_batch(8, 3), source_batch(10, 3)});
  EXPECT_TRUE(checked.has_compared);
  EXPECT_EQ(checked.first_offset, Offset(10));
  EXPECT_EQ(checked.batches.size(), batch_bytes);
  EXPECT_FALSE(check({}).has_compared);
  for (const Bytes& other : {source_batch(8, 3, "w"), source_batch(8, 4), source_batch(10, 3)}) {
    EXPECT_TRUE(check({other, source_batch(12, 4)}).has_diverged);
    EXPECT_TRUE(check({other, source_batch(12, 4)}).batches.empty());
  }
}

TEST_F(BatchChecks, compaction_may_have_changed_or_removed_the_last_batch) {
  ask_for_last_batch();
  tail.is_compacted = true;
  EXPECT_EQ(check({source_batch(8, 3, "w"), source_batch(10, 3)}).fault, "");
  EXPECT_EQ(check({source_batch(10, 3)}).fault, "");
  EXPECT_TRUE(check({source_batch(8, 4)}).has_diverged);
}

}  // namespace
}  // namespace moldau::mirrors
