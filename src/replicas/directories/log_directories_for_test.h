// Test support: a simulated machine that keeps its log directories across node restarts, and request helpers.
#pragma once

#include "protocol/batch_builder.h"
#include "protocol/messages/alter_replica_log_dirs_request.h"
#include "protocol/messages/alter_replica_log_dirs_response.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/delete_records_request.h"
#include "protocol/messages/delete_records_response.h"
#include "protocol/messages/delete_topics_request.h"
#include "protocol/messages/delete_topics_response.h"
#include "protocol/messages/describe_log_dirs_request.h"
#include "protocol/messages/describe_log_dirs_response.h"
#include "protocol/messages/incremental_alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "replicas/directories/directory_set.h"
#include "replicas/maintenance/replica_mover.h"
#include "replicas/partition.h"
#include "server/node_for_test.h"

namespace moldau::replicas {

using server::Scenario;
using server::TestBroker;

using protocol::ErrorCode;
using runtime::task;

inline const std::vector<std::string> two_directories = {"log.dirs=/a,/b", "metadata.log.dir=/m"};
// Every partition has a directory and an open log from its creation.
inline const std::vector<std::string> two_directories_without_sleep = {"log.dirs=/a,/b", "metadata.log.dir=/m",
                                                                       "moldau.partition.sleep.ms=-1"};

// A simulated machine on which the node can be run repeatedly.
struct Machine {
  explicit Machine(uint64_t seed = 1, int shards = 2) : world(seed), node(world.add_node("10.0.0.1", shards)) {}

  void run(const Scenario& scenario, std::vector<std::string> overrides = two_directories) {
    bool done = false;
    world.boot(node, [&](runtime::Environment& environment) {
      return server::run_scenario(environment, scenario, server::test_config(overrides), done);
    });
    EXPECT_TRUE(world.run_until([&] { return done; }, 600'000'000)) << "the scenario did not finish";
  }
  // Simulates a power loss when `should_crash` becomes true.
  void run_and_crash(const Scenario& scenario, const bool& should_crash,
                     std::vector<std::string> overrides = two_directories) {
    auto* const done = new bool(false);
    auto* const scenario_copy = new Scenario(scenario);
    world.boot(node, [done, scenario_copy, overrides](runtime::Environment& environment) {
      return server::run_scenario(environment, *scenario_copy, server::test_config(overrides), *done);
    });
    EXPECT_TRUE(world.run_until([&] { return should_crash; }, 600'000'000));
    world.crash(node);
  }

