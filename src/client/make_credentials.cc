#include "client/make_credentials.h"

#include <fmt/format.h>

#include <optional>

#include "base/text.h"
#include "security/oauth/access_token_retriever.h"
#include "security/sasl/gssapi.h"
#include "security/sasl/oauthbearer.h"
#include "security/tls/context.h"

namespace moldau::client {

using runtime::task;
using TokenExchange = client_result<std::unique_ptr<sasl::ClientExchange>>;

// Connections on all shards share one OAuth token retriever, which runs on shard 0.
struct SharedTokenRetriever {
  explicit SharedTokenRetriever(oauth::TokenSettings token_settings) : settings(std::move(token_settings)) {}

  const oauth::TokenSettings settings;
  std::optional<oauth::AccessTokenRetriever> retriever;

  task<result<std::string, std::string>> token(runtime::Environment& environment) {
    return runtime::call_on(*environment.shards().front(), [this, &environment] {
      if (!retriever) retriever.emplace(environment, settings);
      return retriever->token();
    });
  }
};

static task<TokenExchange> begin_oauthbearer_exchange(runtime::Environment& environment,
                                                      std::shared_ptr<SharedTokenRetriever> retriever,
                                                      std::map<std::string, std::string> extensions) {
  auto token = co_await retriever->token(environment);
  if (!token)
    co_return fail(Error{.kind = Error::Kind::server,
                         .code = protocol::ErrorCode::sasl_authentication_failed,
                         .message = "cannot get an OAuth token: " + token.error()});
  co_return sasl::make_oauthbearer_client(std::move(*token), std::move(extensions));
}

static result<Credentials, std::string> make_oauthbearer_credentials(const sasl::LoginModule& login,
                                                                     const oauth::Settings::Map& settings) {
  if (!login.has_class_name("OAuthBearerLoginModule"))
    return fail(std::string("sasl.jaas.config: OAUTHBEARER needs OAuthBearerLoginModule"));
  MOLDAU_TRY(oauth::TokenSettings token, oauth::read_token_settings(settings, login));
  constexpr std::string_view prefix = "extension_";
  std::map<std::string, std::string> extensions;
  for (const auto& [name, value] : login.options)
    if (name.starts_with(prefix)) extensions.emplace(name.substr(prefix.size()), value);
  auto retriever = std::make_shared<SharedTokenRetriever>(std::move(token));
  return Credentials{.mechanism = std::string(sasl::oauthbearer_mechanism),
                     .begin = [=](runtime::Environment& environment, const std::string&) {
                       return begin_oauthbearer_exchange(environment, retriever, extensions);
                     }};
}

static result<Credentials, std::string> make_gssapi_credentials(const sasl::LoginModule& login,
                                                                const oauth::Settings::Map& settings) {
  if (!login.has_class_name("Krb5LoginModule"))
    return fail(std::string("sasl.jaas.config: GSSAPI needs Krb5LoginModule"));
  const auto kerberos = sasl::read_kerberos_login(login, false);
  if (!kerberos) return fail("sasl.jaas.config: " + kerberos.error());
  const std::string service =
      oauth::Settings(settings).get_string_or("sasl.kerberos.service.name", login.option("serviceName").value_or(""));
  if (service.empty())
    return fail(
        std::string("sasl.kerberos.service.name: GSSAPI needs the brokers' Kerberos principal name, usually kafka"));
  return Credentials{.mechanism = std::string(sasl::gssapi_mechanism),
                     .begin = [kerberos = *kerberos, service](runtime::Environment&, const std::string& host) {
                       return runtime::ready(TokenExchange(sasl::make_gssapi_client(kerberos, service, host)));
                     }};
}

result<Credentials, std::string> make_credentials(const std::string& mechanism, const sasl::LoginModule& login,
                                                  const oauth::Settings::Map& settings) {
  const std::string handler = oauth::Settings(settings).get_string_or("sasl.login.callback.handler.class", "");
  if (!handler.empty() && !handler.ends_with(".OAuthBearerLoginCallbackHandler"))
    return fail(fmt::format("sasl.login.callback.handler.class: {} is not supported; remove this config", handler));
  if (mechanism == sasl::oauthbearer_mechanism) return make_oauthbearer_credentials(login, settings);
  if (mechanism == sasl::gssapi_mechanism) return make_gssapi_credentials(login, settings);
  return make_credentials(mechanism, login);
}

static result<Credentials, std::string> load_credentials(const oauth::Settings::Map& properties) {
  const auto mechanism = properties.find("sasl.mechanism");
  const auto jaas_config = properties.find("sasl.jaas.config");
  if (mechanism == properties.end())
    return fail(
        std::string("sasl.mechanism: not set; specify the mechanism that the broker expects, such as SCRAM-SHA-512"));
  if (jaas_config == properties.end())
    return fail(std::string("sasl.jaas.config: not set; it must provide the username and password"));
  const auto login = sasl::parse_jaas_config(jaas_config->second);
  if (!login) return fail("sasl.jaas.config: " + login.error());
  return make_credentials(mechanism->second, *login, properties);
}

task<result<SecurityPtr, std::string>> load_security(runtime::Environment& environment,
                                                     oauth::Settings::Map properties) {
  const std::string protocol = upper_case(oauth::Settings(properties).get_string_or("security.protocol", "PLAINTEXT"));
  if (protocol == "PLAINTEXT") co_return SecurityPtr();
  Security security;
  if (protocol.ends_with("SSL")) {
    security.tls = std::make_shared<tls::Context>(tls::Side::client);
    MOLDAU_CO_CHECK(co_await security.tls->load(environment, tls::Settings(properties)));
  }
  if (protocol.starts_with("SASL")) {
    MOLDAU_CO_TRY(Credentials credentials, load_credentials(properties));
    security.credentials = std::make_shared<Credentials>(std::move(credentials));
  }
  co_return std::make_shared<const Security>(std::move(security));
}

}  // namespace moldau::client
