// Registration, fencing and shutdown of brokers, and assignment of replicas to directories.
#include <gtest/gtest.h>

#include "controller/world_for_test.h"

namespace moldau::controller::test {
namespace {

using protocol::ErrorCode;

TEST(BrokerLifecycle, registration_unfencing_and_clean_restart_write_the_same_records_as_kafka) {
  World world(0);
  size_t before = world.log.size();
  const int64_t epoch = world.register_broker(1);
  EXPECT_EQ(epoch, static_cast<int64_t>(before));
  EXPECT_TRUE(world.image().find_broker(1)->fenced);
  world.unfence(1);
  EXPECT_EQ(world.record_names_from(before),
            (std::vector<std::string_view>{"RegisterBrokerRecord", "BrokerRegistrationChangeRecord",
                                           "BrokerRegistrationChangeRecord"}));
  world.create("t", 2);

  before = world.log.size();
  world.shut_down(1);
  ASSERT_EQ(world.record_names_from(before),
            (std::vector<std::string_view>{"BrokerRegistrationChangeRecord", "PartitionChangeRecord",
                                           "PartitionChangeRecord", "BrokerRegistrationChangeRecord"}));
  const auto& change = std::get<protocol::PartitionChangeRecord>(world.log[before + 1].message);
  EXPECT_EQ(change.leader, -1);
  EXPECT_EQ(change.isr, ids({}));
  EXPECT_EQ(change.eligible_leader_replicas, ids({1}));
  EXPECT_EQ(change.last_known_elr, ids({1}));

  world.restart();
  before = world.log.size();
  world.register_broker(1, epoch);
  EXPECT_EQ(world.record_names_from(before), std::vector<std::string_view>{"RegisterBrokerRecord"});
  world.unfence(1);
  const auto& reelection = std::get<protocol::PartitionChangeRecord>(world.log.back().message);
  EXPECT_EQ(reelection.leader, 1);
  EXPECT_EQ(reelection.isr, ids({1}));
  EXPECT_EQ(reelection.eligible_leader_replicas, ids({}));
  EXPECT_EQ(reelection.last_known_elr, ids({}));
  EXPECT_EQ(world.partition("t").leader_epoch, 2);
  EXPECT_EQ(world.partition("t").leader_recovery_state, metadata::LeaderRecoveryState::recovered);
}

TEST(BrokerLifecycle, only_replica_is_reelected_as_recovering_after_unclean_shutdown) {
  World world;
  world.create("t");
  world.restart();
  world.register_broker(1, -1);
  EXPECT_EQ(world.partition("t").leader, -1);
  EXPECT_EQ(world.partition("t").isr, ids({}));
  EXPECT_EQ(world.partition("t").eligible_leader_replicas, ids({}));
  EXPECT_EQ(world.partition("t").last_known_elr, ids({1}));
  world.unfence(1);
  EXPECT_EQ(world.partition("t").leader, 1);
  EXPECT_EQ(world.partition("t").isr, ids({1}));
  EXPECT_EQ(world.partition("t").last_known_elr, ids({}));
  EXPECT_EQ(world.partition("t").leader_recovery_state, metadata::LeaderRecoveryState::recovering);
}

TEST(BrokerLifecycle, without_elr_the_last_in_sync_replica_stays_in_the_isr) {
  World world;
  protocol::UpdateFeaturesRequest request;
  request.feature_updates.push_back({"eligible.leader.replicas.version", 0, false, 2, {}});
  EXPECT_EQ(world.send(request, 2).response.error_code, ErrorCode::none);
  world.create("t");
  world.shut_down(1);
  EXPECT_EQ(world.partition("t").leader, -1);
  EXPECT_EQ(world.partition("t").isr, ids({1}));
  EXPECT_EQ(world.partition("t").eligible_leader_replicas, ids({}));
  world.restart();
  world.register_broker(1, -1);
  world.unfence(1);
  EXPECT_EQ(world.partition("t").leader, 1);
  EXPECT_EQ(world.partition("t").leader_recovery_state, metadata::LeaderRecoveryState::recovered);
}

TEST(BrokerLifecycle, a_restarted_broker_does_not_displace_the_current_leader) {
  World world(3);
  world.create("t", 6, 3);
  world.shut_down(2);
  for (size_t i = 0; i < 6; ++i) {
    EXPECT_NE(world.partition("t", i).leader, 2);
    EXPECT_NE(world.partition("t", i).leader, -1);
    EXPECT_EQ(world.partition("t", i).isr.size(), 2U);
  }
  const int32_t leader = world.partition("t", 0).leader;
  world.register_broker(2, world.image().find_broker(2)->epoch);
  world.unfence(2);
  EXPECT_EQ(world.partition("t", 0).leader, leader);
  EXPECT_EQ(world.partition("t", 0).isr.size(), 2U) << "only the leader adds a replica to the ISR";
}

TEST(BrokerLifecycle, invalid_registrations_are_rejected_as_in_kafka) {
  World world(2);
  LocalNode node;
  node.node_id = 3;
  node.cluster_id = "c";
  node.incarnation_id = id_of(900);
  node.log_dirs = {id_of(901)};
  const auto code_of = [&](const protocol::BrokerRegistrationRequest& request) {
    return world.controller().handle(request, {4, world.now_ms, world.end()}).response.error_code;
  };
  EXPECT_EQ(code_of(broker_registration(node, -1)), ErrorCode::none);
  auto request = broker_registration(node, -1);
  request.cluster_id = "other";
  EXPECT_EQ(code_of(request), ErrorCode::inconsistent_cluster_id);
  request = broker_registration(node, -1);
  request.log_dirs = {};
  EXPECT_EQ(code_of(request), ErrorCode::invalid_registration);
  request.log_dirs = {Uuid{0, 1}};
  EXPECT_EQ(code_of(request), ErrorCode::invalid_registration);
  request.log_dirs = {id_of(-1)};
  EXPECT_EQ(code_of(request), ErrorCode::invalid_registration) << "the directory belongs to broker 1";
  request = broker_registration(node, -1);
  std::erase_if(request.features, [](const auto& feature) { return feature.name == "group.version"; });
  EXPECT_EQ(code_of(request), ErrorCode::unsupported_version);
  request = broker_registration(node, -1);
  std::erase_if(request.features, [](const auto& feature) { return feature.name == "metadata.version"; });
  EXPECT_EQ(code_of(request), ErrorCode::invalid_registration);
  node.node_id = 2;
  node.log_dirs = {id_of(-2)};
  EXPECT_EQ(code_of(broker_registration(node, -1)), ErrorCode::duplicate_broker_registration)
      << "the previous incarnation's session is still valid";
  world.now_ms += 9000;
  EXPECT_EQ(code_of(broker_registration(node, -1)), ErrorCode::none);
}

TEST(BrokerLifecycle, the_same_incarnation_keeps_its_epoch_and_stays_unfenced) {
  World world;
  const metadata::Broker broker = *world.image().find_broker(1);
  LocalNode node{1, "c", broker.incarnation_id, {{"PLAINTEXT", "elsewhere", 9093, 0}}, {}, {id_of(-1)}};
  const auto outcome = world.send(broker_registration(node, -1));
  EXPECT_EQ(outcome.response.broker_epoch, broker.epoch);
  EXPECT_FALSE(world.image().find_broker(1)->fenced);
  EXPECT_EQ(world.image().find_broker(1)->endpoints.front().host, "elsewhere");
}

TEST(BrokerLifecycle, a_stale_epoch_is_rejected) {
  World world;
  protocol::BrokerHeartbeatRequest stale;
  stale.broker_id = 1;
  stale.broker_epoch = 0;
  EXPECT_EQ(world.send(stale).response.error_code, ErrorCode::stale_broker_epoch);
}

TEST(BrokerLifecycle, a_delayed_heartbeat_does_not_unfence_a_stopped_broker) {
  World world(2);
  protocol::BrokerHeartbeatRequest delayed_heartbeat;
  delayed_heartbeat.broker_id = 2;
  delayed_heartbeat.broker_epoch = world.image().find_broker(2)->epoch;
  delayed_heartbeat.current_metadata_offset = world.end().value() - 1;
  world.shut_down(2);
  EXPECT_TRUE(world.send(delayed_heartbeat).response.is_fenced);
  world.restart();  // the same must hold after a controller failover
  EXPECT_TRUE(world.send(delayed_heartbeat).response.is_fenced);
  world.unfence(2);
}

TEST(BrokerLifecycle, an_unknown_broker_cannot_be_unregistered) {
  World world(2);
  world.create("t", 1, 2);
  protocol::UnregisterBrokerRequest request;
  EXPECT_EQ(world.send(request).response.error_message, "Broker ID 0 is not currently registered");
  request.broker_id = 2;
  EXPECT_EQ(world.send(request).response.error_code, ErrorCode::none);
  EXPECT_EQ(world.image().find_broker(2), nullptr);
  EXPECT_EQ(world.partition("t").isr, ids({1}));
  EXPECT_EQ(world.partition("t").leader, 1);
}

TEST(UnregisterController, rejects_the_active_controller_and_unknown_ids) {
  World world;
  protocol::UnregisterControllerRequest request;
  request.controller_id = 1;
  EXPECT_EQ(world.send(request).response.error_code, ErrorCode::invalid_request)
      << "the active controller cannot unregister itself";
  request.controller_id = 2;
  EXPECT_EQ(world.send(request).response.error_code, ErrorCode::controller_id_not_registered);
  protocol::ControllerRegistrationRequest registration;
  registration.controller_id = 2;
  ASSERT_EQ(world.send(registration).response.error_code, ErrorCode::none);
  EXPECT_EQ(world.send(request).response.error_code, ErrorCode::none);
  EXPECT_FALSE(world.image().controllers.contains(2));
}

protocol::AssignReplicasToDirsResponse assign(World& world, const Uuid& topic, int32_t partition,
                                              const Uuid& directory) {
  protocol::AssignReplicasToDirsRequest request;
  request.broker_id = 1;
  request.broker_epoch = world.image().find_broker(1)->epoch;
  auto& directory_request = request.directories.emplace_back();
  directory_request.id = directory;
  auto& topic_request = directory_request.topics.emplace_back();
  topic_request.topic_id = topic;
  topic_request.partitions.emplace_back().partition_index = partition;
  return world.send(request).response;
}

ErrorCode error_of(const protocol::AssignReplicasToDirsResponse& response) {
  return response.directories.at(0).topics.at(0).partitions.at(0).error_code;
}

TEST(LogDirectories, replicas_in_an_offline_directory_do_not_lead) {
  World world(0);
  const Uuid a = id_of(501);
  const Uuid b = id_of(502);
  world.register_broker(1, -1, {a, b});
  world.unfence(1);
  world.create("t", 2);
  const Uuid topic = world.image().find_topic("t")->id;
  EXPECT_EQ(world.partition("t", 0).directories, std::vector{metadata::unassigned_directory});
  const int32_t epoch = world.partition("t", 0).leader_epoch;
  EXPECT_EQ(error_of(assign(world, topic, 0, a)), ErrorCode::none);
  EXPECT_EQ(error_of(assign(world, topic, 1, b)), ErrorCode::none);
  EXPECT_EQ(world.partition("t", 0).directories, std::vector{a});
  EXPECT_EQ(world.partition("t", 0).leader_epoch, epoch) << "assigning a directory does not change the leader";
  const size_t before = world.log.size();
  EXPECT_EQ(error_of(assign(world, topic, 0, a)), ErrorCode::none);
  EXPECT_EQ(world.log.size(), before) << "an unchanged assignment writes no record";

  protocol::BrokerHeartbeatRequest heartbeat;
  heartbeat.broker_id = 1;
  heartbeat.broker_epoch = world.image().find_broker(1)->epoch;
  heartbeat.current_metadata_offset = world.end().value() - 1;
  heartbeat.offline_log_dirs = {b};
  EXPECT_EQ(world.send(heartbeat).response.error_code, ErrorCode::none);
  EXPECT_EQ(world.image().find_broker(1)->log_dirs, std::vector{a});
  EXPECT_EQ(world.partition("t", 0).leader, 1);
  EXPECT_EQ(world.partition("t", 1).leader, -1);

  // Restart the broker without directory `b`, then restart it again with both directories.
  world.shut_down(1);
  world.register_broker(1, world.image().find_broker(1)->epoch, {a});
  world.unfence(1);
  EXPECT_EQ(world.partition("t", 0).leader, 1);
  EXPECT_EQ(world.partition("t", 1).leader, -1);
  world.shut_down(1);
  world.register_broker(1, world.image().find_broker(1)->epoch, {a, b});
  world.unfence(1);
  EXPECT_EQ(world.partition("t", 1).leader, 1);

  // A replica reported in an unknown directory cannot lead.
  EXPECT_EQ(error_of(assign(world, topic, 1, id_of(503))), ErrorCode::none);
  EXPECT_EQ(world.partition("t", 1).leader, -1);
  EXPECT_EQ(error_of(assign(world, topic, 1, b)), ErrorCode::none);
  EXPECT_EQ(world.partition("t", 1).leader, 1);
}

TEST(LogDirectories, unknown_topics_and_partitions_are_rejected) {
  World world;
  world.create("t");
  const Uuid topic = world.image().find_topic("t")->id;
  EXPECT_EQ(error_of(assign(world, id_of(9), 0, id_of(-1))), ErrorCode::unknown_topic_id);
  EXPECT_EQ(error_of(assign(world, topic, 7, id_of(-1))), ErrorCode::unknown_topic_or_partition);
  protocol::AssignReplicasToDirsRequest stale_request;
  stale_request.broker_id = 1;
  stale_request.broker_epoch = 0;
  EXPECT_EQ(world.send(stale_request).response.error_code, ErrorCode::stale_broker_epoch);
}

}  // namespace
}  // namespace moldau::controller::test
