// AclIndex must agree with the reference rules in acl_match.h for any set of ACLs.
#include "security/acl/acl_index.h"

#include <gtest/gtest.h>

#include <random>

#include "metadata/acl_codes.h"
#include "security/acl/acl_match.h"

namespace moldau::security {
namespace {

using metadata::Acl;
using metadata::AclPattern;
using metadata::AclPermission;
using Verdict = AclIndex::Verdict;
using enum Operation;

constexpr int8_t operation_all = metadata::all_operations;

class AclSetBuilder {
 public:
  AclSetBuilder& add(AclPermission permission, std::string principal, int8_t operation, AclPattern pattern,
                     std::string name, std::string host = "*", ResourceType type = ResourceType::topic) {
    const Uuid id{1, static_cast<int64_t>(acls_.size()) + 1};
    acls_.insert_or_assign(id, Acl{id, static_cast<int8_t>(type), std::move(name), static_cast<int8_t>(pattern),
                                   std::move(principal), std::move(host), operation, static_cast<int8_t>(permission)});
    return *this;
  }
  [[nodiscard]] const AclIndex::Acls& acls() const { return acls_; }
  [[nodiscard]] AclIndex index() const { return AclIndex(acls_); }

 private:
  AclIndex::Acls acls_;
};

constexpr auto allow = AclPermission::allow;
constexpr auto deny = AclPermission::deny;
constexpr auto literal = AclPattern::literal;
constexpr auto prefixed = AclPattern::prefixed;

int8_t code(Operation operation) { return static_cast<int8_t>(operation); }

Verdict verdict_for(const AclIndex& index, std::string user, Operation operation, std::string_view topic,
                    std::string_view host = "10.0.0.1") {
  const Principal principal{"User", std::move(user)};
  return index.decide({&principal, host}, {operation, ResourceType::topic, topic});
}

TEST(AclIndex, deny_takes_precedence) {
  const AclIndex index = AclSetBuilder()
                             .add(allow, "User:alice", operation_all, literal, "orders")
                             .add(deny, "User:*", code(write), prefixed, "ord")
                             .index();
  EXPECT_EQ(verdict_for(index, "alice", write, "orders"), Verdict::denied);
  EXPECT_EQ(verdict_for(index, "alice", read, "orders"), Verdict::allowed);
  EXPECT_EQ(verdict_for(index, "bob", read, "orders"), Verdict::not_allowed);
  EXPECT_EQ(verdict_for(index, "bob", read, "payments"), Verdict::no_acls);
}

TEST(AclIndex, all_matching_prefixes_apply) {
  const AclIndex index = AclSetBuilder()
                             .add(allow, "User:alice", code(read), prefixed, "a")
                             .add(allow, "User:bob", code(read), literal, "ab")
                             .add(allow, "User:carol", code(read), prefixed, "abc")
                             .add(allow, "User:dave", code(read), prefixed, "abb")
                             .index();
  EXPECT_EQ(verdict_for(index, "alice", read, "abcd"), Verdict::allowed);
  EXPECT_EQ(verdict_for(index, "bob", read, "abcd"), Verdict::not_allowed);
  EXPECT_EQ(verdict_for(index, "carol", read, "abcd"), Verdict::allowed);
  EXPECT_EQ(verdict_for(index, "dave", read, "abcd"), Verdict::not_allowed);
}

TEST(AclIndex, hosts_are_addresses_or_subnets) {
  const AclIndex index = AclSetBuilder()
                             .add(allow, "User:*", code(read), literal, "t", "10.1.0.0/16")
                             .add(deny, "User:*", code(read), literal, "t", "10.1.0.7")
                             .add(allow, "User:*", code(read), literal, "t", "::1")
                             .add(allow, "User:*", code(read), literal, "t", "client.example.com")
                             .index();
  EXPECT_EQ(verdict_for(index, "x", read, "t", "10.1.9.9"), Verdict::allowed);
  EXPECT_EQ(verdict_for(index, "x", read, "t", "::ffff:10.1.9.9"), Verdict::allowed);
  EXPECT_EQ(verdict_for(index, "x", read, "t", "10.1.0.7"), Verdict::denied);
  EXPECT_EQ(verdict_for(index, "x", read, "t", "10.2.0.7"), Verdict::not_allowed);
  EXPECT_EQ(verdict_for(index, "x", read, "t", "0:0:0:0:0:0:0:1"), Verdict::allowed);
  EXPECT_EQ(verdict_for(index, "x", read, "t", ""), Verdict::not_allowed);
}

TEST(AclIndex, unknown_operations_and_permission_types_grant_nothing) {
  const AclIndex index = AclSetBuilder()
                             .add(allow, "User:*", 40, literal, "t")
                             .add(static_cast<AclPermission>(9), "User:*", code(write), literal, "t")
                             .index();
  for (const Operation operation : {read, write, describe})
    EXPECT_NE(verdict_for(index, "x", operation, "t"), Verdict::allowed);
}

// Generates random ACL fields. The set of resource names is small, so that ACLs overlap.
class RandomChoice {
 public:
  explicit RandomChoice(uint64_t seed) : random_(seed) {}
  template <class T>
  T pick(std::initializer_list<T> choices) {
    return choices.begin()[random_() % choices.size()];
  }
  std::string name() {
    return pick<std::string>({"*", "a", "ab", "abc", "abd", "b", "ba", "bab", "a-b", "!a", "!b", "abcabc"});
  }
  Operation operation() {
    return pick({read, write, create, delete_, alter, describe, cluster_action, describe_configs, alter_configs});
  }
  ResourceType type() { return pick({ResourceType::topic, ResourceType::topic, ResourceType::group}); }

