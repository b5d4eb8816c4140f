// Detectors that look at topics alone.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "doctor/facts_for_test.h"
#include "doctor/partitioners.h"

namespace moldau::doctor {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

struct TopicsTest : ::testing::Test {
  // Writes records with the keys key-0, key-1, ... where this client puts them, among the first `partitions`.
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

  FactsForTest facts;
  TopicFacts& topic = facts.add_topic("orders", 6);
};

TEST_F(TopicsTest, a_quiet_topic_of_the_durable_recipe_is_healthy) {
  write(partitioners[0], 100, 6);
  write(partitioners[0], 100, 6);
  EXPECT_THAT(diagnose(facts), IsEmpty());
}

TEST_F(TopicsTest, names_the_clients_whose_hashes_put_keys_into_several_partitions) {
  write(partitioners[0], 100, 6);
  write(partitioners[1], 50, 6);
  const Findings found = find_mixed_partitioners(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].evidence, Contains(HasSubstr("librdkafka")));
  EXPECT_THAT(found[0].evidence, Contains(HasSubstr("Java")));
  EXPECT_THAT(found[0].evidence, SizeIs(3)) << "an example, and no third client";
}

TEST_F(TopicsTest, records_from_before_partitions_were_added_are_no_mixture) {
  write(partitioners[1], 100, 4);
  write(partitioners[1], 100, 6);
  EXPECT_THAT(find_mixed_partitioners(facts), IsEmpty());
}

TEST_F(TopicsTest, only_notes_a_producer_that_ignores_keys) {
  for (int i = 0; i < 300; ++i) write(to_bytes("key-" + std::to_string(i * i % 40)), i % 6);
  const Findings found = find_mixed_partitioners(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::notice);
  EXPECT_THAT(found[0].evidence, Contains(HasSubstr("ignores keys")));
}

TEST_F(TopicsTest, names_the_key_that_heats_a_partition) {
  topic.partitions[2].end = 400'000;
  for (int i = 0; i < 80; ++i) write(to_bytes("giant"), 2);
  for (int i = 0; i < 20; ++i) write(to_bytes("small-" + std::to_string(i)), 2);
  const Findings found = find_hot_partitions(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].subject.partition, 2);
  EXPECT_THAT(found[0].summary, HasSubstr("takes 99 %"));
  EXPECT_THAT(found[0].evidence, Contains(HasSubstr(R"("giant" 80 %)")));
  topic.partitions[2].end = 200'000;
  EXPECT_THAT(find_hot_partitions(facts), IsEmpty()) << "too little to matter";
}

TEST_F(TopicsTest, names_a_producer_that_sends_everything_without_key_to_one_partition) {
  topic.partitions[0].end = 400'000;
  write(std::nullopt, 0);
  const Findings found = find_hot_partitions(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].evidence, Contains(HasSubstr("have no key")));
}

