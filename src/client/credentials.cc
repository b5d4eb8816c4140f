#include "client/credentials.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/text.h"
#include "client/connection.h"
#include "protocol/messages/sasl_authenticate_request.h"
#include "protocol/messages/sasl_authenticate_response.h"
#include "protocol/messages/sasl_handshake_request.h"
#include "protocol/messages/sasl_handshake_response.h"
#include "security/sasl/plain.h"
#include "security/sasl/scram.h"

namespace moldau::client {

using protocol::ErrorCode;
using runtime::task;
using ExchangePtr = std::unique_ptr<sasl::ClientExchange>;

result<Credentials, std::string> make_credentials(const std::string& mechanism, const sasl::LoginModule& login) {
  const auto credentials_with = [&mechanism](auto make_exchange) {
    return Credentials{.mechanism = mechanism, .begin = [make_exchange](runtime::Environment&, const std::string&) {
                         return runtime::ready(client_result<ExchangePtr>(make_exchange()));
                       }};
  };
  const auto scram = sasl::find_scram_mechanism(mechanism);
  if (!scram && mechanism != sasl::plain_mechanism)
    return fail(fmt::format(
        "sasl.mechanism: {} is not supported; set PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI",
        mechanism));
  const std::string_view module = scram ? "ScramLoginModule" : "PlainLoginModule";
  const auto user = login.option("username");
  const auto password = login.option("password");
  if (!login.has_class_name(module) || !user || !password)
    return fail(
        fmt::format("sasl.jaas.config: {} needs {} with username=\"...\" and password=\"...\"", mechanism, module));
  if (!scram)
    return credentials_with([user = std::string(*user), password = std::string(*password)]() -> ExchangePtr {
      return std::make_unique<sasl::PlainClient>(user, password);
    });
  const bool is_token = lower_case(login.option("tokenauth").value_or("")) == "true";
  return credentials_with([=, user = std::string(*user), password = std::string(*password)]() -> ExchangePtr {
    return std::make_unique<sasl::ScramClient>(*scram, user, password, is_token);
  });
}

static Error authentication_error(const BrokerConnection& connection, const Credentials& credentials,
                                  std::string_view reason, std::string advice) {
  return {.kind = Error::Kind::server,
          .code = ErrorCode::sasl_authentication_failed,
          .message =
              fmt::format("cannot authenticate to {} with {}: {}", connection.address(), credentials.mechanism, reason),
          .advice = std::move(advice)};
}

static task<client_result<>> send_sasl_handshake(BrokerConnection& connection, const Credentials& credentials) {
  protocol::SaslHandshakeRequest handshake;
  handshake.mechanism = credentials.mechanism;
  MOLDAU_CO_TRY(const auto response, co_await connection.call<protocol::SaslHandshakeResponse>(std::move(handshake)));
  if (response.message.error_code == ErrorCode::none) co_return client_result<>{};
  if (response.message.error_code == ErrorCode::unsupported_sasl_mechanism)
    co_return fail(authentication_error(
        connection, credentials, "this SASL mechanism is not enabled on the broker",
        fmt::format("Set sasl.mechanism to one of these: {}", fmt::join(response.message.mechanisms, ", "))));
  co_return fail(authentication_error(connection, credentials, "this listener does not use SASL",
                                      fmt::format("Set security.protocol={}, or connect to another port",
                                                  connection.uses_tls() ? "SSL" : "PLAINTEXT")));
}

task<client_result<int64_t>> authenticate(BrokerConnection& connection, runtime::Environment& environment,
                                          const Credentials& credentials, std::string host) {
  MOLDAU_CO_CHECK(co_await send_sasl_handshake(connection, credentials));
  MOLDAU_CO_TRY(const ExchangePtr exchange, co_await credentials.begin(environment, std::move(host)));
  Bytes challenge;
  int64_t lifetime_ms = 0;
  while (true) {
    std::optional<result<sasl::ClientStep, std::string>> step;
    if (exchange->may_block())
      co_await environment.run_off_shard([&] { step = exchange->step(challenge); });
    else
      step = exchange->step(challenge);
    if (!*step) co_return fail(authentication_error(connection, credentials, step->error(), ""));
    if ((*step)->is_done && (*step)->response.empty()) co_return lifetime_ms;
    protocol::SaslAuthenticateRequest request;
    request.auth_bytes = std::move((*step)->response);
    MOLDAU_CO_TRY(auto response, co_await connection.call<protocol::SaslAuthenticateResponse>(std::move(request)));
    if (response.message.error_code != ErrorCode::none)
      co_return fail(authentication_error(
          connection, credentials,
          response.message.error_message.value_or(std::string(protocol::error_message(response.message.error_code))),
          "Check username and password in sasl.jaas.config"));
    lifetime_ms = response.message.session_lifetime_ms;
    if ((*step)->is_done) co_return lifetime_ms;
    challenge = std::move(response.message.auth_bytes);
  }
}

}  // namespace moldau::client
