// What the controller guards. The tests in src/mirrors cover the rest with two clusters.
#include <gmock/gmock.h>

#include "controller/world_for_test.h"
#include "metadata/config/mirror_settings.h"
#include "protocol/mirror_action.h"

namespace moldau::controller::test {
namespace {

using protocol::MirrorAction;

struct MirrorBrokers : ::testing::Test {
  protocol::AlterMirrorResponse alter(MirrorAction action) {
    protocol::AlterMirrorRequest request{.name = "m", .action = std::to_underlying(action)};
    if (action == MirrorAction::create)
      request.settings = {{"bootstrap.servers", "source:9092"}, {"source.cluster.id", "other"}};
    return world.send(request).response;
  }
  protocol::ErrorCode register_apache_kafka() {
    LocalNode node;
    node.node_id = 2;
    node.cluster_id = "c";
    node.incarnation_id = id_of(900);
    node.log_dirs = {id_of(901)};
    auto request = broker_registration(node, -1);
    std::erase_if(request.features, [](const auto& feature) { return feature.name == metadata::mirroring_feature; });
    return world.send(request).response.error_code;
  }

  World world;
};

TEST_F(MirrorBrokers, a_broker_that_would_write_to_the_copy_prevents_a_mirror) {
  EXPECT_EQ(register_apache_kafka(), protocol::ErrorCode::none);
  EXPECT_THAT(alter(MirrorAction::create).error_message.value_or(""),
              ::testing::HasSubstr("Broker 2 runs Apache Kafka"));
}

TEST_F(MirrorBrokers, such_a_broker_can_join_once_the_mirror_has_stopped) {
  EXPECT_EQ(alter(MirrorAction::create).error_message, std::nullopt);
  EXPECT_EQ(register_apache_kafka(), protocol::ErrorCode::unsupported_version);
  EXPECT_EQ(alter(MirrorAction::fail_over).error_message, std::nullopt);
  EXPECT_EQ(register_apache_kafka(), protocol::ErrorCode::none);
}

}  // namespace
}  // namespace moldau::controller::test
