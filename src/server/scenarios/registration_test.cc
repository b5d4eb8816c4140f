// The metadata of a started node contains its registration.
#include <set>

#include "protocol/messages/api_versions_request.h"
#include "protocol/messages/api_versions_response.h"
#include "protocol/messages/describe_cluster_request.h"
#include "protocol/messages/describe_cluster_response.h"
#include "server/node_for_test.h"

namespace moldau::server {
namespace {

using runtime::task;

task<void> registration_scenario(TestBroker& broker) {
  const metadata::MetadataImage& image = *broker.broker().replicas.first_shard().image;
  const auto* controller = image.controllers.find(1);
  EXPECT_NE(controller, nullptr);
  if (controller == nullptr) co_return;
  EXPECT_EQ((*controller)->endpoints.size(), 1U);
  EXPECT_EQ((*controller)->endpoints.at(0).name, "CONTROLLER");
  EXPECT_EQ((*controller)->endpoints.at(0).host, "10.0.0.1");
  EXPECT_EQ((*controller)->endpoints.at(0).port, 9093);
  EXPECT_TRUE((*controller)->features.contains("metadata.version"));
  EXPECT_FALSE((*controller)->incarnation_id.is_zero());
}

TEST(Registration, contains_the_controllers_endpoints_and_features) { with_broker(registration_scenario); }

task<void> query_controller(TestBroker& broker) {
  broker.client().listener_name = "CONTROLLER";
  broker.client().role = broker.broker().role_of("CONTROLLER");
  protocol::DescribeClusterRequest request;
  request.endpoint_type = 2;
  const auto cluster = co_await broker.send<protocol::DescribeClusterResponse>(request);
  EXPECT_EQ(cluster.error_code, protocol::ErrorCode::none);
  EXPECT_EQ(cluster.endpoint_type, 2);
  EXPECT_EQ(cluster.controller_id, 1);
  EXPECT_EQ(cluster.brokers.size(), 1U);
  if (cluster.brokers.empty()) co_return;
  EXPECT_EQ(cluster.brokers[0].host, "10.0.0.1");
  EXPECT_EQ(cluster.brokers[0].port, 9093);

  protocol::ApiVersionsRequest versions_request;
  versions_request.client_software_name = versions_request.client_software_version = "test";
  std::set<int16_t> advertised;
  const auto api_versions = co_await broker.send<protocol::ApiVersionsResponse>(versions_request);
  for (const auto& api : api_versions.api_keys) advertised.insert(api.api_key);
  EXPECT_TRUE(advertised.contains(static_cast<int16_t>(protocol::ApiKey::describe_quorum)));
  EXPECT_FALSE(advertised.contains(static_cast<int16_t>(protocol::ApiKey::produce)))
      << "a controller has no partitions for producers";
  for (const protocol::ApiKey api :
       {protocol::ApiKey::fetch, protocol::ApiKey::fetch_snapshot, protocol::ApiKey::broker_registration,
        protocol::ApiKey::broker_heartbeat, protocol::ApiKey::alter_partition, protocol::ApiKey::envelope})
    EXPECT_TRUE(advertised.contains(static_cast<int16_t>(api))) << protocol::api_info(api).name;
}

TEST(Registration, controller_listener_advertises_controller_apis) { with_broker(query_controller); }

}  // namespace
}  // namespace moldau::server
