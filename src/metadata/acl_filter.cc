#include "metadata/acl_filter.h"

#include <fmt/format.h>

#include <algorithm>

namespace moldau::metadata {

namespace {

bool fits(int8_t wanted, int8_t given) { return wanted == any_acl_term || wanted == given; }
bool fits(const std::optional<std::string>& wanted, const std::string& given) { return !wanted || *wanted == given; }

bool is_term(std::span<const AclTerm> terms, int8_t code) {
  return code == any_acl_term || std::ranges::find(terms, code, &AclTerm::code) != terms.end();
}

bool names_one_resource(const AclFilter& filter) {
  return filter.resource_name && filter.pattern_type != static_cast<int8_t>(AclPattern::match);
}

}  // namespace

bool AclFilter::matches(const Acl& acl) const {
  if (!fits(resource_type, acl.resource_type) || !fits(principal, acl.principal) || !fits(host, acl.host) ||
      !fits(operation, acl.operation) || !fits(permission_type, acl.permission_type))
    return false;
  if (pattern_type != static_cast<int8_t>(AclPattern::match))
    return fits(pattern_type, acl.pattern_type) && fits(resource_name, acl.resource_name);
  if (!resource_name) return true;
  if (acl.pattern_type == static_cast<int8_t>(AclPattern::prefixed))
    return resource_name->starts_with(acl.resource_name);
  return acl.resource_name == *resource_name || acl.resource_name == acl_wildcard;
}

std::optional<std::string> AclFilter::problem() const {
  if (!is_term(acl_resource_types(), resource_type)) return fmt::format("Unknown resource type {}.", resource_type);
  if (pattern_type < 1 || pattern_type > 4) return fmt::format("Unknown pattern type {}.", pattern_type);
  if (!is_term(acl_operations(), operation)) return fmt::format("Unknown operation {}.", operation);
  if (permission_type < 1 || permission_type > 3) return fmt::format("Unknown permission type {}.", permission_type);
  return std::nullopt;
}

AclSearch::AclSearch(const MetadataImage& image, std::span<const AclFilter> filters) {
  for (const AclFilter& filter : filters) {
    if (names_one_resource(filter)) by_resource_.try_emplace(*filter.resource_name);
    if (filter.principal) by_principal_.try_emplace(*filter.principal);
  }
  for (const auto& [id, acl] : image.acls) {
    all_.push_back(&acl);
    if (const auto same = by_resource_.find(acl.resource_name); same != by_resource_.end())
      same->second.push_back(&acl);
    if (const auto same = by_principal_.find(acl.principal); same != by_principal_.end()) same->second.push_back(&acl);
  }
}

std::optional<AclSearch::Acls> AclSearch::find(const AclFilter& filter) {
  if (cost_ > 1'000'000 + 4 * all_.size()) return std::nullopt;
  const Acls* candidates = names_one_resource(filter) ? &by_resource_.at(*filter.resource_name) : &all_;
  if (filter.principal && by_principal_.at(*filter.principal).size() < candidates->size())
    candidates = &by_principal_.at(*filter.principal);
  Acls found;
  for (const Acl* acl : *candidates) {
    // Comparing short names costs 1. A match costs more because it is copied into the response.
    const size_t weight = 1 + (acl->resource_name.size() + acl->principal.size() + acl->host.size()) / 256;
    const bool is_match = filter.matches(*acl);
    cost_ += is_match ? 32 * weight : weight;
    if (is_match) found.push_back(acl);
  }
  return found;
}

}  // namespace moldau::metadata
