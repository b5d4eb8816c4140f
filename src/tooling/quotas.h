// Renders client quotas as JSON.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <map>

#include "client/admin/quotas.h"

namespace moldau::tooling {

// Returns {"user": "ann", "client-id": null}, where null is the default entity.
[[nodiscard]] boost::json::object quota_entity_json(const client::QuotaEntity& entity);
// Returns [{"entity": {...}, "quotas": {"producer_byte_rate": 1000000}}, ...].
[[nodiscard]] boost::json::array quotas_json(const std::map<client::QuotaEntity, client::QuotaValues>& quotas);

}  // namespace moldau::tooling
