// SaslHandshake and SaslAuthenticate (KIP-43, KIP-152, KIP-368): client authentication. As in Kafka, a non-SASL
// listener returns ILLEGAL_SASL_STATE but still advertises these APIs, because clients infer the broker version from
// the advertised APIs.
#include <fmt/format.h>

#include "base/human_readable.h"
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/handlers/set_error.h"
#include "broker/process_sasl_token.h"
#include "broker/reply.h"
#include "protocol/messages/sasl_authenticate_request.h"
#include "protocol/messages/sasl_authenticate_response.h"
#include "protocol/messages/sasl_handshake_request.h"
#include "protocol/messages/sasl_handshake_response.h"

namespace moldau::broker {

using protocol::ErrorCode;
using runtime::task;

static constexpr size_t max_reason_bytes = 500;  // limits the log line; a client may send a long user name

task<result<security::SaslSession::EvaluationResult, std::string>> process_sasl_token(Broker& broker, ApiShard& shard,
                                                                                      ClientConnection& connection,
                                                                                      ByteView token) {
  security::SaslSession& sasl = *connection.sasl;
  runtime::Environment& environment = broker.replicas.environment;
  const security::SaslSession::EvaluationContext now{
      .wall_clock_ms = environment.wall_clock_ms(), .clock_us = shard.shard.now_us(), .image = shard.image()};
  std::optional<result<security::SaslSession::EvaluationResult, sasl::Failure>> outcome;
  if (sasl.may_block())
    co_await environment.run_off_shard([&] { outcome = sasl.evaluate(token, now); });
  else
    outcome = sasl.evaluate(token, now);
  if (*outcome) {
    if (sasl.is_authenticated()) connection.principal = sasl.principal();
    co_return std::move(**outcome);
  }
  const sasl::Failure& failure = outcome->error();
  shard.rejections.record_authentication_failure(connection.listener_name, sasl.mechanism());
  shard.rejections.record(
      {RejectionKind::authentication, fmt::format("SASL {} authentication failed: {}", sasl.mechanism(),
                                                  printable(failure.log_message.substr(0, max_reason_bytes)))},
      connection.listener_name, connection.peer.host);
  // Delay the response to slow down password guessing (KIP-306). The delay is measured from the arrival of the SASL
  // message, so that the response time does not reveal how far authentication got. For example, key derivation takes
  // milliseconds and would show that a delegation token exists.
  const int64_t respond_at_us = now.clock_us + sasl.listener().failed_authentication_delay_ms * 1000;
  runtime::Signal never_signaled;
  while (shard.shard.now_us() < respond_at_us) co_await never_signaled.wait_until(respond_at_us);
  co_return fail(failure.client_message);
}

task<Reply> handle_sasl_handshake(RequestContext& context, Gate<ApiKey::sasl_handshake> gate) {
  gate.assert_no_checks_required();
  const auto request = decode_request<protocol::SaslHandshakeRequest>(context);
  if (!request) co_return reject_malformed(context, request.error());
  protocol::SaslHandshakeResponse response;
  response.error_code = ErrorCode::illegal_sasl_state;
  if (context.connection.sasl != nullptr) {
    security::SaslSession& sasl = *context.connection.sasl;
    response.error_code = sasl.handle_handshake(request->mechanism, context.version, context.image());
    if (response.error_code != ErrorCode::illegal_sasl_state) response.mechanisms = sasl.listener().mechanism_names();
  }
  Reply reply = make_reply(context, response);
  reply.close_connection = response.error_code == ErrorCode::unsupported_sasl_mechanism;
  co_return reply;
}

task<Reply> handle_sasl_authenticate(RequestContext& context, Gate<ApiKey::sasl_authenticate> gate) {
  gate.assert_no_checks_required();
  const auto request = decode_request<protocol::SaslAuthenticateRequest>(context);
  if (!request) co_return reject_malformed(context, request.error());
  protocol::SaslAuthenticateResponse response;
  response.error_message = std::nullopt;
  if (context.connection.sasl == nullptr || !context.connection.sasl->is_authenticating()) {
    set_error(response, ErrorCode::illegal_sasl_state,
              "SaslAuthenticate request received after successful authentication");
    co_return make_reply(context, response);
  }
  const bool is_scram = context.connection.sasl->mechanism().starts_with("SCRAM-");
  if (const auto name = is_scram ? unescaped_scram_name(as_text(request->auth_bytes)) : std::nullopt) {
    NotableClient client = describe_client(context, ClientBehavior::unescaped_scram_name);
    client.user = *name;
    context.shard.notable_clients.record(std::move(client));
  }
  auto progress = co_await process_sasl_token(context.broker, context.shard, context.connection, request->auth_bytes);
  if (progress) {
    response.auth_bytes = std::move(progress->challenge);
    response.session_lifetime_ms = progress->session_lifetime_ms;
  } else {
    set_error(response, ErrorCode::sasl_authentication_failed, progress.error());
  }
  Reply reply = make_reply(context, response);
  reply.close_connection = !progress;
  co_return reply;
}

}  // namespace moldau::broker
