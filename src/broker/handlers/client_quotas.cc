// DescribeClientQuotas and AlterClientQuotas (KIP-546). For quota enforcement, see broker/metered_request.h.
#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/handlers/set_error.h"
#include "broker/reply.h"
#include "metadata/describe_client_quotas.h"

namespace moldau::broker {

runtime::task<Reply> handle_describe_client_quotas(RequestContext& context, Gate<ApiKey::describe_client_quotas> gate) {
  MOLDAU_DECODE(DescribeClientQuotasRequest, request, context);
  if (!gate.may_on_cluster<security::Operation::describe_configs>()) {
    protocol::DescribeClientQuotasResponse error_response;
    error_response.error_code = protocol::ErrorCode::cluster_authorization_failed;
    error_response.error_message = std::nullopt;
    error_response.entries = std::nullopt;
    co_return make_reply(context, error_response);
  }
  co_return make_reply(context, metadata::describe_client_quotas(request, *context.image()));
}

runtime::task<Reply> handle_alter_client_quotas(RequestContext& context, Gate<ApiKey::alter_client_quotas> gate) {
  MOLDAU_DECODE(AlterClientQuotasRequest, request, context);
  const auto access = gate.may_on_cluster<security::Operation::alter_configs>();
  if (access) co_return make_reply(context, co_await call_controller(context, *access, std::move(request)));
  protocol::AlterClientQuotasResponse response;
  for (const auto& requested : request.entries) {
    auto& entry = response.entries.emplace_back();
    for (const auto& part : requested.entity)
      entry.entity.push_back({.entity_type = part.entity_type, .entity_name = part.entity_name});
    set_error(entry, protocol::ErrorCode::cluster_authorization_failed);
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
