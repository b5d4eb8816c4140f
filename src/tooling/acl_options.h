// Converts the options of `moldau acl add` and `remove`, or of the console's form, into ACL bindings and filters.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "client/admin/acls.h"

namespace moldau::tooling {

struct AclOptions {
  std::string principal;  // a username, or TYPE:NAME
  std::vector<std::string> operations;
  std::vector<std::string> topics;
  std::vector<std::string> groups;
  std::vector<std::string> transactional_ids;
  bool is_cluster = false;
  bool is_prefix = false;
  std::vector<std::string> hosts;
  bool is_deny = false;
  bool is_producer = false;
  bool is_consumer = false;
};

// Adds the "User:" prefix to a name without a principal type.
[[nodiscard]] std::string principal_of(const std::string& text);

struct AclOptionsError {
  std::string message;
  std::string advice;
};
[[nodiscard]] result<std::vector<client::Acl>, AclOptionsError> acls_of(const AclOptions& options);
// Returns the filters that select the ACLs to remove. If no operations were specified, the filters match all of the
// principal's ACLs on the selected resources.
[[nodiscard]] result<std::vector<client::AclFilter>, AclOptionsError> filters_of(const AclOptions& options);

}  // namespace moldau::tooling
