#include "client/groups.h"

#include <gmock/gmock.h>

#include "client/consumer_protocol.h"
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
struct GroupKeeper {
  protocol::DescribeGroupsResponse::DescribedGroup classic;
  protocol::ConsumerGroupDescribeResponse::DescribedGroup consumer;
  protocol::ShareGroupDescribeResponse::DescribedGroup share{.error_code = ErrorCode::group_id_not_found};
  protocol::StreamsGroupDescribeResponse::DescribedGroup streams{.error_code = ErrorCode::group_id_not_found};
  std::vector<protocol::MetadataResponse::MetadataResponseTopic> topics{};

  void operator()(ScriptedConnection& connection, const ScriptedRequest& request) const {
    if (request.key == ApiKey::api_versions) return connection.answer(request, all_api_versions());
    if (request.key == ApiKey::describe_groups)
      return connection.answer(request, protocol::DescribeGroupsResponse{.groups = {classic}});
    if (request.key == ApiKey::consumer_group_describe)
      return connection.answer(request, protocol::ConsumerGroupDescribeResponse{.groups = {consumer}});
    if (request.key == ApiKey::share_group_describe)
      return connection.answer(request, protocol::ShareGroupDescribeResponse{.groups = {share}});
    if (request.key == ApiKey::streams_group_describe)
      return connection.answer(request, protocol::StreamsGroupDescribeResponse{.groups = {streams}});
    if (request.key == ApiKey::metadata) {
      protocol::MetadataResponse metadata = only_broker();
      metadata.topics = topics;
      return connection.answer(request, metadata);
    }
    ASSERT_EQ(request.key, ApiKey::find_coordinator);
    connection.answer(request, only_coordinator());
  }
};

client_result<GroupDescription> describe(const GroupKeeper& keeper) {
  ScriptedEnvironment environment([&](auto& connection, const auto& request) { keeper(connection, request); });
  client_result<GroupDescription> described;
  const auto work = [](runtime::Environment& where, auto& into) -> task<void> {
    Cluster cluster(where, {.retry_timeout_ms = 0, .retry_backoff_ms = 1});
    into = co_await describe_group(cluster, "g");
    co_await cluster.close();
  };
  environment.run([&] { return work(environment, described); });
  return described;
}

TEST(Groups, describe_a_consumer_group_with_its_epochs_subscriptions_and_both_assignments) {
  GroupKeeper keeper;
  keeper.classic.error_code = ErrorCode::group_id_not_found;
  auto& group = keeper.consumer;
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

  const auto described = describe(keeper);
  ASSERT_TRUE(described) << described.error().message;
  EXPECT_EQ(described->type, "consumer");
  EXPECT_EQ(described->state, "Reconciling");
  EXPECT_EQ(described->protocol, "uniform");
  EXPECT_EQ(described->epoch, 7);
  EXPECT_EQ(described->target_epoch, 6);
  EXPECT_EQ(described->coordinator, "script:9092");
  ASSERT_EQ(described->members.size(), 2U);
  const GroupMember& first = described->members.front();
  EXPECT_EQ(first.epoch, 5);
  EXPECT_FALSE(first.has_classic_protocol);
  EXPECT_THAT(first.topics, ElementsAre("orders"));
  EXPECT_EQ(first.topic_regex, "pay.*");
  EXPECT_THAT(first.assignment,
              ElementsAre(TopicPartition{"orders", 0}, TopicPartition{"orders", 1}, TopicPartition{"payments", 0}));
  EXPECT_THAT(first.target, ElementsAre(TopicPartition{"orders", 1}));
  EXPECT_TRUE(described->members.back().has_classic_protocol);
  EXPECT_EQ(described->members.back().topic_regex, std::nullopt) << "an empty expression matches nothing";
}

TEST(Groups, describe_a_classic_group_with_the_subscriptions_of_its_members) {
  GroupKeeper keeper;
  keeper.classic.group_state = "Stable";
  auto& member = keeper.classic.members.emplace_back();
  member.member_id = "a";
  member.member_metadata = encode_subscription({"orders"});
  member.member_assignment = encode_assignment({{"orders", 2}});

  const auto described = describe(keeper);
  ASSERT_TRUE(described) << described.error().message;
  EXPECT_EQ(described->type, "classic");
  EXPECT_EQ(described->epoch, -1);
  EXPECT_THAT(described->members.at(0).topics, ElementsAre("orders"));
  EXPECT_THAT(described->members.at(0).assignment, ElementsAre(TopicPartition{"orders", 2}));
  EXPECT_EQ(described->members.at(0).target, described->members.at(0).assignment);
}

TEST(Groups, report_why_a_group_of_another_type_cannot_be_described) {
  GroupKeeper keeper;
  keeper.classic.error_code = keeper.consumer.error_code = ErrorCode::group_id_not_found;
  keeper.consumer.error_message = "Group g is not a consumer group.";
  const auto described = describe(keeper);
  ASSERT_FALSE(described);
  EXPECT_THAT(described.error().message, HasSubstr("not a consumer group"));
}

TEST(Groups, describe_a_share_group) {
  GroupKeeper keeper;
  keeper.classic.error_code = keeper.consumer.error_code = ErrorCode::group_id_not_found;
  keeper.share.error_code = ErrorCode::none;
  keeper.share.group_state = "Stable";
  auto& member = keeper.share.members.emplace_back();
  member.subscribed_topic_names = {"jobs"};
  member.assignment.topic_partitions = {{.topic_name = "jobs", .partitions = {1, 0}}};
  const auto described = describe(keeper);
  ASSERT_TRUE(described) << described.error().message;
  EXPECT_EQ(described->type, "share");
  EXPECT_EQ(described->state, "Stable");
  EXPECT_THAT(described->members.at(0).assignment, ElementsAre(TopicPartition{"jobs", 0}, TopicPartition{"jobs", 1}));
}

TEST(Groups, describe_a_streams_group_by_the_partitions_that_its_tasks_read) {
  GroupKeeper keeper;
  keeper.classic.error_code = keeper.consumer.error_code = ErrorCode::group_id_not_found;
  keeper.streams.error_code = ErrorCode::none;
  keeper.streams.group_state = "Stable";
  keeper.topics = {{.name = "lines", .partitions = {{}, {}}}, {.name = "more", .partitions = {{}}}};
  auto& topology = keeper.streams.topology.emplace(protocol::StreamsGroupDescribeResponse::Topology{});
  topology.subtopologies.emplace();
  topology.subtopologies->push_back({.subtopology_id = "0", .source_topics = {"lines", "more"}});
  auto& member = keeper.streams.members.emplace_back();
  member.assignment.active_tasks = {{.subtopology_id = "0", .partitions = {0, 1}}};
  const auto described = describe(keeper);
  ASSERT_TRUE(described) << described.error().message;
  EXPECT_EQ(described->type, "streams");
  EXPECT_THAT(described->members.at(0).assignment,
              ElementsAre(TopicPartition{"lines", 0}, TopicPartition{"lines", 1}, TopicPartition{"more", 0}));
}

}  // namespace
}  // namespace moldau::client
