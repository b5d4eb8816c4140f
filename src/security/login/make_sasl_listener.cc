#include "security/login/make_sasl_listener.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/text.h"
#include "metadata/config/config_tables.h"
#include "metadata/config/config_value.h"
#include "security/login/token_login.h"
#include "security/sasl/gssapi.h"
#include "security/sasl/jaas.h"
#include "security/sasl/oauthbearer.h"
#include "security/sasl/plain.h"
#include "security/sasl/scram.h"

namespace moldau::security {

using ExchangeFactory = decltype(SaslMechanism::begin);

static constexpr std::string_view built_in_login_modules[] = {
    "org.apache.kafka.common.security.plain.PlainLoginModule",
    "org.apache.kafka.common.security.scram.ScramLoginModule",
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule",
    "com.sun.security.auth.module.Krb5LoginModule"};

metadata::ConfigMap sasl_settings(const metadata::ConfigMap& config, std::string_view listener_name,
                                  std::string_view mechanism) {
  metadata::ConfigMap settings = config;
  const std::string listener_prefix = fmt::format("listener.name.{}.", lower_case(listener_name));
  for (const std::string& prefix : {listener_prefix, fmt::format("{}{}.", listener_prefix, lower_case(mechanism))})
    for (auto it = config.lower_bound(prefix); it != config.end() && it->first.starts_with(prefix); ++it) {
      std::string name = it->first.substr(prefix.size());
      // A prefixed value has already been validated only if Kafka supports that prefix for the key, so validate the
      // value here and ignore it if it is invalid.
      const metadata::ConfigKey* key = metadata::find_node_key(name);
      if (key == nullptr || metadata::parse_config_value(*key, it->second))
        settings.insert_or_assign(std::move(name), it->second);
    }
  return settings;
}

result<sasl::LoginModule, std::string> read_login_module(const metadata::ConfigMap& config,
                                                         std::string_view listener_name, std::string_view mechanism,
                                                         std::string_view missing_config_hint) {
  const std::string key =
      fmt::format("listener.name.{}.{}.sasl.jaas.config", lower_case(listener_name), lower_case(mechanism));
  const metadata::ConfigMap settings = sasl_settings(config, listener_name, mechanism);
  const std::string* text = metadata::find_raw_value(settings, "sasl.jaas.config");
  if (text == nullptr) return fail(fmt::format("{}: not set, {}", key, missing_config_hint));
  auto login = sasl::parse_jaas_config(*text);
  if (!login) return fail(fmt::format("{}: {}", key, login.error()));
  // Require the fully qualified class name: a class with the same simple name may verify passwords differently. The
  // error omits the class name because, in a mistyped config, that token may be a secret.
  if (std::ranges::find(built_in_login_modules, login->name) == std::end(built_in_login_modules))
    return fail(fmt::format("{}: unsupported login module, because Moldau loads no Java classes. Built in: {}", key,
                            fmt::join(built_in_login_modules, ", ")));
  return login;
}

// The node's keytab and principal are login module options.
static result<ExchangeFactory, std::string> gssapi_exchange_factory(const metadata::ConfigMap& config,
                                                                    std::string_view listener_name) {
  MOLDAU_TRY(
      const sasl::LoginModule module,
      read_login_module(config, listener_name, sasl::gssapi_mechanism,
                        "but GSSAPI needs the node's keytab there: com.sun.security.auth.module.Krb5LoginModule "
                        "required useKeyTab=true keyTab=\"/path/to/keytab\" principal=\"kafka/HOST@REALM\"; To use "
                        "another mechanism, set sasl.enabled.mechanisms"));
  const auto login = sasl::read_kerberos_login(module, true);
  if (!login) return fail(fmt::format("listener {}: {}", listener_name, login.error()));
  const metadata::ConfigMap settings = sasl_settings(config, listener_name, sasl::gssapi_mechanism);
  const auto acceptor =
      sasl::make_gssapi_acceptor(*login, metadata::node_value<"sasl.kerberos.principal.to.local.rules">(settings));
  if (!acceptor) return fail(fmt::format("listener {}: {}", listener_name, acceptor.error()));
  return [acceptor = *acceptor](const metadata::MetadataImagePtr&) { return acceptor->begin(); };
}

// Users are defined as login module options: user_NAME="PASSWORD".
static result<ExchangeFactory, std::string> plain_exchange_factory(const metadata::ConfigMap& config,
                                                                   std::string_view listener_name) {
  MOLDAU_TRY(
      sasl::LoginModule module,
      read_login_module(config, listener_name, sasl::plain_mechanism,
                        "so no client could authenticate with PLAIN: define the users there, as in "
                        "org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=\"PASSWORD\";"));
  if (!module.has_class_name("PlainLoginModule"))
    return fail(fmt::format(
        "listener {}: sasl.jaas.config for PLAIN must use org.apache.kafka.common.security.plain.PlainLoginModule",
        listener_name));
  return [login = std::make_shared<const sasl::LoginModule>(std::move(module))](const metadata::MetadataImagePtr&) {
    return std::make_unique<sasl::PlainServer>([login](const std::string& user, std::string_view password) {
      const auto expected = login->option("user_" + user);
      return expected && sasl::equal_in_constant_time(as_bytes(*expected), as_bytes(password));
    });
  };
}

static ExchangeFactory scram_exchange_factory(sasl::ScramMechanism mechanism, std::function<std::string()> cluster_id,
                                              std::function<int64_t()> wall_clock_ms, std::string token_secret,
                                              std::string node_password) {
  return [mechanism, cluster_id = std::move(cluster_id), wall_clock_ms = std::move(wall_clock_ms),
          token_secret = std::move(token_secret),
          node_password = std::move(node_password)](metadata::MetadataImagePtr image) {
    // To prevent user enumeration, an unknown user is sent a real user's iteration count and a fake salt that is
    // unpredictable but stable across nodes and over time. The salt is derived from a secret that the nodes share. If
    // there is no such secret, an existing user's server key is used instead, although the fake salts then change
    // whenever that key does.
    const std::string& shared_secret = token_secret.empty() ? node_password : token_secret;
    sasl::ScramDecoyOptions decoy{.secret = cluster_id() + shared_secret};
    if (shared_secret.empty() && !image->scram_credentials.empty())
      decoy.secret += as_text((*image->scram_credentials.begin()).second.server_key);
    const auto first = image->scram_credentials.lower_bound(metadata::ScramKey{static_cast<int8_t>(mechanism), {}});
    if (first != image->scram_credentials.end() && (*first).first.mechanism == static_cast<int8_t>(mechanism))
      decoy.iterations = (*first).second.iterations;
    return std::make_unique<sasl::ScramServer>(
        mechanism,
        [mechanism, image = std::move(image), wall_clock_ms, token_secret](
            const std::string& name, bool is_token) -> std::optional<sasl::ScramUser> {
          if (is_token) {
            if (!wall_clock_ms) return std::nullopt;
            return find_token_user(*image, name, token_secret, wall_clock_ms());
          }
          const metadata::ScramCredential* found =
              image->scram_credentials.find(metadata::ScramKey{static_cast<int8_t>(mechanism), name});
          if (found == nullptr) return std::nullopt;
          return sasl::ScramUser{.identity = {.user = name, .expires_at_ms = {}},
                                 .keys = {.salt = found->salt,
                                          .stored_key = found->stored_key,
                                          .server_key = found->server_key,
                                          .iterations = found->iterations}};
        },
        std::move(decoy));
  };
}

result<SaslListenerPtr, std::string> make_sasl_listener(const metadata::ConfigMap& config,
                                                        std::string_view listener_name,
                                                        std::function<std::string()> cluster_id,
                                                        const SaslEnvironment& environment) {
  // The key to report in errors: the listener-prefixed key if it is set, otherwise the plain key.
  const auto effective_key = [&](std::string_view key) {
    std::string prefixed = fmt::format("listener.name.{}.{}", lower_case(listener_name), key);
    return metadata::find_raw_value(config, prefixed) == nullptr ? std::string(key) : std::move(prefixed);
  };
  const metadata::ConfigMap listener_config = sasl_settings(config, listener_name, "");
  SaslListener listener;
  listener.max_receive_bytes =
      static_cast<uint32_t>(metadata::node_value<"sasl.server.max.receive.size">(listener_config));
  listener.failed_authentication_delay_ms = metadata::node_value<"connection.failed.authentication.delay.ms">(config);
  for (const std::string& name : metadata::node_value<"sasl.enabled.mechanisms">(listener_config)) {
    SaslMechanism mechanism{.name = name, .begin = {}};
    const metadata::ConfigMap settings = sasl_settings(config, listener_name, name);
    const auto node_login = read_login_module(config, listener_name, name, "");
    if (!node_login && settings.contains("sasl.jaas.config")) return fail(node_login.error());
    if (const auto scram = sasl::find_scram_mechanism(name)) {
      const auto node_password = node_login ? node_login->option("password") : std::nullopt;
      mechanism.begin = scram_exchange_factory(*scram, cluster_id, environment.wall_clock_ms,
                                               metadata::node_value<"delegation.token.secret.key">(config),
                                               std::string(node_password.value_or("")));
    } else if (name == sasl::plain_mechanism) {
      MOLDAU_TRY(mechanism.begin, plain_exchange_factory(config, listener_name));
    } else if (name == sasl::gssapi_mechanism) {
      MOLDAU_TRY(mechanism.begin, gssapi_exchange_factory(config, listener_name));
    } else if (name == sasl::oauthbearer_mechanism && environment.begin_oauthbearer) {
      mechanism.begin = [begin = environment.begin_oauthbearer](const metadata::MetadataImagePtr&) { return begin(); };
    } else {
      return fail(
          fmt::format("{}: unknown mechanism {}; the supported mechanisms are PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, "
                      "OAUTHBEARER and GSSAPI",
                      effective_key("sasl.enabled.mechanisms"), name));
    }
    mechanism.max_reauth_ms = metadata::node_value<"connections.max.reauth.ms">(settings);
    listener.mechanisms.push_back(std::move(mechanism));
  }
  if (listener.mechanisms.empty())
    return fail(fmt::format("{}: specify at least one mechanism, such as SCRAM-SHA-512",
                            effective_key("sasl.enabled.mechanisms")));
  return std::make_shared<const SaslListener>(std::move(listener));
}

result<void, std::string> check_inter_node_mechanism(const SaslListener& listener, std::string_view listener_name,
                                                     std::string_view key, const std::string& mechanism) {
  if (listener.find(mechanism) != nullptr) return {};
  return fail(
      fmt::format("{}: nodes would authenticate on listener {} with {}, which is not enabled there. Set this key to "
                  "one of {}, or add {} to listener.name.{}.sasl.enabled.mechanisms",
                  key, listener_name, mechanism, fmt::join(listener.mechanism_names(), ", "), mechanism,
                  lower_case(listener_name)));
}

}  // namespace moldau::security
