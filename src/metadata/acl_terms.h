// The terms of ACLs: their numbers in requests and records, and the names that Kafka's tools have for them.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "metadata/image.h"

namespace moldau::metadata {

// Only filters have `any` and `match`. `match`: every pattern that applies to the resource of this name.
enum class AclPattern : int8_t { any = 1, match = 2, literal = 3, prefixed = 4 };
enum class AclPermission : int8_t { any = 1, deny = 2, allow = 3 };

// What each field may be in a filter, and also in an ACL.
inline constexpr int8_t any_acl_term = 1;
inline constexpr int8_t all_operations = 2;
// As the host, the name of a literal resource, or the name of a principal: every one.
inline constexpr std::string_view acl_wildcard = "*";

struct AclTerm {
  int8_t code;
  std::string_view name;  // TransactionalId, DescribeConfigs
};
// Without `any`.
[[nodiscard]] std::span<const AclTerm> acl_resource_types();
[[nodiscard]] std::span<const AclTerm> acl_operations();

// The name, or the number if there is none.
[[nodiscard]] std::string name_of_term(std::span<const AclTerm> terms, int8_t code);
// In any case of letters, with or without hyphens and underscores.
[[nodiscard]] std::optional<int8_t> find_acl_term(std::span<const AclTerm> terms, std::string_view name);

// For people: "deny Write to User:bob from 10.0.0.0/8 on Topic:orders*".
[[nodiscard]] std::string describe_acl(const Acl& acl);

}  // namespace moldau::metadata
