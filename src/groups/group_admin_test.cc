#include <gtest/gtest.h>

#include <algorithm>

#include "groups/list_groups.h"
#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

using protocol::DeleteGroupsRequest;
using protocol::DeleteGroupsResponse;
using protocol::DescribeGroupsRequest;
using protocol::DescribeGroupsResponse;
using protocol::ListGroupsRequest;
using protocol::ListGroupsResponse;

DescribeGroupsResponse::DescribedGroup describe(TestWorld& world, const std::string& group, int16_t version = 6) {
  DescribeGroupsRequest request;
  request.groups = {group};
  return world.round_trip<DescribeGroupsResponse>(request, version).groups.front();
}

std::vector<std::string> list(TestWorld& world, std::vector<std::string> states, std::vector<std::string> types) {
  ListGroupsRequest request;
  request.states_filter = std::move(states);
  request.types_filter = std::move(types);
  std::vector<std::string> ids;
  for (const auto& group : world.round_trip<ListGroupsResponse>(ListGroupsPageRequest{}, 5).groups)
    if (GroupFilter(request).matches(group)) ids.push_back(group.group_id);
  return ids;
}

ErrorCode delete_group(TestWorld& world, const std::string& group) {
  DeleteGroupsRequest request;
  request.groups_names = {group};
  return world.round_trip<DeleteGroupsResponse>(request, 2).results.front().error_code;
}

TEST(DescribeGroups, reports_each_group_state) {
  TestWorld world;
  Member a{world};
  EXPECT_EQ(describe(world, "g", 5).group_state, "Dead");
  EXPECT_EQ(describe(world, "g", 5).error_code, ErrorCode::none);
  EXPECT_EQ(describe(world, "g").error_code, ErrorCode::group_id_not_found);
  EXPECT_EQ(describe(world, "g").error_message, "Group g not found.");
  a.join();
  EXPECT_EQ(describe(world, "g").group_state, "PreparingRebalance");
  world.advance(3'000);
  a.take_join_response();
  auto description = describe(world, "g");
  EXPECT_EQ(description.group_state, "CompletingRebalance");
  EXPECT_EQ(description.protocol_data, "");
  EXPECT_TRUE(description.members[0].member_metadata.empty());
  a.sync();
  a.take_sync_response();
  description = describe(world, "g");
  EXPECT_EQ(description.group_state, "Stable");
  EXPECT_EQ(description.protocol_type, "consumer");
  EXPECT_EQ(description.protocol_data, "range");
  ASSERT_EQ(description.members.size(), 1u);
  EXPECT_EQ(description.members[0].client_id, "client");
  EXPECT_EQ(description.members[0].client_host, "/127.0.0.1");
  EXPECT_EQ(description.members[0].member_metadata, subscription({"t"}));
  EXPECT_EQ(as_text(description.members[0].member_assignment), "parts of " + a.id);
  a.leave();
  description = describe(world, "g");
  EXPECT_EQ(description.group_state, "Empty");
  EXPECT_EQ(description.protocol_type, "consumer");
}

TEST(DescribeGroups, does_not_show_a_group_that_is_not_committed_yet) {
  TestWorld world;
  world.hold();
  Member a{world};
  a.join();
  EXPECT_EQ(describe(world, "g").group_state, "Dead");
  EXPECT_TRUE(list(world, {}, {}).empty());
  world.commit();
  EXPECT_EQ(describe(world, "g").group_state, "PreparingRebalance");
}

TEST(ListGroups, filters_by_state_and_type_case_insensitively) {
  TestWorld world;
  Member stable{world}, simple{world};
  stable.group = "stable";
  simple.group = "simple";
  stabilize(world, {&stable});
  simple.commit("t", 0, 1);
  EXPECT_EQ(list(world, {}, {}), (std::vector<std::string>{"simple", "stable"}));
  EXPECT_EQ(list(world, {" StAbLe "}, {}), (std::vector<std::string>{"stable"}));
  EXPECT_EQ(list(world, {"Empty", "Dead"}, {"Classic"}), (std::vector<std::string>{"simple"}));
  EXPECT_TRUE(list(world, {}, {"consumer"}).empty());
  EXPECT_TRUE(list(world, {}, {"nonsense"}).empty());
  const auto all = world.round_trip<ListGroupsResponse>(ListGroupsPageRequest{}, 5).groups;
  EXPECT_EQ(all[0].protocol_type, "");
  EXPECT_EQ(all[0].group_state, "Empty");
  EXPECT_EQ(all[0].group_type, "classic");
  EXPECT_EQ(all[1].protocol_type, "consumer");
}

TEST(DeleteGroups, removes_an_empty_group_and_its_offsets_permanently) {
  TestWorld world;
  Member a{world};
  stabilize(world, {&a});
  a.commit("t", 0, 1);
  EXPECT_EQ(delete_group(world, "g"), ErrorCode::non_empty_group);
  a.leave();
  EXPECT_EQ(delete_group(world, "g"), ErrorCode::none);
  EXPECT_EQ(delete_group(world, "g"), ErrorCode::group_id_not_found);
  EXPECT_EQ(committed(world, "g", "t", 0), -1);
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), "");
  EXPECT_TRUE(list(world, {}, {}).empty());
}

