#include "cli/acl_output.h"

#include <algorithm>
#include <boost/json/object.hpp>
#include <tuple>

#include "cli/table.h"
#include "metadata/acl_terms.h"

namespace moldau::cli {

namespace {

struct AclWords {
  explicit AclWords(const client::Acl& acl)
      : type(metadata::name_of_term(metadata::acl_resource_types(), acl.resource_type)),
        pattern(acl.resource_pattern_type == static_cast<int8_t>(metadata::AclPattern::prefixed) ? "prefix"
                                                                                                 : "literal"),
        operation(metadata::name_of_term(metadata::acl_operations(), acl.operation)),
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
    const AclWords words(acl);
    json.push_back(boost::json::object{{"principal", acl.principal},
                                       {"permission", words.permission},
                                       {"operation", words.operation},
                                       {"resource_type", words.type},
                                       {"resource", acl.resource_name},
                                       {"pattern", words.pattern},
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
    const AclWords words(acl);
    table.add(
        {words.type, acl.resource_name, words.pattern, acl.principal, words.permission, words.operation, acl.host});
  }
  return table.to_string();
}

}  // namespace moldau::cli
