// Lists, creates and deletes a cluster's ACLs (KIP-140). Enum fields use Kafka's wire values. Call on the shard that
// owns the Cluster.
#pragma once

#include <vector>

#include "client/cluster.h"
#include "protocol/messages/create_acls_request.h"
#include "protocol/messages/delete_acls_request.h"

namespace moldau::client {

using Acl = protocol::CreateAclsRequest::AclCreation;
using AclFilter = protocol::DeleteAclsRequest::DeleteAclsFilter;

// Returns a filter that matches every ACL.
[[nodiscard]] AclFilter any_acl_filter();

task<client_result<std::vector<Acl>>> describe_acls(Cluster& cluster, const AclFilter& filter);
// Returns the error for the first rejected ACL; the others are still created. Creating an existing ACL is not an error.
task<client_result<>> create_acls(Cluster& cluster, const std::vector<Acl>& acls);
// Returns the deleted ACLs.
task<client_result<std::vector<Acl>>> delete_acls(Cluster& cluster, const std::vector<AclFilter>& filters);

}  // namespace moldau::client
