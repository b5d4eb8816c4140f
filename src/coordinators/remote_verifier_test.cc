#include "coordinators/remote_verifier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/scripted_broker_for_test.h"
#include "protocol/messages/add_partitions_to_txn_request.h"
#include "protocol/messages/add_partitions_to_txn_response.h"

namespace moldau::coordinators {
namespace {

using client::ScriptedConnection;
using client::ScriptedRequest;
using protocol::AddPartitionsToTxnRequest;
using protocol::AddPartitionsToTxnResponse;
using protocol::ErrorCode;
using runtime::task;
using ::testing::ElementsAre;

using Errors = std::vector<ErrorCode>;
using TransactionPartitions = std::vector<TransactionPartition>;

TransactionPartition make_txn_partition(std::string transactional_id, int32_t partition, int16_t epoch = 0,
                                        TransactionSupport client = TransactionSupport::abortable) {
  return {.transactional_id = std::move(transactional_id),
          .producer_id = ProducerId(5),
          .producer_epoch = ProducerEpoch(epoch),
          .topic = "t",
          .partition = partition,
          .client_support = client};
}

// A fake transaction coordinator that records requests and returns the configured errors.
struct FakeCoordinator {
  std::vector<AddPartitionsToTxnRequest> requests;
  ErrorCode partition_error = ErrorCode::none;
  ErrorCode top_level_error = ErrorCode::none;
  int16_t max_version = 5;
  bool is_unresponsive = false;

