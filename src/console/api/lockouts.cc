#include "console/api/lockouts.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <tuple>

#include "metadata/acl_codes.h"
#include "security/acl/acl_authorizer.h"

namespace moldau::console {

using security::Operation;
using security::ResourceType;

namespace {

auto acl_fields(const client::Acl& acl) {
  return std::tie(acl.resource_type, acl.resource_name, acl.resource_pattern_type, acl.principal, acl.host,
                  acl.operation, acl.permission_type);
}

// The brokers' own authorizer, with the ACLs `acls`.
class Permissions {
 public:
  Permissions(const metadata::AuthorizerConfig& config, const std::vector<client::Acl>& acls)
      : authorizer_(config, [] { return 0; }) {
    security::AclIndex::Acls by_id;
    for (const client::Acl& acl : acls) {
      const Uuid id{1, static_cast<int64_t>(by_id.size())};
      by_id.insert_or_assign(id, {id, acl.resource_type, acl.resource_name, acl.resource_pattern_type, acl.principal,
                                  acl.host, acl.operation, acl.permission_type});
    }
    authorizer_.set_acls(std::make_shared<const security::AclIndex>(std::move(by_id)));
  }

  [[nodiscard]] bool allow(const security::Principal& principal, std::string_view host, Operation operation,
                           ResourceType type = ResourceType::cluster,
                           std::string_view name = security::cluster_name) const {
    return authorizer_.may({&principal, host}, {operation, type, name, false});
  }

 private:
  security::AclAuthorizer authorizer_;
};

std::vector<client::Acl> acls_after(std::vector<client::Acl> acls, AclChange change,
                                    const std::vector<client::Acl>& changed) {
  if (change == AclChange::add) {
    acls.insert(acls.end(), changed.begin(), changed.end());
    return acls;
  }
  std::set<decltype(acl_fields(changed.front()))> removed;
  for (const client::Acl& acl : changed) removed.insert(acl_fields(acl));
  std::erase_if(acls, [&removed](const client::Acl& acl) { return removed.contains(acl_fields(acl)); });
  return acls;
}

std::string describe_resource(const client::Acl& acl) {
  if (acl.resource_type == static_cast<int8_t>(ResourceType::cluster)) return "the cluster";
  const bool is_prefix = acl.resource_pattern_type == static_cast<int8_t>(metadata::AclPattern::prefixed);
  return fmt::format("{} {}{}", metadata::acl_code_name(metadata::acl_resource_types(), acl.resource_type),
                     acl.resource_name, is_prefix ? "*" : "");
}

}  // namespace

Lockouts acl_lockouts(const Insiders& insiders, const metadata::AuthorizerConfig& config,
                      const std::vector<client::Acl>& existing, AclChange change,
                      const std::vector<client::Acl>& changed) {
  const Permissions before(config, existing);
  if (!before.allow(insiders.user, insiders.user_host, Operation::alter)) return {};
  const Permissions after(config, acls_after(existing, change, changed));
  Lockouts lockouts;
  std::set<std::string> resources;
  for (const client::Acl& acl : changed) {
    if (!resources.insert(describe_resource(acl)).second) continue;
    const auto type = static_cast<ResourceType>(acl.resource_type);
    std::vector<std::string_view> lost;
    for (const metadata::AclCode& code : metadata::acl_operations()) {
      const auto is_allowed = [&](const Permissions& permissions) {
        return permissions.allow(insiders.user, insiders.user_host, static_cast<Operation>(code.code), type,
                                 acl.resource_name);
      };
      if ((security::supported_operations(type) >> code.code & 1) != 0 && is_allowed(before) && !is_allowed(after))
        lost.push_back(code.name);
    }
    if (!lost.empty())
      lockouts.push_back(fmt::format("You would lose {} on {}.", fmt::join(lost, ", "), describe_resource(acl)));
  }
  if (!after.allow(insiders.user, insiders.user_host, Operation::alter))
    lockouts.emplace_back("You could not undo this, because you could no longer change ACLs.");
  for (const security::Principal& node : insiders.nodes)
    if (before.allow(node, insiders.node_host, Operation::cluster_action) &&
        !after.allow(node, insiders.node_host, Operation::cluster_action))
      lockouts.push_back(
          fmt::format("The cluster's nodes connect to each other as {}:{}, which would lose ClusterAction. The "
                      "cluster would stop working.",
                      node.type, node.name));
  return lockouts;
}

Lockouts password_lockouts(const Insiders& insiders, const std::string& user, PasswordChange change) {
  const security::Principal principal{.name = user};
  Lockouts lockouts;
  if (principal == insiders.user)
    lockouts.emplace_back(
        change == PasswordChange::remove
            ? "You are logged in as this user, and could not log in again."
            : "You are logged in as this user, and would have to log in again with the new password.");
  if (std::ranges::find(insiders.nodes, principal) != insiders.nodes.end())
    lockouts.emplace_back(
        "The cluster's nodes log in to each other as this user. If they use SCRAM, their new connections would fail.");
  return lockouts;
}

Lockouts quota_lockouts(const Insiders& insiders, const client::QuotaEntity& entity,
                        const std::vector<client::QuotaChange>& changes) {
  for (const auto& [type, name] : entity) {
    const std::string_view own = type == "user" ? std::string_view(insiders.user.name)
                                 : type == "ip" ? std::string_view(insiders.user_host)
                                                : console_client_id;
    if (name && *name != own) return {};
  }
  Lockouts lockouts;
  for (const client::QuotaChange& change : changes)
    if (change.value && (change.key == "request_percentage" || change.key == "connection_creation_rate"))
      lockouts.push_back(fmt::format(
          "This {} can apply to the console too. If it is too low, the console stops responding.", change.key));
  return lockouts;
}

}  // namespace moldau::console
