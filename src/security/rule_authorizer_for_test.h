// An authorizer for tests: denies everything that no rule allows.
#pragma once

#include <set>
#include <string>
#include <tuple>

#include "security/authorizer.h"

namespace moldau::security {

class RuleAuthorizer final : public Authorizer {
 public:
  // The name "*" matches all resources.
  RuleAuthorizer& allow(Operation operation, ResourceType type, std::string name) {
    rules_.emplace(operation, type, std::move(name));
    return *this;
  }
  RuleAuthorizer& allow_on_cluster(Operation operation) {
    return allow(operation, ResourceType::cluster, std::string(cluster_name));
  }

  [[nodiscard]] bool may(const Caller&, const Action& action) const override {
    return rules_.contains({action.operation, action.resource, std::string(action.name)}) ||
           rules_.contains({action.operation, action.resource, "*"});
  }
  [[nodiscard]] bool authorize_by_resource_type(const Caller&, Operation operation, ResourceType type) const override {
    const auto it = rules_.lower_bound({operation, type, ""});
    return it != rules_.end() && std::get<0>(*it) == operation && std::get<1>(*it) == type;
  }

 private:
  std::set<std::tuple<Operation, ResourceType, std::string>> rules_;
};

}  // namespace moldau::security
