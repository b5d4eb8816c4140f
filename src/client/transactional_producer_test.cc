#include "client/transactional_producer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "client/scripted_broker_for_test.h"
#include "protocol/messages/add_offsets_to_txn_request.h"
#include "protocol/messages/add_offsets_to_txn_response.h"
#include "protocol/messages/add_partitions_to_txn_request.h"
#include "protocol/messages/add_partitions_to_txn_response.h"
#include "protocol/messages/end_txn_request.h"
#include "protocol/messages/end_txn_response.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/txn_offset_commit_request.h"
#include "protocol/messages/txn_offset_commit_response.h"

namespace moldau::client {
namespace {

using protocol::ApiKey;
using protocol::ErrorCode;
using ::testing::ElementsAre;

// A broker that acts as every coordinator and leads the only partition. It records the requests it receives.
struct TransactionalBroker {
  int16_t transaction_version = 2;  // transaction.version
  std::deque<ErrorCode> produce_errors, end_txn_errors;
  std::vector<std::string> requests;
  int16_t epoch = -1;

  void operator()(ScriptedConnection& connection, const ScriptedRequest& request) {
    switch (request.key) {
      case ApiKey::api_versions: {
        protocol::ApiVersionsResponse response = all_api_versions();
        response.finalized_features.push_back({"transaction.version", transaction_version, transaction_version});
        return connection.respond(request, response);
      }
      case ApiKey::metadata:
        return connection.respond(request, single_topic_metadata(Uuid{1, 2}));
      case ApiKey::find_coordinator:
        return connection.respond(request, scripted_coordinator());
      case ApiKey::init_producer_id: {
        const auto decoded = decode<protocol::InitProducerIdRequest>(request);
        requests.push_back(fmt::format("init {}", decoded.producer_epoch));
        protocol::InitProducerIdResponse response;
        response.producer_id = 7;
        response.producer_epoch = ++epoch;
        return connection.respond(request, response);
      }
      case ApiKey::add_partitions_to_txn: {
        const auto decoded = decode<protocol::AddPartitionsToTxnRequest>(request);
        requests.push_back(fmt::format("add {}", decoded.v3_and_below_topics.at(0).name));
        return connection.respond(request, protocol::AddPartitionsToTxnResponse{});
      }
      case ApiKey::add_offsets_to_txn:
        requests.push_back("add " + decode<protocol::AddOffsetsToTxnRequest>(request).group_id);
        return connection.respond(request, protocol::AddOffsetsToTxnResponse{});
      case ApiKey::txn_offset_commit: {
        const auto decoded = decode<protocol::TxnOffsetCommitRequest>(request);
        requests.push_back(fmt::format("offset {}", decoded.topics.at(0).partitions.at(0).committed_offset));
        return connection.respond(request, protocol::TxnOffsetCommitResponse{});
      }
      case ApiKey::produce:
        return produce(connection, request);
      case ApiKey::end_txn: {
        const auto decoded = decode<protocol::EndTxnRequest>(request);
        requests.push_back(fmt::format("{} {}", decoded.committed ? "commit" : "abort", decoded.producer_epoch));
        protocol::EndTxnResponse response;
        response.error_code = next_injected_error(end_txn_errors);
        response.producer_id = 7;
        if (response.error_code == ErrorCode::none && request.version >= 5) response.producer_epoch = ++epoch;
        return connection.respond(request, response);
      }
      default:
        return connection.close_from_broker();
    }
  }

