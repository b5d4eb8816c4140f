#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/cluster_snapshot_for_test.h"

namespace moldau::doctor {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct PoisonTest : ::testing::Test {
  PoisonTest() {
    position.next_record = make_unread_record(900, 9 * minute_ms);
    position.commits = {{test_now_ms - 8 * minute_ms, 890}, {test_now_ms - 7 * minute_ms, 900}, {test_now_ms, 900}};
  }
  // Each restart replaces the member with a new one that has the same client id.
  void restart(int times) {
    for (int i = 0; i < times; ++i)
      group.generations.push_back({.number = i,
                                   .time_ms = test_now_ms - minute_ms + i * 1'000,
                                   .members = {{"m" + std::to_string(i), "worker", "/10.0.0.1", 5 * minute_ms}}});
  }

  SnapshotForTest snapshot;
  TopicSnapshot& topic = snapshot.add_topic("orders", 1);
  GroupSnapshot& group = snapshot.add_group("billing", test_partition, 900);
  ConsumerPosition& position = group.positions[test_partition];
};

TEST_F(PoisonTest, reports_record_at_which_group_is_stuck) {
  const Findings found = find_poison_records(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].subject.partition, 0);
  EXPECT_THAT(found[0].summary, HasSubstr("offset 900 of orders-0 for at least 7m 0s"));
  EXPECT_THAT(found[0].evidence[0], HasSubstr(R"(key "user-7", value "{"amount": NaN}")"));
  EXPECT_EQ(found[0].severity, Severity::warning) << "the member may be running a long task";
  EXPECT_THAT(found[0].remedies[2], HasSubstr("moldau group seek billing --topic orders:0 --to-offset 901"));
  EXPECT_THAT(find_lag(snapshot), IsEmpty()) << "must not be reported twice";
}

TEST_F(PoisonTest, ignores_slow_group_that_makes_progress) {
  position.first_pass_committed = 899;
  EXPECT_THAT(find_poison_records(snapshot), IsEmpty());
}

TEST_F(PoisonTest, ignores_stall_within_max_poll_interval) {
  position.commits = {{test_now_ms - 4 * minute_ms, 900}};
  EXPECT_THAT(find_poison_records(snapshot), IsEmpty());
  position.commits = {{test_now_ms - 7 * minute_ms, 900}};
  group.generations = {{.members = {{"m1", "worker", "/10.0.0.1", 8 * minute_ms}}}};
  EXPECT_THAT(find_poison_records(snapshot), IsEmpty());
  // The consumer keeps polling during a long task.
  position.commits = {{test_now_ms - 4 * minute_ms, 900}};
  group.generations = {{.members = {{"m1", "worker", "/10.0.0.1", 6'000}}}};
  EXPECT_THAT(find_poison_records(snapshot), IsEmpty());
}

TEST_F(PoisonTest, ignores_idle_group_whose_next_record_just_arrived) {
  position.next_record = make_unread_record(900, 1'000);
  EXPECT_THAT(find_poison_records(snapshot), IsEmpty());
}

TEST_F(PoisonTest, detects_crash_loop_early) {
  position.commits = {{test_now_ms - 2 * minute_ms, 900}};
  restart(3);
  EXPECT_THAT(find_poison_records(snapshot), IsEmpty());
  group.generations.clear();
  restart(4);
  position.commits = {{test_now_ms - 15'000, 900}};
  EXPECT_THAT(find_poison_records(snapshot), IsEmpty());
  position.commits = {{test_now_ms - 2 * minute_ms, 900}};
  group.description.members.clear();  // between two restarts
  const Findings found = find_poison_records(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].evidence[2], HasSubstr("rejoined 3 times"));
}

TEST_F(PoisonTest, members_sharing_client_id_do_not_count_as_rejoins) {
  position.commits = {{test_now_ms - 2 * minute_ms, 900}};
  Generation& generation = group.generations.emplace_back(Generation{.number = 1, .time_ms = test_now_ms - minute_ms});
  for (const std::string id : {"m1", "m2", "m3", "m4", "m5"})  // all with their library's default client id
    generation.members.push_back({id, "rdkafka", "/10.0.0.1", 5 * minute_ms});
  EXPECT_THAT(find_poison_records(snapshot), IsEmpty());
}

TEST_F(PoisonTest, distinguishes_slow_processing_from_crash) {
  for (int i = 0; i < 8; ++i)  // the member stays slightly longer than its poll interval, then leaves for a second
    group.generations.push_back(
        {.number = i, .time_ms = test_now_ms - 6 * minute_ms + i / 2 * 31'100 + i % 2 * 30'100, .members = {}});
  for (size_t i = 0; i < 8; i += 2)
    group.generations[i].members = {{"m" + std::to_string(i), "worker", "/10.0.0.1", 30'000}};
  const Findings found = find_poison_records(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].evidence[2], HasSubstr("max.poll.interval.ms (30.0 s)"));
  EXPECT_THAT(found[0].remedies[0], HasSubstr("max.poll.records"));
}

}  // namespace
}  // namespace moldau::doctor
