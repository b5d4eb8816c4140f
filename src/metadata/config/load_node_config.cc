#include "metadata/config/load_node_config.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "metadata/config/config_lookups.h"
#include "metadata/config/config_tables.h"
#include "metadata/config/fill_node_config.h"
#include "metadata/config/java_classes.h"
#include "metadata/config/listeners.h"
#include "metadata/config/node_config_rules.h"
#include "metadata/config/properties.h"
#include "metadata/config/storage_plugin.h"
#include "metadata/config/tiering_config.h"
#include "metadata/config/tiering_rules.h"

namespace moldau::metadata {

const std::string_view default_server_properties =
    "process.roles=broker,controller\n"
    "node.id=1\n"
    "listeners=PLAINTEXT://127.0.0.1:9092\n"
    "log.dirs=./moldau-data\n"
    "offsets.topic.replication.factor=1\n"
    "transaction.state.log.replication.factor=1\n"
    "transaction.state.log.min.isr=1\n"
    "share.coordinator.state.topic.replication.factor=1\n"
    "share.coordinator.state.topic.min.isr=1\n";

namespace {

struct RawConfig {
  std::string text;
  std::string origin;        // "server.properties:12" or "--override"; empty for built-in values
  bool is_provided = false;  // comes from a config provider, so it may be a secret
};
using RawConfigMap = std::map<std::string, RawConfig, std::less<>>;

std::string origin_prefix(const RawConfig& entry) { return entry.origin.empty() ? std::string() : entry.origin + ": "; }

void read_file(const ConfigInput& input, RawConfigMap& props, std::vector<std::string>& warnings,
               ConfigErrors& errors) {
  const auto name = input.file_name.value_or("");
  const auto properties = parse_properties(input.file_name ? input.file_bytes : default_server_properties);
  if (!properties) {
    errors.push_back(fmt::format("{}:{}: {}", name, properties.error().line, properties.error().message));
    return;
  }
  for (const auto& property : *properties) {
    RawConfig entry{property.value, input.file_name ? fmt::format("{}:{}", name, property.line) : std::string()};
    if (const auto found = props.find(property.key); found != props.end())
      warnings.push_back(fmt::format("{}{} was already set at {}; the later value is used", origin_prefix(entry),
                                     property.key, found->second.origin));
    props[property.key] = std::move(entry);
  }
}

void read_overrides(const ConfigInput& input, RawConfigMap& props, ConfigErrors& errors) {
  for (const auto& text : input.overrides) {
    const auto equals = text.find('=');
    const auto key = trimmed(std::string_view(text).substr(0, equals));
    if (equals == std::string::npos || key.empty())
      errors.push_back(fmt::format("--override {}: expected KEY=VALUE", text));
    else
      props[std::string(key)] = {text.substr(equals + 1), "--override"};
  }
}

void resolve_variables(const ConfigLookups& lookups, RawConfigMap& props, std::vector<std::string>& warnings,
                       ConfigErrors& errors) {
  ConfigMap values;
  for (const auto& [name, entry] : props) values.emplace(name, entry.text);
  const ResolvedConfig resolved = lookups.resolve_variables(values);
  for (const auto& [name, message] : resolved.errors) errors.push_back(origin_prefix(props.at(name)) + message);
  for (const auto& [name, message] : resolved.warnings) warnings.push_back(origin_prefix(props.at(name)) + message);
  std::erase_if(props, [&](const auto& entry) { return !resolved.values.contains(entry.first); });
  for (auto& [name, entry] : props) {
    entry.is_provided = entry.text != resolved.values.at(name);
    entry.text = resolved.values.at(name);
  }
}

// Whether authorizer.class.name is set, which also enables the authorizer-specific keys.
bool has_authorizer(const RawConfigMap& props) {
  const auto found = props.find("authorizer.class.name");
  return found != props.end() && !trimmed(found->second.text).empty();
}

void check_unknown_key(const std::string& name, const RawConfig& entry, bool has_authorizer, bool strict,
                       std::vector<std::string>& warnings, ConfigErrors& errors) {
  if (const auto* removed = find_removed_key(name)) {
    if (removed->is_authorizer_key && !has_authorizer)
      warnings.push_back(
          fmt::format("{}{} has no effect: without authorizer.class.name, all operations are allowed for every client",
                      origin_prefix(entry), name));
    else if (!removed->is_authorizer_key)
      (strict ? errors : warnings)
          .push_back(fmt::format("{}{} is not a Kafka 4.4 config. {}", origin_prefix(entry), name, removed->advice));
    return;
  }
  const auto nearest = nearest_node_key(name);
  auto text = fmt::format("{}unknown key {}", origin_prefix(entry), name);
  if (find_config_key(ConfigTable::broker_dynamic, name))
    text =
        fmt::format("{}{} can only be set dynamically, with moldau cluster config --set", origin_prefix(entry), name);
  else if (!nearest.empty())
    text += fmt::format("; did you mean {}?", nearest);
  (strict ? errors : warnings).push_back(std::move(text));
}

bool is_default(const ConfigKey& key, const ConfigValue& value) {
  if (value == default_config_value(key)) return true;
  const auto* text = std::get_if<std::string>(&value);
  return !key.default_value && text && text->empty();
}

void check_known_key(const std::string& name, const ConfigKey& key, const RawConfig& entry,
                     std::vector<std::string>& warnings, ConfigErrors& errors) {
  const auto value = parse_config_value(key, entry.text);
  if (!value) {
    const std::string unquoted = fmt::format("Invalid value from a config provider for configuration {}: it must be {}",
                                             name, describe_valid_values(key));
    errors.push_back(origin_prefix(entry) + (entry.is_provided ? unquoted : value.error().message));
    return;
  }
  switch (key.support) {
    case Support::effective:
      return;
    case Support::none:
      if (!key.internal) warnings.push_back(fmt::format("{}{} has no effect here", origin_prefix(entry), name));
      return;
    case Support::rejected:
      if (is_default(key, *value)) return;
      errors.push_back(fmt::format("{}{}: only the default ({}) is supported; remove the key", origin_prefix(entry),
                                   name,
                                   key.default_value && !key.default_value->empty() ? *key.default_value : "not set"));
  }
}

void check_plugin_key(const std::string& name, Support support, const RawConfig& entry,
                      std::vector<std::string>& warnings) {
  if (support == Support::none) warnings.push_back(fmt::format("{}{} has no effect here", origin_prefix(entry), name));
}

void check_tiering(const RawConfigMap& props, LoadedConfig& loaded, ConfigErrors& errors) {
  if (const auto tiering = tiering_config(loaded.static_config); !tiering)
    errors.insert(errors.end(), tiering.error().begin(), tiering.error().end());
  if (is_tiering_enabled(loaded.static_config)) {
    loaded.static_config.emplace("remote.log.storage.system.enable", "true");  // admin tools look for Kafka's key
    return;
  }
  for (const auto& [name, entry] : props)
    if (name.starts_with("moldau.remote.store.") && !trimmed(entry.text).empty())
      loaded.warnings.push_back(
          fmt::format("{}{} has no effect: moldau.remote.store is not set", origin_prefix(entry), name));
}

bool any_listener_uses(const NetworkConfig& network, bool (*uses)(SecurityProtocol)) {
  const auto listener_uses = [uses](const ListenerEndpoint& entry) { return uses(entry.protocol); };
  return uses(network.controller_protocol) || std::ranges::any_of(network.listeners, listener_uses) ||
         std::ranges::any_of(network.controller_listeners, listener_uses);
}

// Warns about TLS or SASL configs that no listener uses. They are usually left over from another environment or a
// template.
void warn_about_unused_security(const RawConfigMap& props, const ConfigMap& values, const NetworkConfig& network,
                                std::vector<std::string>& warnings) {
  const bool has_tls = any_listener_uses(network, uses_tls);
  const bool has_sasl = any_listener_uses(network, uses_sasl);
  for (const auto& [name, entry] : props) {
    const auto* key = find_node_key(name);
    if (key == nullptr || key->support != Support::effective) continue;
    const bool is_for_sasl = key->name.starts_with("sasl.") || key->name.starts_with("delegation.token.") ||
                             key->name == "connections.max.reauth.ms";
    if (is_for_sasl ? has_sasl : has_tls || !key->name.starts_with("ssl.")) continue;
    const auto value = parse_config_value(*key, values.at(name));
    if (value && !is_default(*key, *value))
      warnings.push_back(fmt::format("{}{} has no effect: no listener uses {}", origin_prefix(entry), name,
                                     is_for_sasl ? "SASL" : "TLS"));
  }
}

// As in Kafka, node.id and broker.id default to each other.
void reconcile_node_and_broker_ids(RawConfigMap& props, ConfigErrors& errors) {
  const auto node = props.find("node.id");
  const auto broker = props.find("broker.id");
  if (node == props.end() && broker != props.end())
    props["node.id"] = broker->second;
  else if (broker == props.end() && node != props.end())
    props["broker.id"] = {node->second.text, ""};
  else if (node != props.end() && trimmed(node->second.text) != trimmed(broker->second.text))
    errors.push_back(
        fmt::format("node.id is {} and broker.id is {}: set only node.id", node->second.text, broker->second.text));
}

void check_roles(const RawConfigMap& props, ConfigErrors& errors) {
  for (const auto* key : {"process.roles", "node.id"})
    if (!props.contains(key))
      errors.push_back(
          fmt::format("Missing configuration {}: for a standalone node, set {}", key,
                      std::string_view(key) == "node.id" ? "node.id=1" : "process.roles=broker,controller"));
}

// Gives this machine's name to the advertised listeners without a host.
void advertise_host_name(const ConfigInput& input, const ConfigLookups& lookups, NodeConfig& node) {
  const auto name = [&] { return lookups.canonical_host_name ? lookups.canonical_host_name() : input.host_name; };
  for (ListenerEndpoint& listener : node.network.advertised_listeners)
    if (listener.host.empty()) listener.host = name();
  for (ListenerEndpoint& listener : node.network.advertised_controller_listeners) {
    if (!listener.host.empty()) continue;
    listener.host = name();
    // A controller that took either of its own names for another node would wait for that node to create the cluster.
    std::erase_if(node.quorum.other_bootstrap_servers, [&](const HostPort& server) {
      return server.port == listener.port && (server.host == listener.host || server.host == input.host_name);
    });
  }
}

}  // namespace

result<LoadedConfig, ConfigErrors> load_node_config(const ConfigInput& input) { return load_node_config(input, {}); }

result<LoadedConfig, ConfigErrors> load_node_config(const ConfigInput& input, const ConfigLookups& lookups) {
  LoadedConfig loaded;
  ConfigErrors errors;
  RawConfigMap props;
  read_file(input, props, loaded.warnings, errors);
  read_overrides(input, props, errors);
  const size_t syntax_errors = errors.size();
  if (lookups.resolve_variables) resolve_variables(lookups, props, loaded.warnings, errors);
  if (errors.size() > syntax_errors) return fail(std::move(errors));
  reconcile_node_and_broker_ids(props, errors);
  check_roles(props, errors);
  for (const auto& [name, entry] : props) loaded.static_config.emplace(name, entry.text);
  for (const auto& [name, entry] : props) {
    if (entry.origin.empty()) continue;
    if (const auto checked = check_java_classes(name, entry.text); !checked)
      errors.push_back(origin_prefix(entry) + checked.error());
    else if (const auto* key = find_node_key(name))
      check_known_key(name, *key, entry, loaded.warnings, errors);
    else if (const auto support = plugin_key_support(loaded.static_config, name))
      check_plugin_key(name, *support, entry, loaded.warnings);
    else
      check_unknown_key(name, entry, has_authorizer(props), input.strict, loaded.warnings, errors);
  }
  if (!errors.empty()) return fail(std::move(errors));

  check_config_constraints(loaded.static_config, errors);
  check_tiering(props, loaded, errors);
  if (!find_raw_value(loaded.static_config, "listeners")) {
    loaded.static_config.emplace("listeners", "PLAINTEXT://127.0.0.1:9092");
    loaded.warnings.push_back("listeners is not set: listening only on 127.0.0.1:9092, not on all interfaces");
  }
  read_listeners(loaded.static_config, loaded.node.network, errors);
  if (!errors.empty()) return fail(std::move(errors));
  warn_about_unused_security(props, loaded.static_config, loaded.node.network, loaded.warnings);
  fill_node_config(loaded.static_config, loaded.node, errors);
  if (!errors.empty()) return fail(std::move(errors));
  advertise_host_name(input, lookups, loaded.node);
  // With a config file, Kafka's default replication factor of 3 applies, which a standalone node cannot satisfy.
  const bool is_standalone = !loaded.node.is_in_cluster();
  const auto warn = [&](const char* feature, const char* key, int16_t factor) {
    if (is_standalone && factor > 1)
      loaded.warnings.push_back(fmt::format(
          "{0} will not work until the cluster has {2} brokers, because {1} is {2}. For a single node, set {1}=1",
          feature, key, factor));
  };
  warn("consumer groups", "offsets.topic.replication.factor", loaded.node.groups.offsets_topic_replication_factor);
  warn("transactions", "transaction.state.log.replication.factor",
       loaded.node.transactions.transaction_state_log_replication_factor);
  warn("share groups", "share.coordinator.state.topic.replication.factor",
       loaded.node.groups.share.state_topic_replication_factor);
  return loaded;
}

}  // namespace moldau::metadata
