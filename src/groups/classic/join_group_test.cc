#include <gtest/gtest.h>

#include <algorithm>

#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

TEST(JoinGroup, first_member_becomes_leader_after_the_initial_delay) {
  TestWorld world;
  Member a{world};
  a.join();
  EXPECT_TRUE(a.id.starts_with("client-"));
  EXPECT_EQ(a.id.size(), 7u + 36u);
  world.advance(2'999);
  EXPECT_FALSE(a.joined());
  world.advance(1);
  const auto joined = a.take_join_response();
  EXPECT_EQ(joined.error_code, ErrorCode::none);
  EXPECT_EQ(joined.generation_id, 1);
  EXPECT_EQ(joined.leader, a.id);
  EXPECT_EQ(joined.protocol_name, "range");
  EXPECT_EQ(joined.protocol_type, "consumer");
  EXPECT_FALSE(joined.skip_assignment);
  ASSERT_EQ(joined.members.size(), 1u);
  EXPECT_EQ(joined.members[0].metadata, subscription({"t"}));
  a.sync();
  EXPECT_EQ(as_text(a.take_sync_response().assignment), "parts of " + a.id);
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
}

TEST(JoinGroup, member_id_is_not_required_before_version_4) {
  TestWorld world;
  Member a{world};
  a.join_version = 3;
  a.join();
  world.advance(3'000);
  const auto joined = a.take_join_response();
  EXPECT_EQ(joined.error_code, ErrorCode::none);
  EXPECT_FALSE(joined.protocol_type.has_value());  // version 3 has no protocol type field
  EXPECT_EQ(joined.member_id, joined.leader);
}

TEST(JoinGroup, version_0_uses_the_session_timeout_as_rebalance_timeout) {
  TestWorld world;
  Member a{world};
  a.join_version = 0;
  a.rebalance_timeout_ms = -1;
  a.session_timeout_ms = 7'000;
  a.join();
  world.advance(3'000);
  a.take_join_response();
  world.advance(6'999);  // no SyncGroup arrives within the implied rebalance timeout
  EXPECT_EQ(world.shard().stats().members, 1u);
  world.advance(1);
  EXPECT_EQ(world.shard().stats().members, 0u);
}

TEST(JoinGroup, rejects_invalid_requests_like_kafka) {
  TestWorld world;
  const auto join_with = [&](auto change, int16_t version = 9) {
    Member member{world};
    auto request = member.join_request();
    change(request);
    return world.round_trip<JoinGroupResponse>(request, version);
  };
  EXPECT_EQ(join_with([](auto& r) { r.group_id = ""; }).error_code, ErrorCode::invalid_group_id);
  EXPECT_EQ(join_with([](auto& r) { r.session_timeout_ms = 5'999; }).error_code, ErrorCode::invalid_session_timeout);
  EXPECT_EQ(join_with([](auto& r) { r.session_timeout_ms = 1'800'001; }).error_code,
            ErrorCode::invalid_session_timeout);
  EXPECT_EQ(join_with([](auto& r) { r.member_id = "nobody"; }).error_code, ErrorCode::unknown_member_id);
  EXPECT_EQ(join_with([](auto& r) { r.protocols.clear(); }).error_code, ErrorCode::inconsistent_group_protocol);
  EXPECT_EQ(join_with([](auto& r) { r.protocol_type = ""; }).error_code, ErrorCode::inconsistent_group_protocol);
}

TEST(JoinGroup, errors_match_the_request_version) {
  TestWorld world;
  JoinGroupRequest request;  // all fields have defaults, as in the recorded "sweep-JoinGroup" requests
  const auto v6_response = world.round_trip<JoinGroupResponse>(request, 6);
  EXPECT_EQ(v6_response.error_code, ErrorCode::invalid_group_id);
  EXPECT_EQ(v6_response.protocol_name, "");
  EXPECT_EQ(v6_response.generation_id, -1);
  const auto v7_response = world.round_trip<JoinGroupResponse>(request, 7);
  EXPECT_EQ(v7_response.protocol_name, std::nullopt);
  EXPECT_EQ(v7_response.protocol_type, std::nullopt);
}

TEST(JoinGroup, rejects_inconsistent_protocol_type_or_protocols) {
  TestWorld world;
  Member a{world};
  stabilize(world, {&a});
  Member connect{world};
  connect.protocol_type = "connect";
  connect.join();
  EXPECT_EQ(connect.take_join_response().error_code, ErrorCode::inconsistent_group_protocol);
  Member sticky{world};
  sticky.protocols = {{"sticky", subscription({"t"})}};
  sticky.join();
  EXPECT_EQ(sticky.take_join_response().error_code, ErrorCode::inconsistent_group_protocol);
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
}

TEST(JoinGroup, selects_the_common_protocol_with_the_most_votes) {
  TestWorld world;
  Member a{world}, b{world}, c{world};
  a.protocols = {{"only-a", {}}, {"range", {}}, {"sticky", {}}};
  b.protocols = {{"sticky", {}}, {"range", {}}};
  c.protocols = {{"sticky", {}}, {"range", {}}};
  for (Member* member : {&a, &b, &c}) member->join();
  world.advance(60'000);
  EXPECT_EQ(a.take_join_response().protocol_name, "sticky");
  EXPECT_EQ(b.take_join_response().protocol_name, "sticky");
}

TEST(JoinGroup, only_the_leader_receives_the_member_list) {
  TestWorld world;
  Member a{world}, b{world};
  a.join();
  b.join();
  world.advance(10'000);
  EXPECT_EQ(a.take_join_response().members.size(), 2u);
  const auto joined = b.take_join_response();
  EXPECT_TRUE(joined.members.empty());
  EXPECT_EQ(joined.leader, a.id);
}

TEST(JoinGroup, pending_member_delays_the_rebalance_until_its_session_expires) {
  TestWorld world;
  Member a{world};
  stabilize(world, {&a});
  Member pending{world};
  pending.session_timeout_ms = 20'000;
  const auto id_response = world.round_trip<JoinGroupResponse>(pending.join_request(), 9);
  EXPECT_EQ(id_response.error_code, ErrorCode::member_id_required);
  EXPECT_FALSE(id_response.member_id.empty());
  // The rebalance waits for the pending member.
  a.protocols = {{"range", subscription({"t", "u"})}};
  a.join();
  world.advance(19'999);
  EXPECT_FALSE(a.joined());
  world.advance(1);
  EXPECT_TRUE(a.joined());
  pending.id = id_response.member_id;
  pending.join();
  EXPECT_EQ(pending.take_join_response().error_code, ErrorCode::unknown_member_id);
}

TEST(JoinGroup, pending_member_can_join_after_the_group_becomes_empty) {
  TestWorld world;
  Member a{world}, b{world};
  stabilize(world, {&a});
  b.id = world.round_trip<JoinGroupResponse>(b.join_request(), 9).member_id;
  a.leave();
  b.protocols = {{"sticky", {}}};
  b.join();
  EXPECT_EQ(b.take_join_response().error_code, ErrorCode::none);
}

TEST(JoinGroup, full_group_rejects_new_members) {
  TestWorld world(GroupConfig{.max_group_size = 2});
  Member a{world}, b{world}, c{world};
  stabilize(world, {&a, &b});
  c.join();
  EXPECT_EQ(c.take_join_response().error_code, ErrorCode::group_max_size_reached);
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  // During a rebalance, members are admitted in join order, regardless of previous membership.
  a.protocols = {{"range", subscription({"u"})}};
  a.join();
  Member d{world};
  d.join();
  EXPECT_FALSE(d.joined());
  b.join();
  EXPECT_EQ(b.take_join_response().error_code, ErrorCode::group_max_size_reached);
}

TEST(JoinGroup, retried_join_returns_the_same_generation) {
  TestWorld world;
  Member a{world}, b{world};
  a.join();
  b.join();
  world.advance(10'000);
  a.take_join_response();
  b.take_join_response();
  b.join();  // rejoin with unchanged metadata during CompletingRebalance
  EXPECT_EQ(b.take_join_response().generation_id, 1);
  a.join();
  EXPECT_EQ(a.take_join_response().members.size(), 2u);
  a.sync();
  a.take_sync_response();
  b.join();  // a follower rejoins a Stable group with unchanged metadata
  EXPECT_EQ(b.take_join_response().generation_id, 1);
}

TEST(JoinGroup, a_leader_that_rejoins_starts_a_rebalance) {
  TestWorld world;
  Member a{world}, b{world};
  stabilize(world, {&a, &b});
  a.join();
  EXPECT_FALSE(a.joined());
  EXPECT_EQ(b.heartbeat(), ErrorCode::rebalance_in_progress);
  b.join();
  EXPECT_EQ(a.take_join_response().generation_id, 2);
  EXPECT_EQ(b.take_join_response().generation_id, 2);
}

TEST(JoinGroup, cooperative_members_rejoin_with_their_partitions_and_keep_them) {
  // The coordinator does not interpret protocols: a cooperative member lists its partitions in its metadata.
  TestWorld world;
  Member a{world}, b{world};
  a.protocols = b.protocols = {{"cooperative-sticky", to_bytes("owns nothing")}};
  stabilize(world, {&a});
  b.join();
  EXPECT_EQ(a.heartbeat(), ErrorCode::rebalance_in_progress);
  EXPECT_EQ(a.commit("t", 0, 5), ErrorCode::none);  // the member still owns its partitions
  a.protocols = {{"cooperative-sticky", to_bytes("owns t-0 t-1")}};
  a.join();
  const auto joined = a.take_join_response();
  const auto entry = std::ranges::find(joined.members, a.id, &JoinGroupResponse::JoinGroupResponseMember::member_id);
  EXPECT_EQ(as_text(entry->metadata), "owns t-0 t-1");
  b.take_join_response();
  a.sync();
  b.sync();
  EXPECT_EQ(as_text(b.take_sync_response().assignment), "parts of " + b.id);
}

TEST(JoinGroup, second_join_request_replaces_the_pending_request) {
  TestWorld world;
  Member a{world}, b{world};
  stabilize(world, {&a, &b});
  a.join();
  const ReplyToken first = a.pending_token;
  a.join();
  EXPECT_EQ(world.take_response<JoinGroupResponse>(first).error_code, ErrorCode::rebalance_in_progress);
  EXPECT_FALSE(a.joined());
  b.join();
  EXPECT_EQ(a.take_join_response().error_code, ErrorCode::none);
}

TEST(JoinGroup, a_protocol_listed_twice_counts_once) {
  TestWorld world;
  Member a{world};
  a.protocols = {{"range", to_bytes("1")}, {"range", to_bytes("2")}};
  a.join();
  world.advance(3'000);
  EXPECT_EQ(a.take_join_response().error_code, ErrorCode::none);
}

TEST(JoinGroup, limits_total_member_metadata_size) {
  TestWorld world(GroupConfig{.max_classic_group_bytes = 25'000});
  Member a{world}, b{world}, c{world};
  for (Member* member : {&a, &b, &c}) member->protocols = {{"range", Bytes(10'000, std::byte{0})}};
  stabilize(world, {&a, &b});
  EXPECT_EQ(world.round_trip<JoinGroupResponse>(c.join_request(), 9).error_code, ErrorCode::group_max_size_reached);
  b.join();
  EXPECT_EQ(b.take_join_response().error_code, ErrorCode::none);
  b.leave();
  EXPECT_EQ(world.round_trip<JoinGroupResponse>(c.join_request(), 9).error_code, ErrorCode::member_id_required);
}

}  // namespace
}  // namespace moldau::groups
