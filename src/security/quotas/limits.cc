#include "security/quotas/limits.h"

namespace moldau::quotas {

namespace {

enum class EntityMatch : uint8_t { absent, exact, default_entity };

struct PrecedenceLevel {
  EntityMatch user;
  EntityMatch client_id;
};

// The quota entity levels in order of precedence, most specific first.
constexpr PrecedenceLevel levels[] = {
    {EntityMatch::exact, EntityMatch::exact},
    {EntityMatch::exact, EntityMatch::default_entity},
    {EntityMatch::exact, EntityMatch::absent},
    {EntityMatch::default_entity, EntityMatch::exact},
    {EntityMatch::default_entity, EntityMatch::default_entity},
    {EntityMatch::default_entity, EntityMatch::absent},
    {EntityMatch::absent, EntityMatch::exact},
    {EntityMatch::absent, EntityMatch::default_entity},
};

void add_entity_component(metadata::QuotaEntity& entity, const char* type, EntityMatch match, const std::string& name) {
  if (match != EntityMatch::absent)
    entity.emplace(type, match == EntityMatch::exact ? std::optional(name) : std::nullopt);
}

}  // namespace

std::optional<Limit> find_limit(const ClientQuotas& quotas, const std::string& key, const std::string& user,
                                const std::string& client_id) {
  for (const PrecedenceLevel& level : levels) {
    if (client_id.empty() && level.client_id != EntityMatch::absent) continue;
    metadata::QuotaEntity entity;
    add_entity_component(entity, "user", level.user, user);
    add_entity_component(entity, "client-id", level.client_id, client_id);
    const auto* values = quotas.find(entity);
    if (values == nullptr) continue;
    const auto value = values->find(key);
    if (value == values->end()) continue;
    Limit limit{.rate = value->second, .scope = {}};
    if (level.user != EntityMatch::absent) limit.scope.user = user;
    if (level.client_id != EntityMatch::absent) limit.scope.client_id = client_id.substr(0, max_client_id_bytes);
    return limit;
  }
  return std::nullopt;
}

}  // namespace moldau::quotas
