#include "tiers/catalog/plans.h"

#include <gmock/gmock.h>

#include "tiers/catalog/segments_for_test.h"

namespace moldau::tiers {
namespace {

using namespace test;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Offsets 0 to 199 are only remote, 200 to 299 are in both tiers, 300 to 499 are only local, and the active segment has
// 500 to 509. Each offset has 10 bytes and is its own timestamp.
class Plans : public ::testing::Test {
 protected:
  Plans() {
    for (int64_t i = 0; i < 3; ++i) add(remote, segment_of(i + 1, 100 * i, 100 * i + 100));
    for (int64_t base = 200; base < 500; base += 100)
      replica.segments.push_back({offsets(base, base + 100), 1000, base + 100});
    replica.segments.push_back({offsets(500, 510), 100, 510});
  }

  [[nodiscard]] std::vector<int64_t> uploads() const {
    std::vector<int64_t> bases;
    for (const LocalSegment& segment : plan_uploads(replica, remote)) bases.push_back(segment.offsets.from.value());
    return bases;
  }
  [[nodiscard]] int64_t log_start() const { return plan_log_start(replica, remote).value(); }
  [[nodiscard]] std::vector<int64_t> deletions() const {
    std::vector<int64_t> ids;
    for (const RemoteSegmentPtr& segment : plan_deletions(replica, remote))
      ids.push_back(segment->id.least_significant);
    return ids;
  }

  RemoteLog remote;
  ReplicaView replica{.topic = "t",
                      .policy = {.is_tiered = true},
                      .is_leader = true,
                      .leader_epoch = LeaderEpoch(2),
                      .history = {epochs_of({{0, 0}, {2, 400}}), Offset(510)},
                      .log_start = Offset(0),
                      .local_start = Offset(200),
                      .last_stable = Offset(510),
                      .retention_limit = Offset(510),
                      .now_ms = 1000};
};

TEST_F(Plans, upload_closed_segments_below_the_last_stable_offset) {
  EXPECT_THAT(uploads(), ElementsAre(300, 400));
  replica.last_stable = Offset(499);
  EXPECT_THAT(uploads(), ElementsAre(300));
  replica.policy.is_copy_disabled = true;
  EXPECT_THAT(uploads(), IsEmpty());
}

TEST_F(Plans, upload_a_segment_that_an_earlier_leader_uploaded_only_in_part) {
  add(remote, segment_of(4, 300, 350));
  add(remote, segment_of(5, 350, 450));  // continues in epoch 0, which ended at 400
  EXPECT_THAT(uploads(), ElementsAre(300, 400));
  add(remote, segment_of(6, 350, 400));
  EXPECT_THAT(uploads(), ElementsAre(400));
}

TEST_F(Plans, delay_uploads_until_either_lag_is_reached) {
  replica.policy.copy_lag_ms = 601;
  EXPECT_THAT(uploads(), IsEmpty());
  replica.policy.copy_lag_ms = 600;
  EXPECT_THAT(uploads(), ElementsAre(300));
  replica.policy.copy_lag_bytes = 100;
  EXPECT_THAT(uploads(), ElementsAre(300, 400));
}

TEST_F(Plans, count_each_byte_once_for_retention) {
  add(remote, segment_of(4, 50, 150));
  replica.policy.retention_bytes = 4101;
  EXPECT_EQ(log_start(), 0);
  replica.policy.retention_bytes = 4100;
  EXPECT_EQ(log_start(), 100);
  replica.policy.retention_bytes = 0;
  EXPECT_EQ(log_start(), 500);
}

TEST_F(Plans, expire_by_age_but_not_records_that_wait_for_delivery) {
  replica.policy.retention_ms = 699;
  EXPECT_EQ(log_start(), 300);
  replica.retention_limit = Offset(199);
  EXPECT_EQ(log_start(), 100);
}

TEST_F(Plans, never_advance_the_log_start_for_lack_of_segments) {
  remote = {};
  EXPECT_EQ(log_start(), 0);
  // The epochs were truncated when the log start offset advanced, which a crash then reverted.
  (void)replica.history.epochs.truncate_from_start(Offset(100));
  EXPECT_EQ(log_start(), 100);
}

TEST_F(Plans, advance_the_log_start_past_what_an_earlier_leader_deleted) {
  remote.change_state(Uuid{7, 1}, SegmentState::deletion_started);
  EXPECT_EQ(log_start(), 100);
  EXPECT_THAT(deletions(), IsEmpty()) << "it is marked already";
}

TEST_F(Plans, delete_only_whole_segments_below_the_log_start) {
  replica.log_start = Offset(199);
  EXPECT_THAT(deletions(), ElementsAre(1));
}

TEST_F(Plans, delete_an_unfinished_attempt_only_once_another_segment_replaces_it) {
  add(remote, segment_of(4, 300, 400), SegmentState::copy_started);
  EXPECT_THAT(deletions(), IsEmpty());
  add(remote, segment_of(5, 300, 400));
  add(remote, segment_of(6, 250, 380, {{3, 250}}), SegmentState::copy_started);  // of a later leader
  EXPECT_THAT(deletions(), ElementsAre(4));
}

TEST_F(Plans, keep_a_truncated_history_until_it_expires) {
  add(remote, segment_of(4, 400, 600, {{1, 400}}));
  EXPECT_THAT(deletions(), IsEmpty());
  replica.policy.retention_ms = 399;
  EXPECT_THAT(deletions(), ElementsAre(4));
}

TEST_F(Plans, delete_everything_only_if_tiering_was_switched_off_with_deletion) {
  replica.policy.is_tiered = false;
  EXPECT_THAT(deletions(), IsEmpty());
  replica.policy.deletes_on_disable = true;
  EXPECT_THAT(deletions(), ElementsAre(1, 2, 3));
}

TEST_F(Plans, sweep_only_old_unrecorded_objects_that_hold_nothing_needed) {
  replica.now_ms = 2 * min_orphan_age_ms;
  const RemoteSegment recorded = segment_of(1, 0, 100), duplicate = segment_of(7, 100, 200),
                      young = segment_of(8, 0, 100), unique = segment_of(9, 250, 400),
                      unreadable = segment_of(10, 0, 100);
  std::vector<objects::ObjectInfo> listed{{"t-x/0/notes.txt"},
                                          {object_key(young, ObjectKind::log), 1, replica.now_ms - 1}};
  for (const RemoteSegment& segment : {recorded, duplicate, unique, unreadable})
    for (const ObjectKind kind : {ObjectKind::log, ObjectKind::manifest}) listed.push_back({object_key(segment, kind)});
  EXPECT_THAT(plan_sweep(replica, remote, listed, {duplicate, unique}),
              ElementsAre(object_key(duplicate, ObjectKind::manifest), object_key(duplicate, ObjectKind::log)));
}

}  // namespace
}  // namespace moldau::tiers
