// Streams groups (KIP-1071): membership, task assignment and heartbeat responses.
#include <gmock/gmock.h>

#include "groups/streams/streams_client_for_test.h"
#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

struct StreamsWorld : TestWorld {
  explicit StreamsWorld(GroupConfig config = no_delay_streams_config()) : TestWorld(std::move(config)) {
    put_topic("lines", 4);
    put_topic("words", 4);
    put_topic("counts", 4);
  }
};

// Sends heartbeats until the assignment converges.
template <class... Clients>
void converge_tasks(Clients&... clients) {
  for (int round = 0; round < 4; ++round) (clients.heartbeat(), ...);
}

protocol::StreamsGroupDescribeResponse::DescribedGroup describe_test_streams_group(TestWorld& world) {
  protocol::StreamsGroupDescribeRequest request;
  request.group_ids = {"g"};
  return world.round_trip<protocol::StreamsGroupDescribeResponse>(request, 1).groups.at(0);
}

TEST(StreamsGroup, reports_missing_internal_topics_and_assigns_tasks_once_they_exist) {
  TestWorld world(no_delay_streams_config());
  world.put_topic("lines", 3);
  StreamsClient a{world, "a"};
  const auto heartbeat_result = world.round_trip<StreamsHeartbeatResult>(a.request(), 1);
  a.handle_response(heartbeat_result.response);
  EXPECT_EQ(a.epoch, 2);
  EXPECT_THAT(a.statuses(), ElementsAre(StreamsStatus::missing_internal_topics));
  ASSERT_THAT(heartbeat_result.missing_topics, SizeIs(2));
  EXPECT_EQ(heartbeat_result.missing_topics[0].name, "words");
  EXPECT_EQ(heartbeat_result.missing_topics[0].num_partitions, 3);
  EXPECT_EQ(heartbeat_result.missing_topics[0].replication_factor, -1);
  EXPECT_EQ(describe_test_streams_group(world).group_state, "NotReady");
  world.put_topic("words", 3);
  world.put_topic("counts", 3);
  a.heartbeat();
  EXPECT_EQ(a.epoch, 3);
  EXPECT_THAT(a.owned.active, SizeIs(6));
  EXPECT_THAT(a.statuses(), IsEmpty());
  EXPECT_EQ(describe_test_streams_group(world).group_state, "Stable");
  a.heartbeat();
  EXPECT_FALSE(a.last_response.active_tasks) << "an unchanged assignment must not be resent";
}

TEST(StreamsGroup, task_moves_only_after_its_owner_revokes_it) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"};
  a.heartbeat();
  const Tasks all = a.owned;
  b.heartbeat();
  EXPECT_THAT(b.owned.active, IsEmpty());
  StreamsRequest non_revoking_request = a.request();
  a.heartbeat();
  EXPECT_THAT(a.owned.active, SizeIs(4));
  EXPECT_EQ(describe_test_streams_group(world).group_state, "Reconciling");
  non_revoking_request.member_epoch = a.epoch;
  a.handle_response(world.round_trip<StreamsHeartbeatResult>(non_revoking_request, 1).response);
  b.heartbeat();
  EXPECT_THAT(b.owned.active, IsEmpty()) << "member a has not acknowledged the revocation";
  converge_tasks(a, b);
  EXPECT_THAT(b.owned.active, SizeIs(4));
  EXPECT_EQ(describe_test_streams_group(world).group_state, "Stable");
}

TEST(StreamsGroup, resends_the_assignment_after_a_lost_response) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"};
  converge_tasks(a, b);
  a.leave();
  const StreamsRequest request = b.request();
  EXPECT_EQ(world.round_trip<StreamsHeartbeatResult>(request, 1).response.active_tasks->size(), 2U);
  const auto retry_response = world.round_trip<StreamsHeartbeatResult>(request, 1).response;
  ASSERT_TRUE(retry_response.active_tasks);
  EXPECT_EQ(tasks_in(*retry_response.active_tasks).size(), 8U);
}

