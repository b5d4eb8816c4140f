#include "security/quotas/limits.h"

namespace moldau::quotas {

namespace {

enum class Part : uint8_t { absent, named, fallback };

struct Level {
  Part user;
  Part client_id;
};

// The quota entity levels in order of precedence, most specific first.
constexpr Level levels[] = {
    {Part::named, Part::named},    {Part::named, Part::fallback},    {Part::named, Part::absent},
    {Part::fallback, Part::named}, {Part::fallback, Part::fallback}, {Part::fallback, Part::absent},
    {Part::absent, Part::named},   {Part::absent, Part::fallback},
};

void add(metadata::QuotaEntity& entity, const char* type, Part part, const std::string& name) {
  if (part != Part::absent) entity.emplace(type, part == Part::named ? std::optional(name) : std::nullopt);
}

}  // namespace

std::optional<Limit> find_limit(const ClientQuotas& quotas, const std::string& key, const std::string& user,
                                const std::string& client_id) {
  for (const Level& level : levels) {
    if (client_id.empty() && level.client_id != Part::absent) continue;
    metadata::QuotaEntity entity;
    add(entity, "user", level.user, user);
    add(entity, "client-id", level.client_id, client_id);
    const auto* values = quotas.find(entity);
    if (values == nullptr) continue;
    const auto value = values->find(key);
    if (value == values->end()) continue;
    Limit limit{.rate = value->second, .scope = {}};
    if (level.user != Part::absent) limit.scope.user = user;
    if (level.client_id != Part::absent) limit.scope.client_id = client_id.substr(0, max_client_id_bytes);
    return limit;
  }
  return std::nullopt;
}

}  // namespace moldau::quotas
