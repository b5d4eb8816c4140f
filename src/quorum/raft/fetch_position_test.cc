#include "quorum/raft/fetch_position.h"

#include <gtest/gtest.h>

#include <vector>

namespace moldau::raft {
namespace {

struct EpochStart {
  int32_t epoch;
  int64_t offset;
};

// A log whose epochs begin at these offsets.
LeaderLog log_of(int64_t start, int64_t end, const std::vector<EpochStart>& epochs) {
  LeaderLog log;
  log.start = Offset(start);
  log.end = Offset(end);
  log.last_epoch = LeaderEpoch(epochs.back().epoch);
  log.end_of_epoch = [=](LeaderEpoch requested_epoch) -> std::optional<EpochEnd> {
    if (requested_epoch.value() > epochs.back().epoch) return std::nullopt;
    EpochEnd found{requested_epoch, Offset(start)};
    for (size_t i = 0; i < epochs.size() && epochs[i].epoch <= requested_epoch.value(); ++i)
      found = {LeaderEpoch(epochs[i].epoch), Offset(i + 1 < epochs.size() ? epochs[i + 1].offset : end)};
    return found;
  };
  return log;
}

FetchValidation check(const LeaderLog& log, int64_t offset, int32_t epoch) {
  return check_fetch_position(Offset(offset), LeaderEpoch(epoch), log);
}

bool is_valid(const FetchValidation& validation) { return !validation.diverging && !validation.snapshot; }

TEST(FetchPosition, is_valid_when_logs_match) {
  const LeaderLog log = log_of(0, 20, {{1, 0}, {3, 10}});
  EXPECT_TRUE(is_valid(check(log, 0, 0)));
  EXPECT_TRUE(is_valid(check(log, 5, 1)));
  EXPECT_TRUE(is_valid(check(log, 10, 1)));
  EXPECT_TRUE(is_valid(check(log, 20, 3)));
}

TEST(FetchPosition, diverging_log_gets_end_of_last_common_epoch) {
  const LeaderLog log = log_of(0, 20, {{1, 0}, {3, 10}});
  EXPECT_EQ(check(log, 15, 1).diverging, (EpochEnd{LeaderEpoch(1), Offset(10)}));
  EXPECT_EQ(check(log, 12, 2).diverging, (EpochEnd{LeaderEpoch(1), Offset(10)}));
  EXPECT_EQ(check(log, 25, 3).diverging, (EpochEnd{LeaderEpoch(3), Offset(20)}));
  EXPECT_EQ(check(log, 25, 4).diverging, (EpochEnd{LeaderEpoch(3), Offset(20)}));
}

TEST(FetchPosition, offset_below_log_start_requires_snapshot) {
  LeaderLog log = log_of(10, 30, {{2, 10}, {4, 20}});
  log.start_snapshot = SnapshotId{Offset(10), LeaderEpoch(2)};
  log.latest_snapshot = SnapshotId{Offset(25), LeaderEpoch(4)};
  EXPECT_EQ(check(log, 0, 0).snapshot, log.latest_snapshot);
  EXPECT_EQ(check(log, 5, 2).snapshot, log.latest_snapshot);
  EXPECT_EQ(check(log, 10, 1).snapshot, log.latest_snapshot) << "the logs diverge before the log start offset";
  EXPECT_EQ(check(log, 15, 1).snapshot, log.latest_snapshot);
  EXPECT_TRUE(is_valid(check(log, 10, 2)));
  EXPECT_TRUE(is_valid(check(log, 25, 4)));
}

TEST(FetchPosition, empty_follower_gets_snapshot_even_if_log_is_complete) {
  LeaderLog log = log_of(0, 30, {{2, 0}});
  EXPECT_TRUE(is_valid(check(log, 0, 0)));
  log.latest_snapshot = SnapshotId{Offset(25), LeaderEpoch(2)};
  EXPECT_EQ(check(log, 0, 0).snapshot, log.latest_snapshot);
  EXPECT_TRUE(is_valid(check(log, 5, 2)));
}

// The snapshot ends in epoch 2, and the log after it starts in epoch 5.
TEST(FetchPosition, epoch_between_snapshot_and_log_diverges_at_snapshot_end) {
  LeaderLog log = log_of(10, 30, {{5, 10}});
  log.start_snapshot = log.latest_snapshot = SnapshotId{Offset(10), LeaderEpoch(2)};
  EXPECT_TRUE(is_valid(check(log, 10, 2)));
  EXPECT_EQ(check(log, 12, 3).diverging, (EpochEnd{LeaderEpoch(2), Offset(10)}));
}

}  // namespace
}  // namespace moldau::raft