TEST(StreamsGroup, waits_for_more_members_before_the_first_assignment) {
  GroupConfig config = no_delay_streams_config();
  config.streams.initial_rebalance_delay_ms.value = 3'000;
  StreamsWorld world(config);
  StreamsClient a{world, "a"}, b{world, "b"};
  a.heartbeat();
  EXPECT_THAT(a.statuses(), ElementsAre(StreamsStatus::assignment_delayed));
  EXPECT_LE(a.last_response.heartbeat_interval_ms, 1'000);
  world.advance(2'000);
  b.heartbeat();
  EXPECT_THAT(b.owned.active, IsEmpty());
  world.advance(1'000);
  converge_tasks(a, b);
  EXPECT_THAT(a.owned.active, SizeIs(4));
  EXPECT_THAT(b.owned.active, SizeIs(4));
}

TEST(StreamsGroup, reassigns_tasks_of_departed_members) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"}, c{world, "c"};
  converge_tasks(a, b, c);
  EXPECT_EQ(b.leave(), ErrorCode::none);
  world.advance(44'000);
  a.heartbeat();
  world.advance(2'000);  // c's session expires
  converge_tasks(a);
  EXPECT_THAT(a.owned.active, SizeIs(8));
  EXPECT_EQ(c.heartbeat(), ErrorCode::unknown_member_id);
}

TEST(StreamsGroup, a_static_member_gets_its_tasks_back) {
  StreamsWorld world;
  StreamsClient a{world, "a", "p", "one"}, b{world, "b"};
  converge_tasks(a, b);
  const Tasks before = a.owned;
  StreamsClient restarted{world, "a2", "p", "one"};
  EXPECT_EQ(restarted.heartbeat(), ErrorCode::unreleased_instance_id);
  EXPECT_EQ(a.leave(static_leave_epoch), ErrorCode::none);
  const int32_t epoch = b.epoch;
  converge_tasks(restarted, b);
  EXPECT_EQ(restarted.owned, before);
  EXPECT_EQ(b.epoch, epoch) << "a static member's restart must not trigger a rebalance";
  a.epoch = epoch;
  EXPECT_EQ(a.heartbeat(), ErrorCode::fenced_instance_id);
}

TEST(StreamsGroup, standby_and_active_tasks_are_in_different_processes) {
  GroupConfig config = no_delay_streams_config();
  config.streams.num_standby_replicas.value = 1;
  StreamsWorld world(config);
  StreamsClient a{world, "a", "one"}, b{world, "b", "one"}, c{world, "c", "two"};
  converge_tasks(a, b, c);
  TaskSet first = a.owned.active;
  first.insert(b.owned.active.begin(), b.owned.active.end());
  EXPECT_EQ(a.owned.standby.size() + b.owned.standby.size() + c.owned.standby.size(), 4U)
      << "one standby per stateful task";
  for (const StreamsClient* client : {&a, &b})
    for (const TaskId& task : client->owned.standby) EXPECT_FALSE(first.contains(task)) << task.partition;
  for (const TaskId& task : c.owned.standby) EXPECT_FALSE(c.owned.active.contains(task)) << task.partition;
}

TEST(StreamsGroup, reports_a_shutdown_request_until_the_group_is_empty) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"};
  converge_tasks(a, b);
  StreamsRequest request = a.request();
  request.shutdown_application = true;
  a.handle_response(world.round_trip<StreamsHeartbeatResult>(request, 1).response);
  b.heartbeat();
  EXPECT_THAT(b.statuses(), ElementsAre(StreamsStatus::shutdown_application));
  a.leave();
  b.leave();
  b.heartbeat();
  EXPECT_THAT(b.statuses(), IsEmpty());
}

TEST(StreamsGroup, rejects_a_member_with_a_different_topology) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"};
  a.heartbeat();
  b.topology.subtopologies.pop_back();
  EXPECT_EQ(b.heartbeat(), ErrorCode::invalid_request);
  EXPECT_EQ(b.last_response.error_message, "Topology updates are not supported yet.");
  b.topology = word_count();
  std::swap(b.topology.subtopologies[0], b.topology.subtopologies[1]);
  EXPECT_EQ(b.heartbeat(), ErrorCode::none) << "only the subtopology order differs";
}

TEST(StreamsGroup, accepts_older_epoch_commits_for_tasks_owned_since_that_epoch) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"};
  a.heartbeat();
  const int32_t first = a.epoch;
  converge_tasks(a, b);
  ASSERT_GT(a.epoch, first);
  Member member{world};
  member.id = "a";
  member.generation = first;
  const int32_t kept = a.owned.active.begin()->partition;
  EXPECT_EQ(member.commit("lines", kept, 1), ErrorCode::none);
  EXPECT_EQ(member.commit("lines", b.owned.active.begin()->partition, 1), ErrorCode::stale_member_epoch);
  member.generation = a.epoch + 1;
  EXPECT_EQ(member.commit("lines", kept, 1), ErrorCode::stale_member_epoch);
  member.id = "nobody";
  EXPECT_EQ(member.commit("lines", kept, 1), ErrorCode::unknown_member_id);
}

TEST(StreamsGroup, returns_endpoints_for_interactive_queries) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"};
  StreamsRequest request = a.request();
  StreamsRequest::Endpoint endpoint;
  endpoint.host = std::string(256, 'a');
  request.user_endpoint = endpoint;
  EXPECT_EQ(world.round_trip<StreamsHeartbeatResult>(request, 1).response.error_code, ErrorCode::invalid_request);
  endpoint.host = "a.example";
  endpoint.port = 8080;
  request.user_endpoint = endpoint;
  a.handle_response(world.round_trip<StreamsHeartbeatResult>(request, 1).response);
  b.heartbeat();
  converge_tasks(a, b);
  ASSERT_TRUE(b.last_response.partitions_by_user_endpoint);
  ASSERT_THAT(*b.last_response.partitions_by_user_endpoint, SizeIs(1));
  const auto& entry = b.last_response.partitions_by_user_endpoint->front();
  EXPECT_EQ(entry.user_endpoint.host, "a.example");
  size_t partitions = 0;
  for (const auto& topic : entry.active_partitions) partitions += topic.partitions.size();
  EXPECT_EQ(partitions, a.owned.active.size());
  StreamsRequest up_to_date_request = b.request();
  up_to_date_request.endpoint_information_epoch = b.last_response.endpoint_information_epoch;
  EXPECT_FALSE(world.round_trip<StreamsHeartbeatResult>(up_to_date_request, 1).response.partitions_by_user_endpoint);
}

