#include "metadata/acl_filter.h"

#include <fmt/format.h>

#include <algorithm>

namespace moldau::metadata {

namespace {

bool fits(int8_t wanted, int8_t given) { return wanted == any_acl_term || wanted == given; }
bool fits(const std::optional<std::string>& wanted, const std::string& given) { return !wanted || *wanted == given; }

bool is_term(std::span<const AclTerm> terms, int8_t code) {
  return code == any_acl_term || std::ranges::find(terms, code, &AclTerm::code) != terms.end();
}

}  // namespace

bool AclFilter::matches(const Acl& acl) const {
  if (!fits(resource_type, acl.resource_type) || !fits(principal, acl.principal) || !fits(host, acl.host) ||
      !fits(operation, acl.operation) || !fits(permission_type, acl.permission_type))
    return false;
  if (pattern_type != static_cast<int8_t>(AclPattern::match))
    return fits(pattern_type, acl.pattern_type) && fits(resource_name, acl.resource_name);
  if (!resource_name) return true;
  if (acl.pattern_type == static_cast<int8_t>(AclPattern::prefixed))
    return resource_name->starts_with(acl.resource_name);
  return acl.resource_name == *resource_name || acl.resource_name == acl_wildcard;
}

std::optional<std::string> AclFilter::problem() const {
  if (!is_term(acl_resource_types(), resource_type)) return fmt::format("There is no resource type {}.", resource_type);
  if (pattern_type < 1 || pattern_type > 4) return fmt::format("There is no pattern type {}.", pattern_type);
  if (!is_term(acl_operations(), operation)) return fmt::format("There is no operation {}.", operation);
  if (permission_type < 1 || permission_type > 3)
    return fmt::format("There is no permission type {}.", permission_type);
  return std::nullopt;
}

}  // namespace moldau::metadata
