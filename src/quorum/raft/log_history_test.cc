#include "quorum/raft/log_history.h"

#include <gtest/gtest.h>

namespace moldau::raft {
namespace {

MetadataBatch batch_at(int64_t offset, int32_t epoch, int32_t count, std::vector<ControlRecord> control = {}) {
  MetadataBatch batch;
  batch.base_offset = Offset(offset);
  batch.epoch = LeaderEpoch(epoch);
  batch.record_count = count;
  batch.is_control = !control.empty();
  batch.control = std::move(control);
  batch.size_bytes = 100;
  return batch;
}

ControlRecord voters_of_nodes(std::vector<int32_t> ids) {
  std::vector<Voter> voters;
  for (const int32_t id : ids) voters.push_back({id, {}, {}});
  return voters_record(voters);
}

TEST(LogHistory, truncation_reverts_epochs_and_voters) {
  LogHistory history = *LogHistory::open({}, nullptr, {});
  ASSERT_TRUE(history.append(batch_at(0, 1, 3, {voters_of_nodes({1, 2, 3})})));
  ASSERT_TRUE(history.append(batch_at(3, 1, 5)));
  ASSERT_TRUE(history.append(batch_at(8, 2, 1, {voters_of_nodes({1, 2})})));
  EXPECT_EQ(history.quorum().voters.size(), 2U);
  EXPECT_EQ(history.last_epoch(), LeaderEpoch(2));
  history.truncate(Offset(8));
  EXPECT_EQ(history.end(), Offset(8));
  EXPECT_EQ(history.last_epoch(), LeaderEpoch(1));
  EXPECT_EQ(history.quorum().voters.size(), 3U);
  ASSERT_TRUE(history.append(batch_at(8, 3, 1)));
  EXPECT_EQ(history.snapshot_id(Offset(9)), (SnapshotId{Offset(9), LeaderEpoch(3)}));
  EXPECT_EQ(history.snapshot_id(Offset(8)), (SnapshotId{Offset(8), LeaderEpoch(1)}));
}

TEST(LogHistory, snapshot_has_voter_set_as_of_its_offset) {
  LogHistory history = *LogHistory::open({}, nullptr, {});
  protocol::KRaftVersionRecord version;
  version.kraft_version = 1;
  ASSERT_TRUE(history.append(batch_at(0, 1, 2, {version, voters_of_nodes({1})})));
  ASSERT_TRUE(history.append(batch_at(2, 1, 4)));
  ASSERT_TRUE(history.append(batch_at(6, 1, 1, {voters_of_nodes({1, 2})})));
  const auto voters_in = [&](int64_t end) {
    const SnapshotId id = history.snapshot_id(Offset(end));
    return read_snapshot(history.encode_snapshot(id, {}, 0, 0))->voters->size();
  };
  EXPECT_EQ(voters_in(6), 1U);
  EXPECT_EQ(voters_in(7), 2U);
}

TEST(LogHistory, rejects_offset_gaps_and_decreasing_epochs) {
  LogHistory history = *LogHistory::open({}, nullptr, {});
  ASSERT_TRUE(history.append(batch_at(0, 2, 1)));
  EXPECT_FALSE(history.append(batch_at(2, 2, 1)));
  EXPECT_FALSE(history.append(batch_at(1, 1, 1)));
  EXPECT_TRUE(history.append(batch_at(1, 2, 1)));
}

}  // namespace
}  // namespace moldau::raft
