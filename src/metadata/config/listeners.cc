#include "metadata/config/listeners.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>

#include "base/letter_case.h"
#include "metadata/config/host_port.h"
#include "metadata/config/split_map.h"

namespace moldau::metadata {
namespace {

using ProtocolMap = std::map<std::string, SecurityProtocol, std::less<>>;

// NAME:PROTOCOL,...
ProtocolMap read_protocol_map(const ConfigMap& given, const std::vector<std::string>& controller_names,
                              const std::vector<std::string>& listeners, std::vector<std::string>& problems) {
  constexpr std::string_view key = "listener.security.protocol.map";
  ProtocolMap protocols;
  for (const auto& entry : split_map(node_text(given, key))) {
    const auto colon = entry.rfind(':');
    const auto protocol = colon == std::string::npos
                              ? std::nullopt
                              : find_security_protocol(upper_case(trimmed(std::string_view(entry).substr(colon + 1))));
    if (!protocol) {
      problems.push_back(fmt::format(
          "{}: {} is not of the form LISTENER:PROTOCOL with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", key, entry));
      continue;
    }
    protocols[upper_case(trimmed(std::string_view(entry).substr(0, colon)))] = *protocol;
  }
  if (find_given(given, key)) return protocols;
  // Without an explicit map, controller listeners default to PLAINTEXT, unless any listener uses SSL or SASL.
  const auto is_protected = [](std::string_view name) {
    return find_security_protocol(name).value_or(SecurityProtocol::plaintext) != SecurityProtocol::plaintext;
  };
  const bool any_protected = std::ranges::any_of(controller_names, is_protected) ||
                             std::ranges::any_of(listeners, [&](const std::string& each) {
                               return is_protected(upper_case(each.substr(0, each.find("://"))));
                             });
  if (!any_protected)
    for (const auto& name : controller_names) protocols.emplace(name, SecurityProtocol::plaintext);
  return protocols;
}

std::optional<ListenerEndpoint> read_endpoint(std::string_view key, std::string_view text, const ProtocolMap& protocols,
                                              std::vector<std::string>& problems) {
  const auto mark = text.find("://");
  const auto address = mark == std::string_view::npos ? std::nullopt : parse_host_port(text.substr(mark + 3));
  if (!address || mark == 0) {
    problems.push_back(fmt::format("{}: {} is not of the form NAME://HOST:PORT with a port up to 65535", key, text));
    return std::nullopt;
  }
  ListenerEndpoint endpoint{upper_case(text.substr(0, mark)), address->host, address->port, {}};
  const auto protocol = protocols.find(endpoint.name);
  if (protocol == protocols.end()) {
    problems.push_back(fmt::format(
        "{0}: listener {1} has no security protocol: add {1}:PLAINTEXT or {1}:SSL to listener.security.protocol.map",
        key, endpoint.name));
    return std::nullopt;
  }
  endpoint.protocol = protocol->second;
  return endpoint;
}

std::vector<ListenerEndpoint> read_endpoints(std::string_view key, const std::vector<std::string>& texts,
                                             const ProtocolMap& protocols, std::vector<std::string>& problems) {
  std::vector<ListenerEndpoint> endpoints;
  for (const auto& text : texts) {
    auto endpoint = read_endpoint(key, text, protocols, problems);
    if (!endpoint) continue;
    if (std::ranges::find(endpoints, endpoint->name, &ListenerEndpoint::name) != endpoints.end())
      problems.push_back(
          fmt::format("{}: duplicate listener name {}; each listener must have a different name", key, endpoint->name));
    else
      endpoints.push_back(std::move(*endpoint));
  }
  return endpoints;
}

// Two listeners may share a port only if one is IPv4 and the other IPv6 (KIP-797).
void check_ports(const std::vector<ListenerEndpoint>& endpoints, std::vector<std::string>& problems) {
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      const auto &a = endpoints[j], &b = endpoints[i];
      if (a.port != b.port || a.port == 0) continue;
      if ((is_ipv4(a.host) && is_ipv6(b.host)) || (is_ipv6(a.host) && is_ipv4(b.host))) continue;
      problems.push_back(fmt::format("listeners: {} and {} share port {}, which requires one IPv4 and one IPv6 address",
                                     a.name, b.name, a.port));
    }
  }
}

std::vector<std::string> names_of(const std::vector<ListenerEndpoint>& endpoints) {
  std::vector<std::string> names;
  for (const auto& each : endpoints) names.push_back(each.name);
  return names;
}

bool has(const std::vector<ListenerEndpoint>& endpoints, std::string_view name) {
  return std::ranges::find(endpoints, name, &ListenerEndpoint::name) != endpoints.end();
}

