#include "tiers/points/copy_plan.h"

#include <gtest/gtest.h>

namespace moldau::tiers {
namespace {

// The previous point has the offsets 0 to 9 of leader epoch 0. The log has 0 to 19, and lists only this leader epoch.
CopyPlan plan_for_log_with(int32_t leader_epoch, int64_t epoch_start_offset) {
  const PartitionBackup previous{.end = Offset(10),
                                 .epochs = {{LeaderEpoch(0), Offset(0)}},
                                 .extents = {{.from = Offset(0), .to = Offset(10)}},
                                 .last_batch_crc = 7};
  PartitionCut cut{.log_start_offset = 0, .local_start_offset = 0, .end_offset = 20};
  cut.is_usable = true;
  cut.epochs.push_back({.leader_epoch = leader_epoch, .start_offset = epoch_start_offset});
  return plan_copy(previous, cut, nullptr, {}).value();
}

TEST(CopyPlan, log_start_offset_that_a_crash_has_reverted_is_no_divergence) {
  for (const int64_t deleted_end : {5, 10, 15}) {
    const CopyPlan plan = plan_for_log_with(0, deleted_end);
    EXPECT_FALSE(plan.has_diverged) << deleted_end;
    EXPECT_EQ(plan.order->new_from, 10) << deleted_end;
    EXPECT_EQ(plan.order->last_batch_crc, 7) << deleted_end;
  }
}

TEST(CopyPlan, log_of_another_leader_epoch_is_copied_whole) {
  for (const int64_t deleted_end : {0, 5}) {
    const CopyPlan plan = plan_for_log_with(1, deleted_end);
    EXPECT_TRUE(plan.has_diverged) << deleted_end;
    EXPECT_EQ(plan.order->new_from, 0) << deleted_end;
  }
}

}  // namespace
}  // namespace moldau::tiers