  runtime::simulated::World world;
  runtime::simulated::Node& node;
};

inline task<void> create(TestBroker& broker, std::string topic, int32_t partitions,
                         std::vector<std::pair<std::string, std::string>> configs = {}) {
  protocol::CreateTopicsRequest request;
  auto& new_topic = request.topics.emplace_back();
  new_topic.name = topic;
  new_topic.num_partitions = partitions;
  new_topic.replication_factor = 1;
  for (auto& [name, value] : configs) {
    auto& config = new_topic.configs.emplace_back();
    config.name = name;
    config.value = value;
  }
  const auto response = co_await broker.send<protocol::CreateTopicsResponse>(std::move(request));
  EXPECT_EQ(response.topics.at(0).error_code, ErrorCode::none) << response.topics.at(0).error_message.value_or("");
}

// Null if this node has not opened the partition.
inline Partition* find(TestBroker& broker, const std::string& topic, int32_t partition) {
  const metadata::Topic* found = broker.broker().replicas.first_shard().image->find_topic(topic);
  if (found == nullptr) return nullptr;
  return broker.broker().replicas.shard_of(found->id, partition).find(found->id, partition);
}

inline std::string directory_of(TestBroker& broker, const std::string& topic, int32_t partition) {
  Partition* found = find(broker, topic, partition);
  return found == nullptr ? "" : found->health()->path();
}

// The directory assigned in the metadata.
inline std::string assigned_directory_of(TestBroker& broker, const std::string& topic, int32_t partition) {
  const metadata::Topic* found = broker.broker().replicas.first_shard().image->find_topic(topic);
  const replicas::LogDir* directory =
      broker.broker().replicas.directories->find(found->find(partition)->directories.at(0));
  return directory == nullptr ? "" : directory->path();
}

inline task<ErrorCode> produce_batch(TestBroker& broker, std::string topic, int32_t partition, Bytes batch) {
  protocol::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = 10'000;
  auto& topic_data = request.topic_data.emplace_back();
  topic_data.name = topic;
  auto& data = topic_data.partition_data.emplace_back();
  data.index = partition;
  data.records = protocol::Records{batch};
  const auto response = co_await broker.send<protocol::ProduceResponse>(std::move(request), 9);
  co_return response.responses.at(0).partition_responses.at(0).error_code;
}

inline Bytes single_record_batch(std::optional<ByteView> key, std::optional<ByteView> value,
                                 protocol::BatchOptions options = {}) {
  protocol::BatchBuilder builder(options);
  builder.append(1'750'000'000'000, key, value);
  return builder.finish();
}

inline task<ErrorCode> produce(TestBroker& broker, std::string topic, int32_t partition, std::string value) {
  co_return co_await produce_batch(broker, topic, partition, single_record_batch(std::nullopt, as_bytes(value)));
}

// Produces one batch as an idempotent producer.
inline task<void> produce_idempotent(TestBroker& broker, int32_t sequence, int& errors) {
  Bytes batch = single_record_batch(
      std::nullopt, as_bytes("value"),
      {.producer_id = ProducerId(5), .producer_epoch = ProducerEpoch(0), .base_sequence = sequence});
  if (co_await produce_batch(broker, "t", 0, std::move(batch)) != ErrorCode::none) ++errors;
}

inline task<void> delete_records(TestBroker& broker, std::string topic, int32_t partition, int64_t before) {
  protocol::DeleteRecordsRequest request;
  request.timeout_ms = 10'000;
  auto& topic_data = request.topics.emplace_back();
  topic_data.name = topic;
  topic_data.partitions.emplace_back(partition, before);
  const auto response = co_await broker.send<protocol::DeleteRecordsResponse>(std::move(request));
  EXPECT_EQ(response.topics.at(0).partitions.at(0).error_code, ErrorCode::none);
}

inline task<void> delete_topic(TestBroker& broker, std::string topic) {
  protocol::DeleteTopicsRequest request;
  request.topics.emplace_back().name = topic;
  const auto response = co_await broker.send<protocol::DeleteTopicsResponse>(std::move(request));
  EXPECT_EQ(response.responses.at(0).error_code, ErrorCode::none);
}

inline task<ErrorCode> move_replica(TestBroker& broker, std::string topic, int32_t partition, std::string to) {
  protocol::AlterReplicaLogDirsRequest request;
  auto& directory = request.dirs.emplace_back();
  directory.path = to;
  auto& topic_data = directory.topics.emplace_back();
  topic_data.name = topic;
  topic_data.partitions = {partition};
  const auto response = co_await broker.send<protocol::AlterReplicaLogDirsResponse>(std::move(request));
  co_return response.results.at(0).partitions.at(0).error_code;
}

inline task<void> wait_for_moves(TestBroker& broker) {
  for (int i = 0; i < 1000; ++i) {
    const auto response = co_await broker.send<protocol::DescribeLogDirsResponse>([] {
      protocol::DescribeLogDirsRequest request;
      request.topics.reset();
      return request;
    }());
    bool is_moving = false;
    for (const auto& directory : response.results)
      for (const auto& topic : directory.topics)
        for (const auto& partition : topic.partitions) is_moving = is_moving || partition.is_future_key;
    if (!is_moving) co_return;
    co_await runtime::sleep_ms(20);
  }
  ADD_FAILURE() << "a replica move did not finish";
}

inline task<void> set_move_throttle_rate(TestBroker& broker, std::string bytes_per_second) {
  protocol::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = 4;
  resource.resource_name = "1";
  auto& config = resource.configs.emplace_back();
  config.name = "replica.alter.log.dirs.io.max.bytes.per.second";
  config.value = bytes_per_second;
  const auto response = co_await broker.send<protocol::IncrementalAlterConfigsResponse>(std::move(request));
  EXPECT_EQ(response.responses.at(0).error_code, ErrorCode::none)
      << response.responses.at(0).error_message.value_or("");
}

}  // namespace moldau::replicas
