// Whether an ACL applies to an action: Kafka's rules, written down plainly. AclIndex gives the same answers fast.
#pragma once

#include "metadata/image.h"
#include "security/authorizer.h"

namespace moldau::security {

// Whether the ACL is for this principal, host and resource.
[[nodiscard]] bool is_about(const metadata::Acl& acl, const Caller& caller, ResourceType type, std::string_view name);
// Whether it allows or denies the operation there. An ACL that allows READ, WRITE, DELETE or ALTER allows DESCRIBE too,
// and ALTER_CONFIGS allows DESCRIBE_CONFIGS; one that denies them does not deny those.
[[nodiscard]] bool is_for(const metadata::Acl& acl, Operation operation);

// The operations that give permission for `operation`, as bits.
[[nodiscard]] constexpr uint32_t permitting(Operation operation) {
  constexpr auto bits = [](auto... operations) { return (0U | ... | (1U << static_cast<int>(operations))); };
  using enum Operation;
  if (operation == describe) return bits(describe, read, write, delete_, alter);
  if (operation == describe_configs) return bits(describe_configs, alter_configs);
  return bits(operation);
}

}  // namespace moldau::security
