#include "security/authorizer.h"

namespace moldau::security {

namespace {

class AllowAll final : public Authorizer {
 public:
  [[nodiscard]] bool may(const Caller&, const Action&) const override { return true; }
  [[nodiscard]] bool authorize_by_resource_type(const Caller&, Operation, ResourceType) const override { return true; }
};

}  // namespace

std::unique_ptr<Authorizer> allow_all() { return std::make_unique<AllowAll>(); }

}  // namespace moldau::security
