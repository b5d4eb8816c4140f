// DescribeAcls, CreateAcls and DeleteAcls (KIP-140). As in Kafka, they return SECURITY_DISABLED if no authorizer is
// configured, so that the client knows ACLs are not enforced.
#include <map>
#include <tuple>

#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/handlers/set_error.h"
#include "broker/reply.h"
#include "metadata/acl_filter.h"
#include "protocol/messages/create_acls_request.h"
#include "protocol/messages/create_acls_response.h"
#include "protocol/messages/delete_acls_request.h"
#include "protocol/messages/delete_acls_response.h"
#include "protocol/messages/describe_acls_request.h"
#include "protocol/messages/describe_acls_response.h"

namespace moldau::broker {

using protocol::ErrorCode;

static constexpr const char* no_authorizer = "No Authorizer is configured.";

static void add_matching_acls(const metadata::AclFilter& filter, const metadata::MetadataImage& image,
                              protocol::DescribeAclsResponse& response) {
  using Pattern = std::tuple<int8_t, std::string_view, int8_t>;
  std::map<Pattern, std::vector<const metadata::Acl*>> found;
  for (const auto& [id, acl] : image.acls)
    if (filter.matches(acl)) found[{acl.resource_type, acl.resource_name, acl.pattern_type}].push_back(&acl);
  for (const auto& [pattern, acls] : found) {
    auto& resource = response.resources.emplace_back();
    resource.resource_type = std::get<0>(pattern);
    resource.resource_name = std::get<1>(pattern);
    resource.pattern_type = std::get<2>(pattern);
    for (const metadata::Acl* acl : acls) {
      auto& description = resource.acls.emplace_back();
      description.principal = acl->principal;
      description.host = acl->host;
      description.operation = acl->operation;
      description.permission_type = acl->permission_type;
    }
  }
}

runtime::task<Reply> handle_describe_acls(RequestContext& context, Gate<ApiKey::describe_acls> gate) {
  MOLDAU_DECODE(DescribeAclsRequest, request, context);
  protocol::DescribeAclsResponse response;
  response.error_message = std::nullopt;
  const metadata::AclFilter filter = metadata::filter_of(request);
  if (!gate.may_on_cluster<security::Operation::describe>())
    set_error(response, ErrorCode::cluster_authorization_failed);
  else if (!context.broker.config.authorizer)
    set_error(response, ErrorCode::security_disabled, "No Authorizer is configured on the broker");
  else if (const auto problem = filter.validation_error())
    set_error(response, ErrorCode::invalid_request, *problem);
  else
    add_matching_acls(filter, *context.image(), response);
  co_return make_reply(context, response);
}

runtime::task<Reply> handle_create_acls(RequestContext& context, Gate<ApiKey::create_acls> gate) {
  MOLDAU_DECODE(CreateAclsRequest, request, context);
  const auto access = gate.may_on_cluster<security::Operation::alter>();
  if (access && context.broker.config.authorizer)
    co_return make_reply(context, co_await call_controller(context, *access, std::move(request)));
  protocol::CreateAclsResponse error_response;
  error_response.results.resize(request.creations.size());
  for (auto& result : error_response.results) {
    if (access)
      set_error(result, ErrorCode::security_disabled, no_authorizer);
    else
      set_error(result, ErrorCode::cluster_authorization_failed);
  }
  co_return make_reply(context, error_response);
}

runtime::task<Reply> handle_delete_acls(RequestContext& context, Gate<ApiKey::delete_acls> gate) {
  MOLDAU_DECODE(DeleteAclsRequest, request, context);
  const auto access = gate.may_on_cluster<security::Operation::alter>();
  if (access && context.broker.config.authorizer)
    co_return make_reply(context, co_await call_controller(context, *access, std::move(request)));
  protocol::DeleteAclsResponse error_response;
  error_response.filter_results.resize(request.filters.size());
  for (auto& result : error_response.filter_results) {
    if (access)
      set_error(result, ErrorCode::security_disabled, no_authorizer);
    else
      set_error(result, ErrorCode::cluster_authorization_failed);
  }
  co_return make_reply(context, error_response);
}

}  // namespace moldau::broker
