// Tests resolving a Kafka Streams topology against topic metadata. Messages and partition counts match Apache Kafka's.
#include "groups/streams/streams_topology.h"

#include <gmock/gmock.h>

#include "groups/streams/streams_client_for_test.h"

namespace moldau::groups {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;

struct ConfigureTopology : testing::Test {
  ConfiguredTopology configure(const StreamsRequest::Topology& topology) {
    auto configured = configure_topology(to_stored_topology(topology), world.image());
    if (configured) return std::move(*configured);
    ConfiguredTopology invalid_topology;
    invalid_topology.configuration_error = {StreamsStatus::stale_topology, configured.error()};
    return invalid_topology;
  }
  TestWorld world;
};

TEST_F(ConfigureTopology, derives_partition_counts_of_repartition_and_changelog_topics) {
  world.put_topic("lines", 5);
  const ConfiguredTopology configured = configure(word_count());
  EXPECT_THAT(configured.internal_topics, ElementsAre(Pair("counts", 5), Pair("words", 5)));
  EXPECT_EQ(configured.configuration_error->detail, "Internal topics are missing: words, counts");
  EXPECT_EQ(configured.subtopologies.at("1").task_count, 5);
  EXPECT_TRUE(configured.subtopologies.at("1").is_stateful);
  EXPECT_FALSE(configured.subtopologies.at("0").is_stateful);
}

TEST_F(ConfigureTopology, reports_missing_source_topics) {
  const ConfiguredTopology configured = configure(word_count());
  EXPECT_EQ(configured.configuration_error->status, StreamsStatus::missing_source_topics);
  EXPECT_EQ(configured.configuration_error->detail, "Source topics lines are missing.");
  EXPECT_THAT(configured.missing_topics, IsEmpty());
}

TEST_F(ConfigureTopology, rejects_an_internal_topic_with_the_wrong_partition_count) {
  world.put_topic("lines", 5);
  world.put_topic("counts", 4);
  const ConfiguredTopology configured = configure(word_count());
  EXPECT_EQ(configured.configuration_error->status, StreamsStatus::incorrectly_partitioned_topics);
  EXPECT_EQ(configured.configuration_error->detail,
            "Existing topic counts has different number of partitions: expected 5, found 4");
  EXPECT_THAT(configured.missing_topics, IsEmpty());
}

TEST_F(ConfigureTopology, enforces_copartitioning) {
  world.put_topic("orders", 6);
  world.put_topic("lines", 2);
  StreamsRequest::Topology topology = word_count();
  StreamsRequest::Subtopology& join = topology.subtopologies[1];
  join.source_topics = {"orders"};
  join.copartition_groups.emplace_back();
  join.copartition_groups[0].source_topics = {0};
  join.copartition_groups[0].repartition_source_topics = {0};
  EXPECT_EQ(configure(topology).internal_topics.at("words"), 6);
  join.repartition_source_topics[0].partitions = 3;
  EXPECT_EQ(
      configure(topology).configuration_error->detail,
      "Number of partitions [3] of repartition topic [words] doesn't match number of partitions [6] of the source "
      "topic.");
  join.copartition_groups[0].source_topics = {7};
  EXPECT_THAT(configure(topology).configuration_error->detail, HasSubstr("does not read"));
}

// Kafka computes the same partition counts, but rejects the second topology.
TEST_F(ConfigureTopology, single_explicit_partition_count_applies_to_other_copartition_groups) {
  world.put_topic("lines", 2);
  StreamsRequest::Topology topology = word_count();
  topology.subtopologies[1].copartition_groups.emplace_back().repartition_source_topics = {0};
  StreamsRequest::Subtopology fixed;
  fixed.subtopology_id = "2";
  fixed.repartition_source_topics = {internal_topic_info("a")};
  fixed.repartition_source_topics[0].partitions = 7;
  topology.subtopologies.push_back(fixed);
  EXPECT_EQ(configure(topology).internal_topics.at("words"), 7);
  fixed.subtopology_id = "3";
  fixed.repartition_source_topics[0].name = "b";
  fixed.repartition_source_topics[0].partitions = 5;
  topology.subtopologies.push_back(fixed);
  EXPECT_EQ(configure(topology).internal_topics.at("words"), 2);
}

TEST_F(ConfigureTopology, rejects_a_repartition_topic_cycle) {
  StreamsRequest::Topology topology = word_count();
  topology.subtopologies[0].source_topics.clear();
  EXPECT_THAT(configure(topology).configuration_error->detail, HasSubstr("There may be loops in the topology"));
}

TEST_F(ConfigureTopology, rejects_too_many_tasks) {
  world.put_topic("lines", 5);
  StreamsRequest::Topology topology = word_count();
  topology.subtopologies[1].repartition_source_topics[0].partitions = 1'000'000;
  EXPECT_EQ(configure(topology).configuration_error->detail, "The topology has more than 50000 tasks.");
}

TEST_F(ConfigureTopology, rejects_a_long_subtopology_id) {
  StreamsRequest::Topology topology = word_count();
  topology.subtopologies[0].subtopology_id.assign(65, 's');
  EXPECT_EQ(configure(topology).configuration_error->detail, "A subtopology id exceeds 64 bytes.");
}

}  // namespace
}  // namespace moldau::groups
