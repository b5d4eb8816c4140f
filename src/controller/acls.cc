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

// Returns all fields of the ACL except its id, as a comparable tuple.
auto content_of(const Acl& acl) {
  return std::tie(acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal, acl.host, acl.operation,
                  acl.permission_type);
}

struct LessByContent {
  bool operator()(const Acl& a, const Acl& b) const { return content_of(a) < content_of(b); }
};

bool is_known(std::span<const metadata::AclCode> known_values, int8_t code) {
  return std::ranges::find(known_values, code, &metadata::AclCode::code) != known_values.end();
}

std::optional<ApiError> validate_acl_host(const std::string& host, const metadata::MetadataVersion& version) {
  const auto invalid = [](std::string reason) { return ApiError{ErrorCode::invalid_request, std::move(reason)}; };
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

std::optional<ApiError> validate_acl(const Acl& acl, const metadata::MetadataVersion& version) {
  const auto invalid = [](std::string reason) { return ApiError{ErrorCode::invalid_request, std::move(reason)}; };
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
  return validate_acl_host(acl.host, version);
}

Acl acl_of(const protocol::CreateAclsRequest::AclCreation& creation) {
  return {.id = {},
          .resource_type = creation.resource_type,
          .resource_name = creation.resource_name,
          .pattern_type = creation.resource_pattern_type,
          .principal = creation.principal,
          .host = creation.host,
          .operation = creation.operation,
          .permission_type = creation.permission_type};
}

using AclSet = std::set<Acl, LessByContent>;

// Returns the requested ACLs that already exist.
AclSet existing_acls(const protocol::CreateAclsRequest& request, const metadata::MetadataImage& image) {
  AclSet requested;
  for (const auto& creation : request.creations) requested.insert(acl_of(creation));
  AclSet found;
  for (const auto& [id, acl] : image.acls)
    if (requested.contains(acl)) found.insert(acl);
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

protocol::DeleteAclsResponse::DeleteAclsMatchingAcl to_matching_acl(const Acl& acl) {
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

ControllerResult<protocol::CreateAclsResponse> Controller::handle(const protocol::CreateAclsRequest& request,
                                                                  const RequestContext&) {
  ControllerResult<protocol::CreateAclsResponse> outcome;
  const metadata::MetadataImage& current = *image();
  AclSet known = existing_acls(request, current);
  for (const auto& entry : request.creations) {
    Acl acl = acl_of(entry);
    auto& result = outcome.response.results.emplace_back();
    result.error_message = std::nullopt;
    std::optional<ApiError> error = validate_acl(acl, current.metadata_version());
    if (!error && known.contains(acl)) continue;
    if (!error && outcome.records.size() == max_records_per_request)
      error = ApiError{ErrorCode::policy_violation,
                       fmt::format("A single request can create at most {} ACLs.", max_records_per_request)};
    if (error) {
      result.error_code = error->code;
      result.error_message = std::move(error->message);
      continue;
    }
    do {
      acl.id = options_.random_uuid();
    } while (current.acls.find(acl.id) != nullptr);
    outcome.records.push_back({record_of(acl), 0});
    known.insert(std::move(acl));
  }
  return outcome;
}

ControllerResult<protocol::DeleteAclsResponse> Controller::handle(const protocol::DeleteAclsRequest& request,
                                                                  const RequestContext&) {
  ControllerResult<protocol::DeleteAclsResponse> outcome;
  std::set<Uuid> removed;
  std::vector<metadata::AclFilter> filters;
  for (const auto& entry : request.filters) filters.push_back(metadata::filter_of(entry));
  metadata::AclSearch search(*image(), filters);
  for (const metadata::AclFilter& filter : filters) {
    auto& result = outcome.response.filter_results.emplace_back();
    result.error_message = filter.validation_error();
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
      result.matching_acls.push_back(to_matching_acl(*acl));
      if (!removed.insert(acl->id).second) continue;
      protocol::RemoveAccessControlEntryRecord record;
      record.id = acl->id;
      outcome.records.push_back({std::move(record), 0});
    }
  }
  if (removed.size() > max_records_per_request) {
    outcome.records.clear();
    for (auto& result : outcome.response.filter_results) {
      result.matching_acls.clear();
      result.error_code = ErrorCode::invalid_request;
      result.error_message =
          fmt::format("A single request can delete at most {} ACLs: narrow the filter.", max_records_per_request);
    }
  }
  return outcome;
}

}  // namespace moldau::controller
