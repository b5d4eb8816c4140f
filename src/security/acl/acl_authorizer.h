// AclAuthorizer: authorizes against the cluster's ACLs, like Kafka's StandardAuthorizer (KIP-801). Denials are logged.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "metadata/config/authorizer_config.h"
#include "security/acl/acl_index.h"
#include "security/acl/denial_log.h"
#include "security/authorizer.h"

namespace moldau::security {

class AclAuthorizer final : public Authorizer {
 public:
  // Until set_acls() is called, only super users are authorized. `now_ms` is monotonic. `count_denial` is called with
  // the API key for each denial that is returned to a client.
  AclAuthorizer(const metadata::AuthorizerConfig& config, std::function<int64_t()> now_ms,
                std::function<void(protocol::ApiKey)> count_denial = {});

  [[nodiscard]] bool may(const Caller& caller, const Action& action) const override;
  [[nodiscard]] bool authorize_by_resource_type(const Caller& caller, Operation operation,
                                                ResourceType type) const override;
  [[nodiscard]] bool is_granted(const Caller& caller, const Action& action) const override;
  void set_acls(std::shared_ptr<const AclIndex> acls) override { acls_ = std::move(acls); }

 private:
  [[nodiscard]] bool is_super_user(const Principal& principal) const;
  [[nodiscard]] std::string denial_reason(const Caller& caller, const Action& action) const;

  std::vector<Principal> super_users_;
  bool allow_everyone_if_no_acl_found_;
  std::function<void(protocol::ApiKey)> count_denial_;
  std::shared_ptr<const AclIndex> acls_;
  mutable DenialLog denial_log_;
};

}  // namespace moldau::security
