// A reference implementation of Kafka's rules for whether an ACL applies to an action. AclIndex gives the same results
// faster.
#pragma once

#include "metadata/image.h"
#include "security/authorizer.h"

namespace moldau::security {

// Whether the ACL matches this principal, host and resource.
[[nodiscard]] bool matches_caller_and_resource(const metadata::Acl& acl, const Caller& caller, ResourceType type,
                                               std::string_view name);
// Whether the ACL covers the operation. Allowing READ, WRITE, DELETE or ALTER implies DESCRIBE, and allowing
// ALTER_CONFIGS implies DESCRIBE_CONFIGS. DENY ACLs have no such implications.
[[nodiscard]] bool matches_operation(const metadata::Acl& acl, Operation operation);

// The bit mask of operations that imply `operation`, including itself.
[[nodiscard]] constexpr uint32_t operations_implying(Operation operation) {
  constexpr auto bits = [](auto... operations) { return (0U | ... | (1U << static_cast<int>(operations))); };
  using enum Operation;
  if (operation == describe) return bits(describe, read, write, delete_, alter);
  if (operation == describe_configs) return bits(describe_configs, alter_configs);
  return bits(operation);
}

}  // namespace moldau::security
