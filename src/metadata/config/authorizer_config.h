// Authorizer configuration: the keys that Kafka's StandardAuthorizer reads.
#pragma once

#include <string>
#include <vector>

namespace moldau::metadata {

struct AuthorizerConfig {
  std::vector<std::string> super_users;  // TYPE:NAME principals that bypass ACL checks
  bool allow_everyone_if_no_acl_found = false;
};

}  // namespace moldau::metadata
