// Tests for detectors that need no group state.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/cluster_snapshot_for_test.h"
#include "doctor/detectors/partitioners.h"

namespace moldau::doctor {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct TopicsTest : ::testing::Test {
  // Writes keys key-0, key-1, ... with this client's partitioner, for a partition count of `partitions`.
  void write(const Partitioner& client, int keys, int32_t partitions) {
    for (int i = 0; i < keys; ++i) {
      const Bytes key = to_bytes("key-" + std::to_string(i));
      write(key, client.partition_of(key, partitions));
    }
  }
  void write(std::optional<Bytes> key, int32_t partition, int64_t size_bytes = 100) {
    topic.partitions[static_cast<size_t>(partition)].sample.push_back(
        {.key = std::move(key), .size_bytes = size_bytes, .is_idempotent = true});
  }

  SnapshotForTest snapshot;
  TopicSnapshot& topic = snapshot.add_topic("orders", 6);
};

TEST_F(TopicsTest, quiet_durable_topic_is_healthy) {
  write(partitioners[0], 100, 6);
  write(partitioners[0], 100, 6);
  EXPECT_THAT(diagnose(snapshot), IsEmpty());
}

TEST_F(TopicsTest, identifies_clients_with_conflicting_partitioners) {
  write(partitioners[0], 100, 6);
  write(partitioners[1], 50, 6);
  const Findings found = find_mixed_partitioners(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].evidence, Contains(HasSubstr("librdkafka")));
  EXPECT_THAT(found[0].evidence, Contains(HasSubstr("Java")));
  EXPECT_THAT(found[0].evidence, SizeIs(3)) << "one line of example keys, and one line for each of the two clients";
}

TEST_F(TopicsTest, added_partitions_are_not_mistaken_for_mixed_partitioners) {
  write(partitioners[1], 100, 4);
  write(partitioners[1], 100, 6);
  EXPECT_THAT(find_mixed_partitioners(snapshot), IsEmpty());
}

TEST_F(TopicsTest, producer_that_ignores_keys_is_a_notice) {
  for (int i = 0; i < 300; ++i) write(to_bytes("key-" + std::to_string(i * i % 40)), i % 6);
  const Findings found = find_mixed_partitioners(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::notice);
  EXPECT_THAT(found[0].evidence, Contains(HasSubstr("ignores keys")));
}

TEST_F(TopicsTest, reports_hot_key) {
  topic.partitions[2].end = 400'000;
  for (int i = 0; i < 80; ++i) write(to_bytes("giant"), 2);
  for (int i = 0; i < 20; ++i) write(to_bytes("small-" + std::to_string(i)), 2);
  const Findings found = find_hot_partitions(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].subject.partition, 2);
  EXPECT_THAT(found[0].summary, HasSubstr("receives 99%"));
  EXPECT_THAT(found[0].evidence, Contains(HasSubstr(R"("giant" 80%)")));
  topic.partitions[2].end = 200'000;
  EXPECT_THAT(find_hot_partitions(snapshot), IsEmpty()) << "below the load threshold";
}

TEST_F(TopicsTest, reports_keyless_records_sent_to_one_partition) {
  topic.partitions[0].end = 400'000;
  write(std::nullopt, 0);
  const Findings found = find_hot_partitions(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].evidence, Contains(HasSubstr("have no key")));
}

TEST_F(TopicsTest, reports_records_above_default_size_limits) {
  write(to_bytes("photo"), 3, 4'000'000);
  write(to_bytes("text"), 3);
  const Findings found = find_oversized_records(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].evidence[0], HasSubstr("1 of 2 sampled records"));
  EXPECT_THAT(found[0].evidence[1], HasSubstr(R"("photo")"));
  EXPECT_THAT(found[0].remedies, Contains(HasSubstr("To identify the producer")));
  topic.flagged_producers = {
      {.client_id = "gallery", .largest_batch_bytes = 4'000'100, .last_oversized_timestamp = snapshot.now_ms}};
  EXPECT_THAT(find_oversized_records(snapshot)[0].evidence, Contains(EndsWith("gallery (up to 3.8 MiB)")));
}

TEST_F(TopicsTest, reports_configs_and_producers_that_risk_data_loss) {
  topic.settings["min.insync.replicas"].value = "1";
  topic.settings["unclean.leader.election.enable"].value = "true";
  write(to_bytes("k"), 0);
  topic.partitions[0].sample[0].is_idempotent = false;
  Findings found = find_lost_acknowledgments(snapshot);
  ASSERT_THAT(found, SizeIs(3));
  EXPECT_EQ(found[2].severity, Severity::notice);
  snapshot.brokers.resize(1);  // with one broker, only unclean leader election is reported
  found = find_lost_acknowledgments(snapshot);
  ASSERT_THAT(found, SizeIs(2));
  EXPECT_THAT(found[0].summary, HasSubstr("unclean.leader.election.enable=true"));
}

TEST_F(TopicsTest, reports_missing_controller_first) {
  snapshot.has_controller = false;
  snapshot.unresponsive_brokers = {2};
  const Findings found = find_unavailable_brokers(snapshot);
  ASSERT_THAT(found, SizeIs(2));
  EXPECT_THAT(found[0].summary, HasSubstr("No active controller"));
  EXPECT_THAT(found[1].remedies, SizeIs(1)) << "draining requires a controller";
}

