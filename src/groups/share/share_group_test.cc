// Share groups (KIP-932): membership and partition assignment.
#include <gmock/gmock.h>

#include "groups/share/share_assignor.h"
#include "groups/test_world.h"

namespace moldau::groups {
namespace {

using protocol::ShareGroupHeartbeatRequest;
using protocol::ShareGroupHeartbeatResponse;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

// A TestWorld whose simulated share coordinator responds immediately, unless `is_unresponsive` is set.
struct ShareWorld : TestWorld {
  ShareGroupHeartbeatResponse heartbeat(const std::string& member, int32_t epoch,
                                        std::vector<std::string> topics = {}) {
    ShareGroupHeartbeatRequest request;
    request.group_id = "g";
    request.member_id = member;
    request.member_epoch = epoch;
    if (!topics.empty()) request.subscribed_topic_names = std::move(topics);
    const Call call{++last_token, 1, "client", "/127.0.0.1"};
    Output output = shard().step(call, request, now_ms);
    init_requests = std::exchange(output.share_states_to_initialize, {});
    handle_output(std::move(output));
    for (const InitializeShareState& init : init_requests)
      if (!is_unresponsive) handle_output(shard().on_initialized(init.group, init.partitions, now_ms));
    return take_response<ShareGroupHeartbeatResponse>(call.token);
  }
  ReplyToken last_token = 1'000'000;
  bool is_unresponsive = false;
  std::vector<InitializeShareState> init_requests;  // issued by the last heartbeat
};

size_t partitions_of(const ShareGroupHeartbeatResponse& response) {
  size_t count = 0;
  if (response.assignment)
    for (const auto& topic : response.assignment->topic_partitions) count += topic.partitions.size();
  return count;
}

TEST(ShareGroup, assigns_partitions_once_share_state_is_initialized) {
  ShareWorld world;
  world.put_topic("t", 4);
  world.is_unresponsive = true;
  const auto joined = world.heartbeat("a", 0, {"t"});
  EXPECT_EQ(joined.error_code, ErrorCode::none);
  EXPECT_EQ(joined.member_epoch, 2);
  EXPECT_EQ(partitions_of(joined), 0U);
  EXPECT_LE(joined.heartbeat_interval_ms, 100);
  world.handle_output(world.shard().on_initialized("g", {}, world.now_ms));  // the share coordinator was unreachable
  world.is_unresponsive = false;
  (void)world.heartbeat("a", joined.member_epoch);
  const auto next = world.heartbeat("a", joined.member_epoch);
  EXPECT_EQ(partitions_of(next), 4U);
  EXPECT_EQ(next.heartbeat_interval_ms, 5'000);
  EXPECT_EQ(partitions_of(world.heartbeat("a", next.member_epoch)), 0U);  // unchanged assignment is omitted
}

TEST(ShareGroup, retries_initialization_after_a_lost_response) {
  ShareWorld world;
  world.put_topic("t", 4);
  world.is_unresponsive = true;
  const int32_t epoch = world.heartbeat("a", 0, {"t"}).member_epoch;
  world.is_unresponsive = false;
  (void)world.heartbeat("a", epoch);
  EXPECT_EQ(partitions_of(world.heartbeat("a", epoch)), 0U);
  world.advance(16'000);
  (void)world.heartbeat("a", epoch);
  EXPECT_EQ(partitions_of(world.heartbeat("a", epoch)), 4U);
}

TEST(ShareGroup, detects_added_partitions_after_an_empty_group_is_reloaded) {
  ShareWorld world;
  world.put_topic("t", 1);
  (void)world.heartbeat("a", 0, {"t"});
  EXPECT_THAT(world.init_requests.at(0).known_topics, IsEmpty());
  const Uuid topic = world.init_requests.at(0).partitions.begin()->first;
  (void)world.heartbeat("a", -1);
  world.put_topic("t", 3);
  world.put_topic("new", 1);
  world.restart();
  (void)world.heartbeat("b", 0, {"t", "new"});
  EXPECT_THAT(world.init_requests.at(0).partitions.at(topic), ElementsAre(1, 2));
  EXPECT_THAT(world.init_requests.at(0).known_topics, ElementsAre(topic));
}

TEST(ShareGroup, topic_is_new_until_all_partitions_are_initialized) {
  ShareWorld world;
  world.put_topic("t", 2);
  world.is_unresponsive = true;
  const int32_t epoch = world.heartbeat("a", 0, {"t"}).member_epoch;
  const Uuid topic = world.init_requests.at(0).partitions.begin()->first;
  world.handle_output(world.shard().on_initialized("g", {{topic, {0}}}, world.now_ms));
  (void)world.heartbeat("a", epoch);
  EXPECT_THAT(world.init_requests.at(0).known_topics, IsEmpty());
}

TEST(ShareGroup, members_share_partitions) {
  ShareWorld world;
  world.put_topic("t", 2);
  std::map<std::string, int32_t> epochs;
  for (int round = 0; round < 4; ++round) {
    for (const std::string id : {"a", "b", "c", "d", "e"})
      epochs[id] =
          world.heartbeat(id, epochs[id], epochs[id] == 0 ? std::vector<std::string>{"t"} : std::vector<std::string>{})
              .member_epoch;
    world.advance(2'000);
  }
  protocol::ShareGroupDescribeRequest request;
  request.group_ids = {"g", "other"};
  const auto descriptions = world.round_trip<protocol::ShareGroupDescribeResponse>(request, 1).groups;
  ASSERT_THAT(descriptions, SizeIs(2));
  EXPECT_EQ(descriptions[0].group_state, "Stable");
  EXPECT_EQ(descriptions[1].error_message, "Group other not found.");
  ASSERT_THAT(descriptions[0].members, SizeIs(5));
  std::map<int32_t, int> member_counts;
  for (const auto& member : descriptions[0].members) {
    ASSERT_THAT(member.assignment.topic_partitions, SizeIs(1));
    for (const int32_t partition : member.assignment.topic_partitions[0].partitions) ++member_counts[partition];
  }
  EXPECT_EQ(member_counts[0] + member_counts[1], 6);
  EXPECT_EQ(member_counts[0], 3);
  EXPECT_EQ(descriptions[1].error_code, ErrorCode::group_id_not_found);
}

TEST(ShareGroup, survives_a_restart) {
  ShareWorld world;
  world.put_topic("t", 3);
  const int32_t epoch = world.heartbeat("a", 0, {"t"}).member_epoch;
  const int32_t next = world.heartbeat("a", epoch).member_epoch;
  const std::string before = world.shard().durable_state();
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), before);
  EXPECT_EQ(world.heartbeat("a", next).error_code, ErrorCode::none);
}

TEST(ShareGroup, removes_members_on_leave_or_session_timeout) {
  ShareWorld world;
  world.put_topic("t", 3);
  (void)world.heartbeat("a", 0, {"t"});
  (void)world.heartbeat("b", 0, {"t"});
  EXPECT_EQ(world.heartbeat("a", -1).error_code, ErrorCode::none);
  EXPECT_EQ(world.heartbeat("a", -1).error_code, ErrorCode::unknown_member_id);
  protocol::DeleteGroupsRequest delete_request;
  delete_request.groups_names = {"g"};
  EXPECT_EQ(world.round_trip<protocol::DeleteGroupsResponse>(delete_request, 2).results[0].error_code,
            ErrorCode::non_empty_group);
  world.advance(46'000);
  EXPECT_EQ(world.heartbeat("b", 1).error_code, ErrorCode::unknown_member_id);
  EXPECT_EQ(world.round_trip<protocol::DeleteGroupsResponse>(delete_request, 2).results[0].error_code, ErrorCode::none);
  EXPECT_EQ(world.shard().durable_state(), "");
}

TEST(ShareGroup, rejects_invalid_heartbeats) {
  ShareWorld world;
  world.put_topic("t", 1);
  EXPECT_EQ(world.heartbeat("a", 5).error_code, ErrorCode::group_id_not_found);
  EXPECT_EQ(world.heartbeat("a", 0).error_code, ErrorCode::invalid_request);
  EXPECT_EQ(world.heartbeat("", 0, {"t"}).error_code, ErrorCode::invalid_request);
  (void)world.heartbeat("a", 0, {"t"});
  EXPECT_EQ(world.heartbeat("a", 77).error_code, ErrorCode::fenced_member_epoch);
  EXPECT_EQ(world.heartbeat("b", 3).error_code, ErrorCode::unknown_member_id);
}

// --- assignor ---

PartitionsPtr empty_share_assignment() { return std::make_shared<const Partitions>(); }

TEST(ShareAssignor, is_sticky_and_balanced) {
  const Uuid topic{0, 1};
  const auto topics = std::make_shared<const std::vector<Uuid>>(std::vector{topic});
  std::vector<SubscribedMember> members{{"a", {}, topics, empty_share_assignment()},
                                        {"b", {}, topics, empty_share_assignment()}};
  Partitions partitions;
  for (int32_t i = 0; i < 7; ++i) partitions[topic].push_back(i);
  const auto first = assign_share_partitions(members, partitions);
  EXPECT_EQ(first[0]->at(topic).size() + first[1]->at(topic).size(), 7U);
  members[0].current = first[0];
  members[1].current = first[1];
  EXPECT_EQ(assign_share_partitions(members, partitions), first);
  members.push_back({"c", {}, topics, empty_share_assignment()});
  const auto second = assign_share_partitions(members, partitions);
  for (const PartitionsPtr& assignment : second) EXPECT_GE(assignment->at(topic).size(), 2U);
  for (const int32_t kept : second[0]->at(topic)) EXPECT_THAT(first[0]->at(topic), testing::Contains(kept));
}

TEST(ShareAssignor, assigns_every_member_a_subscribed_partition) {
  for (size_t count = 1; count < 30; ++count) {
    const Uuid orders{0, 1}, clicks{0, 2};
    const auto both = std::make_shared<const std::vector<Uuid>>(std::vector{orders, clicks});
    const auto orders_only = std::make_shared<const std::vector<Uuid>>(std::vector{orders});
    std::vector<SubscribedMember> members;
    for (size_t i = 0; i < count; ++i)
      members.push_back({std::to_string(i), {}, i % 3 == 0 ? both : orders_only, empty_share_assignment()});
    const Partitions partitions{{orders, {0, 1, 2, 3}}, {clicks, {0, 1}}};
    std::map<std::pair<Uuid, int32_t>, int> member_counts;
    for (const PartitionsPtr& assigned : assign_share_partitions(members, partitions)) {
      EXPECT_TRUE(count > 4 ? assigned->contains(orders) : true) << count;
      for (const auto& [topic, indexes] : *assigned)
        for (const int32_t index : indexes) ++member_counts[{topic, index}];
    }
    EXPECT_EQ(member_counts.size(), 6U) << count;
  }
}

}  // namespace
}  // namespace moldau::groups
