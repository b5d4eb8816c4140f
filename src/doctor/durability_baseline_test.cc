#include "doctor/durability_baseline.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace moldau::doctor {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Returns one topic's deviations as "setting value -> recommended".
std::vector<std::string> deviations_for(std::vector<int32_t> replicas, std::string min_isr,
                                        std::string unclean = "false") {
  const client::TopicMetadata topic{.name = "t", .partitions = {{.replicas = std::move(replicas)}}};
  const client::ConfigEntries configs{
      {"min.insync.replicas", {.name = "min.insync.replicas", .value = std::move(min_isr)}},
      {"unclean.leader.election.enable", {.name = "unclean.leader.election.enable", .value = std::move(unclean)}}};
  std::vector<std::string> found;
  for (const Deviation& deviation : topic_deviations({topic}, {{"t", configs}}))
    found.push_back(deviation.setting + " " + deviation.value + " -> " + deviation.recommended);
  return found;
}

TEST(DurabilityBaseline, accepts_replication_factor_three_with_min_isr_two) {
  EXPECT_THAT(deviations_for({1, 2, 3}, "2"), IsEmpty());
  EXPECT_THAT(deviations_for({1, 2, 3, 4, 5}, "3"), IsEmpty());
}

TEST(DurabilityBaseline, reports_each_config_that_risks_data_loss) {
  EXPECT_THAT(deviations_for({1}, "1", "true"), ElementsAre("replication.factor 1 -> 3", "min.insync.replicas 1 -> 2",
                                                            "unclean.leader.election.enable true -> false"));
}

TEST(DurabilityBaseline, reports_min_isr_equal_to_replication_factor) {
  EXPECT_THAT(deviations_for({1, 2, 3}, "3"), ElementsAre("min.insync.replicas 3 -> 2"));
}

TEST(DurabilityBaseline, uses_partition_with_fewest_replicas) {
  const client::TopicMetadata topic{.name = "t", .partitions = {{.replicas = {1, 2, 3}}, {.replicas = {1, 2}}}};
  const auto found = topic_deviations({topic}, {{"t", {}}});
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].remedy, "moldau cluster reassign --topic t --replication-factor 3");
}

TEST(DurabilityBaseline, skips_just_deleted_topic) {
  EXPECT_THAT(topic_deviations({{.name = "t", .partitions = {{.replicas = {1}}}}}, {}), IsEmpty());
}

TEST(DurabilityBaseline, reports_unsafe_defaults_for_new_topics) {
  client::CreatedTopic defaults{.replication_factor = 1, .configs = {{.name = "min.insync.replicas", .value = "1"}}};
  EXPECT_EQ(new_topic_deviations(defaults).size(), 2U);
  defaults = {.replication_factor = 3, .configs = {{.name = "min.insync.replicas", .value = "2"}}};
  EXPECT_THAT(new_topic_deviations(defaults), IsEmpty());
}

TEST(DurabilityBaseline, reports_broker_configs_only_for_uncreated_internal_topics) {
  const client::ConfigEntries settings{{"offsets.topic.replication.factor", {.value = "1"}},
                                       {"transaction.state.log.replication.factor", {.value = "3"}},
                                       {"transaction.state.log.min.isr", {.value = "1"}}};
  EXPECT_EQ(broker_deviations(1, settings, {}).size(), 2U);
  const auto found = broker_deviations(1, settings, {{.name = "__transaction_state"}});
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].setting, "offsets.topic.replication.factor");
  EXPECT_EQ(broker_deviations(1, {{"unclean.leader.election.enable", {.value = "true"}}}, {}).size(), 1U);
  EXPECT_EQ(broker_deviations(1, {{"share.coordinator.state.topic.min.isr", {.value = "1"}}}, {}).size(), 1U);
}

}  // namespace
}  // namespace moldau::doctor
