#include "metadata/config/dynamic_listeners.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "base/text.h"
#include "metadata/config/listeners.h"

namespace moldau::metadata {
namespace {

// Each listener uses a file descriptor, and possibly a copy of the truststore.
constexpr size_t max_added_listeners = 64;
constexpr size_t max_error_bytes = 1000;

const ListenerEndpoint* find_listener(const std::vector<ListenerEndpoint>& endpoints, std::string_view name) {
  const auto found = std::ranges::find(endpoints, name, &ListenerEndpoint::name);
  return found == endpoints.end() ? nullptr : &*found;
}

auto protocol_change_error(std::string_view name) {
  return fail(fmt::format("Security protocol cannot be updated for existing listener {}", name));
}

// Whether clients would be directed to an address that the listener is no longer bound to. If the advertised address
// already differs from the bound address, there is a proxy or NAT in between, whose target cannot be checked.
bool unbinds_advertised_address(const ListenerEndpoint& advertised, const ListenerEndpoint& before,
                                const ListenerEndpoint& after) {
  const bool is_wildcard = after.host.empty() || after.host == "0.0.0.0" || after.host == "::";
  const bool unbinds_advertised_host = advertised.host == before.host && after.host != before.host && !is_wildcard;
  const bool is_port_advertised = advertised.port == before.port || advertised.port == 0;
  return unbinds_advertised_host || (is_port_advertised && after.port != before.port && after.port != 0);
}

// Returns the listener-prefixed configs, except those that Kafka can update on an existing listener: keystores,
// truststores and limits.
ConfigMap immutable_listener_configs(const ConfigMap& config, std::string_view listener_name) {
  const std::string prefix = fmt::format("listener.name.{}.", lower_case(listener_name));
  ConfigMap settings;
  for (auto it = config.lower_bound(prefix); it != config.end() && it->first.starts_with(prefix); ++it) {
    const std::string_view key = std::string_view(it->first).substr(prefix.size());
    constexpr std::string_view reconfigurable[] = {"ssl.keystore.", "ssl.truststore.", "ssl.key.password",
                                                   "max.connection", "num.network.threads"};
    if (std::ranges::none_of(reconfigurable, [key](std::string_view start) { return key.starts_with(start); }))
      settings.insert(*it);
  }
  return settings;
}

}  // namespace

bool has_same_address(const ListenerEndpoint& bound, const ListenerEndpoint& desired) {
  return bound.host == desired.host && (desired.port == 0 || desired.port == bound.port);
}

result<std::vector<ListenerEndpoint>, std::string> dynamic_listeners(const NetworkConfig& initial,
                                                                     const EffectiveConfig& effective) {
  const size_t static_count = initial.listeners.size() + initial.controller_listeners.size();
  if (effective.get<"listeners">().size() > static_count + max_added_listeners)
    return fail(fmt::format("listeners: at most {} can be added dynamically", max_added_listeners));
  NetworkConfig next;
  std::vector<std::string> errors;
  read_listeners(effective.unparsed(), next, errors);
  // Truncate the error message, because it quotes the client-supplied value and may end up in the log and in /health.
  if (!errors.empty()) return fail(errors.front().substr(0, max_error_bytes));
  if (next.controller_protocol != initial.controller_protocol)
    return protocol_change_error(initial.controller_listener_name);
  for (const ListenerEndpoint& before : initial.controller_listeners) {
    const ListenerEndpoint* after = find_listener(next.controller_listeners, before.name);
    MOLDAU_ASSERT_MSG(after != nullptr, "read_listeners() requires all controller listeners");
    if (after->protocol != before.protocol) return protocol_change_error(before.name);
    if (!has_same_address(before, *after))
      return fail(
          fmt::format("listeners: the address of controller listener {} can be changed only in the static config file",
                      before.name));
  }
  for (const ListenerEndpoint& advertised : initial.advertised_listeners) {
    const ListenerEndpoint* after = find_listener(next.listeners, advertised.name);
    if (after == nullptr)
      return fail(fmt::format(
          "Advertised listeners must be a subset of listeners: {} can be removed only in the static config file",
          advertised.name));
    if (after->protocol != advertised.protocol) return protocol_change_error(advertised.name);
    if (unbinds_advertised_address(advertised, *find_listener(initial.listeners, advertised.name), *after))
      return fail(
          fmt::format("listeners: {} is advertised at its current address, which can therefore be changed only in the "
                      "static config file",
                      advertised.name));
  }
  return std::move(next.listeners);
}

result<void, std::string> check_listener_change(const ConfiguredListeners& before, const ConfiguredListeners& after) {
  const auto changes = [&](std::string_view key) {
    return node_string(before.config.unparsed(), key) != node_string(after.config.unparsed(), key);
  };
  const bool changes_listeners = changes("listeners") || changes("listener.security.protocol.map");
  for (const ListenerEndpoint& existing : before.endpoints) {
    const ListenerEndpoint* next = find_listener(after.endpoints, existing.name);
    if (next == nullptr) continue;
    if (next->protocol != existing.protocol) return protocol_change_error(existing.name);
    if (changes_listeners && immutable_listener_configs(before.config.unparsed(), existing.name) !=
                                 immutable_listener_configs(after.config.unparsed(), existing.name))
      return fail(
          fmt::format("Configs cannot be updated dynamically for existing listener {} together with listeners or "
                      "listener.security.protocol.map: send two requests",
                      existing.name));
  }
  return {};
}

}  // namespace moldau::metadata