 private:
  std::mt19937_64 random_;
};

Verdict reference_decision(const AclIndex::Acls& acls, const Caller& caller, const Action& action) {
  const Principal any_user{"User", "anybody"};
  Verdict verdict = Verdict::no_acls;
  for (const auto& [id, acl] : acls) {
    Acl wildcard_acl = acl;
    wildcard_acl.principal = "User:*";
    wildcard_acl.host = "*";
    if (!matches_caller_and_resource(wildcard_acl, {&any_user, ""}, action.resource, action.name)) continue;
    if (verdict == Verdict::no_acls) verdict = Verdict::not_allowed;
    if (!matches_caller_and_resource(acl, caller, action.resource, action.name) ||
        !matches_operation(acl, action.operation))
      continue;
    if (acl.permission_type == static_cast<int8_t>(deny)) return Verdict::denied;
    verdict = Verdict::allowed;
  }
  return verdict;
}

TEST(AclIndex, matches_the_reference_implementation) {
  std::array<int, 4> verdict_counts{};
  for (uint64_t seed = 0; seed < 300; ++seed) {
    RandomChoice rng(seed);
    AclSetBuilder rules;
    for (size_t count = seed % 24; count > 0; --count)
      rules.add(rng.pick({allow, allow, deny}),
                rng.pick<std::string>({"User:*", "User:alice", "User:bob", "Group:alice", "User:a:b"}),
                rng.pick({operation_all, code(rng.operation())}), rng.pick({literal, prefixed}), rng.name(),
                rng.pick<std::string>({"*", "*", "10.0.0.1", "10.0.0.0/30", "10.0.0.2/31", "::/0", "fd00::1", "host"}),
                rng.type());
    const AclIndex index = rules.index();
    for (int i = 0; i < 100; ++i) {
      const Principal principal{rng.pick<std::string>({"User", "User", "Group"}),
                                rng.pick<std::string>({"alice", "bob", "carol", "a:b"})};
      const Caller caller{&principal, rng.pick<std::string_view>({"10.0.0.1", "10.0.0.2", "10.0.0.9", "fd00::1"})};
      const std::string name = rng.name();
      const Action action{rng.operation(), rng.type(), name};
      const Verdict verdict = index.decide(caller, action);
      ++verdict_counts[static_cast<size_t>(verdict)];
      ASSERT_EQ(verdict, reference_decision(rules.acls(), caller, action)) << "seed " << seed << ", " << name;
      ASSERT_EQ(index.denying_acl(caller, action) != nullptr, verdict == Verdict::denied);
    }
  }
  for (const int count : verdict_counts) EXPECT_GT(count, 500);
}

}  // namespace
}  // namespace moldau::security
