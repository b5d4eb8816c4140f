#include "tooling/acl_output.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <tuple>

#include "metadata/acl_codes.h"
#include "tooling/table.h"

namespace moldau::tooling {

namespace {

struct AclLabels {
  explicit AclLabels(const client::Acl& acl)
      : type(metadata::acl_code_name(metadata::acl_resource_types(), acl.resource_type)),
        pattern(acl.resource_pattern_type == static_cast<int8_t>(metadata::AclPattern::prefixed) ? "prefix"
                                                                                                 : "literal"),
        operation(metadata::acl_code_name(metadata::acl_operations(), acl.operation)),
        permission(acl.permission_type == static_cast<int8_t>(metadata::AclPermission::deny) ? "deny" : "allow") {}
  std::string type;
  std::string pattern;
  std::string operation;
  std::string permission;
};

}  // namespace

boost::json::array acls_json(const std::vector<client::Acl>& acls) {
  boost::json::array json;
  for (const client::Acl& acl : acls) {
    const AclLabels labels(acl);
    json.push_back(boost::json::object{{"principal", acl.principal},
                                       {"permission", labels.permission},
                                       {"operation", labels.operation},
                                       {"resource_type", labels.type},
                                       {"resource", acl.resource_name},
                                       {"pattern", labels.pattern},
                                       {"host", acl.host}});
  }
  return json;
}

std::string acls_table(std::vector<client::Acl> acls) {
  std::ranges::sort(acls, {}, [](const client::Acl& acl) {
    return std::tie(acl.resource_type, acl.resource_name, acl.resource_pattern_type, acl.principal, acl.permission_type,
                    acl.operation, acl.host);
  });
  Table table({{"RESOURCE"}, {"NAME"}, {"PATTERN"}, {"PRINCIPAL"}, {"PERMISSION"}, {"OPERATION"}, {"HOST"}});
  for (const client::Acl& acl : acls) {
    const AclLabels labels(acl);
    table.add(
        {labels.type, acl.resource_name, labels.pattern, acl.principal, labels.permission, labels.operation, acl.host});
  }
  return table.to_string();
}

}  // namespace moldau::tooling
