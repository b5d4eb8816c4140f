// Streams groups (KIP-1071): membership, task assignment and heartbeat responses.
#include <gmock/gmock.h>

#include "groups/streams_client_for_test.h"
#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

struct StreamsWorld : TestWorld {
  explicit StreamsWorld(GroupConfig config = eager_streams()) : TestWorld(std::move(config)) {
    put_topic("lines", 4);
    put_topic("words", 4);
    put_topic("counts", 4);
  }
};

// Sends heartbeats until the assignment converges.
template <class... Clients>
void settle_tasks(Clients&... clients) {
  for (int round = 0; round < 4; ++round) (clients.beat(), ...);
}

protocol::StreamsGroupDescribeResponse::DescribedGroup described(TestWorld& world) {
  protocol::StreamsGroupDescribeRequest request;
  request.group_ids = {"g"};
  return world.ask<protocol::StreamsGroupDescribeResponse>(request, 1).groups.at(0);
}

TEST(StreamsGroup, reports_missing_internal_topics_and_assigns_tasks_once_they_exist) {
  TestWorld world(eager_streams());
  world.put_topic("lines", 3);
  StreamsClient a{world, "a"};
  const auto answer = world.ask<StreamsHeartbeatAnswer>(a.request(), 1);
  a.take(answer.response);
  EXPECT_EQ(a.epoch, 2);
  EXPECT_THAT(a.statuses(), ElementsAre(StreamsStatus::missing_internal_topics));
  ASSERT_THAT(answer.missing_topics, SizeIs(2));
  EXPECT_EQ(answer.missing_topics[0].name, "words");
  EXPECT_EQ(answer.missing_topics[0].num_partitions, 3);
  EXPECT_EQ(answer.missing_topics[0].replication_factor, -1);
  EXPECT_EQ(described(world).group_state, "NotReady");
  world.put_topic("words", 3);
  world.put_topic("counts", 3);
  a.beat();
  EXPECT_EQ(a.epoch, 3);
  EXPECT_THAT(a.has.active, SizeIs(6));
  EXPECT_THAT(a.statuses(), IsEmpty());
  EXPECT_EQ(described(world).group_state, "Stable");
  a.beat();
  EXPECT_FALSE(a.last.active_tasks) << "nothing has changed";
}

TEST(StreamsGroup, task_moves_only_after_its_owner_revokes_it) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"};
  a.beat();
  const Tasks all = a.has;
  b.beat();
  EXPECT_THAT(b.has.active, IsEmpty());
  StreamsRequest still_working = a.request();
  a.beat();
  EXPECT_THAT(a.has.active, SizeIs(4));
  EXPECT_EQ(described(world).group_state, "Reconciling");
  still_working.member_epoch = a.epoch;
  a.take(world.ask<StreamsHeartbeatAnswer>(still_working, 1).response);
  b.beat();
  EXPECT_THAT(b.has.active, IsEmpty()) << "a has not acknowledged the revocation";
  settle_tasks(a, b);
  EXPECT_THAT(b.has.active, SizeIs(4));
  EXPECT_EQ(described(world).group_state, "Stable");
}

TEST(StreamsGroup, resends_the_assignment_after_a_lost_response) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"};
  settle_tasks(a, b);
  a.leave();
  const StreamsRequest request = b.request();
  EXPECT_EQ(world.ask<StreamsHeartbeatAnswer>(request, 1).response.active_tasks->size(), 2U);
  const auto repeated = world.ask<StreamsHeartbeatAnswer>(request, 1).response;
  ASSERT_TRUE(repeated.active_tasks);
  EXPECT_EQ(tasks_in(*repeated.active_tasks).size(), 8U);
}

