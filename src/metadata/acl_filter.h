// AclFilter: which ACLs a request means (DescribeAcls, DeleteAcls).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "metadata/acl_terms.h"
#include "metadata/image.h"

namespace moldau::metadata {

// As made, it matches every ACL.
struct AclFilter {
  int8_t resource_type = any_acl_term;
  std::optional<std::string> resource_name;
  int8_t pattern_type = any_acl_term;
  std::optional<std::string> principal;
  std::optional<std::string> host;  // the text of an ACL, not an address that it applies to
  int8_t operation = any_acl_term;
  int8_t permission_type = any_acl_term;

  [[nodiscard]] bool matches(const Acl& acl) const;
  // Says which field has a number without a meaning; null if none has.
  [[nodiscard]] std::optional<std::string> problem() const;
};

// Reads the filter of a DescribeAcls request, or one of a DeleteAcls request.
template <class Request>
[[nodiscard]] AclFilter filter_of(const Request& request) {
  return {.resource_type = request.resource_type_filter,
          .resource_name = request.resource_name_filter,
          .pattern_type = request.pattern_type_filter,
          .principal = request.principal_filter,
          .host = request.host_filter,
          .operation = request.operation,
          .permission_type = request.permission_type};
}

}  // namespace moldau::metadata
