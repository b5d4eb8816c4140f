// ACL enforcement: a change takes effect immediately, including on existing connections.
#include <gmock/gmock.h>

#include "protocol/messages/create_acls_request.h"
#include "protocol/messages/create_acls_response.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/delete_acls_request.h"
#include "protocol/messages/delete_acls_response.h"
#include "protocol/messages/describe_acls_request.h"
#include "protocol/messages/describe_acls_response.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "server/node_for_test.h"

namespace moldau::broker {

using namespace server;

namespace {

using protocol::CreateAclsRequest;
using protocol::ErrorCode;
using runtime::task;

void set_test_user(TestBroker& broker, std::string user) { broker.client().principal = {"User", std::move(user)}; }

task<ErrorCode> create_acl(TestBroker& broker, std::string prefix, int8_t permission_type) {
  CreateAclsRequest request;
  request.creations.push_back({.resource_type = 2,
                               .resource_name = std::move(prefix),
                               .resource_pattern_type = 4,
                               .principal = "User:alice",
                               .host = "10.0.0.0/16",
                               .operation = 3,
                               .permission_type = permission_type});
  co_return (co_await broker.send<protocol::CreateAclsResponse>(request)).results.at(0).error_code;
}

task<ErrorCode> read_offsets(TestBroker& broker) {
  protocol::ListOffsetsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = "orders";
  topic.partitions.emplace_back().timestamp = -1;
  co_return (co_await broker.send<protocol::ListOffsetsResponse>(request, 7)).topics.at(0).partitions.at(0).error_code;
}

task<void> acl_scenario(TestBroker& broker) {
  constexpr int8_t deny = 2;
  constexpr int8_t allow = 3;
  set_test_user(broker, "admin");
  protocol::CreateTopicsRequest create_request;
  auto& topic = create_request.topics.emplace_back();
  topic.name = "orders";
  topic.num_partitions = topic.replication_factor = 1;
  co_await broker.send<protocol::CreateTopicsResponse>(create_request);

  set_test_user(broker, "alice");
  EXPECT_EQ(co_await read_offsets(broker), ErrorCode::topic_authorization_failed);
  EXPECT_EQ(co_await create_acl(broker, "ord", allow), ErrorCode::cluster_authorization_failed);
  set_test_user(broker, "admin");
  EXPECT_EQ(co_await create_acl(broker, "ord", allow), ErrorCode::none);
  set_test_user(broker, "alice");
  EXPECT_EQ(co_await read_offsets(broker), ErrorCode::none);
  EXPECT_EQ((co_await broker.send<protocol::DescribeAclsResponse>(protocol::DescribeAclsRequest{})).error_code,
            ErrorCode::cluster_authorization_failed);

  set_test_user(broker, "admin");
  EXPECT_EQ(co_await create_acl(broker, "orders", deny), ErrorCode::none);
  protocol::DescribeAclsRequest describe_request;
  describe_request.resource_type_filter = describe_request.pattern_type_filter = describe_request.operation =
      describe_request.permission_type = 1;
  describe_request.resource_name_filter = describe_request.principal_filter = describe_request.host_filter =
      std::nullopt;
  const auto describe_response = co_await broker.send<protocol::DescribeAclsResponse>(describe_request);
  EXPECT_EQ(describe_response.resources.size(), 2U);
  EXPECT_EQ(describe_response.resources.at(1).resource_name, "orders");
  EXPECT_EQ(describe_response.resources.at(1).acls.at(0).permission_type, deny);
  describe_request.operation = 99;
  EXPECT_EQ((co_await broker.send<protocol::DescribeAclsResponse>(describe_request)).error_code,
            ErrorCode::invalid_request);

  protocol::DeleteAclsRequest delete_request;
  delete_request.filters.push_back({.resource_type_filter = 1,
                                    .resource_name_filter = std::nullopt,
                                    .pattern_type_filter = 1,
                                    .principal_filter = "User:alice",
                                    .host_filter = std::nullopt,
                                    .operation = 1,
                                    .permission_type = allow});
  const auto delete_response = co_await broker.send<protocol::DeleteAclsResponse>(delete_request);
  EXPECT_EQ(delete_response.filter_results.at(0).matching_acls.size(), 1U);
  set_test_user(broker, "alice");
  EXPECT_EQ(co_await read_offsets(broker), ErrorCode::topic_authorization_failed);
}

TEST(Acls, apply_to_open_connections_immediately) {
  with_broker(
      acl_scenario, 2,
      {"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin"});
}

}  // namespace
}  // namespace moldau::broker
