// AlterClientQuotas (KIP-546, KIP-612), with the checks of Kafka's ClientQuotaControlManager.
#include <fmt/format.h>

#include <cmath>
#include <map>
#include <optional>
#include <utility>

#include "controller/controller.h"
#include "metadata/config/config_tables.h"
#include "metadata/config/host_port.h"

namespace moldau::controller {

using metadata::ApiError;
using metadata::ConfigTable;
using metadata::MetadataRecords;
using metadata::QuotaEntity;
using protocol::AlterClientQuotasRequest;

namespace {

ApiError invalid_quota(std::string message) { return {protocol::ErrorCode::invalid_request, std::move(message)}; }

std::optional<ApiError> check_entity(const QuotaEntity& entity) {
  if (entity.empty()) return invalid_quota("Invalid empty client quota entity");
  for (const auto& [type, name] : entity) {
    if (type != "user" && type != "client-id" && type != "ip")
      return invalid_quota("Unhandled client quota entity type: " + type);
    if (name && name->empty()) return invalid_quota(fmt::format("Empty {} not supported", type));
  }
  const auto ip = entity.find("ip");
  if (ip == entity.end()) return std::nullopt;
  if (entity.size() > 1)
    return invalid_quota("Invalid quota entity combination, IP entity should not be combined with User or ClientId");
  // Only IP addresses are accepted. Apache Kafka also accepts host names, which each broker resolves independently.
  if (ip->second && !metadata::is_ipv4(*ip->second) && !metadata::is_ipv6(*ip->second))
    return invalid_quota(
        fmt::format("{} is not a valid IP address. Specify an address instead of a host name.", *ip->second));
  return std::nullopt;
}

std::optional<ApiError> check_integral(const std::string& key, double value, double max_value, std::string_view type) {
  if (value > max_value) return invalid_quota(fmt::format("Proposed value for {} is too large for {}.", key, type));
  if (std::fmod(value, 1.0) > 1e-6) return invalid_quota(key + " cannot be a fractional value.");
  return std::nullopt;
}

std::optional<ApiError> check_value(ConfigTable table, const std::string& key, double value) {
  const metadata::ConfigKey* known = metadata::find_config_key(table, key);
  if (known == nullptr) return invalid_quota("Invalid configuration key " + key);
  if (!std::isfinite(value)) return invalid_quota(fmt::format("Quota {} must be a finite number", key));
  if (value <= 0) return invalid_quota(fmt::format("Quota {} must be greater than 0", key));
  if (known->type == metadata::ConfigType::int_) return check_integral(key, value, INT32_MAX, "an INT");
  if (known->type == metadata::ConfigType::long_)
    return check_integral(key, value, static_cast<double>(INT64_MAX), "a LONG");
  return std::nullopt;
}

// Appends the records for one entity, or none if the entity or any of its changes is invalid.
std::optional<ApiError> alter_quotas(const quotas::ClientQuotas& current, const QuotaEntity& entity,
                                     const std::vector<AlterClientQuotasRequest::OpData>& changes,
                                     MetadataRecords& records) {
  if (auto error = check_entity(entity)) return error;
  const ConfigTable table = entity.contains("ip") ? ConfigTable::ip_quota : ConfigTable::user_client_quota;
  const auto* existing_values = current.find(entity);
  std::map<std::string_view, int> occurrences;
  MetadataRecords changed;
  for (const auto& change : changes) {
    if (++occurrences[change.key] > 1) return invalid_quota("Duplicate quota key " + change.key);
    if (!change.remove)
      if (auto error = check_value(table, change.key, change.value)) return error;
    const bool is_set = existing_values != nullptr && existing_values->contains(change.key);
    if (change.remove ? !is_set : is_set && existing_values->at(change.key) == change.value) continue;
    protocol::ClientQuotaRecord record;
    for (const auto& [type, name] : entity) record.entity.push_back({.entity_type = type, .entity_name = name});
    record.key = change.key;
    record.value = change.remove ? 0 : change.value;
    record.remove = change.remove;
    changed.push_back({std::move(record), 0});
  }
  if (records.size() + changed.size() > max_records_per_request)
    return ApiError{protocol::ErrorCode::policy_violation, "Unable to perform excessively large batch operation."};
  records.insert(records.end(), std::make_move_iterator(changed.begin()), std::make_move_iterator(changed.end()));
  return std::nullopt;
}

}  // namespace

ControllerResult<protocol::AlterClientQuotasResponse> Controller::handle(const AlterClientQuotasRequest& request,
                                                                         const RequestContext&) {
  ControllerResult<protocol::AlterClientQuotasResponse> outcome;
  std::map<QuotaEntity, int> occurrences;
  for (const auto& request_entry : request.entries) {
    QuotaEntity entity;
    for (const auto& part : request_entry.entity) entity.insert_or_assign(part.entity_type, part.entity_name);
    const std::optional<ApiError> error =
        ++occurrences[entity] > 1 ? invalid_quota("Duplicate client quota entity in the request.")
                                  : alter_quotas(image()->client_quotas, entity, request_entry.ops, outcome.records);
    auto& entry = outcome.response.entries.emplace_back();
    for (const auto& [type, name] : entity) entry.entity.push_back({.entity_type = type, .entity_name = name});
    entry.error_message = std::nullopt;
    if (!error) continue;
    entry.error_code = error->code;
    entry.error_message = error->message;
  }
  if (request.validate_only) outcome.records.clear();
  return outcome;
}

}  // namespace moldau::controller
