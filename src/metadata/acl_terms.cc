#include "metadata/acl_terms.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/letter_case.h"

namespace moldau::metadata {

namespace {

constexpr AclTerm resource_types[] = {{2, "Topic"},           {3, "Group"},           {4, "Cluster"},
                                      {5, "TransactionalId"}, {6, "DelegationToken"}, {7, "User"}};

constexpr AclTerm operations[] = {{2, "All"},
                                  {3, "Read"},
                                  {4, "Write"},
                                  {5, "Create"},
                                  {6, "Delete"},
                                  {7, "Alter"},
                                  {8, "Describe"},
                                  {9, "ClusterAction"},
                                  {10, "DescribeConfigs"},
                                  {11, "AlterConfigs"},
                                  {12, "IdempotentWrite"},
                                  {13, "CreateTokens"},
                                  {14, "DescribeTokens"},
                                  {15, "TwoPhaseCommit"}};

std::string plain(std::string_view name) {
  std::string text = lower_case(name);
  std::erase_if(text, [](char c) { return c == '-' || c == '_'; });
  return text;
}

}  // namespace

std::span<const AclTerm> acl_resource_types() { return resource_types; }
std::span<const AclTerm> acl_operations() { return operations; }

std::string name_of_term(std::span<const AclTerm> terms, int8_t code) {
  const auto found = std::ranges::find(terms, code, &AclTerm::code);
  return found == terms.end() ? std::to_string(code) : std::string(found->name);
}

std::optional<int8_t> find_acl_term(std::span<const AclTerm> terms, std::string_view name) {
  const std::string wanted = plain(name);
  for (const AclTerm& term : terms)
    if (plain(term.name) == wanted) return term.code;
  return std::nullopt;
}

std::string describe_acl(const Acl& acl) {
  const bool is_prefix = acl.pattern_type == static_cast<int8_t>(AclPattern::prefixed);
  return fmt::format("{} {} to {} from {} on {}:{}{}",
                     acl.permission_type == static_cast<int8_t>(AclPermission::deny) ? "deny" : "allow",
                     name_of_term(operations, acl.operation), acl.principal, acl.host,
                     name_of_term(resource_types, acl.resource_type), acl.resource_name, is_prefix ? "..." : "");
}

}  // namespace moldau::metadata
