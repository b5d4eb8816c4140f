#include "cli/console/door.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/letter_case.h"
#include "cli/local_host.h"
#include "security/make_sasl_listener.h"
#include "tls/settings.h"

namespace moldau::cli::console {

namespace {

// A listener on all addresses is reached at the loopback one.
runtime::Address reachable(runtime::Address address) {
  if (address.host.empty() || address.host == "0.0.0.0") address.host = "127.0.0.1";
  if (address.host == "::") address.host = "::1";
  return address;
}

bool needs_certificate(const metadata::ListenerEndpoint& listener, const metadata::ConfigMap& given) {
  if (!uses_tls(listener.protocol)) return false;
  const std::string prefix = fmt::format("listener.name.{}.", lower_case(listener.name));
  metadata::ConfigMap settings = given;
  if (uses_sasl(listener.protocol)) settings.erase("ssl.client.auth");
  const std::string* client_auth = tls::Settings(settings, prefix).find("ssl.client.auth");
  return client_auth != nullptr && *client_auth == "required";
}

// Those with a name and a password, the safest first.
std::vector<std::string> mechanisms_of(const metadata::ListenerEndpoint& listener, const metadata::ConfigMap& given) {
  std::vector<std::string> mechanisms;
  for (const char* mechanism : {"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"}) {
    const metadata::ConfigMap settings = security::sasl_settings(given, listener.name, mechanism);
    const std::vector<std::string> enabled = metadata::node_list(settings, "sasl.enabled.mechanisms");
    if (std::ranges::find(enabled, mechanism) != enabled.end()) mechanisms.emplace_back(mechanism);
  }
  return mechanisms;
}

}  // namespace

std::optional<Door> choose_door(const metadata::NodeConfig& node, const metadata::ConfigMap& given,
                                const std::vector<runtime::Address>& bound) {
  const auto& listeners = node.network.listeners;
  std::optional<Door> without_login;
  std::optional<Door> with_login;
  for (size_t i = 0; i < std::min(listeners.size(), bound.size()); ++i) {
    if (needs_certificate(listeners[i], given)) continue;
    Door door{.address = reachable(bound[i]), .has_tls = uses_tls(listeners[i].protocol)};
    if (!uses_sasl(listeners[i].protocol)) {
      // ACLs may tell machines apart, and this one would stand for all others.
      door.is_open_to_all = !is_local_host(listeners[i].host) && !node.authorizer;
      if (!without_login || door.is_open_to_all) without_login = std::move(door);
      continue;
    }
    door.mechanisms = mechanisms_of(listeners[i], given);
    if (!door.mechanisms.empty() && !with_login) with_login = std::move(door);
  }
  // With ACLs, somebody without a name may do little.
  return with_login && (!without_login || node.authorizer) ? with_login : without_login;
}

}  // namespace moldau::cli::console