void read_inter_broker_name(const ConfigMap& given, NetworkConfig& network, std::vector<std::string>& problems) {
  const auto* name = find_given(given, "inter.broker.listener.name");
  if (name && find_given(given, "security.inter.broker.protocol")) {
    problems.push_back("Only one of inter.broker.listener.name and security.inter.broker.protocol may be set");
    return;
  }
  network.inter_broker_listener_name =
      name ? upper_case(trimmed(*name)) : node_text(given, "security.inter.broker.protocol");
  if (!has(network.advertised_listeners, network.inter_broker_listener_name))
    problems.push_back(fmt::format(
        "inter.broker.listener.name is {}, which is not one of the broker's advertised listeners: set it to one of {}",
        network.inter_broker_listener_name, fmt::join(names_of(network.advertised_listeners), ", ")));
}

// A broker-only node has no controller listener, but needs its name to connect to the controllers.
void check_way_to_controllers(const std::vector<std::string>& controller_names,
                              const std::vector<ListenerEndpoint>& bound, std::vector<std::string>& problems) {
  if (controller_names.empty()) {
    problems.push_back(
        "controller.listener.names: set it to the listener name that the controllers use, usually CONTROLLER, so that "
        "this broker can connect to them");
    return;
  }
  for (const auto& name : controller_names)
    if (has(bound, name))
      problems.push_back(
          fmt::format("listeners: {} is a controller listener (controller.listener.names), but this node is only a "
                      "broker: remove it from listeners",
                      name));
}

}  // namespace

void read_listeners(const ConfigMap& given, const std::string& host_name, NetworkConfig& network,
                    std::vector<std::string>& problems) {
  const auto problems_before = problems.size();
  std::vector<std::string> controller_names;
  for (const auto& name : node_list(given, "controller.listener.names")) controller_names.push_back(upper_case(name));
  const auto listener_texts = node_list(given, "listeners");
  const auto protocols = read_protocol_map(given, controller_names, listener_texts, problems);
  const auto is_controllers = [&](const ListenerEndpoint& each) {
    return std::ranges::find(controller_names, each.name) != controller_names.end();
  };

  const auto roles = node_list(given, "process.roles");
  const bool is_broker = std::ranges::find(roles, "broker") != roles.end();
  const bool is_controller = std::ranges::find(roles, "controller") != roles.end();
  if (!controller_names.empty()) {
    network.controller_listener_name = controller_names.front();
    const auto protocol = protocols.find(controller_names.front());
    if (protocol != protocols.end()) network.controller_protocol = protocol->second;
  }
  const auto bound = read_endpoints("listeners", listener_texts, protocols, problems);
  if (problems.size() != problems_before) return;
  check_ports(bound, problems);
  if (is_controller) {
    for (const auto& name : controller_names)
      if (!has(bound, name))
        problems.push_back(
            fmt::format("controller.listener.names: {} is not in listeners, which is required on a controller", name));
  } else {
    check_way_to_controllers(controller_names, bound, problems);
  }
  for (const auto& each : bound)
    (is_controllers(each) ? network.controller_listeners : network.listeners).push_back(each);

  auto advertised = bound;
  if (find_given(given, "advertised.listeners"))
    advertised = read_endpoints("advertised.listeners", node_list(given, "advertised.listeners"), protocols, problems);
  if (problems.size() != problems_before) return;
  for (auto& each : advertised) {
    if (each.host == "0.0.0.0")
      problems.push_back(
          "advertised.listeners: clients cannot connect to the nonroutable address 0.0.0.0; use a hostname or address "
          "that they can reach");
    if (is_controllers(each)) continue;  // handled below
    if (!has(bound, each.name))
      problems.push_back(fmt::format("advertised.listeners: {} is not in listeners ({})", each.name,
                                     fmt::join(names_of(bound), ", ")));
    if (each.host.empty()) each.host = host_name;
    network.advertised_listeners.push_back(std::move(each));
  }
  for (ListenerEndpoint each : network.controller_listeners) {
    const auto named = std::ranges::find(advertised, each.name, &ListenerEndpoint::name);
    if (named != advertised.end()) each = *named;
    if (each.host.empty()) each.host = host_name;
    network.advertised_controller_listeners.push_back(std::move(each));
  }
  if (!is_broker) {
    if (!network.listeners.empty())
      problems.push_back(
          fmt::format("listeners: {} is a broker listener, which a controller-only node must not have: remove it, or "
                      "add it to controller.listener.names",
                      network.listeners.front().name));
    return;
  }
  if (network.advertised_listeners.empty()) {
    problems.push_back("There must be at least one broker listener. Are all listeners in controller.listener.names?");
    return;
  }
  for (const auto& name : node_list(given, "early.start.listeners"))
    if (!has(bound, upper_case(name)))
      problems.push_back(fmt::format("early.start.listeners: {} is not in listeners", name));
  read_inter_broker_name(given, network, problems);
}

}  // namespace moldau::metadata
