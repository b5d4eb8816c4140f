#include <gtest/gtest.h>

#include "base/work_meter.h"
#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

// Two groups whose tombstones total 2 MB.
struct CleanupTest : testing::Test {
  static constexpr int32_t partitions = 1000;

  CleanupTest() {
    first.group = std::string(1000, 'a');
    second.group = std::string(1000, 'b');
    for (Member* member : {&first, &second})
      for (int32_t partition = 0; partition < partitions; ++partition) member->commit("t", partition, 1);
    world.hold();
  }

  ReplyToken delete_both() {
    protocol::DeleteGroupsRequest request;
    request.groups_names = {first.group, second.group};
    return world.send(request, 2);
  }
  ErrorCode error_of(ReplyToken token) {
    return world.take_response<protocol::DeleteGroupsResponse>(token).results.at(1).error_code;
  }
  void delete_topic() {
    world.handle_output(world.shard().on_topics_deleted(std::array{DeletedTopic{"t", {1, 1}}}, world.now_ms));
  }

  void expect_deletion_in_small_batches() {
    while (world.held() > 0) {
      EXPECT_EQ(world.held(), 1u);
      const size_t before = world.log.size();
      world.commit();
      EXPECT_LT(world.log.size() - before, 200u);
    }
    EXPECT_EQ(world.shard().stats().offsets, 0u);
  }

  TestWorld world{GroupConfig{.offsets_retention_ms = 1}};
  Member first{world}, second{world};
};

TEST_F(CleanupTest, expires_offsets_a_batch_at_a_time) {
  world.advance(GroupConfig{}.offsets_retention_check_interval_ms);
  expect_deletion_in_small_batches();
  EXPECT_EQ(world.shard().stats().expired_offsets, 2u * partitions);
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), "");
}

TEST_F(CleanupTest, rejects_commits_to_a_partially_deleted_group) {
  const ReplyToken token = delete_both();
  EXPECT_EQ(first.commit("t", 0, 2), ErrorCode::coordinator_load_in_progress);
  EXPECT_FALSE(world.has_response(token));
  expect_deletion_in_small_batches();
  EXPECT_EQ(error_of(token), ErrorCode::none);
  world.release();
  EXPECT_EQ(second.commit("t", 0, 2), ErrorCode::none);
}

TEST_F(CleanupTest, fails_an_interrupted_group_deletion) {
  ReplyToken token = delete_both();
  world.fail(ErrorCode::not_enough_replicas);
  EXPECT_EQ(error_of(token), ErrorCode::coordinator_not_available);
  token = delete_both();
  world.time_out();
  EXPECT_EQ(error_of(token), ErrorCode::coordinator_not_available);
  EXPECT_EQ(error_of(delete_both()), ErrorCode::coordinator_not_available);
  world.commit();
  token = delete_both();
  world.handle_output(world.shard().unload());
  EXPECT_EQ(error_of(token), ErrorCode::not_coordinator);
}

TEST_F(CleanupTest, hides_offsets_of_a_deleted_topic_immediately) {
  delete_topic();
  EXPECT_EQ(committed(world, second.group, "t", partitions - 1), -1);
  EXPECT_EQ(commit_in_transaction(second, 1, "t", 0, 2), ErrorCode::coordinator_load_in_progress);
  expect_deletion_in_small_batches();
}

TEST_F(CleanupTest, resumes_topic_deletion_after_a_failed_append) {
  delete_topic();
  while (world.shard().stats().offsets > 0) world.commit();
  world.fail(ErrorCode::not_enough_replicas);
  world.release();
  first.commit("other", 0, 1);
  EXPECT_EQ(world.shard().stats().offsets, 1u);
}

TEST(DeletedTopics, are_scanned_in_short_slices_however_often_they_come) {
  constexpr int topic_count = 40;
  TestWorld world;
  Member member{world};
  for (int group = 0; group < 640; ++group) {
    member.group = fmt::format("{:04}", group);
    member.commit(std::to_string(group % topic_count), 0, 1);
  }
  for (int topic = 0; topic < topic_count; ++topic) {
    const std::array deleted{DeletedTopic{std::to_string(topic), {1, 1}}};
    work_steps = 0;
    world.handle_output(world.shard().on_topics_deleted(deleted, world.now_ms));
    world.advance(1);
    EXPECT_LE(work_steps, 200U);
  }
  EXPECT_EQ(member.commit("0", 0, 1), ErrorCode::none) << "the first deletion has not ended";
  for (int slice = 0; slice < 30; ++slice) world.advance(1);
  EXPECT_EQ(world.shard().stats().offsets, 1U);
}

TEST(RecreatedTopic, inherits_no_offsets_if_the_coordinator_missed_the_deletion) {
  TestWorld world;
  Member member{world};
  const auto commit = [&](int32_t partition) {
    auto request = member.commit_request("t", partition, 7);
    request.topics[0].topic_id = world.put_topic("t", 2);
    (void)world.round_trip<OffsetCommitResponse>(request, 9);
  };
  commit(0);
  world.delete_topic("t");
  world.restart();
  commit(1);
  EXPECT_EQ(committed(world, member.group, "t", 0), -1);
  EXPECT_EQ(committed(world, member.group, "t", 1), 7);
  OffsetFetchGroup all;
  all.group.group_id = member.group;
  all.group.topics.reset();
  EXPECT_EQ(world.round_trip<FetchedGroup>(all, 8).topics.at(0).partitions.size(), 1u);
  world.shard().for_each_offset(
      [](const auto&, const auto&, int32_t partition, const auto&) { EXPECT_EQ(partition, 1); });
}

}  // namespace
}  // namespace moldau::groups
