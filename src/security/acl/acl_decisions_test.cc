// Compares decisions with those of Apache Kafka 4.4.0's StandardAuthorizer on the same 10,000 random ACL sets
// (tests/programs/apache-kafka/AclDecisions.java). testdata/acl_decisions.txt has one hex digit per set, with one bit
// for each of four queries. The last query authorizes by resource type.
#include <gtest/gtest.h>

#include <fstream>
#include <span>

#include "metadata/acl_codes.h"
#include "security/acl/acl_authorizer.h"

namespace moldau::security {
namespace {

using Strings = std::span<const std::string_view>;
constexpr std::string_view names[] = {"*",  "a",      "ab",        "abc",   "abd", "b",
                                      "ba", "orders", "orders-eu", "order", "o",   "z"};
constexpr std::string_view principals[] = {"User:*", "User:alice", "User:bob", "Group:alice", "User:CN=bob:x,O=y"};
constexpr std::string_view hosts[] = {
    "*", "*", "10.0.0.1", "10.0.0.0/30", "10.0.0.2/31", "0:0:0:0:0:0:0:1", "0:0:0:0:0:0:0:0/127", "host"};
constexpr std::string_view clients[] = {"10.0.0.1", "10.0.0.3", "10.0.0.9", "0:0:0:0:0:0:0:1"};

// Knuth's linear congruential generator, as in AclDecisions.java.
class LcgRandom {
 public:
  explicit LcgRandom(uint64_t seed) : state_(seed) {}
  int next_int(int limit) {
    state_ = state_ * 6364136223846793005U + 1442695040888963407U;
    return static_cast<int>(state_ >> 33) % limit;
  }
  std::string_view pick(Strings choices) {
    return choices[static_cast<size_t>(next_int(static_cast<int>(choices.size())))];
  }
  int8_t operation() { return static_cast<int8_t>(3 + next_int(10)); }
  int8_t type() { return static_cast<int8_t>(2 + next_int(2)); }

 private:
  uint64_t state_;
};

metadata::Acl random_acl(LcgRandom& rng, const Uuid& id) {
  metadata::Acl acl;
  acl.id = id;
  acl.permission_type =
      static_cast<int8_t>(rng.next_int(3) == 0 ? metadata::AclPermission::deny : metadata::AclPermission::allow);
  acl.principal = rng.pick(principals);
  acl.operation = rng.next_int(3) == 0 ? metadata::all_operations : rng.operation();
  acl.pattern_type =
      static_cast<int8_t>(rng.next_int(2) == 0 ? metadata::AclPattern::literal : metadata::AclPattern::prefixed);
  acl.resource_name = rng.pick(names);
  acl.host = rng.pick(hosts);
  acl.resource_type = rng.type();
  return acl;
}

int decisions_for(uint64_t seed) {
  LcgRandom rng(seed);
  metadata::AuthorizerConfig config;
  if (rng.next_int(4) == 0) config.super_users = {"User:bob", "Group:x"};
  config.allow_everyone_if_no_acl_found = rng.next_int(4) == 0;
  AclAuthorizer authorizer(config, [] { return 0; });
  AclIndex::Acls acls;
  for (int count = rng.next_int(12); count > 0; --count) {
    const Uuid id{1, count};
    acls.insert_or_assign(id, random_acl(rng, id));
  }
  authorizer.set_acls(std::make_shared<const AclIndex>(std::move(acls)));

  int decisions = 0;
  for (int query = 0; query < 4; ++query) {
    std::string_view principal_name = rng.pick(principals);
    if (principal_name == "User:*") principal_name = "User:carol";
    const Principal principal{std::string(principal_name.substr(0, principal_name.find(':'))),
                              std::string(principal_name.substr(principal_name.find(':') + 1))};
    const Caller caller{&principal, rng.pick(clients)};
    const auto operation = static_cast<Operation>(rng.operation());
    const auto type = static_cast<ResourceType>(rng.type());
    const std::string_view name = rng.pick(names);
    const bool is_allowed = query == 3 ? authorizer.authorize_by_resource_type(caller, operation, type)
                                       : authorizer.may(caller, {operation, type, name, false});
    if (is_allowed) decisions |= 1 << query;
  }
  return decisions;
}

TEST(AclDecisions, match_apache_kafka) {
  std::ifstream file(std::string(MOLDAU_SOURCE_DIR) + "/src/security/acl/testdata/acl_decisions.txt");
  uint64_t seed = 0;
  for (char digit = 0; file >> digit; ++seed)
    ASSERT_EQ(decisions_for(seed), std::stoi(std::string(1, digit), nullptr, 16)) << "set " << seed;
  EXPECT_EQ(seed, 10'000U);
}

}  // namespace
}  // namespace moldau::security
