// DescribeCluster (KIP-700): returns the cluster id, controller and brokers. On a controller listener, it lists the
// controllers instead (KIP-919).
#include "metadata/describe_cluster.h"

#include "broker/api_handlers.h"
#include "broker/client_view.h"
#include "broker/reply.h"

namespace moldau::broker {

runtime::task<Reply> handle_describe_cluster(RequestContext& context, Gate<ApiKey::describe_cluster> gate) {
  MOLDAU_DECODE(DescribeClusterRequest, request, context);
  const GatedAccess access(gate);
  const auto endpoint_type = context.connection.role == ListenerRole::broker ? metadata::EndpointType::broker
                                                                             : metadata::EndpointType::controller;
  const auto active_controller = endpoint_type == metadata::EndpointType::controller
                                     ? co_await context.broker.controller.active_controller_id()
                                     : -1;
  co_return make_reply(context,
                       metadata::make_describe_cluster_response(request, *context.image(), client_view(context, access),
                                                                endpoint_type, active_controller));
}

}  // namespace moldau::broker
