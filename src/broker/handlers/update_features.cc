// UpdateFeatures (KIP-584): updates finalized feature levels.
#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/reply.h"

namespace moldau::broker {

runtime::task<Reply> handle_update_features(RequestContext& context, Gate<ApiKey::update_features> gate) {
  MOLDAU_DECODE(UpdateFeaturesRequest, request, context);
  const auto access = gate.may_on_cluster<security::Operation::alter>();
  if (!access) {
    protocol::UpdateFeaturesResponse error_response;
    error_response.error_code = protocol::ErrorCode::cluster_authorization_failed;
    error_response.error_message = protocol::error_message(protocol::ErrorCode::cluster_authorization_failed);
    co_return make_reply(context, error_response);
  }
  co_return make_reply(context, co_await call_controller(context, *access, std::move(request)));
}

}  // namespace moldau::broker
