#include "server/startup/lockout.h"

#include <fmt/format.h>

#include <algorithm>

#include "metadata/acl_codes.h"
#include "security/acl/acl_authorizer.h"
#include "security/acl/acl_match.h"

namespace moldau::server {

using security::Operation;
using security::ResourceType;

namespace {

bool has_cluster_alter_acl(const metadata::MetadataImage& image) {
  for (const auto& [id, acl] : image.acls)
    if (acl.resource_type == static_cast<int8_t>(ResourceType::cluster) &&
        security::matches_operation(acl, Operation::alter) &&
        acl.permission_type == static_cast<int8_t>(metadata::AclPermission::allow))
      return true;
  return false;
}

bool has_other_nodes(const metadata::NodeConfig& config, const metadata::MetadataImage& image) {
  const auto is_other = [&](const auto& entry) { return entry.first != config.node_id.value(); };
  return config.is_in_cluster() || std::ranges::any_of(image.brokers, is_other);
}

}  // namespace

std::vector<std::string> find_lockouts(const metadata::NodeConfig& config, const metadata::MetadataImage& image,
                                       const std::vector<security::Principal>& nodes) {
  std::vector<std::string> problems;
  if (!config.authorizer) return problems;
  security::AclAuthorizer authorizer(*config.authorizer, [] { return 0; });
  authorizer.set_acls(std::make_shared<const security::AclIndex>(image.acls));
  const auto is_authorized = [&](const security::Principal& principal, Operation operation) {
    const auto& listeners = config.network.advertised_listeners;
    const std::string_view host = listeners.empty() ? std::string_view() : listeners.front().host;
    return authorizer.may({&principal, host}, {operation, ResourceType::cluster, security::cluster_name, false});
  };
  const security::Principal anonymous;
  if (config.authorizer->super_users.empty() && !has_cluster_alter_acl(image) &&
      !is_authorized(anonymous, Operation::alter))
    problems.emplace_back(
        "no principal is authorized to administer this cluster or add ACLs: super.users is empty. Set "
        "super.users=User:NAME");
  if (!has_other_nodes(config, image)) return problems;
  for (const security::Principal& node : nodes) {
    if (is_authorized(node, Operation::cluster_action)) continue;
    const std::string name = fmt::format("{}:{}", node.type, node.name);
    problems.push_back(fmt::format(
        "the cluster's own nodes are locked out: they connect to each other as {0}, which is not authorized for "
        "ClusterAction on the cluster. Add {0} to super.users on every node. An ACL is enough for brokers, but not for "
        "controllers, which must form a quorum before they know the ACLs",
        name));
  }
  return problems;
}

}  // namespace moldau::server
