// Lists, creates and deletes the ACLs of a cluster (KIP-140). The numbers are Kafka's. The calling shard's cluster.
#pragma once

#include <vector>

#include "client/cluster.h"
#include "protocol/messages/create_acls_request.h"
#include "protocol/messages/delete_acls_request.h"

namespace moldau::client {

using Acl = protocol::CreateAclsRequest::AclCreation;
using AclFilter = protocol::DeleteAclsRequest::DeleteAclsFilter;

// Matches every ACL.
[[nodiscard]] AclFilter every_acl();

task<client_result<std::vector<Acl>>> find_acls(Cluster& cluster, const AclFilter& filter);
// The error names the first ACL that was refused; the others are created nevertheless. One that exists is no error.
task<client_result<>> create_acls(Cluster& cluster, const std::vector<Acl>& acls);
// Returns those that were deleted.
task<client_result<std::vector<Acl>>> delete_acls(Cluster& cluster, const std::vector<AclFilter>& filters);

}  // namespace moldau::client