// Kafka fails to load a log in which a group is deleted before its members, or a member before its assignments.
TEST(StreamsGroup, writes_tombstones_in_kafka_compatible_order) {
  StreamsWorld world;
  StreamsClient a{world, "a"};
  a.heartbeat();
  a.leave();
  protocol::DeleteGroupsRequest delete_request;
  delete_request.groups_names = {"g"};
  EXPECT_EQ(world.round_trip<protocol::DeleteGroupsResponse>(delete_request, 2).results[0].error_code, ErrorCode::none);
  std::vector<int> tombstone_types;
  for (const LoggedRecord& entry : world.log)
    if (!entry.record.value) tombstone_types.push_back(load_be<int16_t>(entry.record.key.data()));
  EXPECT_THAT(tombstone_types, ElementsAre(22, 21, 19, 20, 17, 23));
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), "");
}

TEST(StreamsGroup, assigns_no_tasks_at_the_highest_memory_alarm_level) {
  TestWorld world(no_delay_streams_config());
  StreamsClient a{world, "a"};
  a.heartbeat();
  for (const char* topic : {"lines", "words", "counts"}) world.put_topic(topic, 3);
  world.memory_alarm = AlarmLevel::no_growth;
  converge_tasks(a);
  EXPECT_THAT(a.statuses(), ElementsAre(StreamsStatus::assignment_delayed));
  world.memory_alarm = AlarmLevel::no_new_members;
  converge_tasks(a);
  EXPECT_THAT(describe_test_streams_group(world).members.at(0).assignment.active_tasks, SizeIs(2));
}

}  // namespace
}  // namespace moldau::groups