  void produce(ScriptedConnection& connection, const ScriptedRequest& request) {
    const auto decoded = decode<protocol::ProduceRequest>(request);
    const auto header = protocol::read_batch_header(decoded.topic_data.at(0).partition_data.at(0).records.bytes);
    EXPECT_TRUE(header.is_transactional());
    requests.push_back(fmt::format("produce {}:{}", header.producer_epoch, header.base_sequence));
    protocol::ProduceResponse response;
    auto& topic = response.responses.emplace_back();
    topic.name = "t";
    topic.topic_id = Uuid{1, 2};
    topic.partition_responses.emplace_back().error_code = next_injected_error(produce_errors);
    return connection.respond(request, response);
  }
};

using ProducerScript = task<void> (*)(TransactionalProducer& producer);

void run(TransactionalBroker& broker, ProducerScript script, int16_t max_transaction_version = 2) {
  ScriptedEnvironment environment(
      [&broker](ScriptedConnection& connection, const ScriptedRequest& request) { broker(connection, request); });
  const auto main = [&]() -> task<void> {
    ClusterOptions options{.bootstrap = {{"script", 9092}}, .connection = {}};
    options.retry_backoff_ms = 1;
    Cluster cluster(environment, options);
    TransactionalProducer producer(cluster, {.transactional_id = "x",
                                             .max_transaction_version = max_transaction_version,
                                             .producer_options = {.linger_ms = 0}});
    co_await script(producer);
    co_await producer.close();
    co_await cluster.close();
  };
  environment.run(main);
}

task<client_result<>> send(TransactionalProducer& producer) {
  co_return co_await producer.send({.topic = "t", .partition = 0, .value = to_bytes("a")});
}

task<void> commit_twice(TransactionalProducer& producer) {
  EXPECT_TRUE(co_await producer.init());
  for (int i = 0; i < 2; ++i) {
    producer.begin();
    EXPECT_TRUE(co_await send(producer));
    EXPECT_TRUE(co_await producer.flush());
    EXPECT_TRUE(co_await producer.commit_offsets("g", {{.partition = {"t", 0}, .offset = 5 + i}}));
    EXPECT_TRUE(co_await producer.commit());
  }
}

TEST(TransactionalProducer, adds_partitions_implicitly_and_gets_new_epoch_from_each_end_txn) {
  TransactionalBroker broker;
  run(broker, commit_twice);
  EXPECT_THAT(broker.requests,
              ElementsAre("init -1", "produce 0:0", "offset 5", "commit 0", "produce 1:0", "offset 6", "commit 1"));
}

TEST(TransactionalProducer, adds_partitions_and_groups_explicitly_before_transaction_v2) {
  const auto expected = ElementsAre("init -1", "add t", "produce 0:0", "add g", "offset 5", "commit 0", "add t",
                                    "produce 0:1", "add g", "offset 6", "commit 0");
  TransactionalBroker old_broker{.transaction_version = 0};
  run(old_broker, commit_twice);
  EXPECT_THAT(old_broker.requests, expected);
  TransactionalBroker broker;
  run(broker, commit_twice, 0);
  EXPECT_THAT(broker.requests, expected);
}

TEST(TransactionalProducer, sends_no_requests_for_empty_transaction) {
  TransactionalBroker broker;
  run(broker, [](TransactionalProducer& producer) -> task<void> {
    EXPECT_TRUE(co_await producer.init());
    producer.begin();
    EXPECT_TRUE(co_await producer.commit());
    producer.begin();
    EXPECT_TRUE(co_await producer.abort());
  });
  EXPECT_THAT(broker.requests, ElementsAre("init -1"));
}

task<void> fail_and_abort(TransactionalProducer& producer) {
  EXPECT_TRUE(co_await producer.init());
  producer.begin();
  EXPECT_TRUE(co_await send(producer));
  const auto committed = co_await producer.commit();
  EXPECT_FALSE(committed);
  EXPECT_TRUE(producer.is_open());
  EXPECT_FALSE(co_await send(producer)) << "the transaction can only be aborted";
  EXPECT_TRUE(co_await producer.abort());
  producer.begin();
  EXPECT_TRUE(co_await send(producer));
  EXPECT_TRUE(co_await producer.commit());
}

TEST(TransactionalProducer, never_commits_after_rejected_record) {
  TransactionalBroker broker;
  broker.produce_errors = {ErrorCode::message_too_large};
  run(broker, fail_and_abort);
  EXPECT_THAT(broker.requests, ElementsAre("init -1", "produce 0:0", "abort 0", "produce 1:0", "commit 1"));
}

TEST(TransactionalProducer, bumps_epoch_after_failure_before_transaction_v2) {
  TransactionalBroker broker{.transaction_version = 0};
  broker.produce_errors = {ErrorCode::message_too_large};
  run(broker, fail_and_abort);
  EXPECT_THAT(broker.requests,
              ElementsAre("init -1", "add t", "produce 0:0", "abort 0", "init 0", "add t", "produce 1:0", "commit 1"));
}

TEST(TransactionalProducer, retries_end_txn_on_concurrent_transactions_and_stops_when_fenced) {
  TransactionalBroker broker;
  broker.end_txn_errors = {ErrorCode::concurrent_transactions, ErrorCode::producer_fenced};
  run(broker, [](TransactionalProducer& producer) -> task<void> {
    EXPECT_TRUE(co_await producer.init());
    producer.begin();
    EXPECT_TRUE(co_await send(producer));
    const auto committed = co_await producer.commit();
    EXPECT_EQ(committed ? ErrorCode::none : committed.error().code, ErrorCode::producer_fenced);
    EXPECT_FALSE(producer.is_open());
  });
  EXPECT_THAT(broker.requests, ElementsAre("init -1", "produce 0:0", "commit 0", "commit 0"));
}

}  // namespace
}  // namespace moldau::client
