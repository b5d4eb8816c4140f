#include "base/leader_epochs.h"

#include <gtest/gtest.h>

namespace moldau {
namespace {

TEST(LeaderEpochs, return_end_offset_for_epoch) {
  LeaderEpochs epochs;
  EXPECT_EQ(epochs.end_offset_for(LeaderEpoch(1), Offset(9)), std::nullopt);
  epochs.assign(LeaderEpoch(1), Offset(0));
  epochs.assign(LeaderEpoch(4), Offset(6));
  EXPECT_EQ(epochs.end_offset_for(LeaderEpoch(0), Offset(9)), (EpochEnd{LeaderEpoch(0), Offset(0)}));
  EXPECT_EQ(epochs.end_offset_for(LeaderEpoch(1), Offset(9)), (EpochEnd{LeaderEpoch(1), Offset(6)}));
  EXPECT_EQ(epochs.end_offset_for(LeaderEpoch(3), Offset(9)), (EpochEnd{LeaderEpoch(1), Offset(6)}));
  EXPECT_EQ(epochs.end_offset_for(LeaderEpoch(4), Offset(9)), (EpochEnd{LeaderEpoch(4), Offset(9)}));
  EXPECT_EQ(epochs.end_offset_for(LeaderEpoch(5), Offset(9)), std::nullopt);
}

// A failed append leaves the epochs of its batches, and the retry begins in the earlier one.
TEST(LeaderEpochs, keep_the_start_of_an_epoch_that_continues) {
  LeaderEpochs epochs;
  epochs.assign(LeaderEpoch(1), Offset(3));
  epochs.assign(LeaderEpoch(2), Offset(9));
  EXPECT_TRUE(epochs.assign(LeaderEpoch(1), Offset(6)));
  EXPECT_EQ(epochs.entries().size(), 1U);
  EXPECT_EQ(*epochs.earliest(), (EpochEntry{LeaderEpoch(1), Offset(3)}));
}

TEST(LeaderEpochs, remove_entries_that_conflict_with_a_new_epoch) {
  LeaderEpochs epochs;
  epochs.assign(LeaderEpoch(1), Offset(0));
  epochs.assign(LeaderEpoch(2), Offset(5));
  EXPECT_FALSE(epochs.assign(LeaderEpoch(2), Offset(7)));
  EXPECT_TRUE(epochs.assign(LeaderEpoch(3), Offset(5)));
  EXPECT_EQ(epochs.entries().size(), 2U);
  EXPECT_TRUE(epochs.truncate_from_end(Offset(5)));
  EXPECT_TRUE(epochs.truncate_from_start(Offset(3)));
  EXPECT_EQ(*epochs.earliest(), (EpochEntry{LeaderEpoch(1), Offset(3)}));
  EXPECT_EQ(epochs.epoch_of(Offset(2)), std::nullopt);
}

}  // namespace
}  // namespace moldau
