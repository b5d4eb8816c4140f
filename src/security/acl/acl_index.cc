#include "security/acl/acl_index.h"

#include <algorithm>
#include <tuple>

#include "metadata/acl_codes.h"
#include "security/acl/acl_match.h"

namespace moldau::security {

using metadata::AclPattern;
using metadata::AclPermission;

namespace {

constexpr uint32_t wildcard_principal = 0;  // User:*
constexpr uint32_t unknown_principal = UINT32_MAX;

// Host ids are assigned so that, within a principal's rules, the wildcard host sorts first and subnets sort last.
constexpr uint32_t wildcard_host = 0;
constexpr uint32_t first_subnet_id = 1U << 31;
constexpr uint32_t no_host = UINT32_MAX;

}  // namespace

struct AclIndex::Row {
  int8_t type;
  std::string_view name;
  bool is_prefix;
  Rule rule;

  [[nodiscard]] auto sort_key() const { return std::tie(type, name, is_prefix, rule.principal, rule.host); }
  [[nodiscard]] auto pattern() const { return std::tie(type, name, is_prefix); }
};

AclIndex::AclIndex(Acls acls) : acls_(std::move(acls)) {
  principals_.emplace(PrincipalName{"User", metadata::acl_wildcard}, wildcard_principal);
  std::map<Subnet, uint32_t> subnets;
  std::vector<Row> rows;
  rows.reserve(acls_.size());
  for (const auto& [id, acl] : acls_)
    if (acl.resource_type > 0 && static_cast<size_t>(acl.resource_type) < types_.size())
      rows.push_back(row_of(acl, subnets));
  std::ranges::sort(rows, {}, &Row::sort_key);

  // Merge ACLs with the same pattern, principal and host into one rule. Entries hold spans into rules_, so rules_ must
  // not be reallocated afterwards.
  std::vector<Row> merged;
  merged.reserve(rows.size());
  for (const Row& row : rows) {
    if (merged.empty() || merged.back().sort_key() != row.sort_key()) {
      merged.push_back(row);
      continue;
    }
    merged.back().rule.allowed |= row.rule.allowed;
    merged.back().rule.denied |= row.rule.denied;
  }
  rules_.reserve(merged.size());
  for (const Row& row : merged) rules_.push_back(row.rule);
  add_entries(merged);
}

AclIndex::Row AclIndex::row_of(const metadata::Acl& acl, std::map<Subnet, uint32_t>& subnets) {
  const auto host_id = [&]() -> uint32_t {
    if (acl.host == metadata::acl_wildcard) return wildcard_host;
    if (const auto subnet = parse_subnet(acl.host)) {
      const auto [it, is_new] = subnets.emplace(*subnet, first_subnet_id + static_cast<uint32_t>(subnets_.size()));
      if (is_new) subnets_.push_back(*subnet);
      return it->second;
    }
    const auto address = parse_ip_address(acl.host);
    if (!address) return no_host;  // clients are matched by address, never by host name
    return hosts_.emplace(address->unmapped(), static_cast<uint32_t>(hosts_.size() + 1)).first->second;
  };
  const std::string_view principal = acl.principal;
  const size_t colon = std::min(principal.find(':'), principal.size());
  const PrincipalName name{principal.substr(0, colon), principal.substr(std::min(colon + 1, principal.size()))};
  const bool is_known_operation = acl.operation >= 0 && acl.operation < 32;  // a newer release may define higher codes
  const uint32_t operations = acl.operation == metadata::all_operations ? ~0U
                              : is_known_operation                      ? 1U << acl.operation
                                                                        : 0;
  const bool allows = acl.permission_type == static_cast<int8_t>(AclPermission::allow);
  return {.type = acl.resource_type,
          .name = acl.resource_name,
          .is_prefix = acl.pattern_type == static_cast<int8_t>(AclPattern::prefixed),
          .rule = {.principal = principals_.emplace(name, static_cast<uint32_t>(principals_.size())).first->second,
                   .host = host_id(),
                   .allowed = allows ? operations : 0,
                   .denied = allows ? 0 : operations}};
}

void AclIndex::add_entries(std::span<const Row> rows) {
  for (size_t begin = 0, end = 0; begin < rows.size(); begin = end) {
    const Row& first = rows[begin];
    while (end < rows.size() && rows[end].pattern() == first.pattern()) ++end;
    const Rules rules = Rules(rules_).subspan(begin, end - begin);
    TypeIndex& type_index = types_[static_cast<uint8_t>(first.type)];
    if (type_index.entries.empty() || type_index.entries.back().name != first.name) {
      // All prefixes of this name sort before it and are on the previous entry's parent chain.
      int32_t parent = static_cast<int32_t>(type_index.entries.size()) - 1;
      while (parent >= 0 && !first.name.starts_with(type_index.entries[static_cast<size_t>(parent)].name))
        parent = type_index.entries[static_cast<size_t>(parent)].parent;
      type_index.entries.push_back({.name = first.name, .parent = parent, .literal = {}, .prefixed = {}});
    }
    (first.is_prefix ? type_index.entries.back().prefixed : type_index.entries.back().literal) = rules;
    if (!first.is_prefix && first.name == metadata::acl_wildcard) type_index.wildcard = rules;
  }
}

AclIndex::ResolvedCaller AclIndex::resolve_caller(const Caller& caller) const {
  const auto principal = principals_.find(PrincipalName{caller.principal->type, caller.principal->name});
  ResolvedCaller resolved{.principal = principal == principals_.end() ? unknown_principal : principal->second,
                          .host = no_host,
                          .address = {}};
  if (hosts_.empty() && subnets_.empty()) return resolved;
  const auto address = parse_ip_address(caller.host);
  if (!address) return resolved;
  resolved.address = address->unmapped();
  if (const auto host = hosts_.find(resolved.address); host != hosts_.end()) resolved.host = host->second;
  return resolved;
}

void AclIndex::add_permissions(Rules rules, const ResolvedCaller& resolved, Permissions& permissions) const {
  const auto add = [&](const Rule& rule) {
    permissions.allowed |= rule.allowed;
    permissions.denied |= rule.denied;
  };
  const auto sort_key = [](const Rule& rule) { return std::pair(rule.principal, rule.host); };
  for (const uint32_t principal : {wildcard_principal, resolved.principal}) {
    auto cursor = std::ranges::lower_bound(rules, std::pair(principal, wildcard_host), {}, sort_key);
    if (cursor == rules.end() || cursor->principal != principal) continue;
    if (cursor->host == wildcard_host) add(*cursor);
    if (resolved.host != no_host) {
      cursor = std::ranges::lower_bound(rules, std::pair(principal, resolved.host), {}, sort_key);
      if (cursor != rules.end() && sort_key(*cursor) == std::pair(principal, resolved.host)) add(*cursor);
    }
    if (subnets_.empty()) continue;
    cursor = std::ranges::lower_bound(rules, std::pair(principal, first_subnet_id), {}, sort_key);
    for (; cursor != rules.end() && cursor->principal == principal && cursor->host != no_host; ++cursor)
      if (subnets_[cursor->host - first_subnet_id].contains(resolved.address)) add(*cursor);
  }
}

AclIndex::Permissions AclIndex::permissions_in(Rules rules, const ResolvedCaller& resolved) const {
  Permissions permissions;
  add_permissions(rules, resolved, permissions);
  return permissions;
}

AclIndex::Verdict AclIndex::decide(const Caller& caller, const Action& action) const {
  const TypeIndex& type_index = types_[static_cast<size_t>(action.resource)];
  if (type_index.entries.empty()) return Verdict::no_acls;
  const ResolvedCaller resolved = resolve_caller(caller);
  Permissions permissions = permissions_in(type_index.wildcard, resolved);
  bool has_acls = !type_index.wildcard.empty();

  // Every entry that is a prefix of the name is either the last entry <= name or one of that entry's ancestors.
  const auto after = std::ranges::upper_bound(type_index.entries, action.name, {}, &Entry::name);
  for (auto cursor = static_cast<int32_t>(after - type_index.entries.begin()) - 1; cursor >= 0;) {
    const Entry& entry = type_index.entries[static_cast<size_t>(cursor)];
    cursor = entry.parent;
    if (!action.name.starts_with(entry.name)) continue;
    has_acls = has_acls || !entry.prefixed.empty();
    add_permissions(entry.prefixed, resolved, permissions);
    if (entry.name.size() != action.name.size()) continue;
    has_acls = has_acls || !entry.literal.empty();
    add_permissions(entry.literal, resolved, permissions);
  }
  if ((permissions.denied >> static_cast<int>(action.operation) & 1) != 0) return Verdict::denied;
  if ((permissions.allowed & operations_implying(action.operation)) != 0) return Verdict::allowed;
  return has_acls ? Verdict::not_allowed : Verdict::no_acls;
}

bool AclIndex::allows_any(const Caller& caller, Operation operation, ResourceType type) const {
  const TypeIndex& type_index = types_[static_cast<size_t>(type)];
  const ResolvedCaller resolved = resolve_caller(caller);
  const uint32_t bit = 1U << static_cast<int>(operation);
  const Permissions wildcard = permissions_in(type_index.wildcard, resolved);
  if ((wildcard.denied & bit) != 0) return false;
  if ((wildcard.allowed & bit) != 0) return true;

  const auto is_denied_by_prefix = [&](const Entry& entry) {
    for (const Entry* cursor = &entry;; cursor = &type_index.entries[static_cast<size_t>(cursor->parent)]) {
      if ((permissions_in(cursor->prefixed, resolved).denied & bit) != 0) return true;
      if (cursor->parent < 0) return false;
    }
  };
  return std::ranges::any_of(type_index.entries, [&](const Entry& entry) {
    const Permissions literal = permissions_in(entry.literal, resolved);
    const bool is_allowed_by_literal = (literal.allowed & bit) != 0 && (literal.denied & bit) == 0;
    const bool is_allowed_by_prefix = (permissions_in(entry.prefixed, resolved).allowed & bit) != 0;
    return (is_allowed_by_literal || is_allowed_by_prefix) && !is_denied_by_prefix(entry);
  });
}

const metadata::Acl* AclIndex::denying_acl(const Caller& caller, const Action& action) const {
  for (const auto& [id, acl] : acls_)
    if (acl.permission_type == static_cast<int8_t>(AclPermission::deny) && matches_operation(acl, action.operation) &&
        matches_caller_and_resource(acl, caller, action.resource, action.name))
      return &acl;
  return nullptr;
}

}  // namespace moldau::security
