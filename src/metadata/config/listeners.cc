#include "metadata/config/listeners.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>

#include "base/text.h"
#include "metadata/config/host_port.h"
#include "metadata/config/split_map.h"

namespace moldau::metadata {
namespace {

using ProtocolMap = std::map<std::string, SecurityProtocol, std::less<>>;

// Parses listener.security.protocol.map, which has the form NAME:PROTOCOL,...
ProtocolMap read_protocol_map(const ConfigMap& props, const std::vector<std::string>& controller_names,
                              const std::vector<std::string>& listeners, std::vector<std::string>& errors) {
  constexpr std::string_view key = "listener.security.protocol.map";
  ProtocolMap protocols;
  for (const auto& entry : split_map(node_string(props, key))) {
    const auto colon = entry.rfind(':');
    const auto protocol = colon == std::string::npos
                              ? std::nullopt
                              : find_security_protocol(upper_case(trimmed(std::string_view(entry).substr(colon + 1))));
    if (!protocol) {
      errors.push_back(fmt::format(
          "{}: {} is not of the form LISTENER:PROTOCOL with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", key, entry));
      continue;
    }
    protocols[upper_case(trimmed(std::string_view(entry).substr(0, colon)))] = *protocol;
  }
  if (find_raw_value(props, key)) return protocols;
  // Without an explicit map, controller listeners default to PLAINTEXT, unless any listener uses SSL or SASL.
  const auto is_secure = [](std::string_view name) {
    return find_security_protocol(name).value_or(SecurityProtocol::plaintext) != SecurityProtocol::plaintext;
  };
  const bool any_secure = std::ranges::any_of(controller_names, is_secure) ||
                          std::ranges::any_of(listeners, [&](const std::string& listener) {
                            return is_secure(upper_case(listener.substr(0, listener.find("://"))));
                          });
  if (!any_secure)
    for (const auto& name : controller_names) protocols.emplace(name, SecurityProtocol::plaintext);
  return protocols;
}

std::optional<ListenerEndpoint> read_endpoint(std::string_view key, std::string_view text, const ProtocolMap& protocols,
                                              std::vector<std::string>& errors) {
  const auto separator = text.find("://");
  const auto address = separator == std::string_view::npos ? std::nullopt : parse_host_port(text.substr(separator + 3));
  if (!address || separator == 0) {
    errors.push_back(fmt::format("{}: {} is not of the form NAME://HOST:PORT with a port up to 65535", key, text));
    return std::nullopt;
  }
  ListenerEndpoint endpoint{upper_case(text.substr(0, separator)), address->host, address->port, {}};
  const auto protocol = protocols.find(endpoint.name);
  if (protocol == protocols.end()) {
    errors.push_back(fmt::format(
        "{0}: listener {1} has no security protocol: add {1}:PLAINTEXT or {1}:SSL to listener.security.protocol.map",
        key, endpoint.name));
    return std::nullopt;
  }
  endpoint.protocol = protocol->second;
  return endpoint;
}

std::vector<ListenerEndpoint> read_endpoints(std::string_view key, const std::vector<std::string>& specs,
                                             const ProtocolMap& protocols, std::vector<std::string>& errors) {
  std::vector<ListenerEndpoint> endpoints;
  for (const auto& text : specs) {
    auto endpoint = read_endpoint(key, text, protocols, errors);
    if (!endpoint) continue;
    if (std::ranges::find(endpoints, endpoint->name, &ListenerEndpoint::name) != endpoints.end())
      errors.push_back(
          fmt::format("{}: duplicate listener name {}; each listener must have a different name", key, endpoint->name));
    else
      endpoints.push_back(std::move(*endpoint));
  }
  return endpoints;
}

// Two listeners may share a port only if one is IPv4 and the other IPv6 (KIP-797).
void check_ports(const std::vector<ListenerEndpoint>& endpoints, std::vector<std::string>& errors) {
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      const auto &a = endpoints[j], &b = endpoints[i];
      if (a.port != b.port || a.port == 0) continue;
      if ((is_ipv4(a.host) && is_ipv6(b.host)) || (is_ipv6(a.host) && is_ipv4(b.host))) continue;
      errors.push_back(fmt::format("listeners: {} and {} share port {}, which requires one IPv4 and one IPv6 address",
                                   a.name, b.name, a.port));
    }
  }
}

std::vector<std::string> names_of(const std::vector<ListenerEndpoint>& endpoints) {
  std::vector<std::string> names;
  for (const auto& listener : endpoints) names.push_back(listener.name);
  return names;
}

bool has_listener(const std::vector<ListenerEndpoint>& endpoints, std::string_view name) {
  return std::ranges::find(endpoints, name, &ListenerEndpoint::name) != endpoints.end();
}

