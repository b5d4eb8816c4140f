#include "server/startup/node_principals.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"
#include "metadata/config/config_value.h"
#include "security/login/make_sasl_listener.h"
#include "security/login/principal_mapping.h"
#include "security/sasl/scram.h"
#include "security/tls/distinguished_name.h"
#include "security/tls/load_stores.h"

namespace moldau::server {

using runtime::task;
using security::Principal;

// The principal from the node's certificate, if the listener requests client certificates.
static task<std::optional<Principal>> tls_principal(runtime::Environment& environment,
                                                    const metadata::ConfigMap& config, std::string_view listener_name) {
  const tls::Settings settings(config, fmt::format("listener.name.{}.", lower_case(listener_name)));
  const std::string* client_auth = settings.find("ssl.client.auth");
  if (client_auth == nullptr || *client_auth == "none") co_return Principal{};
  const auto identity = co_await tls::load_identity(environment, settings);
  if (!identity || !*identity) co_return Principal{};
  const std::string* rules = settings.find("ssl.principal.mapping.rules");
  const auto mapping = security::PrincipalMapping::parse(rules == nullptr ? "DEFAULT" : *rules);
  if (!mapping) co_return std::nullopt;
  auto name = mapping->map(tls::subject_of(*(*identity)->certificate));
  if (!name) co_return std::nullopt;
  co_return Principal{.name = *std::move(name)};
}

static std::optional<Principal> sasl_principal(const metadata::ConfigMap& config, std::string_view listener_name,
                                               std::string_view mechanism_key) {
  const std::string mechanism = metadata::node_string(config, mechanism_key);
  if (mechanism != "PLAIN" && !sasl::find_scram_mechanism(mechanism)) return std::nullopt;
  const auto login = security::read_login_module(config, listener_name, mechanism, "");
  const auto user = login ? login->option("username") : std::nullopt;
  return user ? std::optional(Principal{.name = std::string(*user)}) : std::nullopt;
}

task<std::vector<Principal>> node_principals(runtime::Environment& environment, const metadata::NetworkConfig& network,
                                             const metadata::ConfigMap& config, bool are_brokers_included) {
  struct Route {
    std::string_view listener_name;
    metadata::SecurityProtocol protocol;
    std::string_view mechanism_key;
  };
  std::vector<Route> routes{
      {network.controller_listener_name, network.controller_protocol, "sasl.mechanism.controller.protocol"}};
  for (const metadata::ListenerEndpoint& listener : network.listeners)
    if (are_brokers_included && listener.name == network.inter_broker_listener_name)
      routes.push_back({listener.name, listener.protocol, "sasl.mechanism.inter.broker.protocol"});
  std::vector<Principal> all;
  for (const Route& route : routes) {
    std::optional<Principal> principal = Principal{};
    if (uses_sasl(route.protocol))
      principal = sasl_principal(config, route.listener_name, route.mechanism_key);
    else if (uses_tls(route.protocol))
      principal = co_await tls_principal(environment, config, route.listener_name);
    if (principal && std::ranges::find(all, *principal) == all.end()) all.push_back(*std::move(principal));
  }
  co_return all;
}

}  // namespace moldau::server
