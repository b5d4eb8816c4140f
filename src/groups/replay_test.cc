// Restarts: replaying the log, written by Moldau or Kafka, must restore the coordinator's state.

#include <gtest/gtest.h>

#include "groups/group_records.h"
#include "groups/test_clients.h"

namespace moldau::groups {
namespace {

TEST(Restart, restores_a_stable_group) {
  TestWorld world;
  Member a{world}, b{world};
  stabilize(world, {&a, &b});
  a.commit("t", 0, 7);
  const std::string before = world.shard().durable_state();
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), before);
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  EXPECT_EQ(b.heartbeat(), ErrorCode::none);
  EXPECT_EQ(a.commit("t", 0, 8), ErrorCode::none);
  b.sync();
  EXPECT_EQ(as_text(b.take_sync_response().assignment), "parts of " + b.id);
}

TEST(Restart, resets_all_session_timers) {
  TestWorld world;
  Member a{world}, b{world};
  stabilize(world, {&a, &b});
  world.advance(9'999);
  world.restart();
  world.advance(9'999);
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  world.advance(1);
  EXPECT_EQ(b.heartbeat(), ErrorCode::unknown_member_id);
}

TEST(Restart, during_a_rebalance_restores_the_previous_generation) {
  TestWorld world;
  Member a{world}, b{world};
  stabilize(world, {&a});
  b.join();
  a.join();
  a.take_join_response();
  b.take_join_response();
  world.restart();
  EXPECT_EQ(a.heartbeat(), ErrorCode::illegal_generation);
  EXPECT_EQ(b.heartbeat(), ErrorCode::unknown_member_id);
  a.join();
  EXPECT_EQ(a.take_join_response().generation_id, 2);
}

TEST(Restart, a_group_larger_than_the_limit_rebalances) {
  TestWorld big;
  Member a{big}, b{big}, c{big};
  stabilize(big, {&a, &b, &c});
  TestWorld world(GroupConfig{.max_group_size = 2});
  world.log = big.log;
  world.restart();
  Member restored{world};
  restored.id = a.id;
  restored.generation = a.generation;
  EXPECT_EQ(restored.heartbeat(), ErrorCode::rebalance_in_progress);
}

// Loads a record written by Apache Kafka 4.3.1; key and value are hexadecimal.
void load(TestWorld& world, std::string_view key, std::string_view value, int64_t producer_id = -1) {
  LoggedRecord record{{from_hex(key), std::nullopt}, producer_id};
  if (value != "null") record.record.value = from_hex(value);
  world.log.push_back(std::move(record));
}

TEST(Replay, reads_offsets_of_every_version) {
  TestWorld world;
  // Group "g", topic "t", partitions 0 to 4; the first two bytes of a value are its version.
  load(world,
       "00000001670001740000"
       "0000",
       "0000"
       "0000000000000001"
       "0001"
       "6d"
       "0000000000000009");
  load(world,
       "00010001670001740000"
       "0001",
       "0001"
       "0000000000000002"
       "0001"
       "6d"
       "0000000000000009"
       "000000000000000a");
  load(world,
       "00010001670001740000"
       "0002",
       "0002"
       "0000000000000003"
       "0001"
       "6d"
       "0000000000000009");
  load(world,
       "00010001670001740000"
       "0003",
       "0003"
       "0000000000000004"
       "00000007"
       "0001"
       "6d"
       "0000000000000009");
  load(world,
       "00010001670001740000"
       "0004",
       "0004"
       "0000000000000005"
       "00000007"
       "02"
       "6d"
       "0000000000000009"
       "01"
       "00"
       "10"
       "00000000000000010000000000000002");
  world.restart();
  EXPECT_EQ(world.shard().durable_state(),
            "group g classic Empty generation 0 type none protocol none leader none since -1\n"
            "offset committed g t 0 1 epoch -1 'm' at 9 until -1 topic AAAAAAAAAAAAAAAAAAAAAA\n"
            "offset committed g t 1 2 epoch -1 'm' at 9 until 10 topic AAAAAAAAAAAAAAAAAAAAAA\n"
            "offset committed g t 2 3 epoch -1 'm' at 9 until -1 topic AAAAAAAAAAAAAAAAAAAAAA\n"
            "offset committed g t 3 4 epoch 7 'm' at 9 until -1 topic AAAAAAAAAAAAAAAAAAAAAA\n"
            "offset committed g t 4 5 epoch 7 'm' at 9 until -1 topic AAAAAAAAAAEAAAAAAAAAAg\n");
}

TEST(Replay, writes_the_same_offset_records_as_kafka) {
  const OffsetKey key{"g", "t", 4};
  CommittedOffset offset{.offset = 5, .leader_epoch = 7, .metadata = "m", .commit_timestamp_ms = 9, .topic_id = {1, 2}};
  EXPECT_EQ(to_hex(offset_record(key, offset).key),
            "0001000167000174"
            "00000004");
  EXPECT_EQ(to_hex(*offset_record(key, offset).value),
            "0004"
            "0000000000000005"
            "00000007"
            "026d"
            "0000000000000009"
            "010010"
            "00000000000000010000000000000002");
  offset.expire_timestamp_ms = 10;
  EXPECT_EQ(to_hex(*offset_record(key, offset).value),
            "0001"
            "0000000000000005"
            "00016d"
            "0000000000000009"
            "000000000000000a");
  EXPECT_FALSE(offset_tombstone(key).value.has_value());
}

TEST(Replay, skips_invalid_records) {
  TestWorld world;
  CoordinatorShard shard = shard_for_test();
  EXPECT_FALSE(shard.replay(from_hex("00"), std::nullopt));
  EXPECT_FALSE(shard.replay(from_hex("0001000567"), std::nullopt));
  EXPECT_FALSE(shard.replay(from_hex("000200016700"), from_hex("0009")));
  EXPECT_FALSE(shard.replay(from_hex("0002000167"), from_hex("0003ffff")));
  EXPECT_TRUE(shard.replay(from_hex("0063000167"), from_hex("0000")));  // a record type from a future release
  EXPECT_EQ(shard.stats().unknown_records, 1u);
  EXPECT_EQ(shard.durable_state(), "");
}

TEST(Replay, transactional_offsets_take_effect_with_the_commit_marker) {
  CoordinatorShard shard = shard_for_test();
  const auto put = [&](int32_t partition, int64_t offset, int64_t producer_id) {
    const auto record = offset_record({"g", "t", partition}, {.offset = offset, .commit_timestamp_ms = 1});
    shard.replay(record.key, *record.value, producer_id);
  };
  put(0, 1, -1);
  put(0, 10, 100);
  put(1, 20, 100);
  put(2, 30, 200);
  put(3, 40, 300);
  put(3, 41, -1);  // written after the pending offset, so it takes precedence
  shard.replay_transaction_marker(100, true);
  shard.replay_transaction_marker(200, false);
  shard.replay_transaction_marker(999, true);
  (void)shard.finish_loading(0);
  const auto fetch = [&](int32_t partition, bool stable) {
    auto output = shard.step({.token = 1, .version = 8}, fetch_request("g", "t", {partition}, stable), 0);
    return std::get<FetchedGroup>(output.replies.at(0).response).topics[0].partitions[0];
  };
  EXPECT_EQ(fetch(0, true).committed_offset, 10);
  EXPECT_EQ(fetch(1, true).committed_offset, 20);
  EXPECT_EQ(fetch(2, true).committed_offset, -1);
  EXPECT_EQ(fetch(3, false).committed_offset, 41);
  EXPECT_EQ(fetch(3, true).error_code, ErrorCode::unstable_offset_commit);
  EXPECT_EQ(fetch(3, true).committed_offset, -1);
  const Output marker_output = shard.step({.token = 2, .version = 1}, marker(300, true), 0);
  (void)shard.on_committed(marker_output.appends.at(0).id, 0);
  EXPECT_EQ(fetch(3, true).committed_offset, 41);
}

TEST(Replay, a_tombstone_drops_pending_offsets_too) {
  TestWorld world;
  const auto record = offset_record({"g", "t", 0}, {.offset = 1, .commit_timestamp_ms = 1});
  world.log.push_back({record, 100});
  world.restart();
  OffsetDeleteRequest request;
  request.group_id = "g";
  auto& topic = request.topics.emplace_back();
  topic.name = "t";
  topic.partitions.emplace_back().partition_index = 0;
  world.hold();
  const auto first = world.send(request, 0);
  world.fail(ErrorCode::kafka_storage_error);
  EXPECT_EQ(world.take_response<OffsetDeleteResponse>(first).error_code, ErrorCode::not_coordinator);
  EXPECT_NE(world.shard().durable_state().find("pending(100)"), std::string::npos);
  const auto second = world.send(request, 0);
  world.commit();
  EXPECT_EQ(world.take_response<OffsetDeleteResponse>(second).error_code, ErrorCode::none);
  EXPECT_EQ(world.shard().durable_state().find("pending(100)"), std::string::npos);
  world.release();
  EXPECT_EQ(end_transaction(world, 100, true), ErrorCode::none);
  EXPECT_EQ(committed(world, "g", "t", 0), -1);
}

// A new leader has every record that the previous leader acknowledged, but its high watermark may not cover them yet.
TEST(Replay, reads_wait_until_offsets_above_the_high_watermark_are_committed) {
  TestWorld world;
  Member simple{world}, other{.world = world, .group = "new"};
  simple.commit("t", 0, 1);
  simple.commit("t", 0, 2);
  other.commit("t", 0, 3);
  world.restart(1);
  const auto first = world.send(fetch_request("g", "t", {0}), 8);
  const auto second = world.send(fetch_request("new", "t", {0}), 8);
  EXPECT_FALSE(world.has_response(first));
  world.commit_tail();
  EXPECT_EQ(world.take_response<FetchedGroup>(first).topics[0].partitions[0].committed_offset, 2);
  EXPECT_EQ(world.take_response<FetchedGroup>(second).topics[0].partitions[0].committed_offset, 3);
  EXPECT_EQ(committed(world, "g", "t", 0), 2);
}

// The previous leader may have acknowledged the second commit, so returning the first offset could rewind the consumer.
TEST(Replay, reads_return_the_latest_offset_after_a_replication_timeout) {
  TestWorld world;
  Member simple{world};
  simple.commit("t", 0, 1);
  simple.commit("t", 0, 2);
  world.restart(1);
  const auto token = world.send(fetch_request("g", "t", {0}), 8);
  world.time_out_tail();
  EXPECT_EQ(world.take_response<FetchedGroup>(token).error_code, ErrorCode::coordinator_not_available);
  EXPECT_EQ(committed(world, "g", "t", 0), 2);
  world.commit_tail();
  EXPECT_EQ(committed(world, "g", "t", 0), 2);
}

TEST(Replay, group_above_the_high_watermark_is_served_immediately) {
  TestWorld world;
  Member a{world};
  stabilize(world, {&a});
  world.restart(0);
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  EXPECT_EQ(world.round_trip<protocol::ListGroupsResponse>(ListGroupsPageRequest{}, 5).groups.size(), 1u);
}

TEST(Replay, sync_group_waits_until_an_assignment_above_the_high_watermark_is_committed) {
  TestWorld world;
  Member a{world};
  stabilize(world, {&a});
  world.restart(0);
  const auto token = world.send(a.sync_request(), 5);
  EXPECT_FALSE(world.has_response(token));
  world.commit_tail();
  EXPECT_EQ(world.take_response<SyncGroupResponse>(token).error_code, ErrorCode::none);
  world.restart(0);
  world.time_out_tail();
  EXPECT_EQ(world.round_trip<SyncGroupResponse>(a.sync_request(), 5).error_code, ErrorCode::coordinator_not_available);
}

// Loads a streams group (KIP-1071) written by Apache Kafka 4.4. Member "a" has tasks 0_2, 1_1 and 1_2 pending
// revocation.
void load_streams_group(TestWorld& world, bool with_member) {
  load(
      world, "0017000167",
      "00000000000003023002066c696e65730101020777632d72657001010002310101020777632d6c6f67000000000000020f636c65616e7570"
      "2e70"
      "6f6c69637908636f6d70616374000001020777632d726570000000000000020f636c65616e75702e706f6c6963790764656c657465000001"
      "0000");
  load(world, "0011000167",
       "0000000000049c580425bb7db6b702000400000000011902156e756d2e7374616e6462792e7265706c69636173023000");
  load(world, "0014000167", "000000000004010008000001a2a96fa072");
  if (!with_member) return;
  load(world, "0013000167000161", "000000000862792d68616e640b2f3132372e302e302e310000ea600000000004702d61ff0100");
  load(world, "0015000167000161", "0000030230030000000000000001000231020000000000010100");
  load(
      world, "0016000167000161",
      "0000000000030000000302030230030000000000000001010009030000000300000003023102000000000100050200000003010103023002"
      "0000000201000502000000030231030000000100000002010009030000000300000003010100");
}

TEST(LoadedStreamsGroup, resumes_a_reconciliation_started_by_kafka) {
  TestWorld world;
  for (const char* topic : {"lines", "wc-rep", "wc-log"}) world.put_topic(topic, 3);
  load_streams_group(world, true);
  world.restart();
  EXPECT_TRUE(world.shard().stats().groups.contains({"streams", "Reconciling"}));
  protocol::StreamsGroupHeartbeatRequest request;
  request.group_id = "g";
  request.member_id = "a";
  request.member_epoch = 3;
  EXPECT_EQ(world.round_trip<StreamsHeartbeatResult>(request, 1).response.member_epoch, 3)
      << "the tasks are not revoked yet";
  put_tasks(request.active_tasks.emplace(), TaskSet{{"0", 0}, {"0", 1}, {"1", 0}});
  request.standby_tasks.emplace();
  request.warmup_tasks.emplace();
  EXPECT_GT(world.round_trip<StreamsHeartbeatResult>(request, 1).response.member_epoch, 3);
}

TEST(LoadedStreamsGroup, is_listed_and_rejects_commits_from_non_members) {
  TestWorld world;
  load_streams_group(world, true);
  world.restart();
  const auto listings = world.round_trip<protocol::ListGroupsResponse>(ListGroupsPageRequest{}, 5).groups;
  ASSERT_EQ(listings.size(), 1u);
  EXPECT_EQ(listings[0].group_type, "streams");
  EXPECT_EQ(listings[0].group_state, "Reconciling");
  EXPECT_EQ(listings[0].protocol_type, "streams");
  protocol::DescribeGroupsRequest describe_request;
  describe_request.groups = {"g"};
  const auto description = world.round_trip<protocol::DescribeGroupsResponse>(describe_request, 6).groups[0];
  EXPECT_EQ(description.error_code, ErrorCode::group_id_not_found);
  EXPECT_EQ(description.error_message, "Group g is not a classic group.");

  Member a{world};
  a.join();
  EXPECT_EQ(a.take_join_response().error_code, ErrorCode::inconsistent_group_protocol);
  EXPECT_EQ(a.heartbeat(), ErrorCode::unknown_member_id);
  EXPECT_EQ(a.commit("t", 0, 1), ErrorCode::unknown_member_id);
  a.id = "a";
  a.generation = 3;
  EXPECT_EQ(a.commit("t", 0, 1, 8), ErrorCode::unsupported_version);
  EXPECT_EQ(a.commit("t", 0, 1, 9), ErrorCode::none);
  a.generation = 2;
  EXPECT_EQ(a.commit("t", 0, 2), ErrorCode::stale_member_epoch);
  EXPECT_EQ(committed(world, "g", "t", 0), 1);
  auto fetch = fetch_request("g", "t", {0});
  fetch.group.member_id = "a";
  fetch.group.member_epoch = 2;
  EXPECT_EQ(world.round_trip<FetchedGroup>(fetch, 9).error_code, ErrorCode::stale_member_epoch);
  protocol::DeleteGroupsRequest delete_request;
  delete_request.groups_names = {"g"};
  EXPECT_EQ(world.round_trip<protocol::DeleteGroupsResponse>(delete_request, 2).results[0].error_code,
            ErrorCode::non_empty_group);
  EXPECT_EQ(world.log.size(), 7u);  // the group's records and one offset commit; no tombstones
}

TEST(LoadedStreamsGroup, empty_group_becomes_classic_when_a_classic_member_joins) {
  TestWorld world;
  load_streams_group(world, false);
  world.restart();
  Member a{world};
  stabilize(world, {&a});
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  const std::string before = world.shard().durable_state();
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), before);
}

TEST(LoadedStreamsGroup, empty_group_can_be_deleted_and_is_restored_on_failure) {
  TestWorld world;
  load_streams_group(world, false);
  world.restart();
  const std::string before = world.shard().durable_state();
  protocol::DeleteGroupsRequest delete_request;
  delete_request.groups_names = {"g"};
  world.hold();
  world.send(delete_request, 2);
  world.fail(ErrorCode::kafka_storage_error);
  EXPECT_EQ(world.shard().durable_state(), before);
  world.release();
  world.send(delete_request, 2);
  EXPECT_EQ(world.shard().durable_state(), "");
  world.restart();
  EXPECT_EQ(world.shard().durable_state(), "");
}

TEST(LoadedStreamsGroup, replaces_the_simple_group_created_by_its_offsets) {
  TestWorld world;
  load(world,
       "00010001670001740000"
       "0003",
       "0003"
       "0000000000000004"
       "00000007"
       "0001"
       "6d"
       "0000000000000009");
  load_streams_group(world, true);
  world.restart();
  EXPECT_TRUE(world.shard().stats().groups.contains({"streams", "Reconciling"}));
  EXPECT_EQ(committed(world, "g", "t", 3), 4);
}

}  // namespace
}  // namespace moldau::groups
