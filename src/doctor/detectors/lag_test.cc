#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/cluster_snapshot_for_test.h"

namespace moldau::doctor {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct LagTest : ::testing::Test {
  SnapshotForTest snapshot;
  TopicSnapshot& topic = snapshot.add_topic("orders", 1);
  GroupSnapshot& group = snapshot.add_group("billing", test_partition, 900);
  ConsumerPosition& position = group.positions[test_partition];
};

TEST_F(LagTest, ignores_small_lag) {
  position.next_record = make_unread_record(900, 50'000);
  EXPECT_THAT(find_lag(snapshot), IsEmpty());
}

TEST_F(LagTest, reports_an_offset_that_is_beyond_the_log_end_in_both_passes) {
  position.first_pass_committed = 1'000;
  position.committed = 1'200;
  EXPECT_THAT(find_lag(snapshot), IsEmpty()) << "the end offset may be that of the first pass";
  position.first_pass_committed = 1'200;
  const Findings found = find_lag(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].evidence[0], "orders-0 (committed 1200, ends at 1000)");
  EXPECT_THAT(found[0].remedies[0], HasSubstr("moldau group seek billing --topic orders:0 --to-latest"));
}

TEST_F(LagTest, reports_large_lag) {
  position.next_record = make_unread_record(900, 6 * minute_ms);
  position.first_pass_committed = 890;
  const Findings found = find_lag(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_EQ(found[0].subject.group, "billing");
  EXPECT_THAT(found[0].summary, HasSubstr("6m 0s behind"));
  EXPECT_THAT(found[0].evidence[0], HasSubstr("100 records"));
}

TEST_F(LagTest, shrinking_lag_is_a_notice) {
  position.next_record = make_unread_record(900, 6 * minute_ms);
  position.first_pass_committed = 890;
  position.commits = {{test_now_ms - 10'000, 800}, {test_now_ms, 900}};
  position.baseline_end = 983;  // 10 records/s consumed, 1.7 produced
  const Findings found = find_lag(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::notice);
  EXPECT_THAT(found[0].evidence[1], HasSubstr("catches up in 12.0 s"));
}

TEST_F(LagTest, warns_before_retention_ms_deletes_unconsumed_records) {
  topic.settings["retention.ms"].value = "60000";
  position.next_record = make_unread_record(900, 50'000);
  const Findings found = find_lag(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::critical);
  EXPECT_THAT(found[0].summary, HasSubstr("in 10.0 s"));
  topic.settings["cleanup.policy"].value = "compact";
  EXPECT_THAT(find_lag(snapshot), IsEmpty());
}

TEST_F(LagTest, warns_before_retention_bytes_deletes_unconsumed_records) {
  // 1,000 records of 100 bytes in ten minutes, with a lag of 900 records.
  position.next_record = make_unread_record(100, 4 * minute_ms);
  topic.settings["retention.bytes"] = {.value = "200000"};
  EXPECT_FALSE(has_problems(find_lag(snapshot)));
  topic.settings["retention.bytes"] = {.value = "95000"};
  const Findings found = find_lag(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::critical);
  EXPECT_THAT(found[0].remedies[0], HasSubstr("retention.bytes=190000"));
  topic.settings["segment.bytes"] = {.value = "50000"};
  EXPECT_FALSE(has_problems(find_lag(snapshot)));
}

TEST_F(LagTest, reports_records_deleted_before_consumption) {
  topic.partitions[0].start = 950;
  Findings found = find_lag(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::critical);
  EXPECT_THAT(found[0].summary, HasSubstr("50 records in topic orders were deleted"));
  group.description.members.clear();
  group.description.state = "Empty";
  EXPECT_THAT(find_lag(snapshot), IsEmpty()) << "the group is abandoned";
  position.commits = {{test_now_ms - minute_ms, 900}};
  EXPECT_THAT(find_lag(snapshot), SizeIs(1));
}

TEST_F(LagTest, warns_about_empty_group_until_it_is_abandoned) {
  group.description.members.clear();
  group.description.state = "Empty";
  position.next_record = make_unread_record(900, 20 * minute_ms);
  Findings found = find_lag(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].summary, HasSubstr("has no members"));
  position.next_record = make_unread_record(900, 25 * 60 * minute_ms);
  found = find_lag(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::notice);
}

TEST_F(LagTest, an_old_event_time_is_no_lag) {
  position.next_record = make_unread_record(900, 1'000);
  position.next_record->timestamp_ms = test_now_ms - 30 * 24 * 60 * minute_ms;
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
}

TEST_F(LagTest, reports_a_growing_lag_long_before_the_threshold) {
  position.next_record = make_unread_record(900, 40'000);
  position.first_pass_committed = 890;
  position.commits = {{test_now_ms - 10'000, 890}, {test_now_ms, 900}};
  position.baseline_end = 1'000;
  EXPECT_THAT(find_lag(snapshot), IsEmpty()) << "it works through a burst";
  position.baseline_end = 970;
  const Findings found = find_lag(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].summary, HasSubstr("is falling behind"));
}

TEST_F(LagTest, a_blocked_group_has_one_finding_that_names_the_transaction) {
  position.next_record = make_unread_record(901, 8 * minute_ms);
  position.next_record->is_blocked = true;
  snapshot.blocking_transactions = {{test_partition, 900, {99}, test_now_ms - 8 * minute_ms, "dead-job"}};
  const Findings found = diagnose(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].summary, HasSubstr("group billing"));
  EXPECT_THAT(found[0].evidence.back(), HasSubstr("dead-job"));
}

TEST_F(LagTest, a_deleted_marker_is_no_lost_record) {
  snapshot.add_topic("__transaction_state", 1);
  topic.partitions[0].start = 901;
  EXPECT_FALSE(has_problems(find_lag(snapshot)));
}

TEST_F(LagTest, what_was_not_examined_is_not_healthy) {
  EXPECT_TRUE(is_healthy(snapshot, {}));
  snapshot.not_examined["not authorized"].insert("topic orders");
  EXPECT_FALSE(is_healthy(snapshot, {}));
}

TEST_F(LagTest, ignores_unassigned_topics) {
  position.next_record = make_unread_record(900, 20 * minute_ms);
  group.description.members[0].assignment.clear();
  EXPECT_THAT(find_lag(snapshot), IsEmpty());
}

TEST_F(LagTest, share_group_lag_counts_only_unprocessed_records) {
  group.description.type = client::share_group_type;
  position.next_record = make_unread_record(900, 6 * minute_ms);
  position.lag = {3};
  const Findings found = find_lag(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].evidence[0], HasSubstr("3 records"));
  EXPECT_THAT(found[0].remedies[0], HasSubstr("any number of them can share a partition"));
  EXPECT_THAT(find_poison_records(snapshot), IsEmpty()) << "one record does not block a share group";
}

TEST_F(LagTest, ignores_dead_letter_resend_group) {
  GroupSnapshot resending = group;
  resending.description.id = client::resend_group_id;
  resending.description.members.clear();
  resending.positions[test_partition].next_record = make_unread_record(900, 6 * minute_ms);
  snapshot.groups.emplace(client::resend_group_id, resending);
  EXPECT_THAT(find_lag(snapshot), IsEmpty());
}

}  // namespace
}  // namespace moldau::doctor
