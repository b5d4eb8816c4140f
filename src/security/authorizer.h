// Authorizer: decides whether a principal may perform an operation on a resource. Each shard has its own instance,
// which is not thread-safe.
//
// The authorizer is called for every resource of every request, so it must not block and should not allocate.
#pragma once

#include <memory>
#include <string_view>

#include "protocol/api_key.h"
#include "security/access.h"
#include "security/principal.h"

namespace moldau::security {

class AclIndex;

// The sender of a request. The pointer and view are valid for the lifetime of the request.
struct Caller {
  const Principal* principal = nullptr;
  std::string_view host;                             // the client's address
  protocol::ApiKey api = protocol::ApiKey::produce;  // the request's API; set by the Gate
  bool is_node = false;  // a node of this cluster, whose ClusterAction permission has been checked
};

struct Action {
  Operation operation;
  ResourceType resource;
  std::string_view name;
  bool log_if_denied = true;  // false if a denial merely omits the resource from a response
};

class Authorizer {
 public:
  virtual ~Authorizer() = default;
  [[nodiscard]] virtual bool may(const Caller& caller, const Action& action) const = 0;
  // Whether the caller may perform the operation on at least one resource of this type, existing or not (KIP-679).
  [[nodiscard]] virtual bool authorize_by_resource_type(const Caller& caller, Operation operation,
                                                        ResourceType type) const = 0;
  // Like may(), but a resource is not open for want of ACLs. For a right that must have been given on purpose.
  [[nodiscard]] virtual bool is_granted(const Caller& caller, const Action& action) const {
    return may(caller, action);
  }
  // Replaces the ACLs.
  virtual void set_acls(std::shared_ptr<const AclIndex> /*acls*/) {}
};

// Allows everything, like Kafka without authorizer.class.name.
[[nodiscard]] std::unique_ptr<Authorizer> allow_all();

}  // namespace moldau::security
