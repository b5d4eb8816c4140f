// ACL enums: their codes in requests and records, and their names in Kafka's tools.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "metadata/image.h"

namespace moldau::metadata {

// `any` and `match` are valid only in filters. `match` selects every pattern that applies to the named resource
// (KIP-290).
enum class AclPattern : int8_t { any = 1, match = 2, literal = 3, prefixed = 4 };
enum class AclPermission : int8_t { any = 1, deny = 2, allow = 3 };

// ANY is valid for every enum field of a filter; the operation ALL is also valid in an ACL.
inline constexpr int8_t any_acl_code = 1;
inline constexpr int8_t all_operations = 2;
// The wildcard for hosts, literal resource names and principal names.
inline constexpr std::string_view acl_wildcard = "*";

struct AclCode {
  int8_t code;
  std::string_view name;  // such as "TransactionalId" or "DescribeConfigs"
};
// All valid resource types and operations, excluding ANY.
[[nodiscard]] std::span<const AclCode> acl_resource_types();
[[nodiscard]] std::span<const AclCode> acl_operations();

// Returns the name, or the code in decimal if it is unknown.
[[nodiscard]] std::string acl_code_name(std::span<const AclCode> codes, int8_t code);
// Looks up a code by name, ignoring case, hyphens and underscores. Returns null for an unknown name.
[[nodiscard]] std::optional<int8_t> find_acl_code(std::span<const AclCode> codes, std::string_view name);

// Human-readable form: "deny Write to User:bob from 10.0.0.0/8 on Topic:orders". Prefixed patterns end in "...".
[[nodiscard]] std::string describe_acl(const Acl& acl);

}  // namespace moldau::metadata
