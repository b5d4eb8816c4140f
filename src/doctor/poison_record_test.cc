#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/facts_for_test.h"

namespace moldau::doctor {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct PoisonTest : ::testing::Test {
  PoisonTest() {
    position.next = unread(900, 9 * minute_ms);
    position.commits = {{test_now_ms - 8 * minute_ms, 890}, {test_now_ms - 7 * minute_ms, 900}, {test_now_ms, 900}};
  }
  // Each time, the member that was there has left and a new one of the same client has come.
  void restart(int times) {
    for (int i = 0; i < times; ++i)
      group.generations.push_back({.number = i,
                                   .time_ms = test_now_ms - minute_ms + i * 1'000,
                                   .members = {{"m" + std::to_string(i), "worker", "/10.0.0.1", 5 * minute_ms}}});
  }

  FactsForTest facts;
  TopicFacts& topic = facts.add_topic("orders", 1);
  GroupFacts& group = facts.add_group("billing", place, 900);
  ReadPosition& position = group.positions[place];
};

TEST_F(PoisonTest, names_the_record_at_which_a_group_stands) {
  const Findings found = find_poison_records(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].subject.partition, 0);
  EXPECT_THAT(found[0].summary, HasSubstr("offset 900 of orders-0 for at least 7m 0s"));
  EXPECT_THAT(found[0].evidence[0], HasSubstr(R"(key "user-7", value "{"amount": NaN}")"));
  EXPECT_EQ(found[0].severity, Severity::warning) << "the member may work on something long";
  EXPECT_THAT(found[0].cure[2], HasSubstr("moldau group seek billing --topic orders:0 --to-offset 901"));
  EXPECT_THAT(find_lag(facts), IsEmpty()) << "the same trouble twice";
}

TEST_F(PoisonTest, accepts_a_slow_group_that_moves) {
  position.committed_before = 899;
  EXPECT_THAT(find_poison_records(facts), IsEmpty());
}

TEST_F(PoisonTest, accepts_a_stand_within_the_time_between_two_polls) {
  position.commits = {{test_now_ms - 4 * minute_ms, 900}};
  EXPECT_THAT(find_poison_records(facts), IsEmpty());
  position.commits = {{test_now_ms - 7 * minute_ms, 900}};
  group.generations = {{.members = {{"m1", "worker", "/10.0.0.1", 8 * minute_ms}}}};
  EXPECT_THAT(find_poison_records(facts), IsEmpty());
  // It polls while it works on something long.
  position.commits = {{test_now_ms - 4 * minute_ms, 900}};
  group.generations = {{.members = {{"m1", "worker", "/10.0.0.1", 6'000}}}};
  EXPECT_THAT(find_poison_records(facts), IsEmpty());
}

TEST_F(PoisonTest, accepts_an_idle_group_whose_next_record_has_just_come) {
  position.next = unread(900, 1'000);
  EXPECT_THAT(find_poison_records(facts), IsEmpty());
}

TEST_F(PoisonTest, recognizes_a_crash_loop_early) {
  position.commits = {{test_now_ms - 2 * minute_ms, 900}};
  restart(3);
  EXPECT_THAT(find_poison_records(facts), IsEmpty());
  group.generations.clear();
  restart(4);
  position.commits = {{test_now_ms - 15'000, 900}};
  EXPECT_THAT(find_poison_records(facts), IsEmpty());
  position.commits = {{test_now_ms - 2 * minute_ms, 900}};
  group.description.members.clear();  // between two restarts
  const Findings found = find_poison_records(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].evidence[2], HasSubstr("came back 3 times"));
}

TEST_F(PoisonTest, takes_no_members_of_the_same_name_for_one_that_came_back) {
  position.commits = {{test_now_ms - 2 * minute_ms, 900}};
  Generation& generation = group.generations.emplace_back(Generation{.number = 1, .time_ms = test_now_ms - minute_ms});
  for (const std::string id : {"m1", "m2", "m3", "m4", "m5"})  // all with their library's default client id
    generation.members.push_back({id, "rdkafka", "/10.0.0.1", 5 * minute_ms});
  EXPECT_THAT(find_poison_records(facts), IsEmpty());
}

TEST_F(PoisonTest, tells_slow_work_from_a_crash) {
  for (int i = 0; i < 8; ++i)  // the member is there for a little more than its interval, then away for a second
    group.generations.push_back(
        {.number = i, .time_ms = test_now_ms - 6 * minute_ms + i / 2 * 31'100 + i % 2 * 30'100, .members = {}});
  for (size_t i = 0; i < 8; i += 2)
    group.generations[i].members = {{"m" + std::to_string(i), "worker", "/10.0.0.1", 30'000}};
  const Findings found = find_poison_records(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].evidence[2], HasSubstr("max.poll.interval.ms (30.0 s)"));
  EXPECT_THAT(found[0].cure[0], HasSubstr("max.poll.records"));
}

}  // namespace
}  // namespace moldau::doctor
