#include "cli/cluster_health.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

namespace moldau::cli {
namespace {

using client::TopicPartition;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

// Three brokers with the topic `t`, whose only partition has all its replicas.
ClusterReport whole_cluster() {
  ClusterReport report;
  report.cluster = {.id = "abc", .brokers = {{.id = 1}, {.id = 2}, {.id = 3}}};
  report.topics = {
      {.name = "t", .partitions = {{.leader_id = 1, .leader_epoch = 0, .replicas = {1, 2, 3}, .isr = {1, 2, 3}}}}};
  report.min_insync_replicas = {{"t", 2}};
  report.controller_id = 100;
  return report;
}

std::string text_of(const ClusterReport& report) { return health_text(report, health_of(report)); }

TEST(ClusterHealth, a_whole_cluster_is_one_line) {
  EXPECT_EQ(text_of(whole_cluster()), "Cluster abc is healthy: 3 brokers, 1 topic with 1 partition, controller 100.\n");
}

TEST(ClusterHealth, a_lagging_replica_hurts_nobody) {
  ClusterReport report = whole_cluster();
  report.topics[0].partitions[0].isr = {1, 2};
  const ClusterHealth health = health_of(report);
  EXPECT_FALSE(health.hurts_clients());
  EXPECT_FALSE(health.lacks_nothing());
  EXPECT_THAT(health.under_replicated, ElementsAre(TopicPartition{"t", 0}));
  EXPECT_THAT(health.under_min_isr, IsEmpty());
}

TEST(ClusterHealth, a_silent_voter_is_named) {
  ClusterReport report = whole_cluster();
  report.silent_voters = {3};
  EXPECT_THAT(text_of(report), HasSubstr("lacks controllers"));
  EXPECT_THAT(text_of(report), HasSubstr("3: start or replace them"));
  EXPECT_FALSE(health_json(report, health_of(report)).at("healthy").as_bool());
}

TEST(ClusterHealth, a_leaderless_partition_needs_an_election_once_all_its_brokers_run) {
  ClusterReport report = whole_cluster();
  report.topics[0].partitions[0].leader_id = -1;
  EXPECT_THAT(text_of(report), HasSubstr("elect --unclean"));
  report.cluster.brokers[2].is_fenced = true;
  EXPECT_THAT(text_of(report), Not(HasSubstr("elect --unclean")));
}

TEST(ClusterHealth, too_few_replicas_in_sync_hurt_producers) {
  ClusterReport report = whole_cluster();
  report.topics[0].partitions[0].isr = {1};
  const ClusterHealth health = health_of(report);
  EXPECT_TRUE(health.hurts_clients());
  EXPECT_THAT(health.under_min_isr, ElementsAre(TopicPartition{"t", 0}));
  EXPECT_THAT(text_of(report), HasSubstr("producers with acks=all are refused"));
}

TEST(ClusterHealth, a_partition_with_one_replica_needs_no_second_in_sync) {
  ClusterReport report = whole_cluster();
  report.topics[0].partitions[0] = {.leader_id = 1, .leader_epoch = 0, .replicas = {1}, .isr = {1}};
  EXPECT_TRUE(health_of(report).lacks_nothing());
}

TEST(ClusterHealth, a_partition_without_leader_hurts_everybody) {
  ClusterReport report = whole_cluster();
  report.topics[0].partitions[0].leader_id = -1;
  const ClusterHealth health = health_of(report);
  EXPECT_TRUE(health.hurts_clients());
  EXPECT_THAT(health.leaderless, ElementsAre(TopicPartition{"t", 0}));
}

TEST(ClusterHealth, tells_fenced_brokers_from_those_that_are_not_registered) {
  ClusterReport report = whole_cluster();
  report.cluster.brokers = {{.id = 1}, {.id = 2, .is_fenced = true}};
  const ClusterHealth health = health_of(report);
  EXPECT_THAT(health.up, ElementsAre(1));
  EXPECT_THAT(health.fenced, ElementsAre(2));
  EXPECT_THAT(health.missing, ElementsAre(3));
  EXPECT_THAT(text_of(report), HasSubstr("1 up; fenced: 2; missing: 3\n"));
}

TEST(ClusterHealth, a_replica_that_is_being_added_is_not_missed) {
  ClusterReport report = whole_cluster();
  report.topics[0].partitions[0].isr = {1, 2};
  report.reassignments = {{.partition = {"t", 0}, .replicas = {1, 2, 3}, .adding = {3}, .removing = {}}};
  EXPECT_TRUE(health_of(report).lacks_nothing());
  EXPECT_THAT(text_of(report), HasSubstr("  moving            1 partition"));
}

TEST(ClusterHealth, a_cluster_without_controller_is_not_healthy) {
  ClusterReport report = whole_cluster();
  report.controller_id.reset();
  EXPECT_THAT(text_of(report), Not(HasSubstr("healthy")));
  EXPECT_THAT(text_of(report), HasSubstr("none answers"));
  EXPECT_EQ(health_json(report, health_of(report)).at("healthy"), false);
}

TEST(ClusterHealth, the_text_names_a_few_partitions_and_the_json_all) {
  ClusterReport report = whole_cluster();
  report.topics[0].partitions.assign(20, {.leader_id = -1, .leader_epoch = 0, .replicas = {1, 2, 3}, .isr = {1, 2, 3}});
  EXPECT_THAT(text_of(report), HasSubstr("t-0, t-1, t-2, t-3, t-4 and 15 more\n"));
  EXPECT_EQ(health_json(report, health_of(report)).at("without_leader").as_array().size(), 20U);
}

}  // namespace
}  // namespace moldau::cli
