#include "console/api/access.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "base/text.h"
#include "security/login/make_sasl_listener.h"
#include "security/tls/settings.h"

namespace moldau::console {

namespace {

// Maps a wildcard bind address to the loopback address.
runtime::Address connectable_address(runtime::Address address) {
  if (address.host.empty() || address.host == "0.0.0.0") address.host = "127.0.0.1";
  if (address.host == "::") address.host = "::1";
  return address;
}

bool needs_certificate(const metadata::ListenerEndpoint& listener, const metadata::ConfigMap& config) {
  if (!uses_tls(listener.protocol)) return false;
  const std::string prefix = fmt::format("listener.name.{}.", lower_case(listener.name));
  metadata::ConfigMap settings = config;
  if (uses_sasl(listener.protocol)) settings.erase("ssl.client.auth");
  const std::string* client_auth = tls::Settings(settings, prefix).find("ssl.client.auth");
  return client_auth != nullptr && *client_auth == "required";
}

// Returns the enabled password-based SASL mechanisms, strongest first.
std::vector<std::string> mechanisms_of(const metadata::ListenerEndpoint& listener, const metadata::ConfigMap& config) {
  std::vector<std::string> mechanisms;
  for (const char* mechanism : {"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"}) {
    const metadata::ConfigMap settings = security::sasl_settings(config, listener.name, mechanism);
    const std::vector<std::string> enabled = metadata::node_value<"sasl.enabled.mechanisms">(settings);
    if (std::ranges::find(enabled, mechanism) != enabled.end()) mechanisms.emplace_back(mechanism);
  }
  return mechanisms;
}

struct UsableListener {
  Access access;
  runtime::Address bound_address;
};

// Returns the listeners that the console can use: those that require no client certificate, and either require no SASL
// or offer a password-based mechanism.
std::vector<UsableListener> usable_listeners(const metadata::NodeConfig& node, const metadata::ConfigMap& config,
                                             const std::vector<runtime::Address>& bound_addresses) {
  std::vector<UsableListener> usable;
  for (size_t i = 0; i < std::min(node.network.listeners.size(), bound_addresses.size()); ++i) {
    const metadata::ListenerEndpoint& listener = node.network.listeners[i];
    if (needs_certificate(listener, config)) continue;
    Access access{.listener_index = i, .address = connectable_address(bound_addresses[i])};
    if (uses_sasl(listener.protocol)) access.mechanisms = mechanisms_of(listener, config);
    if (!uses_sasl(listener.protocol) || !access.mechanisms.empty())
      usable.push_back({std::move(access), bound_addresses[i]});
  }
  return usable;
}

bool needs_login(const UsableListener& listener) { return !listener.access.mechanisms.empty(); }

bool listens_at(const UsableListener& listener, const IpAddress& address) {
  const std::string& host = listener.bound_address.host;
  if (host.empty() || host == "::" || (host == "0.0.0.0" && address.size == 4)) return true;
  const auto bound_ip = parse_ip_address(host == "localhost" ? "127.0.0.1" : host);
  return bound_ip && bound_ip->unmapped() == address;
}

result<Access, Denial> local_access(const metadata::NodeConfig& node, const std::vector<UsableListener>& usable) {
  if (node.network.listeners.empty())
    return fail(Denial{"this node is a dedicated controller", "Open the console on a broker"});
  if (usable.empty())
    return fail(Denial{"no listener on this node accepts a username and password",
                       "All listeners require a client certificate, a Kerberos ticket or an OAuth token. Add a "
                       "SASL/SCRAM listener, for example on 127.0.0.1"});
  // With ACLs, the anonymous principal has few permissions, so prefer a listener with authentication.
  const auto preferred = std::ranges::find(usable, node.authorizer.has_value(), needs_login);
  return (preferred == usable.end() ? usable.front() : *preferred).access;
}

result<Access, Denial> remote_access(const server::ListenerStatus& listeners, const std::vector<UsableListener>& usable,
                                     const http::HttpRequest& request) {
  constexpr const char* tunnel_advice =
      "Use a tunnel (ssh -L 9644:127.0.0.1:9644), or a TLS proxy on the node's host together with a listener that uses "
      "password authentication";
  // On a node with a secure listener, any PLAINTEXT listener may be firewalled, and ACLs may restrict client hosts. The
  // console connects from the node itself, so it would let remote users bypass both protections.
  if (listeners.node.authorizer || listeners.has_secure_listener) {
    const auto login_listener = std::ranges::find_if(usable, needs_login);
    if (request.is_loopback && login_listener != usable.end()) return login_listener->access;
    return fail(Denial{"this node uses TLS, SASL or ACLs, and its HTTP port is not encrypted", tunnel_advice});
  }
  for (const UsableListener& listener : usable)
    if (request.is_loopback || listens_at(listener, request.local_address)) return listener.access;
  return fail(Denial{"no listener on this node is bound to this address", tunnel_advice});
}

}  // namespace

result<Access, Denial> decide_access(const server::ListenerStatus& listeners, const http::HttpRequest& request) {
  const metadata::Config& config = listeners.config;
  const std::string global_mode = config.get<"moldau.console.access">();
  const std::string mode = request.is_local() ? global_mode : config.get<"moldau.console.remote.access">();
  if (global_mode == "none") return fail(Denial{"the console is disabled", "See moldau.console.access"});
  if (mode == "none")
    return fail(Denial{"remote access to the console is disabled",
                       "Use a tunnel (ssh -L 9644:127.0.0.1:9644), or set moldau.console.remote.access to read-only or "
                       "read-write. For a container, pass -e KAFKA_MOLDAU_CONSOLE_REMOTE_ACCESS=read-write"});
  const std::vector<UsableListener> usable = usable_listeners(listeners.node, config.unparsed(), listeners.addresses);
  auto access = request.is_local() ? local_access(listeners.node, usable) : remote_access(listeners, usable, request);
  if (access) access->is_read_only = global_mode != "read-write" || mode != "read-write";
  return access;
}

}  // namespace moldau::console
