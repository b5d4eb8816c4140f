// AlterMirror and DescribeMirrors: Moldau's own APIs for mirrors (docs/internals/mirroring.md).
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/call_controller.h"
#include "broker/handlers/set_error.h"
#include "broker/reply.h"

namespace moldau::broker {

using runtime::task;
using security::Operation;

task<Reply> handle_alter_mirror(RequestContext& context, Gate<ApiKey::alter_mirror> gate) {
  MOLDAU_DECODE(AlterMirrorRequest, request, context);
  // Only brokers reach a controller, with requests that they have checked against the source.
  const bool is_on_controller = context.connection.role == ListenerRole::controller;
  const auto access =
      is_on_controller ? gate.may_on_cluster<Operation::cluster_action>() : gate.may_on_cluster<Operation::alter>();
  protocol::AlterMirrorResponse response;
  if (!access)
    set_error(response, protocol::ErrorCode::cluster_authorization_failed);
  else if (is_on_controller)
    response = co_await call_controller(context, *access, std::move(request));
  else
    response = co_await context.broker.mirrors.alter(*access, std::move(request));
  co_return make_reply(context, response);
}

task<Reply> handle_describe_mirrors(RequestContext& context, Gate<ApiKey::describe_mirrors> gate) {
  MOLDAU_DECODE(DescribeMirrorsRequest, request, context);
  const auto access =
      request.syncs_first ? gate.may_on_cluster<Operation::alter>() : gate.may_on_cluster<Operation::describe>();
  protocol::DescribeMirrorsResponse response;
  if (access)
    response = co_await context.broker.mirrors.describe(*access, std::move(request));
  else
    set_error(response, protocol::ErrorCode::cluster_authorization_failed);
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
