// Partition reassignment (KIP-455).
#include <gtest/gtest.h>

#include "controller/min_insync_rules.h"
#include "controller/world_for_test.h"

namespace moldau::controller::test {
namespace {

using protocol::ErrorCode;

class ReassignmentWorld : public World {
 public:
  // Topic "t" on brokers 1 and 2; brokers 3 and 4 have no replicas.
  ReassignmentWorld() : World(4) {
    protocol::CreateTopicsRequest request;
    request.topics.push_back({"t", -1, -1, {{0, {1, 2}, {}}}, {}, {}});
    EXPECT_EQ(send(request).response.topics.at(0).error_code, ErrorCode::none);
  }
  ErrorCode reassign(std::optional<std::vector<int32_t>> to, bool may_change_factor = true) {
    protocol::AlterPartitionReassignmentsRequest request;
    request.allow_replication_factor_change = may_change_factor;
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.partitions.emplace_back().replicas = std::move(to);
    return send(request).response.responses.at(0).partitions.at(0).error_code;
  }
  // The leader proposes an ISR.
  ErrorCode propose(const std::vector<int32_t>& isr) {
    protocol::AlterPartitionRequest request;
    request.broker_id = partition("t").leader;
    request.broker_epoch = image().find_broker(request.broker_id)->epoch;
    auto& topic = request.topics.emplace_back();
    topic.topic_id = image().find_topic("t")->id;
    auto& partition_request = topic.partitions.emplace_back();
    partition_request.leader_epoch = partition("t").leader_epoch;
    partition_request.partition_epoch = partition("t").partition_epoch;
    partition_request.new_isr = isr;
    return send(request, 2).response.topics.at(0).partitions.at(0).error_code;
  }
};

TEST(Reassignment, completes_when_adding_replicas_are_in_sync) {
  ReassignmentWorld world;
  EXPECT_EQ(world.reassign(ids({3, 4})), ErrorCode::none);
  EXPECT_EQ(world.partition("t").replicas, ids({3, 4, 1, 2}));
  EXPECT_EQ(world.partition("t").adding_replicas, ids({3, 4}));
  EXPECT_EQ(world.partition("t").removing_replicas, ids({1, 2}));
  EXPECT_EQ(world.partition("t").directories.size(), 4U);
  EXPECT_EQ(world.partition("t").leader, 1);
  EXPECT_EQ(world.propose({1, 2, 3}), ErrorCode::none);
  EXPECT_EQ(world.partition("t").replicas.size(), 4U) << "broker 4 has not caught up";

  EXPECT_EQ(world.propose({1, 2, 3, 4}), ErrorCode::new_leader_elected);
  EXPECT_EQ(world.partition("t").replicas, ids({3, 4}));
  EXPECT_EQ(world.partition("t").isr, ids({3, 4}));
  EXPECT_EQ(world.partition("t").adding_replicas, ids({}));
  EXPECT_EQ(world.partition("t").removing_replicas, ids({}));
  EXPECT_EQ(world.partition("t").directories, (std::vector{id_of(-3), id_of(-4)}));
  EXPECT_EQ(world.partition("t").leader, 3);
}

TEST(Reassignment, completes_although_a_retained_replica_is_offline) {
  ReassignmentWorld world;
  world.shut_down(2);
  EXPECT_EQ(world.reassign(ids({3, 2})), ErrorCode::none);
  EXPECT_EQ(world.partition("t").replicas, ids({3, 2, 1}));
  EXPECT_EQ(world.propose({1, 3}), ErrorCode::new_leader_elected);
  EXPECT_EQ(world.partition("t").replicas, ids({3, 2}));
  EXPECT_EQ(world.partition("t").isr, ids({3}));
}

TEST(Reassignment, lowering_replication_factor_waits_for_all_target_replicas) {
  ReassignmentWorld world;
  EXPECT_EQ(world.reassign(ids({1, 2, 3})), ErrorCode::none);
  EXPECT_EQ(world.propose({1, 2, 3}), ErrorCode::none);
  world.shut_down(2);
  EXPECT_EQ(world.reassign(ids({1, 2})), ErrorCode::none);
  EXPECT_EQ(world.partition("t").removing_replicas, ids({3})) << "completing now would shrink the ISR to one replica";
}

TEST(Reassignment, bumps_leader_epoch_when_a_follower_is_removed) {
  ReassignmentWorld world;
  const int32_t epoch = world.partition("t").leader_epoch;
  EXPECT_EQ(world.reassign(ids({1})), ErrorCode::none);
  EXPECT_EQ(world.partition("t").replicas, ids({1})) << "there is nothing to replicate";
  EXPECT_EQ(world.partition("t").leader, 1);
  EXPECT_EQ(world.partition("t").leader_epoch, epoch + 1);
}

TEST(Reassignment, can_be_cancelled_and_replaced) {
  ReassignmentWorld world;
  EXPECT_EQ(world.reassign(std::nullopt), ErrorCode::no_reassignment_in_progress);
  EXPECT_EQ(world.reassign(ids({1, 3})), ErrorCode::none);
  EXPECT_EQ(world.reassign(ids({1, 4})), ErrorCode::none);
  EXPECT_EQ(world.partition("t").adding_replicas, ids({4}));
  EXPECT_EQ(world.reassign(std::nullopt), ErrorCode::none);
  EXPECT_EQ(world.partition("t").isr, ids({1, 2}));
  EXPECT_EQ(world.partition("t").adding_replicas, ids({}));
  EXPECT_EQ(world.partition("t").removing_replicas, ids({}));
  EXPECT_FALSE(world.partition("t").has_replica(4));
}

TEST(Reassignment, is_not_canceled_while_a_new_replica_is_needed_for_the_minimum_isr) {
  ReassignmentWorld world;
  world.append({cluster_min_insync_record(2)});
  EXPECT_EQ(world.reassign(ids({3, 4})), ErrorCode::none);
  EXPECT_EQ(world.propose({1, 3}), ErrorCode::none);
  EXPECT_EQ(world.reassign(std::nullopt), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(world.propose({1}), ErrorCode::none);
  ASSERT_EQ(world.partition("t").eligible_leader_replicas, ids({3}));
  EXPECT_EQ(world.reassign(std::nullopt), ErrorCode::invalid_replica_assignment);

  EXPECT_EQ(world.propose({1, 2}), ErrorCode::none);
  EXPECT_EQ(world.reassign(std::nullopt), ErrorCode::none);
}

TEST(Reassignment, is_canceled_below_the_minimum_isr_if_that_discards_no_complete_replica) {
  ReassignmentWorld world;
  world.append({cluster_min_insync_record(2)});
  EXPECT_EQ(world.reassign(ids({3, 4})), ErrorCode::none);
  world.shut_down(2);
  world.register_broker(2);  // without its previous epoch, so it is no longer eligible
  ASSERT_EQ(world.partition("t").eligible_leader_replicas, ids({}));
  EXPECT_EQ(world.reassign(std::nullopt), ErrorCode::none);
}

TEST(Reassignment, does_not_complete_while_an_old_replica_is_needed_for_the_minimum_isr) {
  ReassignmentWorld world;
  world.append({cluster_min_insync_record(2)});
  EXPECT_EQ(world.reassign(ids({1, 2, 4})), ErrorCode::none);
  EXPECT_EQ(world.propose({1, 4}), ErrorCode::none);
  EXPECT_EQ(world.reassign(ids({2, 3})), ErrorCode::none);
  EXPECT_EQ(world.propose({1, 3}), ErrorCode::none);
  EXPECT_EQ(world.reassign(ids({2, 3, 4})), ErrorCode::none);
  EXPECT_EQ(world.partition("t").isr, ids({1, 3}));

  EXPECT_EQ(world.propose({1, 2, 3}), ErrorCode::new_leader_elected);
  EXPECT_EQ(world.partition("t").isr, ids({2, 3}));
}

TEST(Reassignment, cordoned_broker_can_be_kept_but_not_added) {
  ReassignmentWorld world;
  for (const int32_t id : {2, 3}) {
    protocol::BrokerHeartbeatRequest request;
    request.broker_id = id;
    request.broker_epoch = world.image().find_broker(id)->epoch;
    request.cordoned_log_dirs = std::vector{id_of(-id)};
    world.send(request);
  }
  EXPECT_EQ(world.reassign(ids({3, 2})), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(world.reassign(ids({4, 2})), ErrorCode::none);
}

TEST(Reassignment, rejects_invalid_assignments_and_replication_factor_change) {
  ReassignmentWorld world;
  EXPECT_EQ(world.reassign(ids({1, 9})), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(world.reassign(ids({1, 1})), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(world.reassign(ids({})), ErrorCode::invalid_replica_assignment);
  EXPECT_EQ(world.reassign(ids({1, 2, 3}), false), ErrorCode::invalid_replication_factor);
  EXPECT_EQ(world.reassign(ids({1, 2})), ErrorCode::none);
  EXPECT_EQ(world.partition("t").partition_epoch, 0);
}

}  // namespace
}  // namespace moldau::controller::test
