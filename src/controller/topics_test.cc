// Creating, extending and deleting topics, and placing their replicas.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "controller/replica_placement.h"
#include "controller/world_for_test.h"

namespace moldau::controller::test {
namespace {

using protocol::ErrorCode;

TEST(CreateTopics, writes_configs_before_partitions_and_assigns_the_brokers_directory) {
  World world;
  protocol::CreateTopicsRequest request;
  request.topics.push_back({"t", 2, -1, {}, {{"min.insync.replicas", "1", {}}, {"retention.ms", "5", {}}}, {}});
  const size_t before = world.log.size();
  const auto topic = world.send(request).response.topics.at(0);
  EXPECT_EQ(topic.error_code, ErrorCode::none);
  EXPECT_EQ(topic.error_message, std::nullopt);
  EXPECT_EQ(topic.num_partitions, 2);
  EXPECT_EQ(topic.replication_factor, 1);
  EXPECT_EQ(topic.topic_id, world.image().find_topic("t")->id);
  ASSERT_TRUE(topic.configs);
  EXPECT_GT(topic.configs->size(), 20U);
  EXPECT_TRUE(std::ranges::is_sorted(*topic.configs, {}, [](const auto& entry) { return entry.name; }));
  EXPECT_EQ(world.record_names_from(before),
            (std::vector<std::string_view>{"TopicRecord", "ConfigRecord", "ConfigRecord", "ClearElrRecord",
                                           "PartitionRecord", "PartitionRecord"}));
  EXPECT_EQ(world.partition("t", 1).directories, std::vector<Uuid>{id_of(-1)});
  EXPECT_EQ(world.partition("t", 1).leader, 1);
}

TEST(CreateTopics, applies_defaults_and_supports_validate_only) {
  World world;
  protocol::CreateTopicsRequest request;
  request.topics.push_back({"t", -1, -1, {}, {}, {}});
  request.validate_only = true;
  EXPECT_EQ(world.send(request).response.topics.at(0).num_partitions, 1);
  EXPECT_EQ(world.image().find_topic("t"), nullptr);
}

TEST(CreateTopics, invalid_requests_get_kafkas_error_codes) {
  World world;
  world.create("a.b");
  const auto code_of = [&](protocol::CreateTopicsRequest::CreatableTopic topic) {
    protocol::CreateTopicsRequest request;
    request.topics.push_back(std::move(topic));
    request.validate_only = true;
    return world.send(request).response.topics.at(0).error_code;
  };
  EXPECT_EQ(code_of({"a.b", 1, 1, {}, {}, {}}), ErrorCode::topic_already_exists);
  EXPECT_EQ(code_of({"a_b", 1, 1, {}, {}, {}}), ErrorCode::invalid_topic_exception);
  EXPECT_EQ(code_of({"a b", 1, 1, {}, {}, {}}), ErrorCode::invalid_topic_exception);
  EXPECT_EQ(code_of({"t", 0, 1, {}, {}, {}}), ErrorCode::invalid_partitions);
  EXPECT_EQ(code_of({"t", -2, 1, {}, {}, {}}), ErrorCode::invalid_partitions);
  EXPECT_EQ(code_of({"t", 1, 0, {}, {}, {}}), ErrorCode::invalid_replication_factor);
  EXPECT_EQ(code_of({"t", 1, 2, {}, {}, {}}), ErrorCode::invalid_replication_factor);
  EXPECT_EQ(code_of({"t", 10'001, 1, {}, {}, {}}), ErrorCode::policy_violation);
  EXPECT_EQ(code_of({"t", INT32_MAX, 1, {}, {}, {}}), ErrorCode::policy_violation);
  EXPECT_EQ(code_of({"t", 1, 1, {}, {{"retention.ms", std::nullopt, {}}}, {}}), ErrorCode::invalid_config);
  EXPECT_EQ(code_of({"t", 1, 1, {}, {{"retention.ms", "soon", {}}}, {}}), ErrorCode::invalid_config);
  EXPECT_EQ(code_of({"t", 1, 1, {}, {{"no.such.key", "1", {}}}, {}}), ErrorCode::invalid_config);
  EXPECT_EQ(code_of({"t", 1, 1, {}, {{"remote.storage.enable", "true", {}}}, {}}), ErrorCode::invalid_config);
  EXPECT_EQ(code_of({"__cluster_metadata", 1, 1, {}, {}, {}}), ErrorCode::invalid_request);
  EXPECT_EQ(code_of({"t", 1, -1, {{0, {1}, {}}}, {}, {}}), ErrorCode::invalid_request);
  EXPECT_EQ(code_of({"t", -1, 1, {{0, {1}, {}}}, {}, {}}), ErrorCode::invalid_request);
  EXPECT_EQ(code_of({"t", -1, -1, {{0, {1}, {}}}, {}, {}}), ErrorCode::none);
  EXPECT_EQ(code_of({"t", -1, -1, {{0, {2}, {}}}, {}, {}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(code_of({"t", -1, -1, {{0, {1, 1}, {}}}, {}, {}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(code_of({"t", -1, -1, {{0, {}, {}}}, {}, {}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(code_of({"t", -1, -1, {{1, {1}, {}}}, {}, {}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(code_of({"t", -1, -1, {{0, {1}, {}}, {0, {1}, {}}}, {}, {}}), ErrorCode::invalid_replica_assignment);
  world.heartbeat(1, true);
  EXPECT_EQ(code_of({"t", 1, 1, {}, {}, {}}), ErrorCode::invalid_replication_factor) << "the broker is fenced";
}

TEST(CreateTopics, a_duplicate_name_is_rejected_once_and_other_topics_are_created) {
  World world;
  protocol::CreateTopicsRequest request;
  for (const auto* name : {"twice", "fine", "twice"}) request.topics.push_back({name, 1, 1, {}, {}, {}});
  const auto topics = world.send(request).response.topics;
  ASSERT_EQ(topics.size(), 2U);
  EXPECT_EQ(topics[0].name, "fine");
  EXPECT_EQ(topics[0].error_code, ErrorCode::none);
  EXPECT_EQ(topics[1].error_code, ErrorCode::invalid_request);
  EXPECT_EQ(world.image().find_topic("twice"), nullptr);
}

TEST(DeleteTopics, deletes_by_name_or_id_and_rejects_invalid_requests) {
  World world;
  for (const auto* name : {"a", "b", "c", "d"}) world.create(name);
  const auto id = [&](const char* name) { return world.image().find_topic(name)->id; };
  protocol::DeleteTopicsRequest request;
  request.topics.push_back({"a", {}, {}});
  request.topics.push_back({std::nullopt, id("b"), {}});
  request.topics.push_back({"c", {}, {}});
  request.topics.push_back({"c", {}, {}});
  request.topics.push_back({"d", id("d"), {}});
  request.topics.push_back({std::nullopt, {}, {}});
  request.topics.push_back({std::nullopt, id_of(12345), {}});
  request.topics.push_back({"nope", {}, {}});
  const auto responses = world.send(request, 6).response.responses;
  std::multiset<std::pair<std::string, ErrorCode>> codes;
  for (const auto& entry : responses) codes.emplace(entry.name.value_or("-"), entry.error_code);
  EXPECT_EQ(codes, (std::multiset<std::pair<std::string, ErrorCode>>{{"a", ErrorCode::none},
                                                                     {"b", ErrorCode::none},
                                                                     {"c", ErrorCode::invalid_request},
                                                                     {"d", ErrorCode::invalid_request},
                                                                     {"-", ErrorCode::invalid_request},
                                                                     {"-", ErrorCode::unknown_topic_id},
                                                                     {"nope", ErrorCode::unknown_topic_or_partition}}));
  EXPECT_EQ(world.image().find_topic("a"), nullptr);
  EXPECT_EQ(world.image().find_topic("b"), nullptr);
  EXPECT_NE(world.image().find_topic("c"), nullptr);
}

TEST(DeleteTopics, is_rejected_when_disabled) {
  World world;
  world.create("a");
  ControllerOptions options = world.make_options();
  options.delete_topic_enable = false;
  Controller controller(options, world.controller().image());
  protocol::DeleteTopicsRequest request;
  request.topic_names = {"a"};
  EXPECT_EQ(controller.handle(request, {2, 0, world.end()}).response.responses.at(0).error_code,
            ErrorCode::invalid_request);
  EXPECT_EQ(controller.handle(request, {5, 0, world.end()}).response.responses.at(0).error_code,
            ErrorCode::topic_deletion_disabled);
}

TEST(CreatePartitions, appends_partitions_and_rejects_a_count_that_is_not_larger) {
  World world;
  world.create("t", 2);
  const auto code_of = [&](const std::string& name, int32_t count,
                           std::optional<std::vector<std::vector<int32_t>>> assignments = std::nullopt) {
    protocol::CreatePartitionsRequest request;
    protocol::CreatePartitionsRequest::CreatePartitionsTopic topic{name, count, std::nullopt, {}};
    if (assignments) {
      topic.assignments.emplace();
      for (auto& entry : *assignments) topic.assignments->push_back({entry, {}});
    }
    request.topics.push_back(topic);
    return world.send(request).response.results.at(0).error_code;
  };
  EXPECT_EQ(code_of("t", 2), ErrorCode::invalid_partitions);
  EXPECT_EQ(code_of("t", 1), ErrorCode::invalid_partitions);
  EXPECT_EQ(code_of("nope", 9), ErrorCode::unknown_topic_or_partition);
  EXPECT_EQ(code_of("t", 20'000), ErrorCode::policy_violation);
  EXPECT_EQ(code_of("t", 4, {{{1}}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(code_of("t", 3, {{{7}}}), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(code_of("t", 4), ErrorCode::none);
  EXPECT_EQ(code_of("t", 5, {{{1}}}), ErrorCode::none);
  EXPECT_EQ(world.image().find_topic("t")->partitions.size(), 5U);
  EXPECT_EQ(world.partition("t", 4).index, 4);
}

TEST(Placement, spreads_leaders_evenly_and_uses_each_broker_once_per_partition) {
  std::mt19937_64 random(3);
  std::vector<UsableBroker> brokers;
  for (int32_t id = 0; id < 6; ++id) brokers.push_back({id, fmt::format("rack{}", id % 3), false});
  const auto placed = place_replicas(brokers, 60, 3, [&] { return random(); });
  ASSERT_TRUE(placed);
  std::map<int32_t, int> leader_counts;
  for (const auto& replicas : *placed) {
    ++leader_counts[replicas.front()];
    EXPECT_EQ(std::set<int32_t>(replicas.begin(), replicas.end()).size(), 3U);
    std::set<int32_t> racks;
    for (const int32_t broker : replicas) racks.insert(broker % 3);
    EXPECT_EQ(racks.size(), 3U) << "one replica per rack";
  }
  for (const auto& [broker, times] : leader_counts) EXPECT_NEAR(times, 10, 4) << broker;
}

TEST(Placement, a_fenced_broker_never_leads) {
  const std::vector<UsableBroker> brokers{{1, {}, true}, {2, {}, false}, {3, {}, false}};
  const auto placed = place_replicas(brokers, 30, 3, [] { return uint64_t{1}; });
  ASSERT_TRUE(placed);
  for (const auto& replicas : *placed) EXPECT_NE(replicas.front(), 1);
  EXPECT_FALSE(place_replicas({{1, {}, true}}, 1, 1, [] { return uint64_t{0}; }));
  EXPECT_FALSE(place_replicas(brokers, 1, 4, [] { return uint64_t{0}; }));
}

TEST(Placement, a_broker_in_controlled_shutdown_still_gets_replicas) {
  World world(3);
  ASSERT_EQ(world.create("led", 3, 3).error_code, ErrorCode::none);
  ASSERT_FALSE(world.heartbeat(3, false, true).should_shut_down);
  for (const std::string name : {"stopping", "stopped"}) {
    ASSERT_EQ(world.create(name, 1, 3).error_code, ErrorCode::none) << name;
    protocol::CreatePartitionsRequest add_partitions;
    add_partitions.topics.push_back({.name = name, .count = 6, .assignments = std::nullopt});
    ASSERT_EQ(world.send(add_partitions).response.results.at(0).error_code, ErrorCode::none) << name;
    for (const metadata::Partition& partition : world.image().find_topic(name)->partitions) {
      EXPECT_EQ(partition.replicas.back(), 3) << name;
      EXPECT_EQ(partition.isr.size(), 2U) << name;
    }
    ASSERT_EQ(world.create(name + "-2", 6, 2).error_code, ErrorCode::none);
    for (const metadata::Partition& partition : world.image().find_topic(name + "-2")->partitions)
      EXPECT_FALSE(partition.has_replica(3)) << "there are enough active brokers";
    world.shut_down(3);
  }
}

TEST(Placement, a_single_broker_gets_all_replicas) {
  const auto placed = place_replicas({{1, {}, false}}, 100, 1, [] { return uint64_t{9}; });
  ASSERT_TRUE(placed);
  EXPECT_EQ(placed->size(), 100U);
}

}  // namespace
}  // namespace moldau::controller::test
