// Tests for AlterPartition, which a leader sends to change its partition's ISR.
#include <gtest/gtest.h>

#include <utility>

#include "controller/world_for_test.h"

namespace moldau::controller::test {
namespace {

using protocol::AlterPartitionRequest;
using protocol::AlterPartitionResponse;
using protocol::ErrorCode;

// Topic "t" with one partition on all three brokers, led by `leader`.
class IsrWorld : public World {
 public:
  IsrWorld() : World(3) { create("t", 1, 3); }

  [[nodiscard]] int32_t leader() { return partition("t").leader; }
  [[nodiscard]] int32_t follower() { return leader() == 3 ? 2 : 3; }

  // Builds the leader's request, using the current epochs of the partition and of every member.
  AlterPartitionRequest proposal(const std::vector<int32_t>& isr) {
    AlterPartitionRequest request;
    request.broker_id = leader();
    request.broker_epoch = image().find_broker(leader())->epoch;
    auto& topic = request.topics.emplace_back();
    topic.topic_id = image().find_topic("t")->id;
    auto& partition_request = topic.partitions.emplace_back();
    partition_request.leader_epoch = partition("t").leader_epoch;
    partition_request.partition_epoch = partition("t").partition_epoch;
    for (const int32_t broker : isr) {
      const metadata::Broker* found = image().find_broker(broker);
      partition_request.new_isr_with_epochs.push_back({broker, found == nullptr ? 0 : found->epoch, {}});
    }
    return request;
  }
  AlterPartitionResponse::PartitionData propose(const AlterPartitionRequest& request) {
    return send(request).response.topics.at(0).partitions.at(0);
  }
};

AlterPartitionRequest::PartitionData& partition_data(AlterPartitionRequest& request) {
  return request.topics[0].partitions[0];
}

TEST(AlterPartition, shrinks_and_expands_the_isr_without_a_new_leader_epoch) {
  IsrWorld world;
  const int32_t epoch = world.partition("t").partition_epoch;
  const auto shrunk = world.propose(world.proposal({world.leader()}));
  EXPECT_EQ(shrunk.error_code, ErrorCode::none);
  EXPECT_EQ(shrunk.isr, ids({world.leader()}));
  EXPECT_EQ(shrunk.partition_epoch, epoch + 1);
  EXPECT_EQ(shrunk.leader_epoch, 0);
  EXPECT_EQ(world.partition("t").isr, ids({world.leader()}));
  const auto expanded = world.propose(world.proposal({1, 2, 3}));
  EXPECT_EQ(expanded.error_code, ErrorCode::none);
  EXPECT_EQ(world.partition("t").isr, ids({1, 2, 3}));
  const size_t before = world.log.size();
  EXPECT_EQ(world.propose(world.proposal({1, 2, 3})).partition_epoch, epoch + 2);
  EXPECT_EQ(world.log.size(), before) << "an unchanged ISR writes no record";
}

TEST(AlterPartition, replicas_leaving_an_isr_below_min_isr_join_the_elr) {
  IsrWorld world;
  protocol::IncrementalAlterConfigsRequest min_isr_request;
  min_isr_request.resources.push_back({2, "t", {{"min.insync.replicas", 0, "2", {}}}, {}});
  EXPECT_EQ(world.send(min_isr_request).response.responses.at(0).error_code, ErrorCode::none);
  world.propose(world.proposal({world.leader()}));
  EXPECT_EQ(world.partition("t").eligible_leader_replicas.size(), 2U);
  world.propose(world.proposal({world.leader(), world.follower()}));
  EXPECT_EQ(world.partition("t").eligible_leader_replicas, ids({}));
}

TEST(AlterPartition, invalid_requests_get_specific_error_codes) {
  IsrWorld world;
  const auto error_after = [&](const auto& change) {
    AlterPartitionRequest request = world.proposal({1, 2, 3});
    change(request);
    const auto response = world.send(request).response;
    return response.topics.empty() ? response.error_code : response.topics[0].partitions.at(0).error_code;
  };
  using Request = AlterPartitionRequest;
  EXPECT_EQ(error_after([](Request& request) { --request.broker_epoch; }), ErrorCode::stale_broker_epoch);
  EXPECT_EQ(error_after([](Request& request) { request.topics[0].topic_id = id_of(99); }), ErrorCode::unknown_topic_id);
  EXPECT_EQ(error_after([](Request& request) { partition_data(request).partition_index = 1; }),
            ErrorCode::unknown_topic_or_partition);
  EXPECT_EQ(error_after([](Request& request) { ++partition_data(request).leader_epoch; }), ErrorCode::not_controller);
  EXPECT_EQ(error_after([](Request& request) { ++partition_data(request).partition_epoch; }),
            ErrorCode::not_controller);
  EXPECT_EQ(error_after([](Request& request) { --partition_data(request).leader_epoch; }),
            ErrorCode::fenced_leader_epoch);
  EXPECT_EQ(error_after([](Request& request) { --partition_data(request).partition_epoch; }),
            ErrorCode::invalid_update_version);
  EXPECT_EQ(error_after([&](Request& request) {
              request.broker_id = world.follower();
              request.broker_epoch = world.image().find_broker(world.follower())->epoch;
            }),
            ErrorCode::invalid_request);
  EXPECT_EQ(error_after([&](Request& request) { request = world.proposal({world.follower()}); }),
            ErrorCode::invalid_request);
  EXPECT_EQ(error_after([&](Request& request) { request = world.proposal({world.leader(), world.leader()}); }),
            ErrorCode::invalid_request);
  EXPECT_EQ(error_after([&](Request& request) { request = world.proposal({world.leader(), 9}); }),
            ErrorCode::invalid_request);
  EXPECT_EQ(error_after([](Request& request) { partition_data(request).leader_recovery_state = 1; }),
            ErrorCode::invalid_request);
  EXPECT_EQ(error_after([](Request&) {}), ErrorCode::none);
}

TEST(AlterPartition, follower_with_stale_broker_epoch_is_ineligible) {
  IsrWorld world;
  const int32_t follower = world.follower();
  world.propose(world.proposal({world.leader()}));
  const int64_t old_epoch = world.image().find_broker(follower)->epoch;
  world.heartbeat(follower, true);  // fence the follower; it restarts below
  EXPECT_EQ(world.propose(world.proposal({world.leader(), follower})).error_code, ErrorCode::ineligible_replica);
  world.register_broker(follower);
  world.unfence(follower);
  AlterPartitionRequest request = world.proposal({world.leader(), follower});
  const int64_t new_epoch = std::exchange(partition_data(request).new_isr_with_epochs[1].broker_epoch, old_epoch);
  EXPECT_EQ(world.propose(request).error_code, ErrorCode::ineligible_replica);
  partition_data(request).new_isr_with_epochs[1].broker_epoch = new_epoch;
  EXPECT_EQ(world.propose(request).error_code, ErrorCode::none);
}

TEST(AlterPartition, completes_leader_recovery) {
  IsrWorld world;
  const int32_t leader = world.leader();
  protocol::PartitionChangeRecord unclean;
  unclean.topic_id = world.image().find_topic("t")->id;
  unclean.partition_id = 0;
  unclean.isr = ids({leader});
  unclean.leader_recovery_state = 1;
  world.append({{unclean, 2}});

  AlterPartitionRequest request = world.proposal({leader, world.follower()});
  partition_data(request).leader_recovery_state = 1;
  EXPECT_EQ(world.propose(request).error_code, ErrorCode::invalid_request) << "no ISR expansion during recovery";
  const auto recovered = world.propose(world.proposal({leader}));
  EXPECT_EQ(recovered.error_code, ErrorCode::none);
  EXPECT_EQ(recovered.leader_recovery_state, 0);
  EXPECT_EQ(world.partition("t").leader_recovery_state, metadata::LeaderRecoveryState::recovered);
}

TEST(AlterPartition, version_2_has_no_broker_epochs) {
  IsrWorld world;
  AlterPartitionRequest request = world.proposal({});
  partition_data(request).new_isr = {world.leader()};
  EXPECT_EQ(world.send(request, 2).response.topics.at(0).partitions.at(0).error_code, ErrorCode::none);
  EXPECT_EQ(world.partition("t").isr, ids({world.leader()}));
}

}  // namespace
}  // namespace moldau::controller::test
