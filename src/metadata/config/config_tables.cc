#include "metadata/config/config_tables.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "metadata/config/generated_tables.h"
#include "metadata/config/nearest_name.h"

namespace moldau::metadata {
namespace {

const ConfigKey* search(std::span<const ConfigKey> keys, std::string_view name) {
  const auto found = std::ranges::lower_bound(keys, name, {}, &ConfigKey::name);
  return found != keys.end() && found->name == name ? &*found : nullptr;
}

// Keys that are set per SASL mechanism of a listener: listener.name.LISTENER.MECHANISM.KEY.
constexpr std::string_view mechanism_keys[] = {"sasl.jaas.config", "sasl.login.callback.handler.class",
                                               "sasl.login.class", "sasl.server.callback.handler.class",
                                               "connections.max.reauth.ms"};

// Returns KEY for "listener.name.LISTENER.KEY"; otherwise an empty string.
std::string_view without_listener_prefix(std::string_view name) {
  constexpr std::string_view prefix = "listener.name.";
  if (!name.starts_with(prefix)) return {};
  const auto dot = name.find('.', prefix.size());
  if (dot == std::string_view::npos) return {};
  const auto rest = name.substr(dot + 1);
  for (const auto key : mechanism_keys)
    if (rest.ends_with(key)) return key;
  constexpr std::string_view oauthbearer = "oauthbearer.";  // may prefix any OAuth config, as in Kafka
  if (rest.starts_with("oauthbearer.sasl.oauthbearer.")) return rest.substr(oauthbearer.size());
  return rest;
}

}  // namespace

std::span<const ConfigKey> config_keys(ConfigTable table) {
  switch (table) {
    case ConfigTable::broker:
      return generated::broker_table;
    case ConfigTable::broker_dynamic:
      return generated::broker_dynamic_table;
    case ConfigTable::moldau:
      return generated::moldau_table;
    case ConfigTable::topic:
      return generated::topic_table;
    case ConfigTable::group:
      return generated::group_table;
    case ConfigTable::client_metrics:
      return generated::client_metrics_table;
    case ConfigTable::user_client_quota:
      return generated::user_client_quota_table;
    case ConfigTable::ip_quota:
      return generated::ip_quota_table;
  }
  MOLDAU_UNREACHABLE("invalid config table");
}

const ConfigKey* find_config_key(ConfigTable table, std::string_view name) { return search(config_keys(table), name); }

const ConfigKey* find_node_key(std::string_view name) {
  if (const auto* key = search(generated::broker_table, name)) return key;
  if (const auto* key = search(generated::moldau_table, name)) return key;
  if (const auto base = without_listener_prefix(name); !base.empty()) return search(generated::broker_table, base);
  return nullptr;
}

const RemovedKey* find_removed_key(std::string_view name) {
  for (const auto& key : generated::removed_table) {
    const bool matches =
        key.name.ends_with('*') ? name.starts_with(key.name.substr(0, key.name.size() - 1)) : name == key.name;
    if (matches) return &key;
  }
  return nullptr;
}

std::string_view nearest_node_key(std::string_view name) {
  NearestName nearest(name);
  for (const auto table : {ConfigTable::moldau, ConfigTable::broker}) {
    for (const auto& key : config_keys(table))
      if (!key.internal) nearest.consider(key.name);
  }
  return nearest.get();
}

}  // namespace moldau::metadata
