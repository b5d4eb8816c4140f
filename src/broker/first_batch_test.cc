// The first batch of an idempotent producer in a partition.
#include "protocol/batch_builder.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "server/node_for_test.h"

namespace moldau::broker {
namespace {

using protocol::ErrorCode;
using runtime::task;
using server::TestBroker;

task<ErrorCode> produce_sequence(TestBroker& broker, int64_t producer_id, int32_t sequence) {
  protocol::BatchBuilder builder(
      {.producer_id = ProducerId(producer_id), .producer_epoch = ProducerEpoch(0), .base_sequence = sequence});
  builder.append(0, std::nullopt, as_bytes("value"));
  const Bytes batch = builder.finish();
  protocol::ProduceRequest request;
  request.acks = -1;
  request.topic_data.emplace_back().name = "t";
  request.topic_data[0].partition_data.push_back({.index = 0, .records = protocol::Records(batch)});
  co_return (co_await broker.ask<protocol::ProduceResponse>(request, 12))
      .responses[0]
      .partition_responses[0]
      .error_code;
}

task<void> first_batch_story(TestBroker& broker) {
  EXPECT_EQ(co_await produce_sequence(broker, 7, 0), ErrorCode::unknown_topic_or_partition);
  protocol::CreateTopicsRequest creating;
  creating.topics.push_back({.name = "t", .num_partitions = 1, .replication_factor = 1});
  (void)co_await broker.ask<protocol::CreateTopicsResponse>(creating);
  EXPECT_EQ(co_await produce_sequence(broker, 7, 1), ErrorCode::out_of_order_sequence_number);
  EXPECT_EQ(co_await produce_sequence(broker, 7, 0), ErrorCode::none);
  EXPECT_EQ(co_await produce_sequence(broker, 7, 1), ErrorCode::none);
  EXPECT_EQ(co_await produce_sequence(broker, 8, 5), ErrorCode::none) << "a forgotten producer goes on (KIP-360)";
}

TEST(FirstBatch, is_not_overtaken_by_the_second_after_it_was_rejected) { server::with_broker(first_batch_story); }

}  // namespace
}  // namespace moldau::broker
