#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/facts_for_test.h"

namespace moldau::doctor {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct LagTest : ::testing::Test {
  FactsForTest facts;
  TopicFacts& topic = facts.add_topic("orders", 1);
  GroupFacts& group = facts.add_group("billing", place, 900);
  ReadPosition& position = group.positions[place];
};

TEST_F(LagTest, accepts_a_group_that_is_a_little_behind) {
  position.next = unread(900, minute_ms);
  EXPECT_THAT(find_lag(facts), IsEmpty());
}

TEST_F(LagTest, names_a_group_that_is_far_behind) {
  position.next = unread(900, 6 * minute_ms);
  position.committed_before = 890;
  const Findings found = find_lag(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_EQ(found[0].subject.group, "billing");
  EXPECT_THAT(found[0].summary, HasSubstr("6m 0s behind"));
  EXPECT_THAT(found[0].evidence[0], HasSubstr("100 records"));
}

TEST_F(LagTest, only_notes_a_group_that_catches_up) {
  position.next = unread(900, 6 * minute_ms);
  position.committed_before = 890;
  position.commits = {{test_now_ms - 10'000, 800}, {test_now_ms, 900}};  // 10 records a second; 1.7 are written
  const Findings found = find_lag(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::notice);
  EXPECT_THAT(found[0].evidence[1], HasSubstr("catches up in 12.0 s"));
}

TEST_F(LagTest, warns_before_retention_deletes_what_was_not_read) {
  topic.settings["retention.ms"].value = "60000";
  position.next = unread(900, 50'000);
  const Findings found = find_lag(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::critical);
  EXPECT_THAT(found[0].summary, HasSubstr("in 10.0 s"));
  topic.settings["cleanup.policy"].value = "compact";
  EXPECT_THAT(find_lag(facts), IsEmpty());
}

TEST_F(LagTest, warns_before_retention_by_size_deletes_what_was_not_read) {
  // 1,000 records of 100 bytes in ten minutes; the group is 900 of them behind.
  position.next = unread(100, 4 * minute_ms);
  topic.settings["retention.bytes"] = {.value = "200000"};
  EXPECT_THAT(find_lag(facts), IsEmpty());
  topic.settings["retention.bytes"] = {.value = "95000"};
  const Findings found = find_lag(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::critical);
  EXPECT_THAT(found[0].cure[0], HasSubstr("retention.bytes=190000"));
  topic.settings["segment.bytes"] = {.value = "50000"};
  EXPECT_THAT(find_lag(facts), IsEmpty());
}

TEST_F(LagTest, names_records_that_were_deleted_unread) {
  topic.partitions[0].start = 950;
  Findings found = find_lag(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::critical);
  EXPECT_THAT(found[0].summary, HasSubstr("50 records of topic orders were deleted"));
  group.description.members.clear();
  group.description.state = "Empty";
  EXPECT_THAT(find_lag(facts), IsEmpty()) << "nobody has read it for long";
  position.commits = {{test_now_ms - minute_ms, 900}};
  EXPECT_THAT(find_lag(facts), SizeIs(1));
}

TEST_F(LagTest, names_a_group_whose_members_are_gone_until_it_seems_abandoned) {
  group.description.members.clear();
  group.description.state = "Empty";
  position.next = unread(900, 20 * minute_ms);
  Findings found = find_lag(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].summary, HasSubstr("has no members"));
  position.next = unread(900, 25 * 60 * minute_ms);
  found = find_lag(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::notice);
}

TEST_F(LagTest, ignores_topics_that_the_group_has_given_up) {
  position.next = unread(900, 20 * minute_ms);
  group.description.members[0].assignment.clear();
  EXPECT_THAT(find_lag(facts), IsEmpty());
}

TEST_F(LagTest, counts_only_what_a_share_group_has_not_done) {
  group.description.type = client::share_group_type;
  position.next = unread(900, 6 * minute_ms);
  position.left = 3;
  const Findings found = find_lag(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].evidence[0], HasSubstr("3 records"));
  EXPECT_THAT(found[0].cure[0], HasSubstr("any number of them can share a partition"));
  EXPECT_THAT(find_poison_records(facts), IsEmpty()) << "others go on meanwhile";
  position.left = 0;
  EXPECT_THAT(find_lag(facts), IsEmpty());
}

TEST_F(LagTest, ignores_the_offsets_of_dead_letters_that_were_sent_back) {
  GroupFacts resending = group;
  resending.description.id = client::resending_group;
  resending.description.members.clear();
  resending.positions[place].next = unread(900, 6 * minute_ms);
  facts.groups.emplace(client::resending_group, resending);
  EXPECT_THAT(find_lag(facts), IsEmpty());
}

}  // namespace
}  // namespace moldau::doctor
