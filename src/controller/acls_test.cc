#include <gmock/gmock.h>

#include "controller/world_for_test.h"

namespace moldau::controller::test {
namespace {

using protocol::CreateAclsRequest;
using protocol::DeleteAclsRequest;
using protocol::ErrorCode;
using ::testing::HasSubstr;

CreateAclsRequest::AclCreation read_acl(std::string topic) {
  return {.resource_type = 2,
          .resource_name = std::move(topic),
          .resource_pattern_type = 3,
          .principal = "User:alice",
          .host = "*",
          .operation = 3,
          .permission_type = 3};
}

CreateAclsRequest create_acls_request(std::vector<CreateAclsRequest::AclCreation> acls) {
  CreateAclsRequest request;
  request.creations = std::move(acls);
  return request;
}

TEST(Acls, creation_is_idempotent) {
  World world;
  const auto outcome = world.send(create_acls_request({read_acl("a"), read_acl("b"), read_acl("a")}));
  EXPECT_EQ(outcome.records.size(), 2U);
  for (const auto& result : outcome.response.results) {
    EXPECT_EQ(result.error_code, ErrorCode::none);
    EXPECT_EQ(result.error_message, std::nullopt);
  }
  EXPECT_EQ(world.image().acls.size(), 2U);
  EXPECT_TRUE(world.send(create_acls_request({read_acl("b")})).records.empty());
}

TEST(Acls, invalid_acls_are_rejected_with_an_actionable_message) {
  World world;
  const auto error_for = [&](const std::function<void(CreateAclsRequest::AclCreation&)>& change) {
    auto acl = read_acl("t");
    change(acl);
    const auto outcome = world.send(create_acls_request({acl, read_acl("kept")})).response;
    EXPECT_EQ(outcome.results.at(0).error_code, ErrorCode::invalid_request);
    EXPECT_EQ(outcome.results.at(1).error_code, ErrorCode::none);
    return outcome.results.at(0).error_message.value_or("");
  };
  EXPECT_THAT(error_for([](auto& acl) { acl.resource_type = 1; }), HasSubstr("resource type 1"));
  EXPECT_THAT(error_for([](auto& acl) { acl.resource_type = 99; }), HasSubstr("resource type 99"));
  EXPECT_THAT(error_for([](auto& acl) { acl.resource_type = 4; }), HasSubstr("kafka-cluster"));
  EXPECT_THAT(error_for([](auto& acl) { acl.resource_name = ""; }), HasSubstr("* for all"));
  EXPECT_THAT(error_for([](auto& acl) { acl.resource_pattern_type = 2; }), HasSubstr("LITERAL or PREFIXED"));
  EXPECT_THAT(error_for([](auto& acl) { acl.operation = 1; }), HasSubstr("operation 1"));
  EXPECT_THAT(error_for([](auto& acl) { acl.permission_type = 0; }), HasSubstr("ALLOW or DENY"));
  EXPECT_THAT(error_for([](auto& acl) { acl.principal = "alice"; }), HasSubstr("User:alice"));
  EXPECT_THAT(error_for([](auto& acl) { acl.host = ""; }), HasSubstr("* for all"));
  EXPECT_THAT(error_for([](auto& acl) { acl.host = "10.0.0.0/33"; }), HasSubstr("10.1.0.0/16"));
}

TEST(Acls, delete_filters_may_overlap) {
  World world;
  auto prefixed_acl = read_acl("pre");
  prefixed_acl.resource_pattern_type = 4;
  world.send(create_acls_request({read_acl("prefix"), read_acl("*"), read_acl("other"), prefixed_acl}));

  DeleteAclsRequest request;
  request.filters.push_back({.resource_type_filter = 2,
                             .resource_name_filter = "prefix",
                             .pattern_type_filter = 2,  // MATCH
                             .principal_filter = std::nullopt,
                             .host_filter = std::nullopt,
                             .operation = 1,
                             .permission_type = 1});
  request.filters.push_back(request.filters.front());
  request.filters.back().pattern_type_filter = 3;
  request.filters.push_back(request.filters.front());
  request.filters.back().operation = 77;
  const auto outcome = world.send(request);
  EXPECT_EQ(outcome.records.size(), 3U);
  EXPECT_EQ(outcome.response.filter_results.at(0).matching_acls.size(), 3U);
  EXPECT_EQ(outcome.response.filter_results.at(1).matching_acls.size(), 1U);
  EXPECT_EQ(outcome.response.filter_results.at(2).error_code, ErrorCode::invalid_request);
  EXPECT_EQ(world.image().acls.size(), 1U);
}

TEST(Acls, are_searched_in_linear_time) {
  World world;
  constexpr size_t count = 4000;
  CreateAclsRequest creation;
  DeleteAclsRequest exact_filters;
  for (size_t i = 0; i < count; ++i) {
    creation.creations.push_back(read_acl(std::to_string(i)));
    exact_filters.filters.push_back({2, std::to_string(i), 3, "User:alice", "*", 3, 3, {}});
  }
  (void)world.send(creation);
  DeleteAclsRequest wildcard_filters;
  wildcard_filters.filters.assign(500, {1, std::nullopt, 1, std::nullopt, "10.0.0.1", 1, 1, {}});
  const auto results = world.send(wildcard_filters).response.filter_results;
  EXPECT_EQ(results.front().error_code, ErrorCode::none);
  EXPECT_THAT(results.back().error_message.value_or(""), HasSubstr("too many filters"));
  EXPECT_EQ(world.send(exact_filters).records.size(), count);
}

}  // namespace
}  // namespace moldau::controller::test
