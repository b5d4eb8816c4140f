#include "client/groups/groups.h"

#include <gmock/gmock.h>

#include "client/groups/consumer_protocol.h"
#include "client/scripted_broker_for_test.h"
#include "protocol/messages/consumer_group_describe_response.h"
#include "protocol/messages/describe_groups_response.h"
#include "protocol/messages/share_group_describe_response.h"
#include "protocol/messages/streams_group_describe_response.h"

namespace moldau::client {
namespace {

using protocol::ApiKey;
using protocol::ErrorCode;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Coordinates one group, and responds to the describe request for each group type.
struct FakeGroupCoordinator {
  protocol::DescribeGroupsResponse::DescribedGroup classic;
  protocol::ConsumerGroupDescribeResponse::DescribedGroup consumer;
  protocol::ShareGroupDescribeResponse::DescribedGroup share{.error_code = ErrorCode::group_id_not_found};
  protocol::StreamsGroupDescribeResponse::DescribedGroup streams{.error_code = ErrorCode::group_id_not_found};
  std::vector<protocol::MetadataResponse::MetadataResponseTopic> topics{};

  void operator()(ScriptedConnection& connection, const ScriptedRequest& request) const {
    if (request.key == ApiKey::api_versions) return connection.respond(request, all_api_versions());
    if (request.key == ApiKey::describe_groups)
      return connection.respond(request, protocol::DescribeGroupsResponse{.groups = {classic}});
    if (request.key == ApiKey::consumer_group_describe)
      return connection.respond(request, protocol::ConsumerGroupDescribeResponse{.groups = {consumer}});
    if (request.key == ApiKey::share_group_describe)
      return connection.respond(request, protocol::ShareGroupDescribeResponse{.groups = {share}});
    if (request.key == ApiKey::streams_group_describe)
      return connection.respond(request, protocol::StreamsGroupDescribeResponse{.groups = {streams}});
    if (request.key == ApiKey::metadata) {
      protocol::MetadataResponse metadata = single_broker_metadata();
      metadata.topics = topics;
      return connection.respond(request, metadata);
    }
    ASSERT_EQ(request.key, ApiKey::find_coordinator);
    connection.respond(request, scripted_coordinator());
  }
};

client_result<GroupDescription> describe(const FakeGroupCoordinator& coordinator) {
  ScriptedEnvironment environment([&](auto& connection, const auto& request) { coordinator(connection, request); });
  client_result<GroupDescription> description;
  const auto work = [](runtime::Environment& env, auto& into) -> task<void> {
    Cluster cluster(env, {.retry_timeout_ms = 0, .retry_backoff_ms = 1});
    into = co_await describe_group(cluster, "g");
    co_await cluster.close();
  };
  environment.run([&] { return work(environment, description); });
  return description;
}

TEST(Groups, describe_a_consumer_group_with_its_epochs_subscriptions_and_both_assignments) {
  FakeGroupCoordinator coordinator;
  coordinator.classic.error_code = ErrorCode::group_id_not_found;
  auto& group = coordinator.consumer;
  group.group_state = "Reconciling";
  group.group_epoch = 7;
  group.assignment_epoch = 6;
  group.assignor_name = "uniform";
  auto& member = group.members.emplace_back();
  member.member_id = "a";
  member.member_epoch = 5;
  member.member_type = 1;
  member.subscribed_topic_names = {"orders"};
  member.subscribed_topic_regex = "pay.*";
  member.assignment.topic_partitions = {{.topic_name = "payments", .partitions = {0}},
                                        {.topic_name = "orders", .partitions = {1, 0}}};
  member.target_assignment.topic_partitions = {{.topic_name = "orders", .partitions = {1}}};
  group.members.emplace_back().member_type = 0;
  group.members.back().subscribed_topic_regex = "";
  group.members.back().member_id = "b";

  const auto description = describe(coordinator);
  ASSERT_TRUE(description) << description.error().message;
  EXPECT_EQ(description->type, "consumer");
  EXPECT_EQ(description->state, "Reconciling");
  EXPECT_EQ(description->protocol, "uniform");
  EXPECT_EQ(description->epoch, 7);
  EXPECT_EQ(description->assignment_epoch, 6);
  EXPECT_EQ(description->coordinator, "script:9092");
  ASSERT_EQ(description->members.size(), 2U);
  const GroupMember& first = description->members.front();
  EXPECT_EQ(first.epoch, 5);
  EXPECT_FALSE(first.uses_classic_protocol);
  EXPECT_THAT(first.topics, ElementsAre("orders"));
  EXPECT_EQ(first.topic_regex, "pay.*");
  EXPECT_THAT(first.assignment,
              ElementsAre(TopicPartition{"orders", 0}, TopicPartition{"orders", 1}, TopicPartition{"payments", 0}));
  EXPECT_THAT(first.target_assignment, ElementsAre(TopicPartition{"orders", 1}));
  EXPECT_TRUE(description->members.back().uses_classic_protocol);
  EXPECT_EQ(description->members.back().topic_regex, std::nullopt) << "an empty regex means no regex subscription";
}

TEST(Groups, describe_a_classic_group_with_the_subscriptions_of_its_members) {
  FakeGroupCoordinator coordinator;
  coordinator.classic.group_state = "Stable";
  auto& member = coordinator.classic.members.emplace_back();
  member.member_id = "a";
  member.member_metadata = encode_subscription({"orders"});
  member.member_assignment = encode_assignment({{"orders", 2}});

  const auto description = describe(coordinator);
  ASSERT_TRUE(description) << description.error().message;
  EXPECT_EQ(description->type, "classic");
  EXPECT_EQ(description->epoch, -1);
  EXPECT_THAT(description->members.at(0).topics, ElementsAre("orders"));
  EXPECT_THAT(description->members.at(0).assignment, ElementsAre(TopicPartition{"orders", 2}));
  EXPECT_EQ(description->members.at(0).target_assignment, description->members.at(0).assignment);
}

TEST(Groups, report_why_a_group_of_another_type_cannot_be_described) {
  FakeGroupCoordinator coordinator;
  coordinator.classic.error_code = coordinator.consumer.error_code = ErrorCode::group_id_not_found;
  coordinator.consumer.error_message = "Group g is not a consumer group.";
  const auto description = describe(coordinator);
  ASSERT_FALSE(description);
  EXPECT_THAT(description.error().message, HasSubstr("not a consumer group"));
}

TEST(Groups, describe_a_share_group) {
  FakeGroupCoordinator coordinator;
  coordinator.classic.error_code = coordinator.consumer.error_code = ErrorCode::group_id_not_found;
  coordinator.share.error_code = ErrorCode::none;
  coordinator.share.group_state = "Stable";
  auto& member = coordinator.share.members.emplace_back();
  member.subscribed_topic_names = {"jobs"};
  member.assignment.topic_partitions = {{.topic_name = "jobs", .partitions = {1, 0}}};
  const auto description = describe(coordinator);
  ASSERT_TRUE(description) << description.error().message;
  EXPECT_EQ(description->type, "share");
  EXPECT_EQ(description->state, "Stable");
  EXPECT_THAT(description->members.at(0).assignment, ElementsAre(TopicPartition{"jobs", 0}, TopicPartition{"jobs", 1}));
}

TEST(Groups, describe_a_streams_group_by_the_partitions_that_its_tasks_read) {
  FakeGroupCoordinator coordinator;
  coordinator.classic.error_code = coordinator.consumer.error_code = ErrorCode::group_id_not_found;
  coordinator.streams.error_code = ErrorCode::none;
  coordinator.streams.group_state = "Stable";
  coordinator.topics = {{.name = "lines", .partitions = {{}, {}}}, {.name = "more", .partitions = {{}}}};
  auto& topology = coordinator.streams.topology.emplace(protocol::StreamsGroupDescribeResponse::Topology{});
  topology.subtopologies.emplace();
  topology.subtopologies->push_back({.subtopology_id = "0", .source_topics = {"lines", "more"}});
  auto& member = coordinator.streams.members.emplace_back();
  member.assignment.active_tasks = {{.subtopology_id = "0", .partitions = {0, 1}}};
  const auto description = describe(coordinator);
  ASSERT_TRUE(description) << description.error().message;
  EXPECT_EQ(description->type, "streams");
  EXPECT_THAT(description->members.at(0).assignment,
              ElementsAre(TopicPartition{"lines", 0}, TopicPartition{"lines", 1}, TopicPartition{"more", 0}));
}

}  // namespace
}  // namespace moldau::client
