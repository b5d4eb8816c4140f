// Gate: performs the authorization checks for a request. Each request handler receives the Gate for its own API.
//
// A Gate allows only the checks listed for its API in schema/access.table; any other check does not compile. A
// successful check returns an Authorized token, which is the only way to obtain that token on behalf of a client. All
// functions that access partitions, groups, the quorum or disks require the token, so a handler that omits its check
// does not compile.
//
// A Gate is small, copied by value, and does not allocate, except in filter_authorized(). The Gate and the resource
// names in its results are valid for the lifetime of the request.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "security/access_table.h"
#include "security/authorizer.h"

namespace moldau::security {

// Proof that the caller is authorized for one operation, either on a single resource or on all resources that passed
// Gate::filter_authorized().
class Authorized {
 public:
  [[nodiscard]] Operation operation() const { return operation_; }
  [[nodiscard]] ResourceType resource() const { return resource_; }
  [[nodiscard]] std::string_view name() const { return name_; }  // empty if created by filter_authorized()

  // Authorizes the node's own internal operations. Must never be used on behalf of a client.
  [[nodiscard]] static Authorized as_node() { return {Operation::cluster_action, ResourceType::cluster, cluster_name}; }

 private:
  template <protocol::ApiKey api>
  friend class Gate;
  Authorized(Operation operation, ResourceType resource, std::string_view name)
      : operation_(operation), resource_(resource), name_(name) {}

  Operation operation_;
  ResourceType resource_;
  std::string_view name_;
};

struct Resource {
  ResourceType type;
  std::string_view name;
};

// The result of filtering a request's resources by authorization.
template <class T>
struct Filtered {
  Authorized authorized;  // covers all items that passed the filter
  std::vector<T> denied;  // the unauthorized items, in request order
};

template <protocol::ApiKey api>
class Gate {
 public:
  Gate(const Authorizer& authorizer, const Caller& caller) : authorizer_(&authorizer), caller_(caller) {
    caller_.api = api;
  }

  // Whether schema/access.table lists this check for the API.
  [[nodiscard]] static constexpr bool is_check_declared(Operation operation, ResourceType type) {
    return std::ranges::any_of(AccessOf<api>::checks, [=](const Check& check) {
      return check.operation == operation && check.resource == type;
    });
  }

  template <Operation operation, ResourceType type>
  [[nodiscard]] std::optional<Authorized> may(std::string_view name, bool log_if_denied = true) const {
    static_assert(is_check_declared(operation, type), "schema/access.table does not list this check for this API");
    if (!authorizer_->may(caller_, {operation, type, name, log_if_denied})) return std::nullopt;
    return Authorized(operation, type, name);
  }

  template <Operation operation>
  [[nodiscard]] std::optional<Authorized> may_on_cluster(bool log_if_denied = true) const {
    return may<operation, ResourceType::cluster>(cluster_name, log_if_denied);
  }

  // Gives the caller the rights of a node, for a request that only nodes send. Fails without ClusterAction.
  [[nodiscard]] bool admit_as_node() {
    caller_.is_node = may_on_cluster<Operation::cluster_action>().has_value();
    return caller_.is_node;
  }

  template <Operation operation, ResourceType type>
  [[nodiscard]] bool authorize_by_resource_type() const {
    static_assert(is_check_declared(operation, type), "schema/access.table does not list this check for this API");
    return authorizer_->authorize_by_resource_type(caller_, operation, type);
  }

  // Removes from `items` everything that the caller is not authorized for. `resource_of` returns an item's Resource, or
  // nullopt if no check is needed because the item will be rejected for another reason.
  template <Operation operation, class T, class ResourceOf>
  [[nodiscard]] Filtered<T> filter_authorized(std::vector<T>& items, ResourceOf resource_of) const {
    Filtered<T> filtered{Authorized(operation, ResourceType::cluster, {}), {}};
    auto kept_end = items.begin();
    for (auto it = items.begin(); it != items.end(); ++it) {
      const std::optional<Resource> resource = resource_of(std::as_const(*it));
      MOLDAU_ASSERT(!resource || is_check_declared(operation, resource->type));
      if (resource && !authorizer_->may(caller_, {operation, resource->type, resource->name, true})) {
        filtered.denied.push_back(std::move(*it));
        continue;
      }
      if (kept_end != it) *kept_end = std::move(*it);
      ++kept_end;
    }
    items.erase(kept_end, items.end());
    return filtered;
  }

  // The operations on the resource that the caller is authorized for, as a bit field (KIP-430).
  [[nodiscard]] int32_t authorized_operations(ResourceType type, std::string_view name) const {
    int32_t allowed = 0;
    for (int bit = 0; bit < 31; ++bit) {
      if ((supported_operations(type) & 1 << bit) == 0) continue;
      if (authorizer_->may(caller_, {static_cast<Operation>(bit), type, name, false})) allowed |= 1 << bit;
    }
    return allowed;
  }

  // Called by handlers that perform no authorization check. Does not compile if the API requires a check.
  void assert_no_checks_required() const {
    static_assert(AccessOf<api>::checks.empty(), "schema/access.table requires a check for this API");
  }

 private:
  const Authorizer* authorizer_;
  Caller caller_;
};

}  // namespace moldau::security
