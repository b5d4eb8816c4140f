// Single-node transaction tests, from a producer's first request to consumer reads.
#include "coordinators/transaction_coordinators.h"

#include "broker/last_stable_offset_for_test.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/add_offsets_to_txn_request.h"
#include "protocol/messages/add_offsets_to_txn_response.h"
#include "protocol/messages/add_partitions_to_txn_request.h"
#include "protocol/messages/add_partitions_to_txn_response.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/describe_transactions_request.h"
#include "protocol/messages/describe_transactions_response.h"
#include "protocol/messages/end_txn_request.h"
#include "protocol/messages/end_txn_response.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/list_transactions_request.h"
#include "protocol/messages/list_transactions_response.h"
#include "protocol/messages/offset_fetch_request.h"
#include "protocol/messages/offset_fetch_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "protocol/messages/txn_offset_commit_request.h"
#include "protocol/messages/txn_offset_commit_response.h"
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::coordinators {
namespace {

using namespace protocol;
using replicas::Machine;
using runtime::task;
using server::TestBroker;

const std::vector<std::string> settings = {"transaction.state.log.num.partitions=2"};

// A minimal transactional producer. With `is_v2`, partition leaders add partitions implicitly (transaction.version 2).
struct TransactionalClient {
  TestBroker& broker;
  std::string id;
  bool is_v2 = true;
  int64_t producer_id = -1;
  int16_t epoch = -1;
  std::map<int32_t, int32_t> sequences{};  // by partition

  task<ErrorCode> find_coordinator() const {
    FindCoordinatorRequest request;
    request.key_type = 1;
    request.coordinator_keys = {id};
    co_return (co_await broker.send<FindCoordinatorResponse>(request)).coordinators.at(0).error_code;
  }
  task<ErrorCode> init(int32_t timeout_ms = 60'000) {
    InitProducerIdRequest request;
    request.transactional_id = id;
    request.transaction_timeout_ms = timeout_ms;
    InitProducerIdResponse response;
    do {
      response = co_await broker.send<InitProducerIdResponse>(request, 5);
      co_await runtime::sleep_ms(20);
    } while (response.error_code == ErrorCode::concurrent_transactions ||
             response.error_code == ErrorCode::coordinator_load_in_progress);
    producer_id = response.producer_id;
    epoch = response.producer_epoch;
    sequences.clear();
    co_return response.error_code;
  }
  task<ErrorCode> add(int32_t partition) const {
    AddPartitionsToTxnRequest request;
    request.v3_and_below_transactional_id = id;
    request.v3_and_below_producer_id = producer_id;
    request.v3_and_below_producer_epoch = epoch;
    auto& topic = request.v3_and_below_topics.emplace_back();
    topic.name = "t";
    topic.partitions = {partition};
    const auto response = co_await broker.send<AddPartitionsToTxnResponse>(request, 3);
    co_return response.results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code;
  }
  task<ErrorCode> produce(int32_t partition) {
    BatchBuilder builder({.producer_id = ProducerId(producer_id),
                          .producer_epoch = ProducerEpoch(epoch),
                          .base_sequence = sequences[partition],
                          .is_transactional = true});
    builder.append(1'750'000'000'000, std::nullopt, as_bytes("value"));
    const Bytes batch = builder.finish();
    ProduceRequest request;
    request.transactional_id = id;
    request.acks = -1;
    request.timeout_ms = 1000;
    auto& topic = request.topic_data.emplace_back();
    topic.name = "t";
    auto& data = topic.partition_data.emplace_back();
    data.index = partition;
    data.records = Records(batch);
    const int16_t version = is_v2 ? 12 : 11;
    const auto response = co_await broker.send<ProduceResponse>(request, version);
    const ErrorCode error = response.responses.at(0).partition_responses.at(0).error_code;
    if (error == ErrorCode::none) ++sequences[partition];
    co_return error;
  }
  task<ErrorCode> end(bool is_commit) {
    EndTxnRequest request;
    request.transactional_id = id;
    request.producer_id = producer_id;
    request.producer_epoch = epoch;
    request.committed = is_commit;
    const int16_t version = is_v2 ? 5 : 4;
    const auto response = co_await broker.send<EndTxnResponse>(request, version);
    if (is_v2 && response.error_code == ErrorCode::none) {
      producer_id = response.producer_id;
      epoch = response.producer_epoch;
      sequences.clear();
    }
    co_return response.error_code;
  }
};

task<void> create_test_topic(TestBroker& broker) {
  CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = "t";
  topic.num_partitions = 2;
  topic.replication_factor = 1;
  EXPECT_EQ((co_await broker.send<CreateTopicsResponse>(request)).topics.at(0).error_code, ErrorCode::none);
}

// Waits for the last stable offset to reach `expected`, because markers are written after the EndTxn response. Returns
// the last stable offset.
task<int64_t> await_last_stable_offset(TestBroker& broker, int32_t partition, int64_t expected) {
  int64_t end = -1;
  for (int tries = 0; end != expected && tries < 200; ++tries) {
    end = co_await broker::fetch_last_stable_offset(broker, "t", partition);
    co_await runtime::sleep_ms(10);
  }
  co_return end;
}

task<std::string> state_of(TestBroker& broker, std::string id) {
  DescribeTransactionsRequest request;
  request.transactional_ids = {std::move(id)};
  co_return (co_await broker.send<DescribeTransactionsResponse>(request)).transaction_states.at(0).transaction_state;
}

task<void> run_full_transactions(TestBroker& broker, bool is_v2) {
  co_await create_test_topic(broker);
  TransactionalClient client{broker, "tx", is_v2};
  EXPECT_EQ(co_await client.find_coordinator(), ErrorCode::none);
  EXPECT_EQ(co_await client.init(), ErrorCode::none);
  for (const bool is_commit : {true, false}) {
    for (const int32_t partition : {0, 1}) {
      if (!is_v2) {
        EXPECT_NE(co_await client.produce(partition), ErrorCode::none) << "the partition was not added";
        while (co_await client.add(partition) == ErrorCode::concurrent_transactions) co_await runtime::sleep_ms(10);
      }
      EXPECT_EQ(co_await client.produce(partition), ErrorCode::none) << is_commit << " " << partition;
    }
    EXPECT_EQ(co_await state_of(broker, "tx"), "Ongoing");
    const int64_t first_offset = is_commit ? 0 : 2;
    EXPECT_EQ(co_await await_last_stable_offset(broker, 0, first_offset), first_offset);
    EXPECT_EQ(co_await client.end(is_commit), ErrorCode::none);
    EXPECT_EQ(co_await await_last_stable_offset(broker, 0, first_offset + 2), first_offset + 2)
        << "each transaction has one record and one marker";
    EXPECT_EQ(co_await await_last_stable_offset(broker, 1, first_offset + 2), first_offset + 2);
  }
  EXPECT_EQ(co_await state_of(broker, "tx"), "CompleteAbort");
  ListTransactionsRequest request;
  request.transactional_id_pattern = "t.";
  EXPECT_EQ((co_await broker.send<ListTransactionsResponse>(request)).transaction_states.size(), 1u);
  request.transactional_id_pattern = "t";
  EXPECT_TRUE((co_await broker.send<ListTransactionsResponse>(request)).transaction_states.empty());
  request.transactional_id_pattern = "(";
  EXPECT_EQ((co_await broker.send<ListTransactionsResponse>(request)).error_code,
            ErrorCode::invalid_regular_expression);
}

TEST(TransactionCoordinators, run_transactions_for_new_and_old_clients) {
  for (const bool is_v2 : {true, false}) {
    SCOPED_TRACE(is_v2 ? "new" : "old");
    server::with_broker([is_v2](TestBroker& broker) { return run_full_transactions(broker, is_v2); }, 2, settings);
  }
}

// The first batch of a transaction may arrive while the previous transaction's markers are still being written.
TEST(TransactionCoordinators, next_transaction_can_start_immediately) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await create_test_topic(broker);
    TransactionalClient client{broker, "tx"};
    EXPECT_EQ(co_await client.find_coordinator(), ErrorCode::none);
    EXPECT_EQ(co_await client.init(), ErrorCode::none);
    for (int i = 0; i < 100; ++i) {
      for (const int32_t partition : {0, 1}) {
        ErrorCode error = co_await client.produce(partition);
        while (error == ErrorCode::concurrent_transactions) error = co_await client.produce(partition);
        EXPECT_EQ(error, ErrorCode::none) << "transaction " << i << ", partition " << partition;
      }
      EXPECT_EQ(co_await client.end(true), ErrorCode::none);
    }
  };
  server::with_broker(scenario, 2, settings);
}

