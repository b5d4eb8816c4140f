// DescribeQuorum (KIP-642, KIP-836): the leader's view of the metadata quorum.
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/reply.h"

namespace moldau::broker {

runtime::task<Reply> handle_describe_quorum(RequestContext& context, Gate<ApiKey::describe_quorum> gate) {
  MOLDAU_DECODE(DescribeQuorumRequest, request, context);
  const auto access = gate.may_on_cluster<security::Operation::describe>();
  if (!access) {
    protocol::DescribeQuorumResponse error_response;
    error_response.error_code = protocol::ErrorCode::cluster_authorization_failed;
    if (context.version >= 2)
      error_response.error_message = protocol::error_message(protocol::ErrorCode::cluster_authorization_failed);
    co_return make_reply(context, error_response);
  }
  co_return make_reply(context, co_await context.broker.controller.send(*access, std::move(request)));
}

}  // namespace moldau::broker
