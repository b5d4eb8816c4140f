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
using Questions = std::vector<Participation>;

Participation asking(std::string transactional_id, int32_t partition, int16_t epoch = 0,
                     TransactionSupport client = TransactionSupport::abortable) {
  return {.transactional_id = std::move(transactional_id),
          .producer_id = ProducerId(5),
          .producer_epoch = ProducerEpoch(epoch),
          .topic = "t",
          .partition = partition,
          .client = client};
}

// The coordinator at the other end of the connection.
struct Script {
  std::vector<AddPartitionsToTxnRequest> requests;
  ErrorCode verdict = ErrorCode::none;
  ErrorCode top_level = ErrorCode::none;
  int16_t newest_version = 5;
  bool is_silent = false;

  void operator()(ScriptedConnection& connection, const ScriptedRequest& request) {
    if (request.key == protocol::ApiKey::api_versions) {
      auto offered = client::all_api_versions();
      for (auto& api : offered.api_keys)
        if (api.api_key == static_cast<int16_t>(protocol::ApiKey::add_partitions_to_txn))
          api.max_version = newest_version;
      return connection.answer(request, offered);
    }
    requests.push_back(client::decode<AddPartitionsToTxnRequest>(request));
    if (is_silent) return;
    AddPartitionsToTxnResponse response;
    response.error_code = top_level;
    for (const auto& transaction : requests.back().transactions) {
      auto& result = response.results_by_transaction.emplace_back();
      result.transactional_id = transaction.transactional_id;
      for (const auto& topic : transaction.topics) {
        auto& of_topic = result.topic_results.emplace_back();
        of_topic.name = topic.name;
        for (const int32_t partition : topic.partitions)
          of_topic.results_by_partition.push_back({.partition_index = partition, .partition_error_code = verdict});
      }
    }
    connection.answer(request, response);
  }
};

task<void> ask(RemoteVerifier& verifier, Participation participation, ErrorCode& answer) {
  answer = co_await verifier.verify(std::move(participation));
}

task<void> ask_all(runtime::Environment& environment, const Questions& questions, const Script& script,
                   Errors& answers) {
  RemoteVerifier verifier(environment, [](std::string_view id) {
    return id == "lost" ? std::nullopt : std::optional(runtime::Address{"script", 9092});
  });
  runtime::Scope asked;
  for (size_t i = 0; i < questions.size(); ++i) asked.spawn(ask(verifier, questions[i], answers[i]));
  if (script.is_silent) {
    while (script.requests.empty()) co_await runtime::sleep_ms(1);
    co_await verifier.stop();
  }
  co_await asked.join();
  co_await verifier.stop();
}

// Runs all verifications concurrently.
Errors verify(Script& script, const Questions& questions) {
  client::ScriptedEnvironment environment(
      [&](ScriptedConnection& connection, const ScriptedRequest& request) { script(connection, request); });
  Errors answers(questions.size());
  environment.run([&] { return ask_all(environment, questions, script, answers); });
  return answers;
}

TEST(RemoteVerifier, batches_concurrent_verifications) {
  Script script;
  EXPECT_EQ(verify(script, {asking("a", 0), asking("a", 1), asking("b", 0), asking("a", 0)}),
            Errors(4, ErrorCode::none));
  ASSERT_EQ(script.requests.size(), 1U);
  ASSERT_EQ(script.requests[0].transactions.size(), 2U);
  const auto& first = script.requests[0].transactions[0];
  EXPECT_TRUE(first.verify_only);
  EXPECT_EQ(first.producer_id, 5);
  ASSERT_EQ(first.topics.size(), 1U);
  EXPECT_THAT(first.topics[0].partitions, ElementsAre(0, 1));
}

TEST(RemoteVerifier, includes_each_transactional_id_once_per_request) {
  Script script;
  verify(script, {asking("a", 0, 0), asking("a", 0, 1), asking("a", 1, 0)});
  ASSERT_EQ(script.requests.size(), 2U);
  EXPECT_EQ(script.requests[0].transactions.size(), 1U);
  EXPECT_EQ(script.requests[1].transactions.at(0).producer_epoch, 1);
}

TEST(RemoteVerifier, reconnects_after_repeated_not_coordinator_errors) {
  Script script;
  client::ScriptedEnvironment environment(
      [&](ScriptedConnection& connection, const ScriptedRequest& request) { script(connection, request); });
  const auto ask_every_second = [&]() -> task<void> {
    RemoteVerifier verifier(environment, [](std::string_view) { return runtime::Address{"script", 9092}; });
    for (int second = 0; second < 15; ++second) {
      script.verdict = second < 10 && second % 2 == 1 ? ErrorCode::none : ErrorCode::not_coordinator;
      EXPECT_LE(environment.connections, 1) << second;
      (void)co_await verifier.verify(asking("a", 0));
      co_await runtime::sleep_ms(1000);
    }
    co_await verifier.stop();
  };
  environment.run([&] { return ask_every_second(); });
  EXPECT_EQ(environment.connections, 2);
}

TEST(RemoteVerifier, adds_the_partition_for_transaction_v2_clients) {
  Script script;
  verify(script, {asking("a", 0, 0, TransactionSupport::adds_partition)});
  EXPECT_FALSE(script.requests.at(0).transactions.at(0).verify_only);
}

TEST(RemoteVerifier, maps_errors_to_codes_the_client_supports) {
  const Questions both{asking("a", 0, 0, TransactionSupport::basic), asking("b", 0)};
  Script abortable{.verdict = ErrorCode::transaction_abortable};
  EXPECT_EQ(verify(abortable, both), (Errors{ErrorCode::invalid_txn_state, ErrorCode::transaction_abortable}));
  Script fenced{.verdict = ErrorCode::producer_fenced};
  EXPECT_EQ(verify(fenced, both), Errors(2, ErrorCode::invalid_producer_epoch));
  Script denied{.top_level = ErrorCode::cluster_authorization_failed};
  EXPECT_EQ(verify(denied, both), Errors(2, ErrorCode::invalid_txn_state));
  Script loading{.top_level = ErrorCode::coordinator_load_in_progress};
  EXPECT_EQ(verify(loading, both), Errors(2, ErrorCode::coordinator_load_in_progress));
}

TEST(RemoteVerifier, skips_verification_if_the_coordinator_does_not_support_it) {
  Script old{.newest_version = 3};
  EXPECT_EQ(verify(old, {asking("a", 0)}), Errors{ErrorCode::none});
  EXPECT_TRUE(old.requests.empty());
}

TEST(RemoteVerifier, fails_without_a_coordinator_or_response) {
  Script script;
  EXPECT_EQ(verify(script, {asking("lost", 0)}), Errors{ErrorCode::coordinator_not_available});
  Script silent{.is_silent = true};
  EXPECT_EQ(verify(silent, {asking("a", 0)}), Errors{ErrorCode::network_exception})
      << "stop() must not wait for the response";
}

}  // namespace
}  // namespace moldau::coordinators
