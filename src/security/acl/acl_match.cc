#include "security/acl/acl_match.h"

#include "base/ip_address.h"
#include "metadata/acl_codes.h"

namespace moldau::security {

using metadata::AclPattern;
using metadata::AclPermission;

static bool matches_host(std::string_view acl_host, std::string_view host) {
  if (acl_host == metadata::acl_wildcard || acl_host == host) return true;
  const auto address = parse_ip_address(host);
  if (!address) return false;
  if (const auto subnet = parse_subnet(acl_host)) return subnet->contains(address->unmapped());
  const auto acl_address = parse_ip_address(acl_host);
  return acl_address && acl_address->unmapped() == address->unmapped();
}

bool matches_caller_and_resource(const metadata::Acl& acl, const Caller& caller, ResourceType type,
                                 std::string_view name) {
  if (acl.resource_type != static_cast<int8_t>(type)) return false;
  const bool is_prefix = acl.pattern_type == static_cast<int8_t>(AclPattern::prefixed);
  if (is_prefix ? !name.starts_with(acl.resource_name)
                : acl.resource_name != name && acl.resource_name != metadata::acl_wildcard)
    return false;
  const std::string_view principal = acl.principal;
  const size_t colon = principal.find(':');
  const bool is_same_principal = colon != std::string_view::npos &&
                                 principal.substr(0, colon) == caller.principal->type &&
                                 principal.substr(colon + 1) == caller.principal->name;
  return (is_same_principal || principal == "User:*") && matches_host(acl.host, caller.host);
}

bool matches_operation(const metadata::Acl& acl, Operation operation) {
  if (acl.operation == metadata::all_operations) return true;
  if (acl.permission_type == static_cast<int8_t>(AclPermission::deny))
    return acl.operation == static_cast<int8_t>(operation);
  return acl.operation >= 0 && acl.operation < 32 && (operations_implying(operation) >> acl.operation & 1) != 0;
}

}  // namespace moldau::security
