#include "metadata/acl_filter.h"

#include <gtest/gtest.h>

namespace moldau::metadata {
namespace {

Acl acl_on(std::string name, AclPattern pattern) {
  return {.id = {1, 1},
          .resource_type = 2,
          .resource_name = std::move(name),
          .pattern_type = static_cast<int8_t>(pattern),
          .principal = "User:alice",
          .host = "10.0.0.0/8",
          .operation = 3,
          .permission_type = 3};
}

bool is_found(AclPattern pattern, std::string name, const Acl& acl) {
  return AclFilter{.resource_name = std::move(name), .pattern_type = static_cast<int8_t>(pattern)}.matches(acl);
}

TEST(AclFilter, matches_resource_name_according_to_pattern_type) {
  using enum AclPattern;
  EXPECT_TRUE(is_found(any, "ord", acl_on("ord", prefixed)));
  EXPECT_FALSE(is_found(any, "orders", acl_on("ord", prefixed)));
  EXPECT_FALSE(is_found(literal, "ord", acl_on("ord", prefixed)));
  EXPECT_TRUE(is_found(match, "orders", acl_on("ord", prefixed)));
  EXPECT_TRUE(is_found(match, "orders", acl_on("*", literal)));
  EXPECT_TRUE(is_found(match, "orders", acl_on("orders", literal)));
  EXPECT_FALSE(is_found(match, "orders", acl_on("ord", literal)));
}

TEST(AclFilter, compares_every_specified_field) {
  const Acl acl = acl_on("t", AclPattern::literal);
  EXPECT_TRUE(AclFilter().matches(acl));
  EXPECT_TRUE((AclFilter{.principal = "User:alice", .host = "10.0.0.0/8", .operation = 3}).matches(acl));
  EXPECT_FALSE((AclFilter{.resource_type = 3}).matches(acl));
  EXPECT_FALSE((AclFilter{.principal = "User:*"}).matches(acl));
  EXPECT_FALSE((AclFilter{.host = "10.0.0.1"}).matches(acl));
  EXPECT_FALSE((AclFilter{.operation = all_operations}).matches(acl));
  EXPECT_FALSE((AclFilter{.permission_type = 2}).matches(acl));
}

TEST(AclFilter, rejects_unknown_codes) {
  EXPECT_FALSE(AclFilter().validation_error());
  EXPECT_TRUE((AclFilter{.resource_type = 0}).validation_error());
  EXPECT_TRUE((AclFilter{.pattern_type = 5}).validation_error());
  EXPECT_TRUE((AclFilter{.operation = 16}).validation_error());
  EXPECT_TRUE((AclFilter{.permission_type = -1}).validation_error());
}

TEST(AclCodes, lookup_ignores_case_and_separators) {
  for (const char* name : {"AlterConfigs", "alter-configs", "ALTER_CONFIGS", "alterconfigs"})
    EXPECT_EQ(find_acl_code(acl_operations(), name), 11) << name;
  EXPECT_EQ(find_acl_code(acl_operations(), "any"), std::nullopt);
  EXPECT_EQ(describe_acl(acl_on("ord", AclPattern::prefixed)),
            "allow Read to User:alice from 10.0.0.0/8 on Topic:ord...");
}

}  // namespace
}  // namespace moldau::metadata