TEST(DeleteGroups, changes_nothing_if_the_tombstones_cannot_be_stored) {
  TestWorld world;
  Member simple{world};
  simple.commit("t", 0, 1);
  const std::string before = world.shard().durable_state();
  world.hold();
  DeleteGroupsRequest request;
  request.groups_names = {"g", "g", "other"};
  const auto token = world.send(request, 2);
  world.fail(ErrorCode::not_leader_or_follower);
  const auto response = world.take_response<DeleteGroupsResponse>(token);
  ASSERT_EQ(response.results.size(), 2u);  // a duplicate group id gets a single result
  EXPECT_EQ(response.results[0].error_code, ErrorCode::not_coordinator);
  EXPECT_EQ(world.shard().durable_state(), before);
  EXPECT_EQ(world.shard().stats().offsets, 1u);
}

TEST(DeleteGroups, also_deletes_an_offset_whose_commit_is_in_flight) {
  TestWorld world;
  Member simple{world};
  world.hold();
  world.send(simple.commit_request("t", 0, 1), 9);
  DeleteGroupsRequest request;
  request.groups_names = {"g"};
  const auto token = world.send(request, 2);
  world.release();
  EXPECT_EQ(world.take_response<DeleteGroupsResponse>(token).results[0].error_code, ErrorCode::none);
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), "");
}

TEST(CoordinatorShard, rejects_all_requests_except_heartbeats_while_loading) {
  CoordinatorShard shard = shard_for_test();
  const auto response_to = [&](const Request& request, int16_t version) {
    auto output = shard.step({.token = 1, .version = version}, request, 0);
    EXPECT_EQ(output.replies.size(), 1u);
    return std::move(output.replies.front().response);
  };
  const auto loading = ErrorCode::coordinator_load_in_progress;
  EXPECT_EQ(std::get<protocol::HeartbeatResponse>(response_to(HeartbeatRequest{}, 4)).error_code, ErrorCode::none);
  EXPECT_EQ(std::get<JoinGroupResponse>(response_to(JoinGroupRequest{}, 9)).error_code, loading);
  EXPECT_EQ(std::get<SyncGroupResponse>(response_to(SyncGroupRequest{}, 5)).error_code, loading);
  EXPECT_EQ(std::get<LeaveGroupResponse>(response_to(LeaveGroupRequest{}, 5)).error_code, loading);
  EXPECT_EQ(std::get<ListGroupsResponse>(response_to(ListGroupsPageRequest{}, 5)).error_code, loading);
  EXPECT_EQ(std::get<OffsetDeleteResponse>(response_to(OffsetDeleteRequest{}, 0)).error_code, loading);
  EXPECT_EQ(std::get<FetchedGroup>(response_to(fetch_request("g", "t", {0}), 8)).error_code, loading);
  const auto v1_response = std::get<FetchedGroup>(response_to(fetch_request("g", "t", {0}), 1));
  EXPECT_EQ(v1_response.error_code, ErrorCode::none);  // version 1 has no group-level error code
  EXPECT_EQ(v1_response.topics[0].partitions[0].error_code, loading);
  DescribeGroupsRequest describe_request;
  describe_request.groups = {"g"};
  EXPECT_EQ(std::get<DescribeGroupsResponse>(response_to(describe_request, 6)).groups[0].error_code, loading);
  DeleteGroupsRequest delete_request;
  delete_request.groups_names = {"g"};
  EXPECT_EQ(std::get<DeleteGroupsResponse>(response_to(delete_request, 2)).results[0].error_code, loading);
}

TEST(CoordinatorShard, unloading_redirects_waiting_clients_to_the_new_coordinator) {
  TestWorld world;
  Member a{world}, b{world};
  stabilize(world, {&a, &b});
  a.join();
  world.hold();
  Member simple{world};
  simple.group = "simple";
  const auto commit = world.send(simple.commit_request("t", 0, 1), 9);
  world.handle_output(world.shard().unload());
  EXPECT_EQ(a.take_join_response().error_code, ErrorCode::not_coordinator);
  EXPECT_EQ(world.take_response<OffsetCommitResponse>(commit).topics[0].partitions[0].error_code,
            ErrorCode::not_coordinator);
  EXPECT_EQ(b.heartbeat(), ErrorCode::not_coordinator);
  EXPECT_FALSE(world.shard().next_deadline().has_value());
}

}  // namespace
}  // namespace moldau::groups
