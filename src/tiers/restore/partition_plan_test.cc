#include "tiers/restore/partition_plan.h"

#include <gmock/gmock.h>

#include "tiers/catalog/segments_for_test.h"

namespace moldau::tiers::test {
namespace {

using Ranges = std::initializer_list<std::pair<int64_t, int64_t>>;

StoredLog stored_log(Ranges segments, Ranges tails) {
  StoredLog log{.history = {epochs_of({{0, 0}}), Offset(INT64_MAX)}, .is_tiered = true};
  for (const auto& [from, to] : segments)
    log.segments.push_back(std::make_shared<RemoteSegment>(segment_of(from, from, to)));
  for (const auto& [from, to] : tails) log.tails.push_back({.from = Offset(from), .to = Offset(to)});
  return log;
}

OffsetRange remote_range(const StoredLog& log) {
  const PartitionPlan plan = plan_partition(log);
  return {plan.log_start, plan.local_start};
}

TEST(PartitionPlan, starts_after_the_last_segment_of_the_newest_history) {
  StoredLog log = stored_log({{0, 10}, {10, 20}}, {});
  EXPECT_EQ(remote_range(log), offsets(0, 20));
  log.history.epochs = epochs_of({{0, 0}, {1, 15}});
  EXPECT_EQ(remote_range(log), offsets(0, 10));
}

TEST(PartitionPlan, a_lost_segment_is_a_gap) {
  const PartitionPlan plan = plan_partition(stored_log({{0, 10}, {20, 30}}, {{30, 35}}));
  EXPECT_EQ(plan.local_start, Offset(30));
  EXPECT_THAT(plan.gaps, testing::ElementsAre(offsets(10, 20)));
}

TEST(PartitionPlan, an_unfinished_upload_is_no_gap) {
  EXPECT_EQ(remote_range(stored_log({{0, 10}, {20, 30}}, {{10, 15}})), offsets(0, 10));
  EXPECT_EQ(remote_range(stored_log({{0, 10}, {20, 30}}, {})), offsets(0, 10));
  EXPECT_EQ(remote_range(stored_log({{10, 20}}, {{0, 5}})), offsets(0, 0));
}

TEST(PartitionPlan, starts_after_expired_segments_unless_one_has_left_objects) {
  StoredLog log = stored_log({{20, 30}}, {{30, 35}});
  EXPECT_EQ(remote_range(log), offsets(20, 30));
  EXPECT_EQ(plan_partition(log).vanished, offsets(0, 20));
  log.broken = {{offsets(10, 10)}};
  EXPECT_THAT(plan_partition(log).gaps, testing::ElementsAre(offsets(10, 20)));
}

TEST(PartitionPlan, does_not_reuse_the_offsets_of_a_broken_last_segment) {
  StoredLog log = stored_log({{0, 10}}, {{20, 20}});
  log.broken = {{offsets(10, 10)}};
  EXPECT_EQ(remote_range(log), offsets(0, 20));
  EXPECT_EQ(plan_partition(log).last_segment, nullptr);
  log.tails.clear();
  EXPECT_EQ(remote_range(log), offsets(0, 10));  // it was being uploaded
}

TEST(PartitionPlan, never_skips_the_first_tail_of_a_compacted_log) {
  StoredLog log = stored_log({}, {{10, 20}});
  log.is_tiered = false;
  EXPECT_EQ(remote_range(log), offsets(0, 0));
}

}  // namespace
}  // namespace moldau::tiers::test
