#include "tooling/group_output.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

namespace moldau::tooling {
namespace {

client::GroupDescription reconciling_group() {
  client::GroupDescription group{.id = "billing",
                                 .state = "Reconciling",
                                 .type = "consumer",
                                 .protocol = "uniform",
                                 .epoch = 7,
                                 .assignment_epoch = 7,
                                 .coordinator = "127.0.0.1:9092"};
  group.members = {{.id = "a",
                    .client_id = "one",
                    .host = "/10.0.0.1",
                    .topics = {"orders"},
                    .assignment = {{"orders", 0}, {"orders", 1}},
                    .target_assignment = {{"orders", 0}},
                    .epoch = 6,
                    .uses_classic_protocol = false},
                   {.id = "b",
                    .instance_id = "static",
                    .client_id = "two",
                    .host = "/10.0.0.2",
                    .topics = {"payments"},
                    .topic_regex = "ord.*",
                    .target_assignment = {{"orders", 1}},
                    .epoch = 7}};
  return group;
}

std::vector<PartitionLag> lags() {
  return {{.partition = {"orders", 0},
           .committed_offset = 1200,
           .unread = {.start_offset = 0, .end_offset = 1500, .first_age_ms = 4000},
           .lag = {{300}},
           .member_id = "a",
           .target_member_id = "a"},
          {.partition = {"orders", 1},
           .unread = {.start_offset = 0, .end_offset = 20},
           .member_id = "a",
           .target_member_id = "b"}};
}

TEST(GroupOutput, shows_current_and_target_owners) {
  EXPECT_EQ(group_text(reconciling_group(), lags()),
            "Group billing\n"
            "  state        Reconciling\n"
            "  type         consumer, assignor uniform\n"
            "  epoch        7, target assignment 7\n"
            "  coordinator  127.0.0.1:9092\n"
            "  members      2, 1 with the classic protocol\n"
            "\n"
            "TOPIC   PARTITION  COMMITTED    END  LAG  BEHIND  MEMBER\n"
            "orders          0      1,200  1,500  300   4.0 s  a\n"
            "orders          1          -     20    -       -  a -> b\n"
            "Total lag: 300 records, and unknown for 1 partition without a committed offset\n"
            "\n"
            "MEMBER  INSTANCE  CLIENT  HOST       EPOCH  PARTITIONS  SUBSCRIPTION\n"
            "a       -         one     /10.0.0.1      6      2 -> 1  orders\n"
            "b       static    two     /10.0.0.2      7      0 -> 1  payments, matching ord.*\n");
}

TEST(GroupOutput, marks_a_temporarily_absent_static_member) {
  client::GroupDescription group = reconciling_group();
  group.members[1].epoch = client::static_leave_epoch;
  EXPECT_THAT(group_text(group, lags()), ::testing::HasSubstr("/10.0.0.2   away "));
  EXPECT_EQ(group_json(group, lags()).at("members").at(1).at("away"), true);
}

TEST(GroupOutput, json_includes_current_and_target_assignments) {
  const boost::json::object json = group_json(reconciling_group(), lags());
  EXPECT_EQ(json.at("epoch"), 7);
  const boost::json::object& member = json.at("members").at(1).as_object();
  EXPECT_EQ(member.at("protocol"), "classic");
  EXPECT_EQ(member.at("topic_regex"), "ord.*");
  EXPECT_EQ(member.at("assignment"), boost::json::parse("{}"));
  EXPECT_EQ(member.at("target"), boost::json::parse(R"({"orders": [1]})"));
}

TEST(GroupOutput, shows_share_group_lag) {
  client::GroupDescription group{.id = "workers", .state = "Stable", .type = "share", .coordinator = "127.0.0.1:9092"};
  group.members = {{.id = "a", .uses_classic_protocol = false}};
  const std::vector<PartitionLag> lags{{.partition = {"jobs", 0},
                                        .committed_offset = 1200,
                                        .unread = {.start_offset = 0, .end_offset = 1500, .first_age_ms = 4000},
                                        .lag = {{3}}}};
  EXPECT_THAT(group_text(group, lags), ::testing::HasSubstr("TOPIC  PARTITION  START    END  LAG  IN FLIGHT  OLDEST\n"
                                                            "jobs           0  1,200  1,500    3          -   4.0 s\n"
                                                            "Unprocessed records: 3\n"));
  const boost::json::object json = group_json(group, lags);
  EXPECT_EQ(json.at("partitions").at(0).at("lag"), 3);
  EXPECT_EQ(json.at("members").at(0).at("protocol"), "share");
}

TEST(GroupOutput, lists_in_flight_records_and_counts_the_rest) {
  using enum client::InFlightRecords::Range::State;
  const client::GroupDescription group{.id = "workers", .state = "Stable", .type = "share"};
  const client::InFlightRecords records{.count = 50,
                                        .blocked_by_key_count = 30,
                                        .ranges = {{7, 7, archiving, 5, "", 0},
                                                   {8, 8, available, 2, "", 4'000},
                                                   {9, 9, available, 1, "", 0},
                                                   {10, 19, acquired, 1, "a", 27'000}}};
  const std::vector<PartitionLag> lags{
      {.partition = {"jobs", 0}, .committed_offset = 7, .lag = {{60}}, .in_flight = records}};
  EXPECT_THAT(group_text(group, lags),
              ::testing::HasSubstr("IN FLIGHT      DELIVERIES  STATE                            MEMBER\n"
                                   "jobs-0@7                5  pending dead-letter topic write  -\n"
                                   "jobs-0@8                2  backing off, 4.0 s left          -\n"
                                   "jobs-0@9                1  available                        -\n"
                                   "jobs-0@10..19           1  locked, 27.0 s left              a\n"
                                   "In flight, but not listed: 7\n"
                                   "Waiting for an earlier record with the same key: 30\n"));
  EXPECT_EQ(group_json(group, lags).at("partitions").at(0).at("in_flight").at("ranges").at(3).at("member"), "a");
}

TEST(GroupOutput, shows_only_group_level_overrides) {
  using enum client::ConfigEntry::Source;
  const client::ConfigEntries settings{{"a", {.name = "a", .value = "1", .source = group}},
                                       {"b", {.name = "b", .value = "2", .source = default_config}},
                                       {"c", {.name = "c", .value = "3", .source = group}}};
  EXPECT_THAT(group_text(reconciling_group(), lags(), settings),
              ::testing::HasSubstr("  settings     a=1\n               c=3\n\n"));
}

}  // namespace
}  // namespace moldau::tooling
