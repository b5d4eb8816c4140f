#include "tooling/quotas.h"

#include <cmath>

namespace moldau::tooling {

boost::json::object quota_entity_json(const client::QuotaEntity& entity) {
  boost::json::object json;
  for (const auto& [type, name] : entity) json[type] = name ? boost::json::value(*name) : nullptr;
  return json;
}

boost::json::array quotas_json(const std::map<client::QuotaEntity, client::QuotaValues>& quotas) {
  boost::json::array json;
  for (const auto& [entity, values] : quotas) {
    boost::json::object values_json;
    for (const auto& [key, value] : values) {
      const bool is_integer = value < 1e15 && std::floor(value) == value;
      values_json[key] = is_integer ? boost::json::value(static_cast<int64_t>(value)) : boost::json::value(value);
    }
    json.push_back(boost::json::object{{"entity", quota_entity_json(entity)}, {"quotas", std::move(values_json)}});
  }
  return json;
}

}  // namespace moldau::tooling
