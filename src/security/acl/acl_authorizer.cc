#include "security/acl/acl_authorizer.h"

#include <fmt/format.h>

#include <algorithm>

#include "metadata/acl_codes.h"

namespace moldau::security {

using Verdict = AclIndex::Verdict;

AclAuthorizer::AclAuthorizer(const metadata::AuthorizerConfig& config, std::function<int64_t()> now_ms,
                             std::function<void(protocol::ApiKey)> count_denial)
    : allow_everyone_if_no_acl_found_(config.allow_everyone_if_no_acl_found),
      count_denial_(std::move(count_denial)),
      denial_log_(std::move(now_ms)) {
  for (const std::string& user : config.super_users) {
    const size_t colon = user.find(':');
    super_users_.push_back({user.substr(0, colon), user.substr(colon + 1)});
  }
}

bool AclAuthorizer::is_super_user(const Principal& principal) const {
  return std::ranges::find(super_users_, principal) != super_users_.end();
}

// What brokers do for each other: replicate, deliver, write dead letters, create internal topics and sample offsets.
// ClusterAction implies no less in Kafka, where its holder can forward requests in anybody's name (KIP-590).
static bool is_work_of_nodes(const Action& action) {
  using enum Operation;
  const Operation operation = action.operation;
  if (action.resource == ResourceType::topic && (operation == write || operation == create)) return true;
  return (action.resource == ResourceType::topic || action.resource == ResourceType::group ||
          action.resource == ResourceType::cluster) &&
         (operation == read || operation == describe);
}

bool AclAuthorizer::may(const Caller& caller, const Action& action) const {
  if (is_super_user(*caller.principal) || (caller.is_node && is_work_of_nodes(action))) return true;
  if (acls_ != nullptr) {
    const Verdict verdict = acls_->decide(caller, action);
    if (verdict == Verdict::allowed || (verdict == Verdict::no_acls && allow_everyone_if_no_acl_found_)) return true;
  }
  if (!action.log_if_denied) return false;
  denial_log_.add(caller, action, [&] { return denial_reason(caller, action); });
  if (count_denial_) count_denial_(caller.api);
  return false;
}

bool AclAuthorizer::is_granted(const Caller& caller, const Action& action) const {
  return is_super_user(*caller.principal) || (acls_ != nullptr && acls_->decide(caller, action) == Verdict::allowed);
}

bool AclAuthorizer::authorize_by_resource_type(const Caller& caller, Operation operation, ResourceType type) const {
  // Like Kafka, first authorize a placeholder resource name. This covers super users and
  // allow.everyone.if.no.acl.found, which a search of the ACLs would miss.
  if (may(caller, {operation, type, "hardcode", false})) return true;
  return acls_ != nullptr && acls_->allows_any(caller, operation, type);
}

std::string AclAuthorizer::denial_reason(const Caller& caller, const Action& action) const {
  if (acls_ == nullptr) return "the ACLs are not loaded yet, and the principal is not in super.users";
  if (const metadata::Acl* acl = acls_->denying_acl(caller, action))
    return "there is an ACL to " + metadata::describe_acl(*acl);
  if (action.operation == Operation::cluster_action)
    return "no ACL allows it. If this is one of the cluster's brokers or controllers, add it to super.users";
  return "no ACL allows it";
}

}  // namespace moldau::security
