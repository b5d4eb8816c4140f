#include "cli/client_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "base/text.h"
#include "cli/client_keys.h"
#include "cli/key_value.h"

namespace moldau::cli {

namespace {

using KeyPair = std::pair<std::string_view, std::string_view>;

constexpr KeyPair client_key_synonyms[] = {{"brokers", "bootstrap.servers"},
                                           {"metadata.broker.list", "bootstrap.servers"},
                                           {"sasl.mechanisms", "sasl.mechanism"},
                                           {"sasl.username", "user"},
                                           {"sasl.password", "pass"},
                                           {"tls.ca", "ssl.ca.location"}};

constexpr KeyPair options_for_client_keys[] = {
    {"acks", "--acks"},
    {"auto.offset.reset", "--from-beginning"},
    {"client.id", "--client-id"},
    {"compression.codec", "--codec"},
    {"compression.type", "--codec"},
    {"group.id", "--group"},
    {"isolation.level", "--isolation"},
    {"linger.ms", "--linger-ms"},
    {"request.timeout.ms", "--timeout"},
    {"registry.hosts", "-X schema.registry.url=URL"},
    {"registry.user", "-X basic.auth.user.info=USER:PASSWORD"},
    {"tls.cert", "-X ssl.keystore.location=FILE, with ssl.keystore.type=PEM and the key in the same file"}};

constexpr std::string_view connection_key_prefixes[] = {
    "bootstrap.servers", "security.protocol", "sasl.",        "ssl.",
    "schema.registry.",  "basic.auth.",       "bearer.auth.", "config.providers"};

constexpr const char* client_settings_advice =
    "-X takes KEY=VALUE for bootstrap.servers, security.protocol, sasl.*, ssl.*, schema.registry.*, basic.auth.*, "
    "user, "
    "pass, tls.enabled and tls.ca";

std::string_view value_in(std::span<const KeyPair> table, std::string_view key, std::string_view fallback) {
  const auto found = std::ranges::find(table, key, &KeyPair::first);
  return found == table.end() ? fallback : found->second;
}

client::client_result<> check_connection_key(const std::string& key) {
  const auto warning = check_client_key(key);
  if (!warning &&
      std::ranges::any_of(connection_key_prefixes, [&](std::string_view prefix) { return key.starts_with(prefix); }))
    return {};
  if (const std::string_view option = value_in(options_for_client_keys, key, ""); !option.empty())
    return fail(
        client::Error{.message = fmt::format("-X {} is not supported", key), .advice = fmt::format("Use {}", option)});
  return fail(client::Error{.message = warning ? "-X: " + *warning : fmt::format("-X {} is not supported", key),
                            .advice = client_settings_advice});
}

std::string jaas_string(std::string_view text) {
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += c;
  }
  return quoted + '"';
}

client::client_result<> set_login(metadata::ConfigMap& properties, const std::string& user,
                                  const std::string& password) {
  std::string& mechanism = properties["sasl.mechanism"];
  mechanism = mechanism.empty() ? "SCRAM-SHA-512" : upper_case(mechanism);
  if (mechanism != "PLAIN" && !mechanism.starts_with("SCRAM-"))
    return fail(client::Error{.message = fmt::format("{} does not use a user and password", mechanism),
                              .advice = "Use -X sasl.mechanism=SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN"});
  properties["sasl.jaas.config"] =
      fmt::format("org.apache.kafka.common.security.{}LoginModule required username={} password={};",
                  mechanism == "PLAIN" ? "plain.Plain" : "scram.Scram", jaas_string(user), jaas_string(password));
  return {};
}

}  // namespace

client::client_result<> apply_client_settings(metadata::ConfigMap& properties,
                                              const std::vector<std::string>& settings) {
  std::optional<std::string> user;
  std::optional<std::string> password;
  std::optional<bool> wants_tls;
  bool has_protocol = false;
  for (const std::string& setting : settings) {
    const auto parsed = parse_key_value(setting);
    if (!parsed)
      return fail(client::Error{.message = "an argument of -X is not KEY=VALUE", .advice = client_settings_advice});
    const auto& [typed_key, value] = *parsed;
    const std::string key(value_in(client_key_synonyms, typed_key, typed_key));
    if (key == "user") {
      user = value;
    } else if (key == "pass") {
      password = value;
    } else if (key == "tls.enabled") {
      // A typo must not switch encryption off.
      if (value != "true" && value != "false")
        return fail(client::Error{.message = "-X tls.enabled must be true or false"});
      wants_tls = value == "true";
    } else if (key == "ssl.ca.location") {
      properties["ssl.truststore.type"] = "PEM";
      properties["ssl.truststore.location"] = value;
      wants_tls = wants_tls.value_or(true);
    } else {
      MOLDAU_CHECK(check_connection_key(key));
      properties[key] = value;
      has_protocol |= key == "security.protocol";
    }
  }
  if (user.has_value() != password.has_value())
    return fail(client::Error{
        .message = user ? "-X has a user but no password" : "-X has a password but no user",
        .advice = "Use -X user=NAME -X pass=PASSWORD, or store both with: moldau profile create --user NAME"});
  if (user) MOLDAU_CHECK(set_login(properties, *user, *password));
  if (has_protocol || (!user && !wants_tls)) return {};
  std::string& protocol = properties["security.protocol"];
  const bool has_sasl = user || upper_case(protocol).starts_with("SASL");
  if (wants_tls.value_or(upper_case(protocol).ends_with("SSL")))
    protocol = has_sasl ? "SASL_SSL" : "SSL";
  else
    protocol = has_sasl ? "SASL_PLAINTEXT" : "PLAINTEXT";
  return {};
}

}  // namespace moldau::cli
