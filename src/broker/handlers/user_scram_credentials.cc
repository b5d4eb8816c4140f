// DescribeUserScramCredentials and AlterUserScramCredentials (KIP-554): manage SCRAM credentials.
#include <set>

#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/handlers/set_error.h"
#include "broker/reply.h"
#include "metadata/describe_scram_credentials.h"
#include "protocol/messages/alter_user_scram_credentials_request.h"
#include "protocol/messages/alter_user_scram_credentials_response.h"

namespace moldau::broker {

runtime::task<Reply> handle_describe_user_scram_credentials(RequestContext& context,
                                                            Gate<ApiKey::describe_user_scram_credentials> gate) {
  MOLDAU_DECODE(DescribeUserScramCredentialsRequest, request, context);
  if (!gate.may_on_cluster<security::Operation::describe>()) {
    protocol::DescribeUserScramCredentialsResponse error_response;
    error_response.error_code = protocol::ErrorCode::cluster_authorization_failed;
    error_response.error_message = std::nullopt;
    co_return make_reply(context, error_response);
  }
  co_return make_reply(context, metadata::describe_scram_credentials(request, *context.image()));
}

runtime::task<Reply> handle_alter_user_scram_credentials(RequestContext& context,
                                                         Gate<ApiKey::alter_user_scram_credentials> gate) {
  MOLDAU_DECODE(AlterUserScramCredentialsRequest, request, context);
  if (const auto access = gate.may_on_cluster<security::Operation::alter>())
    co_return make_reply(context, co_await call_controller(context, *access, std::move(request)));
  std::set<std::string> users;  // one result per user
  for (const auto& deletion : request.deletions) users.insert(deletion.name);
  for (const auto& upsertion : request.upsertions) users.insert(upsertion.name);
  protocol::AlterUserScramCredentialsResponse response;
  for (const std::string& user : users) {
    auto& result = response.results.emplace_back();
    result.user = user;
    set_error(result, protocol::ErrorCode::cluster_authorization_failed);
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