TEST(TransactionCoordinators, new_producer_fences_a_stalled_producer) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await create_test_topic(broker);
    TransactionalClient old{broker, "tx"};
    EXPECT_EQ(co_await old.find_coordinator(), ErrorCode::none);
    EXPECT_EQ(co_await old.init(), ErrorCode::none);
    EXPECT_EQ(co_await old.produce(0), ErrorCode::none);
    TransactionalClient successor{broker, "tx"};
    EXPECT_EQ(co_await successor.init(), ErrorCode::none);
    EXPECT_EQ(co_await await_last_stable_offset(broker, 0, 2), 2) << "the old transaction is still open";
    EXPECT_EQ(co_await old.produce(0), ErrorCode::invalid_producer_epoch);
    EXPECT_EQ(co_await old.end(true), ErrorCode::producer_fenced);
    EXPECT_EQ(co_await successor.produce(0), ErrorCode::none);
    EXPECT_EQ(co_await successor.end(true), ErrorCode::none);
  };
  server::with_broker(scenario, 2, settings);
}

task<ErrorCode> commit_offset(TransactionalClient& client, int64_t offset) {
  TxnOffsetCommitRequest request;
  request.transactional_id = client.id;
  request.group_id = "g";
  request.producer_id = client.producer_id;
  request.producer_epoch = client.epoch;
  auto& topic = request.topics.emplace_back();
  topic.name = "t";
  topic.partitions.emplace_back().committed_offset = offset;
  ErrorCode error = ErrorCode::none;
  do {
    const auto response = co_await client.broker.send<TxnOffsetCommitResponse>(request, 5);
    error = response.topics.at(0).partitions.at(0).error_code;
    co_await runtime::sleep_ms(10);
  } while (error == ErrorCode::coordinator_load_in_progress || error == ErrorCode::concurrent_transactions);
  co_return error;
}

