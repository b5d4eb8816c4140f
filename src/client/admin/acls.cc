#include "client/admin/acls.h"

#include "protocol/messages/create_acls_response.h"
#include "protocol/messages/delete_acls_response.h"
#include "protocol/messages/describe_acls_request.h"
#include "protocol/messages/describe_acls_response.h"

namespace moldau::client {

using protocol::ErrorCode;

namespace {

constexpr int8_t any_code = 1;

Error acl_error(ErrorCode code, std::string_view error_prefix, const std::optional<std::string>& detail) {
  Error error = server_error(code, error_prefix, detail.value_or(""));
  if (code == ErrorCode::security_disabled)
    error.advice =
        "ACLs need an authorizer: set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer "
        "and super.users on every node, and restart the nodes";
  return error;
}

}  // namespace

AclFilter any_acl_filter() {
  return {.resource_type_filter = any_code,
          .resource_name_filter = std::nullopt,
          .pattern_type_filter = any_code,
          .principal_filter = std::nullopt,
          .host_filter = std::nullopt,
          .operation = any_code,
          .permission_type = any_code};
}

task<client_result<std::vector<Acl>>> describe_acls(Cluster& cluster, const AclFilter& filter) {
  protocol::DescribeAclsRequest request;
  request.resource_type_filter = filter.resource_type_filter;
  request.resource_name_filter = filter.resource_name_filter;
  request.pattern_type_filter = filter.pattern_type_filter;
  request.principal_filter = filter.principal_filter;
  request.host_filter = filter.host_filter;
  request.operation = filter.operation;
  request.permission_type = filter.permission_type;
  MOLDAU_CO_TRY(const auto response, co_await cluster.call_any<protocol::DescribeAclsResponse>(std::move(request)));
  if (response.message.error_code != ErrorCode::none)
    co_return fail(acl_error(response.message.error_code, "cannot list the ACLs", response.message.error_message));
  std::vector<Acl> found;
  for (const auto& resource : response.message.resources)
    for (const auto& acl : resource.acls)
      found.push_back({.resource_type = resource.resource_type,
                       .resource_name = resource.resource_name,
                       .resource_pattern_type = resource.pattern_type,
                       .principal = acl.principal,
                       .host = acl.host,
                       .operation = acl.operation,
                       .permission_type = acl.permission_type});
  co_return found;
}

task<client_result<>> create_acls(Cluster& cluster, const std::vector<Acl>& acls) {
  protocol::CreateAclsRequest request;
  request.creations = acls;
  MOLDAU_CO_TRY(const auto response, co_await cluster.call_any<protocol::CreateAclsResponse>(std::move(request)));
  for (const auto& result : response.message.results)
    if (result.error_code != ErrorCode::none)
      co_return fail(acl_error(result.error_code, "cannot create an ACL", result.error_message));
  co_return client_result<>{};
}

task<client_result<std::vector<Acl>>> delete_acls(Cluster& cluster, const std::vector<AclFilter>& filters) {
  protocol::DeleteAclsRequest request;
  request.filters = filters;
  MOLDAU_CO_TRY(const auto response, co_await cluster.call_any<protocol::DeleteAclsResponse>(std::move(request)));
  std::vector<Acl> deleted;
  for (const auto& result : response.message.filter_results) {
    if (result.error_code != ErrorCode::none)
      co_return fail(acl_error(result.error_code, "cannot delete the ACLs", result.error_message));
    for (const auto& acl : result.matching_acls)
      deleted.push_back({.resource_type = acl.resource_type,
                         .resource_name = acl.resource_name,
                         .resource_pattern_type = acl.pattern_type,
                         .principal = acl.principal,
                         .host = acl.host,
                         .operation = acl.operation,
                         .permission_type = acl.permission_type});
  }
  co_return deleted;
}

}  // namespace moldau::client
