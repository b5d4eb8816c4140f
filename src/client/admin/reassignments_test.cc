#include "client/admin/reassignments.h"

#include <gmock/gmock.h>

#include "client/admin/nodes.h"
#include "client/scripted_broker_for_test.h"
#include "protocol/messages/alter_partition_reassignments_request.h"
#include "protocol/messages/alter_partition_reassignments_response.h"
#include "protocol/messages/describe_topic_partitions_response.h"
#include "protocol/messages/elect_leaders_request.h"
#include "protocol/messages/elect_leaders_response.h"

namespace moldau::client {
namespace {

using protocol::AlterPartitionReassignmentsRequest;
using protocol::AlterPartitionReassignmentsResponse;
using protocol::ApiKey;
using protocol::ErrorCode;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Records every request except ApiVersions, and responds with `response`.
template <class Response>
struct CannedBroker {
  Response response;
  std::vector<ScriptedRequest> requests;

  template <class Result>
  client_result<Result> run(std::function<task<client_result<Result>>(Cluster&)> query) {
    ScriptedEnvironment environment([&](auto& connection, const auto& request) {
      if (request.key == ApiKey::api_versions) return connection.respond(request, all_api_versions());
      ASSERT_EQ(request.key, Response::api_key);
      requests.push_back(request);
      connection.respond(request, response);
    });
    client_result<Result> result;
    const auto work = [](runtime::Environment& env, auto& operation, auto& into) -> task<void> {
      Cluster cluster(env, {.retry_timeout_ms = 0, .retry_backoff_ms = 1});
      into = co_await operation(cluster);
      co_await cluster.close();
    };
    environment.run([&] { return work(environment, query, result); });
    return result;
  }
};

TEST(Reassignments, groups_partitions_by_topic_and_returns_rejected_partitions) {
  CannedBroker<AlterPartitionReassignmentsResponse> broker;
  auto& topic_response = broker.response.responses.emplace_back();
  topic_response.name = "a";
  topic_response.partitions.emplace_back().partition_index = 0;
  auto& rejected = topic_response.partitions.emplace_back();
  rejected.partition_index = 1;
  rejected.error_code = ErrorCode::invalid_replica_assignment;
  rejected.error_message = "there is no broker 9";

  const auto result = broker.run<std::vector<PartitionError>>([](Cluster& cluster) {
    return reassign(cluster, {{{"a", 1}, {{9}}}, {{"b", 0}, std::nullopt}, {{"a", 0}, {{1, 2}}}});
  });
  ASSERT_TRUE(result);
  ASSERT_EQ(result->size(), 1U);
  EXPECT_EQ(result->front().partition, (TopicPartition{"a", 1}));
  EXPECT_THAT(result->front().error.message, HasSubstr("there is no broker 9"));
  ASSERT_EQ(broker.requests.size(), 1U);
  const auto request = decode<AlterPartitionReassignmentsRequest>(broker.requests.front());
  ASSERT_EQ(request.topics.size(), 2U);
  ASSERT_EQ(request.topics[0].partitions.size(), 2U);
  EXPECT_THAT(request.topics[0].partitions[0].replicas.value(), ElementsAre(1, 2));
  EXPECT_FALSE(request.topics[1].partitions[0].replicas) << "null replicas cancel the reassignment";
}

TEST(Reassignments, large_reassignment_is_split_into_several_requests) {
  CannedBroker<AlterPartitionReassignmentsResponse> broker;
  std::vector<NewPartitionReassignment> targets;
  for (int32_t index = 0; index < 12'000; ++index) targets.push_back({{"a", index}, {{1}}});
  const auto result =
      broker.run<std::vector<PartitionError>>([&](Cluster& cluster) { return reassign(cluster, targets); });
  ASSERT_TRUE(result);
  size_t total = 0;
  for (const auto& request : broker.requests) {
    const size_t partitions = decode<AlterPartitionReassignmentsRequest>(request).topics.at(0).partitions.size();
    EXPECT_LE(partitions, 10'000U);
    total += partitions;
  }
  EXPECT_EQ(total, targets.size());
}

TEST(Reassignments, election_not_needed_is_not_a_failure) {
  CannedBroker<protocol::ElectLeadersResponse> broker;
  auto& topic_response = broker.response.replica_election_results.emplace_back();
  topic_response.topic = "a";
  for (const ErrorCode code :
       {ErrorCode::none, ErrorCode::election_not_needed, ErrorCode::preferred_leader_not_available}) {
    auto& result = topic_response.partition_result.emplace_back();
    result.partition_id = static_cast<int32_t>(topic_response.partition_result.size()) - 1;
    result.error_code = code;
  }
  const auto failed = broker.run<std::vector<PartitionError>>(
      [](Cluster& cluster) { return elect_leaders(cluster, ElectionType::preferred, {{"a", 0}, {"a", 1}, {"a", 2}}); });
  ASSERT_TRUE(failed);
  ASSERT_EQ(failed->size(), 1U);
  EXPECT_EQ(failed->front().partition.partition, 2);
}

TEST(Reassignments, last_known_in_sync_replicas_prefers_elr_over_last_known_elr) {
  CannedBroker<protocol::DescribeTopicPartitionsResponse> broker;
  auto& topic = broker.response.topics.emplace_back();
  topic.name = "a";
  auto& partition = topic.partitions.emplace_back();
  partition.partition_index = 3;
  partition.eligible_leader_replicas = {2};
  partition.last_known_elr = {1};
  const auto query = [](Cluster& cluster) { return last_known_in_sync_replicas(cluster, {"a", 3}); };
  EXPECT_THAT(broker.run<std::vector<int32_t>>(query).value(), ElementsAre(2));
  partition.eligible_leader_replicas.reset();
  EXPECT_THAT(broker.run<std::vector<int32_t>>(query).value(), ElementsAre(1));
}

}  // namespace
}  // namespace moldau::client
