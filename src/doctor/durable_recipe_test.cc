#include "doctor/durable_recipe.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace moldau::doctor {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// The deviations of one topic, as "setting value -> wanted".
std::vector<std::string> found_in(std::vector<int32_t> replicas, std::string min_isr, std::string unclean = "false") {
  const client::TopicMetadata topic{.name = "t", .partitions = {{.replicas = std::move(replicas)}}};
  const client::ConfigEntries configs{
      {"min.insync.replicas", {.name = "min.insync.replicas", .value = std::move(min_isr)}},
      {"unclean.leader.election.enable", {.name = "unclean.leader.election.enable", .value = std::move(unclean)}}};
  std::vector<std::string> found;
  for (const Deviation& one : deviations({topic}, {{"t", configs}}))
    found.push_back(one.setting + " " + one.value + " -> " + one.wanted);
  return found;
}

TEST(DurableRecipe, accepts_three_replicas_with_two_in_sync) {
  EXPECT_THAT(found_in({1, 2, 3}, "2"), IsEmpty());
  EXPECT_THAT(found_in({1, 2, 3, 4, 5}, "3"), IsEmpty());
}

TEST(DurableRecipe, names_each_setting_that_may_lose_records) {
  EXPECT_THAT(found_in({1}, "1", "true"), ElementsAre("replication.factor 1 -> 3", "min.insync.replicas 1 -> 2",
                                                      "unclean.leader.election.enable true -> false"));
}

TEST(DurableRecipe, names_a_topic_that_stops_with_a_single_broker) {
  EXPECT_THAT(found_in({1, 2, 3}, "3"), ElementsAre("min.insync.replicas 3 -> 2"));
}

TEST(DurableRecipe, looks_at_the_partition_with_the_fewest_replicas) {
  const client::TopicMetadata topic{.name = "t", .partitions = {{.replicas = {1, 2, 3}}, {.replicas = {1, 2}}}};
  const auto found = deviations({topic}, {{"t", {}}});
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].remedy, "moldau cluster reassign --topic t --replication-factor 3");
}

TEST(DurableRecipe, skips_a_topic_that_has_just_been_deleted) {
  EXPECT_THAT(deviations({{.name = "t", .partitions = {{.replicas = {1}}}}}, {}), IsEmpty());
}

TEST(DurableRecipe, names_defaults_that_new_topics_would_get) {
  client::CreatedTopic defaults{.replication_factor = 1, .configs = {{.name = "min.insync.replicas", .value = "1"}}};
  EXPECT_EQ(deviations_of_new_topics(defaults).size(), 2U);
  defaults = {.replication_factor = 3, .configs = {{.name = "min.insync.replicas", .value = "2"}}};
  EXPECT_THAT(deviations_of_new_topics(defaults), IsEmpty());
}

TEST(DurableRecipe, names_a_brokers_settings_only_for_internal_topics_that_it_may_still_create) {
  const client::ConfigEntries settings{{"offsets.topic.replication.factor", {.value = "1"}},
                                       {"transaction.state.log.replication.factor", {.value = "3"}},
                                       {"transaction.state.log.min.isr", {.value = "1"}}};
  EXPECT_EQ(deviations_of_broker(1, settings, {}).size(), 2U);
  const auto found = deviations_of_broker(1, settings, {{.name = "__transaction_state"}});
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].setting, "offsets.topic.replication.factor");
  EXPECT_EQ(deviations_of_broker(1, {{"share.coordinator.state.topic.min.isr", {.value = "1"}}}, {}).size(), 1U);
}

}  // namespace
}  // namespace moldau::doctor
