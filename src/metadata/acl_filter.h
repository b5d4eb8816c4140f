// AclFilter: selects the ACLs of a DescribeAcls or DeleteAcls request. Kafka: AclBindingFilter.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "metadata/acl_codes.h"
#include "metadata/image.h"

namespace moldau::metadata {

// A default-constructed filter matches every ACL.
struct AclFilter {
  int8_t resource_type = any_acl_code;
  std::optional<std::string> resource_name;
  int8_t pattern_type = any_acl_code;
  std::optional<std::string> principal;
  std::optional<std::string> host;  // compared literally with the ACL's host, not matched as an address
  int8_t operation = any_acl_code;
  int8_t permission_type = any_acl_code;

  [[nodiscard]] bool matches(const Acl& acl) const;
  // Returns an error message if a field has an unknown code; otherwise null.
  [[nodiscard]] std::optional<std::string> validation_error() const;
};

// Evaluates many filters against one image. A filter with a resource name or principal is compared only with the ACLs
// indexed under that key. The image must outlive the search.
class AclSearch {
 public:
  using Acls = std::vector<const Acl*>;

  AclSearch(const MetadataImage& image, std::span<const AclFilter> filters);
  // Returns the ACLs that match `filter`, which must be one of the filters passed to the constructor. Returns null once
  // all calls together have exceeded a work limit of a few passes over all ACLs.
  [[nodiscard]] std::optional<Acls> find(const AclFilter& filter);

 private:
  Acls all_;
  std::unordered_map<std::string, Acls> by_resource_;
  std::unordered_map<std::string, Acls> by_principal_;
  size_t cost_ = 0;
};

// Converts a DescribeAcls request, or one filter of a DeleteAcls request.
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