TEST_F(TopicsTest, names_records_beyond_the_default_limits) {
  write(to_bytes("photo"), 3, 4'000'000);
  write(to_bytes("text"), 3);
  const Findings found = find_oversized_records(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_THAT(found[0].evidence[0], HasSubstr("1 of 2 sampled records"));
  EXPECT_THAT(found[0].evidence[1], HasSubstr(R"("photo")"));
  EXPECT_THAT(found[0].cure, Contains(HasSubstr("See who writes them")));
  topic.notable_writers = {
      {.client_id = "gallery", .largest_batch_bytes = 4'000'100, .last_oversized_timestamp = facts.now_ms}};
  EXPECT_THAT(find_oversized_records(facts)[0].evidence, Contains(EndsWith("gallery (up to 3.8 MiB)")));
}

TEST_F(TopicsTest, names_settings_and_producers_that_may_lose_acknowledged_records) {
  topic.settings["min.insync.replicas"].value = "1";
  topic.settings["unclean.leader.election.enable"].value = "true";
  write(to_bytes("k"), 0);
  topic.partitions[0].sample[0].is_idempotent = false;
  Findings found = find_lost_acknowledgments(facts);
  ASSERT_THAT(found, SizeIs(3));
  EXPECT_EQ(found[2].severity, Severity::notice);
  facts.brokers.resize(1);  // no setting helps a single broker but the one that it may need later
  found = find_lost_acknowledgments(facts);
  ASSERT_THAT(found, SizeIs(2));
  EXPECT_THAT(found[0].summary, HasSubstr("unclean.leader.election.enable=true"));
}

TEST_F(TopicsTest, first_names_the_lack_of_a_controller) {
  facts.has_controller = false;
  facts.silent_brokers = {2};
  const Findings found = find_unavailable_brokers(facts);
  ASSERT_THAT(found, SizeIs(2));
  EXPECT_THAT(found[0].summary, HasSubstr("No controller"));
  EXPECT_THAT(found[1].cure, SizeIs(1)) << "nothing can be drained now";
}

TEST_F(TopicsTest, names_clients_that_do_not_wait_for_replicas) {
  write(to_bytes("k"), 0);
  topic.partitions[0].sample[0].is_idempotent = false;
  topic.are_writers_known = true;
  topic.notable_writers = {{.client_id = "cured", .acks = 1, .last_unsafe_timestamp = facts.now_ms - 11 * minute_ms}};
  EXPECT_THAT(find_lost_acknowledgments(facts), IsEmpty()) << "the leaders know that nobody does";

  topic.notable_writers.push_back({.client_id = "hasty", .acks = 1, .last_unsafe_timestamp = facts.now_ms - minute_ms});
  topic.notable_writers.push_back({.client_id = "deaf", .acks = 0, .last_unsafe_timestamp = facts.now_ms - minute_ms});
  Findings found = find_lost_acknowledgments(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].severity, Severity::warning);
  EXPECT_THAT(found[0].evidence, ElementsAre(EndsWith("client ids: deaf"), EndsWith("client ids: hasty")));

  topic.settings["min.insync.replicas"].value = "1";
  for (auto& partition : topic.metadata.partitions) partition.replicas = partition.isr = {1};
  facts.brokers.resize(1);
  found = find_lost_acknowledgments(facts);
  ASSERT_THAT(found, SizeIs(1)) << "the only replica is all";
  EXPECT_EQ(found[0].severity, Severity::notice);
  EXPECT_THAT(found[0].evidence, ElementsAre(EndsWith("client ids: deaf")));
}

TEST_F(TopicsTest, names_brokers_that_are_down_or_silent) {
  EXPECT_THAT(find_unavailable_brokers(facts), IsEmpty());
  facts.brokers[0].is_fenced = true;
  facts.silent_brokers = {2};
  const Findings found = find_unavailable_brokers(facts);
  ASSERT_THAT(found, SizeIs(2));
  EXPECT_THAT(found[0].evidence[0], HasSubstr("a replica of 6 partitions"));
  EXPECT_EQ(found[1].severity, Severity::critical);
}

TEST_F(TopicsTest, advises_an_election_if_all_brokers_of_a_leaderless_partition_run) {
  topic.metadata.partitions[1].leader_id = -1;
  EXPECT_THAT(find_unavailable_brokers(facts).at(0).cure, ElementsAre(HasSubstr("Start the brokers")));
  facts.brokers.push_back({.id = 3});
  EXPECT_THAT(find_unavailable_brokers(facts).at(0).cure,
              Contains(EndsWith("elect --unclean --topic " + topic.metadata.name + " --partition 1")));
}

TEST_F(TopicsTest, names_offline_replicas_only_of_brokers_that_run) {
  topic.metadata.partitions[1].offline = {2, 3};
  const Findings found = find_stuck_replicas(facts);
  ASSERT_THAT(found, SizeIs(1));
  EXPECT_EQ(found[0].summary, "Broker 2 runs, but has 1 offline replica");
  facts.brokers[1].is_fenced = true;
  EXPECT_THAT(find_stuck_replicas(facts), IsEmpty());
}

TEST_F(TopicsTest, warns_of_replicas_outside_the_isr_unless_they_catch_up) {
  facts.lagging_replicas = {{.partition = place, .broker = 2, .bytes_behind = 500, .bytes_behind_before = 500}};
  EXPECT_EQ(find_stuck_replicas(facts).at(0).severity, Severity::warning);
  facts.lagging_replicas[0].bytes_behind = 400;
  EXPECT_EQ(find_stuck_replicas(facts).at(0).severity, Severity::notice);
}

TEST_F(TopicsTest, names_partitions_that_refuse_clients) {
  topic.metadata.partitions[1].leader_id = -1;
  topic.metadata.partitions[2].isr = {1};
  EXPECT_THAT(find_unavailable_brokers(facts), SizeIs(2));
}

}  // namespace
}  // namespace moldau::doctor
