#include "metadata/acl_codes.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"

namespace moldau::metadata {

namespace {

constexpr AclCode resource_types[] = {{2, "Topic"},           {3, "Group"},           {4, "Cluster"},
                                      {5, "TransactionalId"}, {6, "DelegationToken"}, {7, "User"}};

constexpr AclCode operations[] = {{2, "All"},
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

std::string normalize_acl_name(std::string_view name) {
  std::string text = lower_case(name);
  std::erase_if(text, [](char c) { return c == '-' || c == '_'; });
  return text;
}

}  // namespace

std::span<const AclCode> acl_resource_types() { return resource_types; }
std::span<const AclCode> acl_operations() { return operations; }

std::string acl_code_name(std::span<const AclCode> codes, int8_t code) {
  const auto found = std::ranges::find(codes, code, &AclCode::code);
  return found == codes.end() ? std::to_string(code) : std::string(found->name);
}

std::optional<int8_t> find_acl_code(std::span<const AclCode> codes, std::string_view name) {
  const std::string normalized = normalize_acl_name(name);
  for (const AclCode& entry : codes)
    if (normalize_acl_name(entry.name) == normalized) return entry.code;
  return std::nullopt;
}

std::string describe_acl(const Acl& acl) {
  const bool is_prefix = acl.pattern_type == static_cast<int8_t>(AclPattern::prefixed);
  return fmt::format("{} {} to {} from {} on {}:{}{}",
                     acl.permission_type == static_cast<int8_t>(AclPermission::deny) ? "deny" : "allow",
                     acl_code_name(operations, acl.operation), acl.principal, acl.host,
                     acl_code_name(resource_types, acl.resource_type), acl.resource_name, is_prefix ? "..." : "");
}

}  // namespace moldau::metadata