  void operator()(ScriptedConnection& connection, const ScriptedRequest& request) {
    if (request.key == protocol::ApiKey::api_versions) {
      auto versions = client::all_api_versions();
      for (auto& api : versions.api_keys)
        if (api.api_key == static_cast<int16_t>(protocol::ApiKey::add_partitions_to_txn)) api.max_version = max_version;
      return connection.respond(request, versions);
    }
    requests.push_back(client::decode<AddPartitionsToTxnRequest>(request));
    if (is_unresponsive) return;
    AddPartitionsToTxnResponse response;
    response.error_code = top_level_error;
    for (const auto& transaction : requests.back().transactions) {
      auto& result = response.results_by_transaction.emplace_back();
      result.transactional_id = transaction.transactional_id;
      for (const auto& topic : transaction.topics) {
        auto& topic_result = result.topic_results.emplace_back();
        topic_result.name = topic.name;
        for (const int32_t partition : topic.partitions)
          topic_result.results_by_partition.push_back(
              {.partition_index = partition, .partition_error_code = partition_error});
      }
    }
    connection.respond(request, response);
  }
};

replicas::Peers scripted_peers(runtime::Environment& environment) {
  return {environment, [](int32_t) { return runtime::Address{"script", 9092}; }, {}};
}

task<void> verify_one(RemoteVerifier& verifier, TransactionPartition txn_partition, ErrorCode& error) {
  error = co_await verifier.verify(std::move(txn_partition));
}

task<void> verify_all(runtime::Environment& environment, const TransactionPartitions& txn_partitions,
                      const FakeCoordinator& coordinator, Errors& errors) {
  RemoteVerifier verifier(scripted_peers(environment),
                          [](std::string_view id) { return id == "lost" ? std::nullopt : std::optional(1); });
  runtime::Scope scope;
  for (size_t i = 0; i < txn_partitions.size(); ++i) scope.spawn(verify_one(verifier, txn_partitions[i], errors[i]));
  if (coordinator.is_unresponsive) {
    while (coordinator.requests.empty()) co_await runtime::sleep_ms(1);
    co_await verifier.stop();
  }
  co_await scope.join();
  co_await verifier.stop();
}

// Runs all verifications concurrently.
Errors verify(FakeCoordinator& coordinator, const TransactionPartitions& txn_partitions) {
  client::ScriptedEnvironment environment(
      [&](ScriptedConnection& connection, const ScriptedRequest& request) { coordinator(connection, request); });
  Errors errors(txn_partitions.size());
  environment.run([&] { return verify_all(environment, txn_partitions, coordinator, errors); });
  return errors;
}

TEST(RemoteVerifier, batches_concurrent_verifications) {
  FakeCoordinator coordinator;
  EXPECT_EQ(verify(coordinator, {make_txn_partition("a", 0), make_txn_partition("a", 1), make_txn_partition("b", 0),
                                 make_txn_partition("a", 0)}),
            Errors(4, ErrorCode::none));
  ASSERT_EQ(coordinator.requests.size(), 1U);
  ASSERT_EQ(coordinator.requests[0].transactions.size(), 2U);
  const auto& first = coordinator.requests[0].transactions[0];
  EXPECT_TRUE(first.verify_only);
  EXPECT_EQ(first.producer_id, 5);
  ASSERT_EQ(first.topics.size(), 1U);
  EXPECT_THAT(first.topics[0].partitions, ElementsAre(0, 1));
}

TEST(RemoteVerifier, includes_each_transactional_id_once_per_request) {
  FakeCoordinator coordinator;
  verify(coordinator, {make_txn_partition("a", 0, 0), make_txn_partition("a", 0, 1), make_txn_partition("a", 1, 0)});
  ASSERT_EQ(coordinator.requests.size(), 2U);
  EXPECT_EQ(coordinator.requests[0].transactions.size(), 1U);
  EXPECT_EQ(coordinator.requests[1].transactions.at(0).producer_epoch, 1);
}

TEST(RemoteVerifier, reconnects_after_repeated_not_coordinator_errors) {
  FakeCoordinator coordinator;
  client::ScriptedEnvironment environment(
      [&](ScriptedConnection& connection, const ScriptedRequest& request) { coordinator(connection, request); });
  const auto verify_every_second = [&]() -> task<void> {
    RemoteVerifier verifier(scripted_peers(environment), [](std::string_view) { return 1; });
    for (int second = 0; second < 15; ++second) {
      coordinator.partition_error = second < 10 && second % 2 == 1 ? ErrorCode::none : ErrorCode::not_coordinator;
      EXPECT_LE(environment.connections, 1) << second;
      (void)co_await verifier.verify(make_txn_partition("a", 0));
      co_await runtime::sleep_ms(1000);
    }
    co_await verifier.stop();
  };
  environment.run([&] { return verify_every_second(); });
  EXPECT_EQ(environment.connections, 2);
}

TEST(RemoteVerifier, adds_the_partition_for_transaction_v2_clients) {
  FakeCoordinator coordinator;
  verify(coordinator, {make_txn_partition("a", 0, 0, TransactionSupport::implicit_add_partition)});
  EXPECT_FALSE(coordinator.requests.at(0).transactions.at(0).verify_only);
}

TEST(RemoteVerifier, maps_errors_to_codes_the_client_supports) {
  const TransactionPartitions both{make_txn_partition("a", 0, 0, TransactionSupport::basic),
                                   make_txn_partition("b", 0)};
  FakeCoordinator abortable{.partition_error = ErrorCode::transaction_abortable};
  EXPECT_EQ(verify(abortable, both), (Errors{ErrorCode::invalid_txn_state, ErrorCode::transaction_abortable}));
  FakeCoordinator fenced{.partition_error = ErrorCode::producer_fenced};
  EXPECT_EQ(verify(fenced, both), Errors(2, ErrorCode::invalid_producer_epoch));
  FakeCoordinator denied{.top_level_error = ErrorCode::cluster_authorization_failed};
  EXPECT_EQ(verify(denied, both), Errors(2, ErrorCode::invalid_txn_state));
  FakeCoordinator loading{.top_level_error = ErrorCode::coordinator_load_in_progress};
  EXPECT_EQ(verify(loading, both), Errors(2, ErrorCode::coordinator_load_in_progress));
}

TEST(RemoteVerifier, skips_verification_if_the_coordinator_does_not_support_it) {
  FakeCoordinator old{.max_version = 3};
  EXPECT_EQ(verify(old, {make_txn_partition("a", 0)}), Errors{ErrorCode::none});
  EXPECT_TRUE(old.requests.empty());
}

TEST(RemoteVerifier, fails_without_a_coordinator_or_response) {
  FakeCoordinator coordinator;
  EXPECT_EQ(verify(coordinator, {make_txn_partition("lost", 0)}), Errors{ErrorCode::coordinator_not_available});
  FakeCoordinator unresponsive{.is_unresponsive = true};
  EXPECT_EQ(verify(unresponsive, {make_txn_partition("a", 0)}), Errors{ErrorCode::network_exception})
      << "stop() must not wait for the response";
}

}  // namespace
}  // namespace moldau::coordinators
