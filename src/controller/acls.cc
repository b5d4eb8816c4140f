// CreateAcls and DeleteAcls (KIP-140). Each ACL is stored as a separate metadata record (KIP-801).
#include <fmt/format.h>

#include <set>
#include <tuple>
#include <utility>

#include "base/ip_address.h"
#include "controller/controller.h"
#include "metadata/acl_filter.h"

namespace moldau::controller {

using metadata::Acl;
using metadata::AclPattern;
using metadata::AclPermission;
using metadata::ApiError;
using protocol::ErrorCode;

namespace {

constexpr int8_t cluster_type = 4;
constexpr std::string_view cluster_resource = "kafka-cluster";

// All fields except the id.
auto content_of(const Acl& acl) {
  return std::tie(acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal, acl.host, acl.operation,
                  acl.permission_type);
}

struct LessByContent {
  bool operator()(const Acl& a, const Acl& b) const { return content_of(a) < content_of(b); }
};

bool is_known(std::span<const metadata::AclTerm> terms, int8_t code) {
  return std::ranges::find(terms, code, &metadata::AclTerm::code) != terms.end();
}

std::optional<ApiError> problem_of_host(const std::string& host, const metadata::MetadataVersion& version) {
  const auto invalid = [](std::string why) { return ApiError{ErrorCode::invalid_request, std::move(why)}; };
  if (host.empty()) return invalid("The ACL host is empty: specify an address, a subnet, or * for all.");
  if (host.find('/') == std::string::npos) return std::nullopt;
  if (!version.has_subnets_in_acls())
    return ApiError{
        ErrorCode::unsupported_version,
        fmt::format(
            "A subnet host ({}) requires metadata.version 4.4-IV1, but the cluster has {}: upgrade the feature first.",
            host, version.name)};
  if (!parse_subnet(host))
    return invalid(fmt::format("{} is not a valid subnet: use CIDR notation, such as 10.1.0.0/16 or fd00::/8.", host));
  return std::nullopt;
}

std::optional<ApiError> problem_of(const Acl& acl, const metadata::MetadataVersion& version) {
  const auto invalid = [](std::string why) { return ApiError{ErrorCode::invalid_request, std::move(why)}; };
  if (!is_known(metadata::acl_resource_types(), acl.resource_type))
    return invalid(fmt::format("Invalid ACL resource type {}: specify a concrete type.", acl.resource_type));
  if (acl.pattern_type != static_cast<int8_t>(AclPattern::literal) &&
      acl.pattern_type != static_cast<int8_t>(AclPattern::prefixed))
    return invalid(fmt::format("Invalid ACL pattern type {}: must be LITERAL or PREFIXED.", acl.pattern_type));
  if (!is_known(metadata::acl_operations(), acl.operation))
    return invalid(fmt::format("Invalid ACL operation {}: specify a concrete operation, or ALL.", acl.operation));
  if (acl.permission_type != static_cast<int8_t>(AclPermission::allow) &&
      acl.permission_type != static_cast<int8_t>(AclPermission::deny))
    return invalid(fmt::format("Invalid ACL permission type {}: must be ALLOW or DENY.", acl.permission_type));
  if (acl.resource_name.empty()) return invalid("The resource name is empty: specify a name, or * for all.");
  if (acl.resource_type == cluster_type && acl.resource_name != cluster_resource)
    return invalid(fmt::format("Invalid CLUSTER resource name {}: the only valid name is {}.", acl.resource_name,
                               cluster_resource));
  if (acl.principal.find(':') == std::string::npos)
    return invalid(
        fmt::format("Invalid principal {}: expected TYPE:NAME, such as User:{}.", acl.principal, acl.principal));
  return problem_of_host(acl.host, version);
}

Acl acl_of(const protocol::CreateAclsRequest::AclCreation& asked) {
  return {.id = {},
          .resource_type = asked.resource_type,
          .resource_name = asked.resource_name,
          .pattern_type = asked.resource_pattern_type,
          .principal = asked.principal,
          .host = asked.host,
          .operation = asked.operation,
          .permission_type = asked.permission_type};
}

using AclSet = std::set<Acl, LessByContent>;

// Returns the requested ACLs that already exist.
AclSet existing(const protocol::CreateAclsRequest& request, const metadata::MetadataImage& image) {
  AclSet asked;
  for (const auto& creation : request.creations) asked.insert(acl_of(creation));
  AclSet found;
  for (const auto& [id, acl] : image.acls)
    if (asked.contains(acl)) found.insert(acl);
  return found;
}

protocol::AccessControlEntryRecord record_of(const Acl& acl) {
  protocol::AccessControlEntryRecord record;
  record.id = acl.id;
  record.resource_type = acl.resource_type;
  record.resource_name = acl.resource_name;
  record.pattern_type = acl.pattern_type;
  record.principal = acl.principal;
  record.host = acl.host;
  record.operation = acl.operation;
  record.permission_type = acl.permission_type;
  return record;
}

protocol::DeleteAclsResponse::DeleteAclsMatchingAcl shown(const Acl& acl) {
  protocol::DeleteAclsResponse::DeleteAclsMatchingAcl matching;
  matching.error_message = std::nullopt;
  matching.resource_type = acl.resource_type;
  matching.resource_name = acl.resource_name;
  matching.pattern_type = acl.pattern_type;
  matching.principal = acl.principal;
  matching.host = acl.host;
  matching.operation = acl.operation;
  matching.permission_type = acl.permission_type;
  return matching;
}

}  // namespace

Answer<protocol::CreateAclsResponse> Controller::handle(const protocol::CreateAclsRequest& request,
                                                        const RequestContext&) {
  Answer<protocol::CreateAclsResponse> answer;
  const metadata::MetadataImage& now = *image();
  AclSet known = existing(request, now);
  for (const auto& asked : request.creations) {
    Acl acl = acl_of(asked);
    auto& result = answer.response.results.emplace_back();
    result.error_message = std::nullopt;
    std::optional<ApiError> problem = problem_of(acl, now.metadata_version());
    if (!problem && known.contains(acl)) continue;
    if (!problem && answer.records.size() == max_records_per_request)
      problem = ApiError{ErrorCode::policy_violation,
                         fmt::format("A single request can create at most {} ACLs.", max_records_per_request)};
    if (problem) {
      result.error_code = problem->code;
      result.error_message = std::move(problem->message);
      continue;
    }
    do {
      acl.id = options_.random_uuid();
    } while (now.acls.find(acl.id) != nullptr);
    answer.records.push_back({record_of(acl), 0});
    known.insert(std::move(acl));
  }
  return answer;
}

Answer<protocol::DeleteAclsResponse> Controller::handle(const protocol::DeleteAclsRequest& request,
                                                        const RequestContext&) {
  Answer<protocol::DeleteAclsResponse> answer;
  std::set<Uuid> removed;
  std::vector<metadata::AclFilter> filters;
  for (const auto& asked : request.filters) filters.push_back(metadata::filter_of(asked));
  metadata::AclSearch search(*image(), filters);
  for (const metadata::AclFilter& filter : filters) {
    auto& result = answer.response.filter_results.emplace_back();
    result.error_message = filter.problem();
    if (result.error_message) {
      result.error_code = ErrorCode::invalid_request;
      continue;
    }
    const auto found = search.find(filter);
    if (!found) {
      result.error_code = ErrorCode::invalid_request;
      result.error_message = "The request has too many filters. Send this filter in a separate request.";
      continue;
    }
    for (const Acl* acl : *found) {
      if (removed.size() > max_records_per_request) break;
      result.matching_acls.push_back(shown(*acl));
      if (!removed.insert(acl->id).second) continue;
      protocol::RemoveAccessControlEntryRecord record;
      record.id = acl->id;
      answer.records.push_back({std::move(record), 0});
    }
  }
  if (removed.size() > max_records_per_request) {
    answer.records.clear();
    for (auto& result : answer.response.filter_results) {
      result.matching_acls.clear();
      result.error_code = ErrorCode::invalid_request;
      result.error_message =
          fmt::format("A single request can delete at most {} ACLs: narrow the filter.", max_records_per_request);
    }
  }
  return answer;
}

}  // namespace moldau::controller
