// Prints ACLs, as a table or as JSON.
#pragma once

#include <boost/json/array.hpp>
#include <string>
#include <vector>

#include "client/admin/acls.h"

namespace moldau::tooling {

[[nodiscard]] boost::json::array acls_json(const std::vector<client::Acl>& acls);
// Formats one ACL per row, sorted by resource.
[[nodiscard]] std::string acls_table(std::vector<client::Acl> acls);

}  // namespace moldau::tooling