void read_inter_broker_name(const ConfigMap& props, NetworkConfig& network, std::vector<std::string>& errors) {
  const auto* name = find_raw_value(props, "inter.broker.listener.name");
  if (name && find_raw_value(props, "security.inter.broker.protocol")) {
    errors.push_back("Only one of inter.broker.listener.name and security.inter.broker.protocol may be set");
    return;
  }
  network.inter_broker_listener_name =
      name ? upper_case(trimmed(*name)) : node_value<"security.inter.broker.protocol">(props);
  if (!has_listener(network.advertised_listeners, network.inter_broker_listener_name))
    errors.push_back(fmt::format(
        "inter.broker.listener.name is {}, which is not one of the broker's advertised listeners: set it to one of {}",
        network.inter_broker_listener_name, fmt::join(names_of(network.advertised_listeners), ", ")));
}

// A broker-only node must not bind a controller listener, but needs the controller listener's name to connect to the
// controllers.
void check_broker_only_listeners(const std::vector<std::string>& controller_names,
                                 const std::vector<ListenerEndpoint>& bound, std::vector<std::string>& errors) {
  if (controller_names.empty()) {
    errors.push_back(
        "controller.listener.names: set it to the listener name that the controllers use, usually CONTROLLER, so that "
        "this broker can connect to them");
    return;
  }
  for (const auto& name : controller_names)
    if (has_listener(bound, name))
      errors.push_back(
          fmt::format("listeners: {} is a controller listener (controller.listener.names), but this node is only a "
                      "broker: remove it from listeners",
                      name));
}

}  // namespace

void read_listeners(const ConfigMap& props, NetworkConfig& network, std::vector<std::string>& errors) {
  const auto errors_before = errors.size();
  std::vector<std::string> controller_names;
  for (const auto& name : node_value<"controller.listener.names">(props)) controller_names.push_back(upper_case(name));
  const auto listener_specs = node_value<"listeners">(props);
  const auto protocols = read_protocol_map(props, controller_names, listener_specs, errors);
  const auto is_controller_listener = [&](const ListenerEndpoint& listener) {
    return std::ranges::find(controller_names, listener.name) != controller_names.end();
  };

  const auto roles = node_value<"process.roles">(props);
  const bool is_broker = std::ranges::find(roles, "broker") != roles.end();
  const bool is_controller = std::ranges::find(roles, "controller") != roles.end();
  if (!controller_names.empty()) {
    network.controller_listener_name = controller_names.front();
    const auto protocol = protocols.find(controller_names.front());
    if (protocol != protocols.end()) network.controller_protocol = protocol->second;
  }
  const auto bound = read_endpoints("listeners", listener_specs, protocols, errors);
  if (errors.size() != errors_before) return;
  check_ports(bound, errors);
  if (is_controller) {
    for (const auto& name : controller_names)
      if (!has_listener(bound, name))
        errors.push_back(
            fmt::format("controller.listener.names: {} is not in listeners, which is required on a controller", name));
  } else {
    check_broker_only_listeners(controller_names, bound, errors);
  }
  for (const auto& listener : bound)
    (is_controller_listener(listener) ? network.controller_listeners : network.listeners).push_back(listener);

  auto advertised = bound;
  if (find_raw_value(props, "advertised.listeners"))
    advertised = read_endpoints("advertised.listeners", node_value<"advertised.listeners">(props), protocols, errors);
  if (errors.size() != errors_before) return;
  for (auto& listener : advertised) {
    if (listener.host == "0.0.0.0")
      errors.push_back(
          "advertised.listeners: clients cannot connect to the nonroutable address 0.0.0.0; use a hostname or address "
          "that they can reach");
    if (is_controller_listener(listener)) continue;  // handled below
    if (!has_listener(bound, listener.name))
      errors.push_back(fmt::format("advertised.listeners: {} is not in listeners ({})", listener.name,
                                   fmt::join(names_of(bound), ", ")));
    network.advertised_listeners.push_back(std::move(listener));
  }
  for (ListenerEndpoint listener : network.controller_listeners) {
    const auto explicit_entry = std::ranges::find(advertised, listener.name, &ListenerEndpoint::name);
    if (explicit_entry != advertised.end()) listener = *explicit_entry;
    network.advertised_controller_listeners.push_back(std::move(listener));
  }
  if (!is_broker) {
    if (!network.listeners.empty())
      errors.push_back(
          fmt::format("listeners: {} is a broker listener, which a controller-only node must not have: remove it, or "
                      "add it to controller.listener.names",
                      network.listeners.front().name));
    return;
  }
  if (network.advertised_listeners.empty()) {
    errors.push_back("There must be at least one broker listener. Are all listeners in controller.listener.names?");
    return;
  }
  for (const auto& name : node_value<"early.start.listeners">(props))
    if (!has_listener(bound, upper_case(name)))
      errors.push_back(fmt::format("early.start.listeners: {} is not in listeners", name));
  read_inter_broker_name(props, network, errors);
}

}  // namespace moldau::metadata
