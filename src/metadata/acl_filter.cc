#include "metadata/acl_filter.h"

#include <fmt/format.h>

#include <algorithm>

namespace moldau::metadata {

namespace {

bool field_matches(int8_t filter_value, int8_t acl_value) {
  return filter_value == any_acl_code || filter_value == acl_value;
}
bool field_matches(const std::optional<std::string>& filter_value, const std::string& acl_value) {
  return !filter_value || *filter_value == acl_value;
}

bool is_valid_code(std::span<const AclCode> codes, int8_t code) {
  return code == any_acl_code || std::ranges::find(codes, code, &AclCode::code) != codes.end();
}

bool has_exact_resource_name(const AclFilter& filter) {
  return filter.resource_name && filter.pattern_type != static_cast<int8_t>(AclPattern::match);
}

}  // namespace

bool AclFilter::matches(const Acl& acl) const {
  if (!field_matches(resource_type, acl.resource_type) || !field_matches(principal, acl.principal) ||
      !field_matches(host, acl.host) || !field_matches(operation, acl.operation) ||
      !field_matches(permission_type, acl.permission_type))
    return false;
  if (pattern_type != static_cast<int8_t>(AclPattern::match))
    return field_matches(pattern_type, acl.pattern_type) && field_matches(resource_name, acl.resource_name);
  if (!resource_name) return true;
  if (acl.pattern_type == static_cast<int8_t>(AclPattern::prefixed))
    return resource_name->starts_with(acl.resource_name);
  return acl.resource_name == *resource_name || acl.resource_name == acl_wildcard;
}

std::optional<std::string> AclFilter::validation_error() const {
  if (!is_valid_code(acl_resource_types(), resource_type))
    return fmt::format("Unknown resource type {}.", resource_type);
  if (pattern_type < 1 || pattern_type > 4) return fmt::format("Unknown pattern type {}.", pattern_type);
  if (!is_valid_code(acl_operations(), operation)) return fmt::format("Unknown operation {}.", operation);
  if (permission_type < 1 || permission_type > 3) return fmt::format("Unknown permission type {}.", permission_type);
  return std::nullopt;
}

AclSearch::AclSearch(const MetadataImage& image, std::span<const AclFilter> filters) {
  for (const AclFilter& filter : filters) {
    if (has_exact_resource_name(filter)) by_resource_.try_emplace(*filter.resource_name);
    if (filter.principal) by_principal_.try_emplace(*filter.principal);
  }
  for (const auto& [id, acl] : image.acls) {
    all_.push_back(&acl);
    if (const auto bucket = by_resource_.find(acl.resource_name); bucket != by_resource_.end())
      bucket->second.push_back(&acl);
    if (const auto bucket = by_principal_.find(acl.principal); bucket != by_principal_.end())
      bucket->second.push_back(&acl);
  }
}

std::optional<AclSearch::Acls> AclSearch::find(const AclFilter& filter) {
  if (cost_ > 1'000'000 + 4 * all_.size()) return std::nullopt;
  const Acls* candidates = has_exact_resource_name(filter) ? &by_resource_.at(*filter.resource_name) : &all_;
  if (filter.principal && by_principal_.at(*filter.principal).size() < candidates->size())
    candidates = &by_principal_.at(*filter.principal);
  Acls found;
  for (const Acl* acl : *candidates) {
    // A comparison costs one unit, plus one per 256 bytes of names. A matching ACL costs more because it is copied into
    // the response.
    const size_t weight = 1 + (acl->resource_name.size() + acl->principal.size() + acl->host.size()) / 256;
    const bool is_match = filter.matches(*acl);
    cost_ += is_match ? 32 * weight : weight;
    if (is_match) found.push_back(acl);
  }
  return found;
}

}  // namespace moldau::metadata
