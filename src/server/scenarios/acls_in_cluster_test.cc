// ACL tests on a cluster in which all nodes and clients are User:ANONYMOUS and differ only by address.
#include "client/admin/acls.h"
#include "protocol/messages/create_acls_response.h"
#include "protocol/messages/metadata_request.h"
#include "protocol/messages/metadata_response.h"
#include "server/cluster_for_test.h"

namespace moldau::server {
namespace {

using client::Cluster;
using protocol::ErrorCode;
using runtime::task;

constexpr int8_t deny = 2;
constexpr int8_t allow = 3;
constexpr int8_t all_operations = 2;
constexpr const char* with_authorizer =
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"
    "allow.everyone.if.no.acl.found=true\n";

client::Acl acl_on_cluster(int8_t operation, int8_t permission, std::string host) {
  return {.resource_type = 4,
          .resource_name = "kafka-cluster",
          .principal = "User:*",
          .host = std::move(host),
          .operation = operation,
          .permission_type = permission};
}

task<ErrorCode> create_acl_via(Cluster& cluster, int broker, client::Acl acl) {
  const auto connection = co_await cluster.broker(broker);
  EXPECT_TRUE(connection) << connection.error().message;
  protocol::CreateAclsRequest request;
  request.creations = {std::move(acl)};
  const auto response = co_await (*connection)->call<protocol::CreateAclsResponse>(std::move(request));
  EXPECT_TRUE(response) << response.error().message;
  co_return response ? response->message.results.at(0).error_code : ErrorCode::unknown_server_error;
}

task<ErrorCode> request_topic_metadata(Cluster& cluster, int broker, std::string name) {
  const auto connection = co_await cluster.broker(broker);
  EXPECT_TRUE(connection) << connection.error().message;
  protocol::MetadataRequest request;
  request.topics.emplace().emplace_back().name = std::move(name);
  request.allow_auto_topic_creation = false;
  const auto response = co_await (*connection)->call<protocol::MetadataResponse>(std::move(request));
  EXPECT_TRUE(response) << response.error().message;
  co_return response ? response->message.topics.at(0).error_code : ErrorCode::unknown_server_error;
}

task<void> acls_scenario(Cluster& cluster) {
  constexpr int8_t alter = 7;
  constexpr int8_t describe = 8;
  co_await runtime::sleep_ms(2000);  // wait until every broker is in the metadata
  (void)co_await cluster.metadata(std::nullopt);
  // Authorize the nodes first: as soon as the cluster resource has any ACL, allow.everyone.if.no.acl.found no longer
  // covers them.
  EXPECT_EQ(co_await create_acl_via(cluster, 1, acl_on_cluster(all_operations, allow, "10.0.0.0/16")), ErrorCode::none);
  for (int broker = 1; broker <= 3; ++broker) {
    client::Acl acl = acl_on_cluster(describe, deny, "10.0.9.0/24");
    acl.resource_type = 2;
    acl.resource_name = fmt::format("hidden-{}", broker);
    EXPECT_EQ(co_await create_acl_via(cluster, broker, acl), ErrorCode::none);
  }
  co_await runtime::sleep_ms(2000);
  for (int broker = 1; broker <= 3; ++broker)
    for (const char* topic : {"hidden-1", "hidden-2", "hidden-3"})
      EXPECT_EQ(co_await request_topic_metadata(cluster, broker, topic), ErrorCode::topic_authorization_failed);

  // Authorization uses the client's address, not the forwarding broker's.
  EXPECT_EQ(co_await create_acl_via(cluster, 1, acl_on_cluster(alter, deny, "10.0.9.0/24")), ErrorCode::none);
  co_await runtime::sleep_ms(2000);
  for (int broker = 1; broker <= 3; ++broker)
    EXPECT_EQ(co_await create_acl_via(cluster, broker, acl_on_cluster(alter, allow, "10.0.9.1")),
              ErrorCode::cluster_authorization_failed);
}

TEST(AclsInCluster, are_enforced_on_every_broker_and_for_forwarded_requests) {
  TestCluster cluster(3, 1, with_authorizer, TestCluster::Controllers::every_broker);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client(acls_scenario);
  // Inter-node requests are still authorized.
  cluster.kill(2);
  cluster.start(2);
  EXPECT_TRUE(cluster.run_until_ready());
}

TEST(AclsInCluster, are_enforced_on_controller_once_acknowledged) {
  for (int broker = 1; broker <= 3; ++broker) {
    TestCluster cluster(3, 1, with_authorizer, TestCluster::Controllers::every_broker);
    ASSERT_TRUE(cluster.run_until_ready());
    cluster.world.off_shard_ms = 300;  // simulated time to build the ACL index
    cluster.run_client([broker](Cluster& client) -> task<void> {
      co_await runtime::sleep_ms(2000);
      (void)co_await client.metadata(std::nullopt);
      // With this ACL, only the nodes are authorized.
      EXPECT_EQ(co_await create_acl_via(client, broker, acl_on_cluster(all_operations, allow, "10.0.0.0/24")),
                ErrorCode::none);
      EXPECT_EQ(co_await create_acl_via(client, broker, acl_on_cluster(all_operations, allow, "10.0.9.1")),
                ErrorCode::cluster_authorization_failed);
    });
  }
}

TEST(AclsInCluster, controller_responds_even_if_applying_acls_is_slow) {
  TestCluster cluster(3, 1, with_authorizer, TestCluster::Controllers::first_broker);
  ASSERT_TRUE(cluster.run_until_ready());
  cluster.run_client([&cluster](Cluster& client) -> task<void> {
    co_await runtime::sleep_ms(2000);
    (void)co_await client.metadata(std::nullopt);
    cluster.world.off_shard_ms = 20'000;
    const int64_t start_ms = runtime::Shard::current().now_ms();
    EXPECT_EQ(co_await create_acl_via(client, 2, acl_on_cluster(all_operations, allow, "10.0.0.0/16")),
              ErrorCode::none);
    EXPECT_LT(runtime::Shard::current().now_ms() - start_ms, 2000);
  });
}

}  // namespace
}  // namespace moldau::server
