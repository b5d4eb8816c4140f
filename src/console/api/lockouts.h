// Predicts whether a change to ACLs, users or quotas would lock out the console's user or the cluster's own nodes.
// Each function returns a sentence per consequence. Does no I/O, and enforces nothing: the brokers authorize the
// change.
#pragma once

#include <string>
#include <vector>

#include "client/admin/acls.h"
#include "client/admin/quotas.h"
#include "metadata/config/authorizer_config.h"
#include "security/principal.h"

namespace moldau::console {

inline constexpr std::string_view console_client_id = "moldau-console";

// Those who must keep their access.
struct Insiders {
  security::Principal user;
  std::string user_host;  // as ACLs and quotas see it
  std::vector<security::Principal> nodes;
  std::string node_host;
};

using Lockouts = std::vector<std::string>;

// `changed` are added to `existing`, or removed from them. Reports the operations that the user would lose on the
// resources of `changed`, and nodes that would lose ClusterAction. Returns nothing if the user may not change ACLs.
enum class AclChange : uint8_t { add, remove };
[[nodiscard]] Lockouts acl_lockouts(const Insiders& insiders, const metadata::AuthorizerConfig& config,
                                    const std::vector<client::Acl>& existing, AclChange change,
                                    const std::vector<client::Acl>& changed);

enum class PasswordChange : uint8_t { replace, remove };
[[nodiscard]] Lockouts password_lockouts(const Insiders& insiders, const std::string& user, PasswordChange change);

// Reports limits on connections and request time that can apply to the console itself.
[[nodiscard]] Lockouts quota_lockouts(const Insiders& insiders, const client::QuotaEntity& entity,
                                      const std::vector<client::QuotaChange>& changes);

}  // namespace moldau::console
