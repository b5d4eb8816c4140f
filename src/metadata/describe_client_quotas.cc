#include "metadata/describe_client_quotas.h"

#include <fmt/format.h>

#include <map>

#include "metadata/api_error.h"

namespace moldau::metadata {

namespace {

using Component = protocol::DescribeClientQuotasRequest::ComponentData;

enum class MatchType : int8_t { exact = 0, default_entity = 1, any = 2 };

// The filter for one entity type: matches an exact name, the default entity (null), or any entity.
struct NameFilter {
  bool any = false;
  std::optional<std::string> name;
};
using EntityFilter = std::map<std::string, NameFilter, std::less<>>;

ApiError invalid_filter(std::string message) { return {protocol::ErrorCode::invalid_request, std::move(message)}; }

ApiError add_component(const Component& component, EntityFilter& filter) {
  const std::string& type = component.entity_type;
  if (type.empty()) return invalid_filter("Invalid empty entity type.");
  if (filter.contains(type))
    return invalid_filter(fmt::format("Entity type {} cannot appear more than once in the filter.", type));
  if (type != "user" && type != "client-id" && type != "ip")
    return {protocol::ErrorCode::unsupported_version, fmt::format("Unsupported entity type {}", type)};
  switch (static_cast<MatchType>(component.match_type)) {
    case MatchType::exact:
      if (!component.match) return invalid_filter("Request specified MATCH_TYPE_EXACT, but set match string to null.");
      break;
    case MatchType::default_entity:
      if (component.match)
        return invalid_filter("Request specified MATCH_TYPE_DEFAULT, but also specified a match string.");
      break;
    case MatchType::any:
      if (component.match)
        return invalid_filter("Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.");
      break;
    default:
      return invalid_filter(fmt::format("Unknown match type {}", component.match_type));
  }
  filter.emplace(
      type, NameFilter{.any = static_cast<MatchType>(component.match_type) == MatchType::any, .name = component.match});
  return {};
}

bool matches(const QuotaEntity& entity, const EntityFilter& filter, bool strict) {
  if (strict && entity.size() != filter.size()) return false;
  return std::ranges::all_of(filter, [&](const auto& component) {
    const auto part = entity.find(component.first);
    return part != entity.end() && (component.second.any || part->second == component.second.name);
  });
}

}  // namespace

protocol::DescribeClientQuotasResponse describe_client_quotas(const protocol::DescribeClientQuotasRequest& request,
                                                              const MetadataImage& image) {
  protocol::DescribeClientQuotasResponse response;
  EntityFilter filter;
  ApiError error;
  for (const Component& component : request.components)
    if (error.is_none()) error = add_component(component, filter);
  if (error.is_none() && filter.contains("ip") && filter.size() > 1)
    error = invalid_filter(
        "Invalid entity filter component combination. IP filter component should not be used with user or clientId "
        "filter component.");
  if (!error.is_none()) {
    response.error_code = error.code;
    response.error_message = std::move(error.message);
    response.entries = std::nullopt;
    return response;
  }
  for (const auto& [entity, quotas] : image.client_quotas) {
    if (!matches(entity, filter, request.strict)) continue;
    auto& entry = response.entries->emplace_back();
    for (const auto& [type, name] : entity) entry.entity.push_back({.entity_type = type, .entity_name = name});
    for (const auto& [key, value] : quotas) entry.values.push_back({.key = key, .value = value});
  }
  return response;
}

}  // namespace moldau::metadata