TEST_F(TopicsTest, reports_producers_without_acks_all) {
  write(to_bytes("k"), 0);
  topic.partitions[0].sample[0].is_idempotent = false;
  topic.are_producers_known = true;
  topic.flagged_producers = {
      {.client_id = "cured", .acks = 1, .last_unsafe_timestamp = snapshot.now_ms - 11 * minute_ms}};
  EXPECT_THAT(find_lost_acknowledgments(snapshot), IsEmpty()) << "the leaders report no recent unsafe producers";

  topic.flagged_producers.push_back(
      {.client_id = "hasty", .acks = 1, .last_unsafe_timestamp = snapshot.now_ms - minute_ms});
  topic.flagged_producers.push_back(
      {.client_id = "deaf", .acks = 0, .last_unsafe_timestamp = snapshot.now_ms - minute_ms});
  Findings found = find_lost_acknowledgments(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].evidence, ElementsAre(EndsWith("client ids: deaf"), EndsWith("client ids: hasty")));

  topic.settings["min.insync.replicas"].value = "1";
  for (auto& partition : topic.metadata.partitions) partition.replicas = partition.isr = {1};
  snapshot.brokers.resize(1);
  found = find_lost_acknowledgments(snapshot);
  ASSERT_THAT(found, SizeIs(1)) << "with one replica, acks=1 equals acks=all";
  EXPECT_EQ(found[0].severity, Severity::notice);
  EXPECT_THAT(found[0].evidence, ElementsAre(EndsWith("client ids: deaf")));
}

TEST_F(TopicsTest, reports_fenced_and_unresponsive_brokers) {
  EXPECT_THAT(find_unavailable_brokers(snapshot), IsEmpty());
  snapshot.brokers[0].is_fenced = true;
  snapshot.unresponsive_brokers = {2};
  const Findings found = find_unavailable_brokers(snapshot);
  ASSERT_THAT(found, SizeIs(2));
  EXPECT_THAT(found[0].evidence[0], HasSubstr("replicas of 6 partitions"));
  EXPECT_EQ(found[0].severity, Severity::critical);
  EXPECT_EQ(found[1].severity, Severity::critical);
}

TEST_F(TopicsTest, suggests_unclean_election_if_all_replica_brokers_are_running) {
  topic.metadata.partitions[1].leader_id = -1;
  EXPECT_THAT(find_unavailable_brokers(snapshot).at(0).remedies, ElementsAre(HasSubstr("Start the missing brokers")));
  snapshot.brokers.push_back({.id = 3});
  EXPECT_THAT(find_unavailable_brokers(snapshot).at(0).remedies,
              Contains(EndsWith("elect --unclean --topic " + topic.metadata.name + " --partition 1")));
  topic.metadata.partitions[2].leader_id = -1;
  EXPECT_THAT(find_unavailable_brokers(snapshot).at(0).remedies,
              Contains(EndsWith("elect --unclean --topic " + topic.metadata.name)));
  snapshot.add_topic("other", 1).metadata.partitions[0].leader_id = -1;
  EXPECT_THAT(find_unavailable_brokers(snapshot).at(0).remedies, Contains(EndsWith("elect --unclean")));
}

TEST_F(TopicsTest, reports_offline_replicas_only_on_running_brokers) {
  topic.metadata.partitions[1].offline_replicas = {2, 3};
  const Findings found = find_stuck_replicas(snapshot);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].summary, "Broker 2 is running but has 1 offline replica");
  snapshot.brokers[1].is_fenced = true;
  EXPECT_THAT(find_stuck_replicas(snapshot), IsEmpty());
}

TEST_F(TopicsTest, warns_about_out_of_sync_replicas_unless_catching_up) {
  snapshot.lagging_replicas = {
      {.partition = test_partition, .broker = 2, .lag_bytes = 500, .first_pass_lag_bytes = 500}};
  EXPECT_EQ(find_stuck_replicas(snapshot).at(0).severity, Severity::warning);
  snapshot.lagging_replicas[0].lag_bytes = 400;
  EXPECT_EQ(find_stuck_replicas(snapshot).at(0).severity, Severity::notice);
}

TEST_F(TopicsTest, reports_offline_and_under_min_isr_partitions) {
  topic.metadata.partitions[1].leader_id = -1;
  topic.metadata.partitions[2].isr = {1};
  EXPECT_THAT(find_unavailable_brokers(snapshot), SizeIs(2));
}

TEST_F(TopicsTest, a_moving_sole_replica_is_not_under_min_isr) {
  topic.metadata.partitions[0].replicas = {2, 1};
  topic.metadata.partitions[0].isr = {1};
  EXPECT_THAT(find_unavailable_brokers(snapshot), SizeIs(1));
  snapshot.balance.model.partitions = {{.id = {"orders", 0}, .adding = {2}}};
  EXPECT_THAT(find_unavailable_brokers(snapshot), IsEmpty());
}

TEST_F(TopicsTest, the_destination_of_a_throttled_move_is_not_stuck) {
  snapshot.lagging_replicas = {{.partition = test_partition, .broker = 2, .lag_bytes = 5, .first_pass_lag_bytes = 5}};
  snapshot.balance.model.partitions = {{.id = {"orders", 0}, .adding = {2}}};
  EXPECT_THAT(find_stuck_replicas(snapshot), SizeIs(1));
  snapshot.balance.throttles.bytes_per_second["all brokers"] = 1000;
  snapshot.balance.throttles.topics["orders"] = {"0:1", "0:2"};
  EXPECT_THAT(find_stuck_replicas(snapshot), IsEmpty());
  snapshot.lagging_replicas[0].broker = 1;
  EXPECT_THAT(find_stuck_replicas(snapshot), SizeIs(1));
}

}  // namespace
}  // namespace moldau::doctor
