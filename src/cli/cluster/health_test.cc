#include "cli/cluster/health.h"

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

// Three brokers and a topic `t` with one fully replicated partition.
ClusterReport healthy_cluster() {
  ClusterReport report;
  report.cluster = {.id = "abc", .brokers = {{.id = 1}, {.id = 2}, {.id = 3}}};
  report.topics = {
      {.name = "t", .partitions = {{.leader_id = 1, .leader_epoch = 0, .replicas = {1, 2, 3}, .isr = {1, 2, 3}}}}};
  report.min_insync_replicas = {{"t", 2}};
  report.controller_id = 100;
  return report;
}

std::string text_of(const ClusterReport& report) { return health_text(report, health_of(report)); }

TEST(ClusterHealth, healthy_cluster_prints_one_line) {
  EXPECT_EQ(text_of(healthy_cluster()),
            "Cluster abc is healthy: 3 brokers, 1 topic with 1 partition, controller 100.\n");
}

TEST(ClusterHealth, under_replication_does_not_affect_clients) {
  ClusterReport report = healthy_cluster();
  report.topics[0].partitions[0].isr = {1, 2};
  const ClusterHealth health = health_of(report);
  EXPECT_FALSE(health.affects_clients());
  EXPECT_FALSE(health.is_healthy());
  EXPECT_THAT(health.under_replicated, ElementsAre(TopicPartition{"t", 0}));
  EXPECT_THAT(health.under_min_isr, IsEmpty());
}

TEST(ClusterHealth, reports_an_unresponsive_voter) {
  ClusterReport report = healthy_cluster();
  report.unresponsive_voters = {3};
  EXPECT_THAT(text_of(report), HasSubstr("is missing controllers"));
  EXPECT_THAT(text_of(report), HasSubstr("3: start or replace them"));
  EXPECT_FALSE(health_json(report, health_of(report)).at("healthy").as_bool());
}

TEST(ClusterHealth, leaderless_partition_needs_an_election_once_all_its_brokers_are_up) {
  ClusterReport report = healthy_cluster();
  report.topics[0].partitions[0].leader_id = -1;
  EXPECT_THAT(text_of(report), HasSubstr("elect --unclean"));
  report.cluster.brokers[2].is_fenced = true;
  EXPECT_THAT(text_of(report), Not(HasSubstr("elect --unclean")));
}

TEST(ClusterHealth, under_min_isr_affects_producers) {
  ClusterReport report = healthy_cluster();
  report.topics[0].partitions[0].isr = {1};
  const ClusterHealth health = health_of(report);
  EXPECT_TRUE(health.affects_clients());
  EXPECT_THAT(health.under_min_isr, ElementsAre(TopicPartition{"t", 0}));
  EXPECT_THAT(text_of(report), HasSubstr("producers with acks=all get NOT_ENOUGH_REPLICAS"));
}

TEST(ClusterHealth, min_isr_is_capped_at_the_replication_factor) {
  ClusterReport report = healthy_cluster();
  report.topics[0].partitions[0] = {.leader_id = 1, .leader_epoch = 0, .replicas = {1}, .isr = {1}};
  EXPECT_TRUE(health_of(report).is_healthy());
}

TEST(ClusterHealth, leaderless_partition_affects_clients) {
  ClusterReport report = healthy_cluster();
  report.topics[0].partitions[0].leader_id = -1;
  const ClusterHealth health = health_of(report);
  EXPECT_TRUE(health.affects_clients());
  EXPECT_THAT(health.leaderless, ElementsAre(TopicPartition{"t", 0}));
}

TEST(ClusterHealth, distinguishes_fenced_from_unregistered_brokers) {
  ClusterReport report = healthy_cluster();
  report.cluster.brokers = {{.id = 1}, {.id = 2, .is_fenced = true}};
  const ClusterHealth health = health_of(report);
  EXPECT_THAT(health.live_brokers, ElementsAre(1));
  EXPECT_THAT(health.fenced_brokers, ElementsAre(2));
  EXPECT_THAT(health.unregistered_brokers, ElementsAre(3));
  EXPECT_THAT(text_of(report), HasSubstr("1 up; fenced: 2; missing: 3\n"));
}

TEST(ClusterHealth, a_replica_being_added_does_not_make_the_partition_under_replicated) {
  ClusterReport report = healthy_cluster();
  report.topics[0].partitions[0].isr = {1, 2};
  report.reassignments = {
      {.partition = {"t", 0}, .replicas = {1, 2, 3}, .adding_replicas = {3}, .removing_replicas = {}}};
  EXPECT_TRUE(health_of(report).is_healthy());
  EXPECT_THAT(text_of(report), HasSubstr("  moving            1 partition"));
}

TEST(ClusterHealth, a_cluster_without_an_active_controller_is_not_healthy) {
  ClusterReport report = healthy_cluster();
  report.controller_id.reset();
  EXPECT_THAT(text_of(report), Not(HasSubstr("healthy")));
  EXPECT_THAT(text_of(report), HasSubstr("none responding"));
  EXPECT_EQ(health_json(report, health_of(report)).at("healthy"), false);
}

TEST(ClusterHealth, text_truncates_the_partition_list_but_json_does_not) {
  ClusterReport report = healthy_cluster();
  report.topics[0].partitions.assign(20, {.leader_id = -1, .leader_epoch = 0, .replicas = {1, 2, 3}, .isr = {1, 2, 3}});
  EXPECT_THAT(text_of(report), HasSubstr("t-0, t-1, t-2, t-3, t-4 and 15 more\n"));
  EXPECT_EQ(health_json(report, health_of(report)).at("without_leader").as_array().size(), 20U);
}

}  // namespace
}  // namespace moldau::cli
