#include "client/groups/consumer_membership.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "client/scripted_broker_for_test.h"

namespace moldau::client {
namespace {

using protocol::ApiKey;
using protocol::ConsumerGroupHeartbeatRequest;
using protocol::ConsumerGroupHeartbeatResponse;
using protocol::ErrorCode;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using AssignmentChange = ConsumerMembership::AssignmentChange;

constexpr Uuid topic_id{1, 2};

ConsumerGroupHeartbeatResponse assignment_response(int32_t epoch, std::vector<int32_t> partitions) {
  ConsumerGroupHeartbeatResponse response;
  response.member_epoch = epoch;
  response.assignment.emplace();
  if (!partitions.empty()) response.assignment->topic_partitions.push_back({topic_id, std::move(partitions)});
  return response;
}

ConsumerGroupHeartbeatResponse heartbeat_error(ErrorCode error) {
  ConsumerGroupHeartbeatResponse response;
  response.error_code = error;
  return response;
}

// Returns canned heartbeat responses, and records each request as "epoch:topics:owned partitions", with "-" for omitted
// fields.
struct ConsumerCoordinator {
  std::deque<ConsumerGroupHeartbeatResponse> responses;
  int responses_to_drop = 0;  // number of upcoming responses to drop by disconnecting
  std::vector<std::string> heartbeats;

  void operator()(ScriptedConnection& connection, const ScriptedRequest& request) {
    switch (request.key) {
      case ApiKey::api_versions:
        return connection.respond(request, all_api_versions());
      case ApiKey::metadata:
        return connection.respond(request, single_topic_metadata(topic_id));
      case ApiKey::find_coordinator:
        return connection.respond(request, scripted_coordinator());
      case ApiKey::consumer_group_heartbeat: {
        record(request);
        if (responses_to_drop-- > 0) return connection.close_from_broker();
        const ConsumerGroupHeartbeatResponse response = responses.front();
        responses.pop_front();
        return connection.respond(request, response);
      }
      default:
        return connection.close_from_broker();
    }
  }

  void record(const ScriptedRequest& request) {
    const auto heartbeat = decode<ConsumerGroupHeartbeatRequest>(request);
    EXPECT_FALSE(heartbeat.member_id.empty());
    std::string owned = "-";
    if (heartbeat.topic_partitions) {
      owned.clear();
      for (const auto& topic : *heartbeat.topic_partitions)
        for (const int32_t partition : topic.partitions) owned += std::to_string(partition);
    }
    heartbeats.push_back(fmt::format("{}:{}:{}", heartbeat.member_epoch,
                                     heartbeat.subscribed_topic_names ? heartbeat.subscribed_topic_names->front() : "-",
                                     owned));
  }
};

using Script = task<void> (*)(ConsumerMembership& member);

void run(ConsumerCoordinator& coordinator, Script script) {
  ScriptedEnvironment environment([&coordinator](ScriptedConnection& connection, const ScriptedRequest& request) {
    coordinator(connection, request);
  });
  const auto main = [&]() -> task<void> {
    ClusterOptions options{.bootstrap = {{"script", 9092}}, .connection = {}};
    options.retry_backoff_ms = 1;
    Cluster cluster(environment, options);
    ConsumerMembership member(cluster, {.group_id = "g", .topics = {"t"}});
    co_await script(member);
    co_await cluster.close();
  };
  environment.run(main);
}

task<void> expect_change(ConsumerMembership& member, AssignmentChange expected) {
  const auto change = co_await member.maybe_heartbeat();
  EXPECT_TRUE(change) << change.error().message;
  EXPECT_EQ(change.value_or(AssignmentChange::none), expected);
}

TEST(ConsumerMembership, reports_owned_partitions_after_revocation) {
  ConsumerCoordinator coordinator{.responses = {assignment_response(2, {0, 1}), assignment_response(2, {0, 1}),
                                                assignment_response(2, {1}), assignment_response(3, {1})}};
  run(coordinator, [](ConsumerMembership& member) -> task<void> {
    co_await expect_change(member, AssignmentChange::assigned);
    EXPECT_THAT(member.assignment(), ElementsAre(TopicPartition{"t", 0}, TopicPartition{"t", 1}));
    member.acknowledge_assignment();
    co_await expect_change(member, AssignmentChange::none);
    co_await expect_change(member, AssignmentChange::assigned);  // partition 0 is revoked
    member.acknowledge_assignment();
    co_await expect_change(member, AssignmentChange::none);
    EXPECT_EQ(member.epoch(), 3);
  });
  EXPECT_THAT(coordinator.heartbeats, ElementsAre("0:t:", "2:-:01", "2:-:-", "2:-:1"));
}

TEST(ConsumerMembership, sends_full_heartbeat_after_lost_response) {
  ConsumerCoordinator coordinator{.responses = {assignment_response(2, {0}), assignment_response(2, {0})}};
  run(coordinator, [](ConsumerMembership& member) -> task<void> {
    co_await expect_change(member, AssignmentChange::assigned);
    co_await expect_change(member, AssignmentChange::assigned);
  });
  EXPECT_THAT(coordinator.heartbeats, ElementsAre("0:t:", "2:-:-"));
  coordinator = {.responses = {assignment_response(2, {0})}, .responses_to_drop = 1};
  run(coordinator,
      [](ConsumerMembership& member) -> task<void> { co_await expect_change(member, AssignmentChange::assigned); });
  EXPECT_THAT(coordinator.heartbeats, ElementsAre("0:t:", "0:t:"));
}

TEST(ConsumerMembership, rejoins_after_being_fenced) {
  ConsumerCoordinator coordinator{.responses = {assignment_response(2, {0}),
                                                heartbeat_error(ErrorCode::fenced_member_epoch),
                                                assignment_response(5, {})}};
  run(coordinator, [](ConsumerMembership& member) -> task<void> {
    co_await expect_change(member, AssignmentChange::assigned);
    member.acknowledge_assignment();
    co_await expect_change(member, AssignmentChange::lost);
    EXPECT_THAT(member.assignment(), IsEmpty());
    co_await expect_change(member, AssignmentChange::none);
    EXPECT_EQ(member.epoch(), 5);
  });
  EXPECT_THAT(coordinator.heartbeats, ElementsAre("0:t:", "2:-:0", "0:t:"));
}

TEST(ConsumerMembership, reports_join_error) {
  ConsumerCoordinator coordinator{.responses = {heartbeat_error(ErrorCode::unreleased_instance_id)}};
  run(coordinator, [](ConsumerMembership& member) -> task<void> {
    const auto change = co_await member.maybe_heartbeat();
    EXPECT_EQ(change ? ErrorCode::none : change.error().code, ErrorCode::unreleased_instance_id);
  });
}

}  // namespace
}  // namespace moldau::client