task<int64_t> committed_offset(TestBroker& broker) {
  OffsetFetchRequest request;
  request.require_stable = true;
  auto& group = request.groups.emplace_back();
  group.group_id = "g";
  auto& topic = group.topics.emplace().emplace_back();
  topic.name = "t";
  topic.partition_indexes = {0};
  while (true) {
    const auto response = co_await broker.send<OffsetFetchResponse>(request, 9);
    const auto& partition = response.groups.at(0).topics.at(0).partitions.at(0);
    if (partition.error_code != ErrorCode::unstable_offset_commit) co_return partition.committed_offset;
    co_await runtime::sleep_ms(10);
  }
}

TEST(TransactionCoordinators, group_offsets_take_effect_on_transaction_commit) {
  const server::Scenario scenario = [](TestBroker& broker) -> task<void> {
    co_await create_test_topic(broker);
    FindCoordinatorRequest find_request;
    find_request.coordinator_keys = {"g"};
    (void)co_await broker.send<FindCoordinatorResponse>(find_request);
    TransactionalClient client{broker, "tx"};
    EXPECT_EQ(co_await client.find_coordinator(), ErrorCode::none);
    EXPECT_EQ(co_await client.init(), ErrorCode::none);
    EXPECT_EQ(co_await commit_offset(client, 7), ErrorCode::none);
    EXPECT_EQ(co_await client.end(true), ErrorCode::none);
    EXPECT_EQ(co_await committed_offset(broker), 7);
    EXPECT_EQ(co_await commit_offset(client, 8), ErrorCode::none);
    EXPECT_EQ(co_await client.end(false), ErrorCode::none);
    EXPECT_EQ(co_await committed_offset(broker), 7);
  };
  server::with_broker(scenario, 2, settings);
}

// Transactions that were prepared or ongoing at a power loss are completed after the restart.
TEST(TransactionCoordinators, power_loss_leaves_no_hanging_transaction) {
  for (const int64_t delay_us : {0, 50, 200, 1000, 5000}) {
    SCOPED_TRACE(delay_us);
    std::vector<std::string> overrides = settings;
    overrides.emplace_back("log.dirs=/a");
    overrides.emplace_back("moldau.durable.acks=true");
    overrides.emplace_back("transaction.abort.timed.out.transaction.cleanup.interval.ms=100");
    Machine machine;
    bool should_crash = false;
    const server::Scenario before = [&should_crash, delay_us](TestBroker& broker) -> task<void> {
      co_await create_test_topic(broker);
      TransactionalClient ending{broker, "ending"};
      EXPECT_EQ(co_await ending.find_coordinator(), ErrorCode::none);
      EXPECT_EQ(co_await ending.init(), ErrorCode::none);
      EXPECT_EQ(co_await ending.produce(0), ErrorCode::none);
      TransactionalClient open{broker, "open"};
      EXPECT_EQ(co_await open.init(1000), ErrorCode::none);
      EXPECT_EQ(co_await open.produce(1), ErrorCode::none);
      EXPECT_EQ(co_await ending.end(true), ErrorCode::none);
      runtime::Signal never;
      co_await never.wait_until(runtime::Shard::current().now_us() + delay_us);
      should_crash = true;
      co_await runtime::sleep_ms(100'000);
    };
    machine.run_and_crash(before, should_crash, overrides);
    machine.run(
        [](TestBroker& broker) -> task<void> {
          EXPECT_EQ(co_await await_last_stable_offset(broker, 0, 2), 2);
          EXPECT_EQ(co_await await_last_stable_offset(broker, 1, 2), 2);
          EXPECT_EQ(co_await state_of(broker, "ending"), "CompleteCommit");
          EXPECT_EQ(co_await state_of(broker, "open"), "CompleteAbort");
        },
        overrides);
  }
}

}  // namespace
}  // namespace moldau::coordinators
