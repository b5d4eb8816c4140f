#include "security/acl_index.h"

#include <algorithm>
#include <tuple>

#include "metadata/acl_terms.h"
#include "security/acl_match.h"

namespace moldau::security {

using metadata::AclPattern;
using metadata::AclPermission;

namespace {

constexpr uint32_t every_principal = 0;  // User:*
constexpr uint32_t unnamed_principal = UINT32_MAX;

// Host ids are assigned so that, within a principal's rules, the wildcard host sorts first and subnets sort last.
constexpr uint32_t every_host = 0;
constexpr uint32_t first_subnet = 1U << 31;
constexpr uint32_t no_host = UINT32_MAX;

}  // namespace

struct AclIndex::Row {
  int8_t type;
  std::string_view name;
  bool is_prefix;
  Rule rule;

  [[nodiscard]] auto place() const { return std::tie(type, name, is_prefix, rule.principal, rule.host); }
  [[nodiscard]] auto pattern() const { return std::tie(type, name, is_prefix); }
};

AclIndex::AclIndex(Acls acls) : acls_(std::move(acls)) {
  principals_.emplace(PrincipalName{"User", metadata::acl_wildcard}, every_principal);
  std::map<Subnet, uint32_t> subnets;
  std::vector<Row> rows;
  rows.reserve(acls_.size());
  for (const auto& [id, acl] : acls_)
    if (acl.resource_type > 0 && static_cast<size_t>(acl.resource_type) < types_.size())
      rows.push_back(row_of(acl, subnets));
  std::ranges::sort(rows, {}, &Row::place);

  // Merge ACLs with the same pattern, principal and host into one rule. Entries point into rules_, so it must not be
  // reallocated afterwards.
  std::vector<Row> joined;
  joined.reserve(rows.size());
  for (const Row& row : rows) {
    if (joined.empty() || joined.back().place() != row.place()) {
      joined.push_back(row);
      continue;
    }
    joined.back().rule.allowed |= row.rule.allowed;
    joined.back().rule.denied |= row.rule.denied;
  }
  rules_.reserve(joined.size());
  for (const Row& row : joined) rules_.push_back(row.rule);
  add_entries(joined);
}

AclIndex::Row AclIndex::row_of(const metadata::Acl& acl, std::map<Subnet, uint32_t>& subnets) {
  const auto number_of_host = [&]() -> uint32_t {
    if (acl.host == metadata::acl_wildcard) return every_host;
    if (const auto subnet = parse_subnet(acl.host)) {
      const auto [known, is_new] = subnets.emplace(*subnet, first_subnet + static_cast<uint32_t>(subnets_.size()));
      if (is_new) subnets_.push_back(*subnet);
      return known->second;
    }
    const auto address = parse_ip_address(acl.host);
    if (!address) return no_host;  // clients are matched by address, never by host name
    return hosts_.emplace(address->unmapped(), static_cast<uint32_t>(hosts_.size() + 1)).first->second;
  };
  const std::string_view principal = acl.principal;
  const size_t colon = std::min(principal.find(':'), principal.size());
  const PrincipalName name{principal.substr(0, colon), principal.substr(std::min(colon + 1, principal.size()))};
  const bool is_known = acl.operation >= 0 && acl.operation < 32;  // a newer release may define higher codes
  const uint32_t operations = acl.operation == metadata::all_operations ? ~0U : is_known ? 1U << acl.operation : 0;
  const bool allows = acl.permission_type == static_cast<int8_t>(AclPermission::allow);
  return {.type = acl.resource_type,
          .name = acl.resource_name,
          .is_prefix = acl.pattern_type == static_cast<int8_t>(AclPattern::prefixed),
          .rule = {.principal = principals_.emplace(name, static_cast<uint32_t>(principals_.size())).first->second,
                   .host = number_of_host(),
                   .allowed = allows ? operations : 0,
                   .denied = allows ? 0 : operations}};
}

void AclIndex::add_entries(std::span<const Row> rows) {
  for (size_t begin = 0, end = 0; begin < rows.size(); begin = end) {
    const Row& first = rows[begin];
    while (end < rows.size() && rows[end].pattern() == first.pattern()) ++end;
    const Rules rules = Rules(rules_).subspan(begin, end - begin);
    OfType& of = types_[static_cast<size_t>(first.type)];
    if (of.entries.empty() || of.entries.back().name != first.name) {
      // All prefixes of this name sort before it and are on the previous entry's parent chain.
      int32_t parent = static_cast<int32_t>(of.entries.size()) - 1;
      while (parent >= 0 && !first.name.starts_with(of.entries[static_cast<size_t>(parent)].name))
        parent = of.entries[static_cast<size_t>(parent)].parent;
      of.entries.push_back({.name = first.name, .parent = parent, .literal = {}, .prefixed = {}});
    }
    (first.is_prefix ? of.entries.back().prefixed : of.entries.back().literal) = rules;
    if (!first.is_prefix && first.name == metadata::acl_wildcard) of.everywhere = rules;
  }
}

AclIndex::Who AclIndex::find(const Caller& caller) const {
  const auto principal = principals_.find(PrincipalName{caller.principal->type, caller.principal->name});
  Who who{.principal = principal == principals_.end() ? unnamed_principal : principal->second,
          .host = no_host,
          .address = {}};
  if (hosts_.empty() && subnets_.empty()) return who;
  const auto address = parse_ip_address(caller.host);
  if (!address) return who;
  who.address = address->unmapped();
  if (const auto host = hosts_.find(who.address); host != hosts_.end()) who.host = host->second;
  return who;
}

void AclIndex::add_rights(Rules rules, const Who& who, Rights& rights) const {
  const auto add = [&](const Rule& rule) {
    rights.allowed |= rule.allowed;
    rights.denied |= rule.denied;
  };
  const auto place = [](const Rule& rule) { return std::pair(rule.principal, rule.host); };
  for (const uint32_t principal : {every_principal, who.principal}) {
    auto at = std::ranges::lower_bound(rules, std::pair(principal, every_host), {}, place);
    if (at == rules.end() || at->principal != principal) continue;
    if (at->host == every_host) add(*at);
    if (who.host != no_host) {
      at = std::ranges::lower_bound(rules, std::pair(principal, who.host), {}, place);
      if (at != rules.end() && place(*at) == std::pair(principal, who.host)) add(*at);
    }
    if (subnets_.empty()) continue;
    at = std::ranges::lower_bound(rules, std::pair(principal, first_subnet), {}, place);
    for (; at != rules.end() && at->principal == principal && at->host != no_host; ++at)
      if (subnets_[at->host - first_subnet].contains(who.address)) add(*at);
  }
}

AclIndex::Rights AclIndex::rights_in(Rules rules, const Who& who) const {
  Rights rights;
  add_rights(rules, who, rights);
  return rights;
}

AclIndex::Verdict AclIndex::decide(const Caller& caller, const Action& action) const {
  const OfType& of = types_[static_cast<size_t>(action.resource)];
  if (of.entries.empty()) return Verdict::no_acls;
  const Who who = find(caller);
  Rights rights = rights_in(of.everywhere, who);
  bool has_acls = !of.everywhere.empty();

  // Every entry that is a prefix of the name is either the last entry <= name or one of that entry's ancestors.
  const auto after = std::ranges::upper_bound(of.entries, action.name, {}, &Entry::name);
  for (auto at = static_cast<int32_t>(after - of.entries.begin()) - 1; at >= 0;) {
    const Entry& entry = of.entries[static_cast<size_t>(at)];
    at = entry.parent;
    if (!action.name.starts_with(entry.name)) continue;
    has_acls = has_acls || !entry.prefixed.empty();
    add_rights(entry.prefixed, who, rights);
    if (entry.name.size() != action.name.size()) continue;
    has_acls = has_acls || !entry.literal.empty();
    add_rights(entry.literal, who, rights);
  }
  if ((rights.denied >> static_cast<int>(action.operation) & 1) != 0) return Verdict::denied;
  if ((rights.allowed & permitting(action.operation)) != 0) return Verdict::allowed;
  return has_acls ? Verdict::not_allowed : Verdict::no_acls;
}

bool AclIndex::allows_any(const Caller& caller, Operation operation, ResourceType type) const {
  const OfType& of = types_[static_cast<size_t>(type)];
  const Who who = find(caller);
  const uint32_t bit = 1U << static_cast<int>(operation);
  const Rights everywhere = rights_in(of.everywhere, who);
  if ((everywhere.denied & bit) != 0) return false;
  if ((everywhere.allowed & bit) != 0) return true;

  const auto is_denied_by_prefix = [&](const Entry& entry) {
    for (const Entry* at = &entry;; at = &of.entries[static_cast<size_t>(at->parent)]) {
      if ((rights_in(at->prefixed, who).denied & bit) != 0) return true;
      if (at->parent < 0) return false;
    }
  };
  return std::ranges::any_of(of.entries, [&](const Entry& entry) {
    const Rights literal = rights_in(entry.literal, who);
    const bool may_literal = (literal.allowed & bit) != 0 && (literal.denied & bit) == 0;
    const bool may_prefixed = (rights_in(entry.prefixed, who).allowed & bit) != 0;
    return (may_literal || may_prefixed) && !is_denied_by_prefix(entry);
  });
}

const metadata::Acl* AclIndex::denying_acl(const Caller& caller, const Action& action) const {
  for (const auto& [id, acl] : acls_)
    if (acl.permission_type == static_cast<int8_t>(AclPermission::deny) && is_for(acl, action.operation) &&
        is_about(acl, caller, action.resource, action.name))
      return &acl;
  return nullptr;
}

}  // namespace moldau::security
