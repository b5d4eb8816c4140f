// AclIndex: the cluster's ACLs, indexed for authorization. Immutable and shared by all shards; rebuilt when ACLs
// change.
//
// A lookup searches the resource names, then the rules of each matching pattern. Lookups use binary search and do not
// allocate, so their cost barely grows with the number of ACLs.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/ip_address.h"
#include "metadata/image.h"
#include "security/access.h"
#include "security/authorizer.h"

namespace moldau::security {

class AclIndex {
 public:
  using Acls = decltype(metadata::MetadataImage::acls);
  explicit AclIndex(Acls acls);

  enum class Verdict : uint8_t {
    allowed,
    denied,       // a DENY ACL matches
    not_allowed,  // the resource has ACLs, but none allows the action
    no_acls,      // the resource has no ACLs for any principal
  };
  [[nodiscard]] Verdict decide(const Caller& caller, const Action& action) const;
  // Whether the operation is allowed, and not denied, on at least one resource of the type. Unlike in decide(), other
  // operations do not imply DESCRIBE or DESCRIBE_CONFIGS; this matches Kafka.
  [[nodiscard]] bool allows_any(const Caller& caller, Operation operation, ResourceType type) const;
  // The ACL that caused a `denied` verdict; null for any other verdict. Scans all ACLs.
  [[nodiscard]] const metadata::Acl* denying_acl(const Caller& caller, const Action& action) const;

 private:
  // A principal's permissions from one host, as bit masks indexed by operation code.
  struct Rule {
    uint32_t principal;
    uint32_t host;
    uint32_t allowed;
    uint32_t denied;
  };
  using Rules = std::span<const Rule>;  // sorted by principal and host

  // The literal and prefixed rules for one resource name.
  struct Entry {
    std::string_view name;
    int32_t parent = -1;  // index of the entry whose name is the longest proper prefix of `name`; -1 if none
    Rules literal;
    Rules prefixed;
  };
  struct TypeIndex {
    std::vector<Entry> entries;  // sorted by name
    Rules wildcard;              // rules for the literal `*`
  };
  struct PrincipalName {
    std::string_view type;
    std::string_view name;
    friend bool operator==(const PrincipalName&, const PrincipalName&) = default;
  };
  struct PrincipalHash {
    size_t operator()(const PrincipalName& principal) const {
      return std::hash<std::string_view>{}(principal.type) ^ std::hash<std::string_view>{}(principal.name) * 31;
    }
  };
  // A caller, resolved to the principal and host ids that the rules use.
  struct ResolvedCaller {
    uint32_t principal;
    uint32_t host;
    IpAddress address;
  };
  struct Permissions {
    uint32_t allowed = 0;
    uint32_t denied = 0;
  };
  struct Row;  // used only while building the index

  [[nodiscard]] Row row_of(const metadata::Acl& acl, std::map<Subnet, uint32_t>& subnets);
  void add_entries(std::span<const Row> rows);
  [[nodiscard]] ResolvedCaller resolve_caller(const Caller& caller) const;
  void add_permissions(Rules rules, const ResolvedCaller& resolved, Permissions& permissions) const;
  [[nodiscard]] Permissions permissions_in(Rules rules, const ResolvedCaller& resolved) const;

  Acls acls_;  // owns the strings that the string_views in this index refer to
  std::unordered_map<PrincipalName, uint32_t, PrincipalHash> principals_;
  std::map<IpAddress, uint32_t> hosts_;
  std::vector<Subnet> subnets_;
  std::vector<Rule> rules_;
  std::array<TypeIndex, 8> types_;  // indexed by ResourceType
};

}  // namespace moldau::security
