#include "metadata/config/describe_configs.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/assert.h"
#include "metadata/api_error.h"
#include "metadata/config/config_tables.h"
#include "metadata/config/retired_settings.h"
#include "metadata/config/topic_defaults.h"
#include "protocol/topic_name.h"

namespace moldau::metadata {
namespace {

using Request = protocol::DescribeConfigsRequest;
using Response = protocol::DescribeConfigsResponse;
using Result = Response::DescribeConfigsResult;
using Entry = Response::DescribeConfigsResourceResult;
using Synonym = Response::DescribeConfigsSynonym;
using protocol::ErrorCode;

// The request and the state needed to describe its resources.
struct DescribeQuery {
  const Request& request;
  const ConfigContext& context;
  const MetadataImage& image;
  const BrokerLayers& layers;
  std::set<std::string_view> keys{};  // the keys requested for the current resource; empty means all

  [[nodiscard]] bool is_requested(std::string_view key) const { return keys.empty() || keys.contains(key); }
};

std::optional<std::string> string_or_null(const ConfigValue& value) {
  if (std::holds_alternative<std::monostate>(value)) return std::nullopt;
  return format_config_value(value);
}

// Admin tools show the documentation next to the value, so it also states when the config has no effect in Moldau.
std::string documentation_of(const ConfigKey& key) {
  const bool has_effect = key.support == Support::effective;
  return fmt::format("{}{}", key.description, has_effect ? "" : " It has no effect on this node yet.");
}

// Builds a config entry, taking its source from the first of `synonyms`.
Entry entry(const DescribeQuery& query, std::string_view name, std::optional<std::string> value, const ConfigKey* key,
            bool read_only, const std::vector<ConfigSynonymValue>& synonyms) {
  const bool sensitive = !key || is_sensitive(*key);
  Entry entry;
  entry.name = name;
  entry.value = sensitive ? std::nullopt : std::move(value);
  entry.read_only = read_only;
  entry.config_source = static_cast<int8_t>(synonyms.empty() ? ConfigSource::default_config : synonyms.front().source);
  entry.is_sensitive = sensitive;
  entry.config_type = key ? static_cast<int8_t>(key->type) : int8_t{0};
  entry.documentation = std::nullopt;
  if (query.request.include_documentation && key) entry.documentation = documentation_of(*key);
  if (!query.request.include_synonyms) return entry;
  for (const auto& source_value : synonyms) {
    Synonym synonym{
        .name = source_value.name, .value = source_value.value, .source = static_cast<int8_t>(source_value.source)};
    if (sensitive) synonym.value = std::nullopt;
    entry.synonyms.push_back(std::move(synonym));
  }
  return entry;
}

// The synonyms of a topic or group config: its override, followed by the synonyms of the broker config that supplies
// its default.
std::vector<ConfigSynonymValue> override_synonyms(const BrokerLayers& layers, const ConfigKey& key,
                                                  const ConfigMap& overrides, const std::string& value,
                                                  ConfigSource override_source) {
  std::vector<ConfigSynonymValue> synonyms;
  if (!key.broker_keys.empty()) synonyms = config_synonyms(layers, key.broker_keys.front().name);
  if (find_raw_value(overrides, key.name))
    synonyms.insert(synonyms.begin(), {std::string(key.name), value, override_source});
  return synonyms;
}

// Moldau's topic configs can be altered, but are reported as read-only because MirrorMaker 2 syncs all writable
// configs. If they were synced, an Apache Kafka target cluster would reject them, and on a Moldau target, the mirror of
// a schedule topic would deliver its records a second time.
bool is_reported_read_only(ConfigTable table, const ConfigKey& key) {
  return table == ConfigTable::topic && key.name.starts_with("moldau.");
}

// Returns the override if it is valid; otherwise the broker-level default.
ConfigValue override_or_default(const ConfigKey& key, const ConfigMap& overrides, const BrokerLayers& layers) {
  if (const auto* text = find_raw_value(overrides, key.name))
    if (auto value = parse_config_value(key, *text)) return std::move(*value);
  return topic_default_value(key, layers.effective);
}

void describe_overridable(const DescribeQuery& query, ConfigTable table, const ConfigMap& overrides,
                          ConfigSource override_source, Result& result) {
  for (const auto& key : config_keys(table)) {
    if (!query.is_requested(key.name)) continue;  // filter early: tools request a few keys for thousands of topics
    if (key.internal && !find_raw_value(overrides, key.name)) continue;
    auto value = string_or_null(override_or_default(key, overrides, query.layers));
    auto synonyms = override_synonyms(query.layers, key, overrides, value.value_or(""), override_source);
    // A group config without a broker-level default lists its built-in default as a synonym, even if it is overridden.
    if (override_source == ConfigSource::group && (synonyms.empty() || key.broker_keys.empty())) {
      const auto fallback = string_or_null(topic_default_value(key, query.layers.effective));
      synonyms.push_back({std::string(key.name), fallback.value_or(""), ConfigSource::default_config});
    }
    result.configs.push_back(
        entry(query, key.name, std::move(value), &key, is_reported_read_only(table, key), synonyms));
  }
}

void describe_this_broker(const DescribeQuery& query, Result& result) {
  const auto& effective = query.layers.effective;
  std::set<std::string_view> names;
  for (const auto table : {ConfigTable::broker, ConfigTable::moldau})
    for (const auto& key : config_keys(table))
      if (!key.internal) names.insert(key.name);
  for (const auto& [name, text] : effective) names.insert(name);
  for (const auto name : names) {
    const auto* key = find_node_key(name);
    if (!key) key = find_config_key(ConfigTable::broker_dynamic, name);
    std::optional<std::string> value;
    if (key && key->name == name && find_node_key(name))
      value = string_or_null(node_value(effective, name));
    else if (const auto* text = find_raw_value(effective, name))
      value = *text;
    // Kafka reports listener-prefixed and unknown keys as read-only.
    const bool read_only = !key || key->name != name || key->update_mode == UpdateMode::read_only;
    result.configs.push_back(entry(query, name, std::move(value), key, read_only, config_synonyms(query.layers, name)));
  }
}

void describe_cluster_defaults(const DescribeQuery& query, Result& result) {
  for (const auto& [name, text] : query.layers.dynamic_default) {
    const auto* key = find_node_key(name);
    if (!key) key = find_config_key(ConfigTable::broker_dynamic, name);
    auto synonyms = config_synonyms(query.layers, name);
    std::erase_if(synonyms, [](const auto& item) { return item.source != ConfigSource::dynamic_default_broker; });
    const bool read_only = !key || key->name != name;
    result.configs.push_back(entry(query, name, text, key, read_only, synonyms));
  }
}

void describe_client_metrics(const DescribeQuery& query, const std::string& name, Result& result) {
  const auto& overrides = query.image.find_configs(ResourceType::client_metrics, name);
  for (const auto& key : config_keys(ConfigTable::client_metrics)) {
    const auto* text = find_raw_value(overrides, key.name);
    std::vector<ConfigSynonymValue> synonyms;
    if (text) synonyms.push_back({std::string(key.name), *text, ConfigSource::client_metrics});
    auto value = text ? std::optional(*text) : string_or_null(default_config_value(key));
    result.configs.push_back(entry(query, key.name, std::move(value), &key, false, synonyms));
  }
}

void describe_logger(const DescribeQuery& query, Result& result) {
  Entry root;
  root.name = "root";
  root.value = std::string(query.context.log_level);
  root.config_source = static_cast<int8_t>(ConfigSource::dynamic_broker_logger);
  root.documentation = std::nullopt;
  result.configs.push_back(std::move(root));
}

// `or_empty` is inserted into the message for BROKER resources, which also allow an empty name.
ApiError check_this_node(const DescribeQuery& query, const std::string& name, std::string_view or_empty) {
  const auto id = parse_integer(name, INT32_MIN, INT32_MAX);
  if (!id) return invalid_request(fmt::format("Broker id must be an integer, but it is: {}", name));
  if (*id != query.context.node_id)
    return invalid_request(
        fmt::format("Unexpected broker id, expected {}{} but received {}", query.context.node_id, or_empty, name));
  return {};
}

// Describes stored configs that Moldau no longer supports, so that operators can find and remove them.
void describe_retired(const DescribeQuery& query, const ConfigMap& overrides, Result& result) {
  for (const std::string_view name : retired_topic_keys) {
    const std::string* text = find_raw_value(overrides, name);
    if (text == nullptr) continue;
    ConfigKey key{};
    key.type = ConfigType::long_;
    key.support = Support::effective;  // otherwise the documentation would imply future support
    key.description = retired_keys_advice;
    result.configs.push_back(entry(query, name, *text, &key, true, {{std::string(name), *text, ConfigSource::topic}}));
  }
}

ApiError describe_topic(const DescribeQuery& query, const std::string& name, Result& result) {
  if (auto error_message = protocol::topic_name_error(name))
    return {ErrorCode::invalid_topic_exception, std::move(*error_message)};
  if (!query.image.find_topic(name)) return {ErrorCode::unknown_topic_or_partition, ""};
  const ConfigMap& overrides = query.image.find_configs(ResourceType::topic, name);
  describe_overridable(query, ConfigTable::topic, overrides, ConfigSource::topic, result);
  describe_retired(query, overrides, result);
  return {};
}

ApiError describe(const DescribeQuery& query, int8_t type, const std::string& name, Result& result) {
  switch (static_cast<ResourceType>(type)) {
    case ResourceType::topic:
      return describe_topic(query, name, result);
    case ResourceType::broker:
      if (name.empty()) {
        describe_cluster_defaults(query, result);
        return {};
      }
      if (auto error = check_this_node(query, name, " or empty string,"); !error.is_none()) return error;
      describe_this_broker(query, result);
      return {};
    case ResourceType::broker_logger:
      if (name.empty()) return invalid_request("Broker id must not be empty");
      if (auto error = check_this_node(query, name, ""); !error.is_none()) return error;
      describe_logger(query, result);
      return {};
    case ResourceType::client_metrics:
      if (name.empty()) return invalid_request("Client metrics subscription name must not be empty");
      describe_client_metrics(query, name, result);
      return {};
    case ResourceType::group:
      if (name.empty()) return invalid_request("Group name must not be empty");
      describe_overridable(query, ConfigTable::group, query.image.find_configs(ResourceType::group, name),
                           ConfigSource::group, result);
      return {};
    case ResourceType::unknown:
      break;
  }
  return invalid_request(fmt::format("Unsupported resource type: {}", type));
}

bool is_supported_resource_type(int8_t type) { return type == 2 || type == 4 || type == 8 || type == 16 || type == 32; }

}  // namespace

protocol::DescribeConfigsResponse describe_configs(const Request& request, const ConfigContext& context,
                                                   const MetadataImage& image) {
  MOLDAU_ASSERT(context.static_config);
  const auto layers = broker_layers(*context.static_config, image, context.node_id);
  DescribeQuery query{request, context, image, layers};
  Response response;
  for (const auto& resource : request.resources) {
    Result result;
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
    query.keys.clear();
    if (resource.configuration_keys)
      query.keys.insert(resource.configuration_keys->begin(), resource.configuration_keys->end());
    auto error = describe(query, resource.resource_type, resource.resource_name, result);
    if (!error.is_none()) {
      result.error_code = error.code;
      result.error_message = std::move(error.message);
    } else {
      std::erase_if(result.configs, [&](const Entry& item) { return !query.is_requested(item.name); });
    }
    response.results.push_back(std::move(result));
  }
  return response;
}

std::vector<protocol::CreateTopicsResponse::CreatableTopicConfigs> describe_new_topic(const ConfigMap& overrides,
                                                                                      const ConfigContext& context,
                                                                                      const MetadataImage& image) {
  MOLDAU_ASSERT(context.static_config);
  const auto layers = broker_layers(*context.static_config, image, context.node_id);
  std::vector<protocol::CreateTopicsResponse::CreatableTopicConfigs> configs;
  for (const auto& key : config_keys(ConfigTable::topic)) {
    if (key.internal && !find_raw_value(overrides, key.name)) continue;
    auto value = string_or_null(override_or_default(key, overrides, layers));
    const auto synonyms = override_synonyms(layers, key, overrides, value.value_or(""), ConfigSource::topic);
    protocol::CreateTopicsResponse::CreatableTopicConfigs config;
    config.name = key.name;
    config.value = std::move(value);
    config.read_only = is_reported_read_only(ConfigTable::topic, key);
    config.config_source =
        static_cast<int8_t>(synonyms.empty() ? ConfigSource::default_config : synonyms.front().source);
    configs.push_back(std::move(config));
  }
  return configs;
}

protocol::ListConfigResourcesResponse list_config_resources(const protocol::ListConfigResourcesRequest& request,
                                                            int16_t version, const MetadataImage& image) {
  protocol::ListConfigResourcesResponse response;
  std::set<int8_t> requested_types(request.resource_types.begin(), request.resource_types.end());
  if (version == 0) requested_types = {static_cast<int8_t>(ResourceType::client_metrics)};
  if (!std::ranges::all_of(requested_types, is_supported_resource_type)) {
    response.error_code = ErrorCode::unsupported_version;
    return response;
  }
  const auto is_requested = [&](ResourceType type) {
    return requested_types.empty() || requested_types.contains(static_cast<int8_t>(type));
  };
  const auto add = [&](ResourceType type, std::string name) {
    protocol::ListConfigResourcesResponse::ConfigResource resource;
    resource.resource_type = static_cast<int8_t>(type);
    resource.resource_name = std::move(name);
    response.config_resources.push_back(std::move(resource));
  };
  for (const auto type : {ResourceType::group, ResourceType::client_metrics})
    if (is_requested(type))
      for (const auto& [resource, values] : image.configs)
        if (resource.type == type) add(type, resource.name);
  for (const auto type : {ResourceType::broker_logger, ResourceType::broker})
    if (is_requested(type))
      for (const auto& [id, broker] : image.brokers) add(type, fmt::format("{}", id));
  if (is_requested(ResourceType::topic))
    for (const auto& [name, id] : image.topic_ids) add(ResourceType::topic, name);
  return response;
}

}  // namespace moldau::metadata