TEST(StreamsGroup, waits_for_more_members_before_the_first_assignment) {
  GroupConfig config = eager_streams();
  config.streams.initial_rebalance_delay_ms.value = 3'000;
  StreamsWorld world(config);
  StreamsClient a{world, "a"}, b{world, "b"};
  a.beat();
  EXPECT_THAT(a.statuses(), ElementsAre(StreamsStatus::assignment_delayed));
  EXPECT_LE(a.last.heartbeat_interval_ms, 1'000);
  world.advance(2'000);
  b.beat();
  EXPECT_THAT(b.has.active, IsEmpty());
  world.advance(1'000);
  settle_tasks(a, b);
  EXPECT_THAT(a.has.active, SizeIs(4));
  EXPECT_THAT(b.has.active, SizeIs(4));
}

TEST(StreamsGroup, reassigns_tasks_of_departed_members) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"}, c{world, "c"};
  settle_tasks(a, b, c);
  EXPECT_EQ(b.leave(), ErrorCode::none);
  world.advance(44'000);
  a.beat();
  world.advance(2'000);  // c's session expires
  settle_tasks(a);
  EXPECT_THAT(a.has.active, SizeIs(8));
  EXPECT_EQ(c.beat(), ErrorCode::unknown_member_id);
}

TEST(StreamsGroup, a_static_member_gets_its_tasks_back) {
  StreamsWorld world;
  StreamsClient a{world, "a", "p", "one"}, b{world, "b"};
  settle_tasks(a, b);
  const Tasks before = a.has;
  StreamsClient again{world, "a2", "p", "one"};
  EXPECT_EQ(again.beat(), ErrorCode::unreleased_instance_id);
  EXPECT_EQ(a.leave(static_leave_epoch), ErrorCode::none);
  const int32_t epoch = b.epoch;
  settle_tasks(again, b);
  EXPECT_EQ(again.has, before);
  EXPECT_EQ(b.epoch, epoch) << "no rebalance";
  a.epoch = epoch;
  EXPECT_EQ(a.beat(), ErrorCode::fenced_instance_id);
}

TEST(StreamsGroup, standby_and_active_tasks_are_in_different_processes) {
  GroupConfig config = eager_streams();
  config.streams.num_standby_replicas.value = 1;
  StreamsWorld world(config);
  StreamsClient a{world, "a", "one"}, b{world, "b", "one"}, c{world, "c", "two"};
  settle_tasks(a, b, c);
  TaskSet first = a.has.active;
  first.insert(b.has.active.begin(), b.has.active.end());
  EXPECT_EQ(a.has.standby.size() + b.has.standby.size() + c.has.standby.size(), 4U) << "one per stateful task";
  for (const StreamsClient* client : {&a, &b})
    for (const TaskId& task : client->has.standby) EXPECT_FALSE(first.contains(task)) << task.partition;
  for (const TaskId& task : c.has.standby) EXPECT_FALSE(c.has.active.contains(task)) << task.partition;
}

TEST(StreamsGroup, reports_a_shutdown_request_until_the_group_is_empty) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"};
  settle_tasks(a, b);
  StreamsRequest request = a.request();
  request.shutdown_application = true;
  a.take(world.ask<StreamsHeartbeatAnswer>(request, 1).response);
  b.beat();
  EXPECT_THAT(b.statuses(), ElementsAre(StreamsStatus::shutdown_application));
  a.leave();
  b.leave();
  b.beat();
  EXPECT_THAT(b.statuses(), IsEmpty());
}

TEST(StreamsGroup, rejects_a_member_with_a_different_topology) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"};
  a.beat();
  b.topology.subtopologies.pop_back();
  EXPECT_EQ(b.beat(), ErrorCode::invalid_request);
  EXPECT_EQ(b.last.error_message, "Topology updates are not supported yet.");
  b.topology = word_count();
  std::swap(b.topology.subtopologies[0], b.topology.subtopologies[1]);
  EXPECT_EQ(b.beat(), ErrorCode::none) << "only the subtopology order differs";
}

TEST(StreamsGroup, accepts_older_epoch_commits_for_tasks_owned_since_that_epoch) {
  StreamsWorld world;
  StreamsClient a{world, "a"}, b{world, "b"};
  a.beat();
  const int32_t first = a.epoch;
  settle_tasks(a, b);
  ASSERT_GT(a.epoch, first);
  Member member{world};
  member.id = "a";
  member.generation = first;
  const int32_t kept = a.has.active.begin()->partition;
  EXPECT_EQ(member.commit("lines", kept, 1), ErrorCode::none);
  EXPECT_EQ(member.commit("lines", b.has.active.begin()->partition, 1), ErrorCode::stale_member_epoch);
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
  EXPECT_EQ(world.ask<StreamsHeartbeatAnswer>(request, 1).response.error_code, ErrorCode::invalid_request);
  endpoint.host = "a.example";
  endpoint.port = 8080;
  request.user_endpoint = endpoint;
  a.take(world.ask<StreamsHeartbeatAnswer>(request, 1).response);
  b.beat();
  settle_tasks(a, b);
  ASSERT_TRUE(b.last.partitions_by_user_endpoint);
  ASSERT_THAT(*b.last.partitions_by_user_endpoint, SizeIs(1));
  const auto& at = b.last.partitions_by_user_endpoint->front();
  EXPECT_EQ(at.user_endpoint.host, "a.example");
  size_t partitions = 0;
  for (const auto& topic : at.active_partitions) partitions += topic.partitions.size();
  EXPECT_EQ(partitions, a.has.active.size());
  StreamsRequest known = b.request();
  known.endpoint_information_epoch = b.last.endpoint_information_epoch;
  EXPECT_FALSE(world.ask<StreamsHeartbeatAnswer>(known, 1).response.partitions_by_user_endpoint);
}

// Kafka fails to load a log in which a group is deleted before its members, or a member before its assignments.
TEST(StreamsGroup, writes_tombstones_in_kafka_compatible_order) {
  StreamsWorld world;
  StreamsClient a{world, "a"};
  a.beat();
  a.leave();
  protocol::DeleteGroupsRequest remove;
  remove.groups_names = {"g"};
  EXPECT_EQ(world.ask<protocol::DeleteGroupsResponse>(remove, 2).results[0].error_code, ErrorCode::none);
  std::vector<int> ended;
  for (const LoggedRecord& one : world.log)
    if (!one.record.value) ended.push_back(load_be<int16_t>(one.record.key.data()));
  EXPECT_THAT(ended, ElementsAre(22, 21, 19, 20, 17, 23));
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), "");
}

TEST(StreamsGroup, assigns_no_tasks_at_the_highest_memory_alarm_level) {
  TestWorld world(eager_streams());
  StreamsClient a{world, "a"};
  a.beat();
  for (const char* topic : {"lines", "words", "counts"}) world.put_topic(topic, 3);
  world.memory_alarm = AlarmLevel::no_growth;
  settle_tasks(a);
  EXPECT_THAT(a.statuses(), ElementsAre(StreamsStatus::assignment_delayed));
  world.memory_alarm = AlarmLevel::no_new_members;
  settle_tasks(a);
  EXPECT_THAT(described(world).members.at(0).assignment.active_tasks, SizeIs(2));
}

}  // namespace
}  // namespace moldau::groups
