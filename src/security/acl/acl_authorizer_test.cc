#include "security/acl/acl_authorizer.h"

#include <gmock/gmock.h>

#include "base/log.h"

namespace moldau::security {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

const Principal alice{"User", "alice"};
const Principal admin{"User", "admin"};

class AclAuthorizerTest : public ::testing::Test {
 protected:
  AclAuthorizerTest() {
    set_log_sink([this](LogLevel, std::string_view line) { lines_.emplace_back(line); });
  }
  ~AclAuthorizerTest() override { set_log_sink(nullptr); }

  [[nodiscard]] AclAuthorizer make_authorizer(bool allow_everyone_if_no_acl_found = false) {
    return {{.super_users = {"User:admin"}, .allow_everyone_if_no_acl_found = allow_everyone_if_no_acl_found},
            [this] { return now_ms_; }};
  }
  static std::shared_ptr<const AclIndex> index_with(metadata::Acl acl) {
    AclIndex::Acls acls;
    acls.insert_or_assign(acl.id, acl);
    return std::make_shared<const AclIndex>(std::move(acls));
  }

  std::vector<std::string> lines_;
  int64_t now_ms_ = 1'000'000;
};

constexpr Action write_orders{Operation::write, ResourceType::topic, "orders"};
const metadata::Acl deny_acl{.id = {1, 1},
                             .resource_type = 2,
                             .resource_name = "ord",
                             .pattern_type = 4,
                             .principal = "User:alice",
                             .host = "10.0.0.0/8",
                             .operation = 4,
                             .permission_type = 2};

TEST_F(AclAuthorizerTest, allows_only_super_users_before_acls_are_loaded) {
  AclAuthorizer authorizer = make_authorizer(true);
  EXPECT_TRUE(authorizer.may({&admin, "10.0.0.1"}, write_orders));
  EXPECT_FALSE(authorizer.may({&alice, "10.0.0.1"}, write_orders));
  authorizer.set_acls(std::make_shared<const AclIndex>(AclIndex::Acls()));
  EXPECT_TRUE(authorizer.may({&alice, "10.0.0.1"}, write_orders));
}

TEST_F(AclAuthorizerTest, logs_denials_with_their_reason) {
  AclAuthorizer authorizer = make_authorizer();
  authorizer.set_acls(index_with(deny_acl));
  EXPECT_FALSE(authorizer.may({&alice, "10.0.0.1"}, write_orders));
  EXPECT_FALSE(authorizer.may({&alice, "11.0.0.1"}, write_orders));
  EXPECT_FALSE(authorizer.may({&alice, "10.0.0.1"}, {Operation::read, ResourceType::topic, "quiet", false}));
  EXPECT_THAT(lines_,
              ElementsAre("denied: User:alice from 10.0.0.1 may not Write Topic:orders (Produce): there is an ACL "
                          "to deny Write to User:alice from 10.0.0.0/8 on Topic:ord...",
                          "denied: User:alice from 11.0.0.1 may not Write Topic:orders (Produce): no ACL allows "
                          "it"));
}

TEST_F(AclAuthorizerTest, does_not_let_clients_flood_the_log) {
  AclAuthorizer authorizer = make_authorizer();
  for (int i = 0; i < 1000; ++i) EXPECT_FALSE(authorizer.may({&alice, "10.0.0.1"}, write_orders));
  EXPECT_EQ(lines_.size(), 1U);
  for (int i = 0; i < 1000; ++i) {
    const std::string name = "a\nb" + std::to_string(i);
    EXPECT_FALSE(authorizer.may({&alice, "10.0.0.1"}, {Operation::read, ResourceType::group, name}));
  }
  EXPECT_EQ(lines_.size(), LogRateLimiter::max_lines_per_source);
  EXPECT_THAT(lines_, ::testing::Each(Not(HasSubstr("\n"))));
  lines_.clear();
  now_ms_ += LogRateLimiter::interval_ms;
  EXPECT_FALSE(authorizer.may({&alice, "10.0.0.1"}, write_orders));
  EXPECT_THAT(lines_,
              ElementsAre(AllOf(HasSubstr("999 more times"), HasSubstr("orders")),
                          HasSubstr("951 other requests from 10.0.0.1"), HasSubstr("may not Write Topic:orders")));
}

TEST_F(AclAuthorizerTest, counts_denials_by_api) {
  std::vector<protocol::ApiKey> denied;
  AclAuthorizer authorizer({}, [] { return 0; }, [&denied](protocol::ApiKey api) { denied.push_back(api); });
  const Caller caller{.principal = &alice, .host = "10.0.0.1", .api = protocol::ApiKey::fetch};
  EXPECT_FALSE(authorizer.may(caller, write_orders));
  EXPECT_FALSE(authorizer.may(caller, write_orders));
  EXPECT_FALSE(authorizer.may(caller, {Operation::read, ResourceType::topic, "quiet", false}));
  EXPECT_THAT(denied, ElementsAre(protocol::ApiKey::fetch, protocol::ApiKey::fetch));
}

TEST_F(AclAuthorizerTest, authorizes_by_resource_type_unless_denied) {
  AclAuthorizer authorizer = make_authorizer();
  metadata::Acl allow_acl = deny_acl;
  allow_acl.permission_type = 3;
  authorizer.set_acls(index_with(allow_acl));
  EXPECT_TRUE(authorizer.authorize_by_resource_type({&alice, "10.0.0.1"}, Operation::write, ResourceType::topic));
  EXPECT_FALSE(authorizer.authorize_by_resource_type({&alice, "11.0.0.1"}, Operation::write, ResourceType::topic));
  EXPECT_FALSE(authorizer.authorize_by_resource_type({&alice, "10.0.0.1"}, Operation::read, ResourceType::topic));
  authorizer.set_acls(index_with(deny_acl));
  EXPECT_FALSE(authorizer.authorize_by_resource_type({&alice, "10.0.0.1"}, Operation::write, ResourceType::topic));
  EXPECT_TRUE(authorizer.authorize_by_resource_type({&admin, "10.0.0.1"}, Operation::write, ResourceType::topic));
}

}  // namespace
}  // namespace moldau::security
