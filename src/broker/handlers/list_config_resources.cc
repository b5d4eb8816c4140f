// ListConfigResources (KIP-1142): lists the resources that have configs.
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/reply.h"
#include "metadata/config/describe_configs.h"

namespace moldau::broker {

runtime::task<Reply> handle_list_config_resources(RequestContext& context, Gate<ApiKey::list_config_resources> gate) {
  MOLDAU_DECODE(ListConfigResourcesRequest, request, context);
  if (!gate.may_on_cluster<security::Operation::describe_configs>()) {
    protocol::ListConfigResourcesResponse error_response;
    error_response.error_code = protocol::ErrorCode::cluster_authorization_failed;
    co_return make_reply(context, error_response);
  }
  co_return make_reply(context, metadata::list_config_resources(request, context.version, *context.image()));
}

}  // namespace moldau::broker
