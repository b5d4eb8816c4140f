// Tests that an idempotent producer's later batches cannot overtake its first batch in a partition.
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
  co_return (co_await broker.send<protocol::ProduceResponse>(request, 12))
      .responses[0]
      .partition_responses[0]
      .error_code;
}

task<void> first_batch_scenario(TestBroker& broker) {
  EXPECT_EQ(co_await produce_sequence(broker, 7, 0), ErrorCode::unknown_topic_or_partition);
  protocol::CreateTopicsRequest create_request;
  create_request.topics.push_back({.name = "t", .num_partitions = 1, .replication_factor = 1});
  (void)co_await broker.send<protocol::CreateTopicsResponse>(create_request);
  EXPECT_EQ(co_await produce_sequence(broker, 7, 1), ErrorCode::unknown_topic_or_partition);
  EXPECT_EQ(co_await produce_sequence(broker, 7, 0), ErrorCode::none);
  EXPECT_EQ(co_await produce_sequence(broker, 7, 1), ErrorCode::none);
  EXPECT_EQ(co_await produce_sequence(broker, 8, 5), ErrorCode::none)
      << "an unknown producer may start at any sequence number (KIP-360)";
}

TEST(FirstBatch, second_batch_cannot_overtake_a_rejected_first_batch) { server::with_broker(first_batch_scenario); }

TEST(UnconfirmedBatches, in_flight_batches_after_a_retriable_error_get_the_same_error) {
  using enum ErrorCode;
  UnconfirmedBatches batches;
  const auto complete = [&](int32_t sequence, ErrorCode error) { return batches.complete(1, sequence, error, 0); };
  EXPECT_EQ(complete(1, message_too_large), message_too_large);
  EXPECT_EQ(complete(2, out_of_order_sequence_number), out_of_order_sequence_number);
  EXPECT_EQ(complete(1, not_leader_or_follower), not_leader_or_follower);
  EXPECT_EQ(complete(0, none), none) << "this batch was waiting for replication";
  for (int i = 0; i < 5; ++i) EXPECT_EQ(complete(2, out_of_order_sequence_number), not_leader_or_follower);
  EXPECT_EQ(complete(2, out_of_order_sequence_number), out_of_order_sequence_number)
      << "the sequence gap outlasted the in-flight batches";
  EXPECT_EQ(complete(1, none), none);
  EXPECT_EQ(batches.size_bytes(), 0U);
}

// The previous transaction can end between the verifications of the first two batches of the next one.
TEST(UnconfirmedBatches, batch_behind_one_that_waits_for_the_previous_transaction_is_not_out_of_order) {
  using enum ErrorCode;
  UnconfirmedBatches batches;
  EXPECT_EQ(batches.complete(1, 0, concurrent_transactions, 0), concurrent_transactions);
  EXPECT_EQ(batches.complete(1, 2, out_of_order_sequence_number, 0), concurrent_transactions);
  EXPECT_EQ(batches.complete(1, 0, none, 0), none);
  EXPECT_EQ(batches.complete(1, 3, out_of_order_sequence_number, 0), out_of_order_sequence_number);
}

}  // namespace
}  // namespace moldau::broker
