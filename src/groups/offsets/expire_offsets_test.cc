#include <gtest/gtest.h>

#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

constexpr int64_t minute_ms = 60'000;
constexpr int64_t day_ms = 24 * 60 * minute_ms;

// Offsets expire after one day; expiry runs every ten minutes.
GroupConfig one_day() { return {.offsets_retention_ms = day_ms}; }

TEST(OffsetExpiry, simple_group_offsets_expire_by_commit_timestamp) {
  TestWorld world(one_day());
  Member simple{world};
  simple.commit("t", 0, 1);
  world.advance(day_ms / 2);
  simple.commit("t", 1, 1);
  world.advance(day_ms / 2 + 10 * minute_ms);
  EXPECT_EQ(committed(world, "g", "t", 0), -1);
  EXPECT_EQ(committed(world, "g", "t", 1), 1);
  world.advance(day_ms / 2);
  EXPECT_EQ(world.shard().durable_state(), "");  // the group is deleted with its last offset
  EXPECT_EQ(world.shard().stats().expired_offsets, 2u);
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), "");
}

TEST(OffsetExpiry, empty_group_offsets_expire_by_state_timestamp) {
  TestWorld world(one_day());
  Member a{world};
  a.session_timeout_ms = 1'800'000;
  stabilize(world, {&a});
  a.commit("t", 0, 1);
  for (int i = 0; i < 3 * 48; ++i) {  // heartbeat for three days; offsets of subscribed topics must not expire
    world.advance(day_ms / 48 - 1'000);
    EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  }
  EXPECT_EQ(committed(world, "g", "t", 0), 1);
  a.leave();
  world.advance(day_ms - minute_ms);
  EXPECT_EQ(committed(world, "g", "t", 0), 1);
  world.restart();
  world.advance(12 * minute_ms);
  EXPECT_EQ(committed(world, "g", "t", 0), -1);
}

TEST(OffsetExpiry, stable_group_expires_offsets_of_unsubscribed_topics) {
  TestWorld world(one_day());
  Member a{world};
  a.session_timeout_ms = 1'800'000;
  stabilize(world, {&a});
  a.commit("t", 0, 1);
  a.commit("old", 0, 2);
  for (int i = 0; i < 60; ++i) {
    world.advance(day_ms / 48 - 1'000);
    a.heartbeat();
  }
  EXPECT_EQ(committed(world, "g", "t", 0), 1);
  EXPECT_EQ(committed(world, "g", "old", 0), -1);
}

TEST(OffsetExpiry, active_non_consumer_groups_keep_all_offsets) {
  TestWorld world(one_day());
  Member worker{world};
  worker.protocol_type = "connect";
  worker.session_timeout_ms = 1'800'000;
  stabilize(world, {&worker});
  worker.commit("t", 0, 1);
  for (int i = 0; i < 60; ++i) {
    world.advance(day_ms / 48 - 1'000);
    worker.heartbeat();
  }
  EXPECT_EQ(committed(world, "g", "t", 0), 1);
}

TEST(OffsetExpiry, an_expiry_time_set_by_the_client_takes_precedence) {
  TestWorld world(one_day());
  Member simple{world};
  auto request = simple.commit_request("t", 0, 1);
  request.retention_time_ms = 30 * minute_ms;
  world.send(request, 4);
  world.restart();  // the record contains the expiry time
  world.advance(29 * minute_ms);
  EXPECT_EQ(committed(world, "g", "t", 0), 1);
  world.advance(20 * minute_ms);
  EXPECT_EQ(committed(world, "g", "t", 0), -1);
}

TEST(OffsetExpiry, next_expiry_pass_deletes_an_empty_group_without_offsets) {
  TestWorld world(one_day());
  Member a{world};
  stabilize(world, {&a});
  a.leave();
  world.advance(10 * minute_ms);
  EXPECT_EQ(world.shard().durable_state(), "");
}

TEST(Scans, reach_every_group_although_they_go_in_slices) {
  constexpr size_t groups = 1000;
  TestWorld world(one_day());
  for (size_t i = 0; i < groups; ++i) {
    Member member{world};
    member.group = std::to_string(i);
    member.commit(i % 300 == 0 ? "deleted" : "t", 0, 1);
  }
  size_t slices = 0;
  size_t offsets = 0;
  for (std::optional next = std::string(); next; ++slices) {
    const GroupRange range = world.shard().slice_from(*next);
    world.shard().for_each_offset([&offsets](const auto&...) { ++offsets; }, range);
    next = range.end;
  }
  EXPECT_GT(slices, 10U);
  EXPECT_EQ(offsets, groups);

  const std::vector<DeletedTopic> deleted = {{"deleted", {1, 1}}};
  world.handle_output(world.shard().on_topics_deleted(deleted, world.now_ms));
  world.advance(1000);
  EXPECT_EQ(world.shard().stats().offsets, groups - 4);
  world.advance(day_ms + 11 * minute_ms);
  EXPECT_EQ(world.shard().durable_state(), "");
}

TEST(TopicDeletion, removes_the_topic_offsets_from_every_group) {
  TestWorld world;
  Member a{world}, b{world};
  b.group = "h";
  a.commit("t", 0, 1);
  a.commit("u", 0, 2);
  auto newer = b.commit_request("t", 0, 3);
  newer.topics[0].topic_id = Uuid{2, 2};  // the id of a new topic with the same name
  world.send(newer, 10);
  const std::vector<DeletedTopic> deleted = {{"t", {1, 1}}};
  world.handle_output(world.shard().on_topics_deleted(deleted, world.now_ms));
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(committed(world, "g", "t", 0), -1);
    EXPECT_EQ(committed(world, "g", "u", 0), 2);
    EXPECT_EQ(committed(world, "h", "t", 0), 3);
    world.restart();
  }
}

}  // namespace
}  // namespace moldau::groups
