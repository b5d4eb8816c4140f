// Tests for dynamic per-broker configs.
#include <gtest/gtest.h>

#include "metadata/group_settings.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/incremental_alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "server/node_for_test.h"

namespace moldau::server {
namespace {

using protocol::ErrorCode;
using runtime::task;

task<void> set_broker_setting(TestBroker& broker, std::string name, std::string value) {
  protocol::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = static_cast<int8_t>(metadata::ResourceType::broker);
  resource.resource_name = "1";
  auto& config = resource.configs.emplace_back();
  config.name = std::move(name);
  config.value = std::move(value);
  const auto response = co_await broker.send<protocol::IncrementalAlterConfigsResponse>(request);
  EXPECT_EQ(response.responses.at(0).error_code, ErrorCode::none);
}

task<void> create_topic_t(TestBroker& broker) {
  protocol::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = "t";
  topic.num_partitions = topic.replication_factor = 1;
  EXPECT_EQ((co_await broker.send<protocol::CreateTopicsResponse>(request)).topics.at(0).error_code, ErrorCode::none);
}

task<ErrorCode> produce_sequence(TestBroker& broker, int32_t sequence, bool is_transactional = false) {
  protocol::BatchBuilder builder({.producer_id = ProducerId(5),
                                  .producer_epoch = ProducerEpoch(0),
                                  .base_sequence = sequence,
                                  .is_transactional = is_transactional});
  builder.append(broker.broker().replicas.wall_clock_ms(), std::nullopt, as_bytes("value"));
  const Bytes batch = builder.finish();
  protocol::ProduceRequest request;
  if (is_transactional) request.transactional_id = "tx";
  request.acks = -1;
  request.timeout_ms = 1000;
  auto& topic = request.topic_data.emplace_back();
  topic.name = "t";
  topic.partition_data.emplace_back().records = protocol::Records(batch);
  const auto response = co_await broker.send<protocol::ProduceResponse>(request, 11);
  co_return response.responses.at(0).partition_responses.at(0).error_code;
}

TEST(DynamicSettings, producer_id_expiration_applies_to_open_logs) {
  with_broker(
      [](TestBroker& broker) -> task<void> {
        co_await create_topic_t(broker);
        EXPECT_EQ(co_await produce_sequence(broker, 0), ErrorCode::none);
        co_await runtime::sleep_ms(5000);
        EXPECT_EQ(co_await produce_sequence(broker, 7), ErrorCode::out_of_order_sequence_number);
        co_await set_broker_setting(broker, "producer.id.expiration.ms", "1000");
        co_await runtime::sleep_ms(5000);
        EXPECT_EQ(co_await produce_sequence(broker, 7), ErrorCode::none) << "the producer state has expired";
      },
      2, {"producer.id.expiration.check.interval.ms=1000"});
}

// The controller handles the topic resources. The broker handles the broker logger resource and the duplicate resources
// locally before forwarding, so the results must be reordered.
TEST(DynamicSettings, results_are_in_request_order) {
  with_broker([](TestBroker& broker) -> task<void> {
    using metadata::ResourceType;
    const std::vector<std::string> names = {"z", "1", "repeated", "repeated", "a"};
    protocol::IncrementalAlterConfigsRequest request;
    for (const std::string& name : names) {
      auto& resource = request.resources.emplace_back();
      resource.resource_type = static_cast<int8_t>(name == "1" ? ResourceType::broker_logger : ResourceType::topic);
      resource.resource_name = name;
    }
    const auto response = co_await broker.send<protocol::IncrementalAlterConfigsResponse>(request);
    std::vector<std::string> result_names;
    for (const auto& result : response.responses) result_names.push_back(result.resource_name);
    EXPECT_EQ(result_names, names);
  });
}

TEST(DynamicSettings, transaction_verification_can_be_disabled) {
  with_broker([](TestBroker& broker) -> task<void> {
    co_await create_topic_t(broker);
    EXPECT_EQ(co_await produce_sequence(broker, 0, true), ErrorCode::invalid_txn_state);
    co_await set_broker_setting(broker, "transaction.partition.verification.enable", "false");
    EXPECT_EQ(co_await produce_sequence(broker, 0, true), ErrorCode::none);
  });
}

TEST(DynamicSettings, groups_inherit_defaults_from_coordinator) {
  with_broker([](TestBroker& broker) -> task<void> {
    co_await set_broker_setting(broker, "group.consumer.assignment.interval.ms", "7");
    EXPECT_EQ(
        metadata::group_setting(*broker.broker().replicas.first_shard().image, "g", "consumer.assignment.interval.ms",
                                broker.broker().config.groups.consumer.assignment_interval_ms),
        7);
  });
}

}  // namespace
}  // namespace moldau::server
