#include "metadata/config/load_node_config.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "metadata/config/config_tables.h"
#include "metadata/config/fill_node_config.h"
#include "metadata/config/java_classes.h"
#include "metadata/config/listeners.h"
#include "metadata/config/node_config_rules.h"
#include "metadata/config/properties.h"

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

struct Given {
  std::string text;
  std::string where;  // "server.properties:12", "--override"; empty: built in
};
using GivenMap = std::map<std::string, Given, std::less<>>;

std::string at(const Given& given) { return given.where.empty() ? std::string() : given.where + ": "; }

void read_file(const ConfigInput& input, GivenMap& given, std::vector<std::string>& notes, ConfigProblems& problems) {
  const auto name = input.file_name.value_or("");
  const auto properties = parse_properties(input.file_name ? input.file_bytes : default_server_properties);
  if (!properties) {
    problems.push_back(fmt::format("{}:{}: {}", name, properties.error().line, properties.error().message));
    return;
  }
  for (const auto& property : *properties) {
    Given here{property.value, input.file_name ? fmt::format("{}:{}", name, property.line) : std::string()};
    if (const auto found = given.find(property.key); found != given.end())
      notes.push_back(fmt::format("{}{} was already set at {}; the later value is used", at(here), property.key,
                                  found->second.where));
    given[property.key] = std::move(here);
  }
}

void read_overrides(const ConfigInput& input, GivenMap& given, ConfigProblems& problems) {
  for (const auto& text : input.overrides) {
    const auto equals = text.find('=');
    const auto key = trimmed(std::string_view(text).substr(0, equals));
    if (equals == std::string::npos || key.empty())
      problems.push_back(fmt::format("--override {}: expected KEY=VALUE", text));
    else
      given[std::string(key)] = {text.substr(equals + 1), "--override"};
  }
}

// Whether authorizer.class.name is set, which also enables the authorizer-specific keys.
bool has_authorizer(const GivenMap& given) {
  const auto found = given.find("authorizer.class.name");
  return found != given.end() && !trimmed(found->second.text).empty();
}

void check_unknown(const std::string& name, const Given& given, bool has_authorizer, bool strict,
                   std::vector<std::string>& notes, ConfigProblems& problems) {
  if (const auto* removed = find_removed_key(name)) {
    if (removed->is_of_authorizer && !has_authorizer)
      notes.push_back(
          fmt::format("{}{} has no effect: without authorizer.class.name, all operations are allowed for every client",
                      at(given), name));
    else if (!removed->is_of_authorizer)
      (strict ? problems : notes)
          .push_back(fmt::format("{}{} is not a Kafka 4.4 config. {}", at(given), name, removed->instead));
    return;
  }
  const auto nearest = nearest_node_key(name);
  auto text = fmt::format("{}unknown key {}", at(given), name);
  if (find_config_key(ConfigTable::broker_dynamic, name))
    text = fmt::format("{}{} can only be set dynamically, with moldau cluster config --set", at(given), name);
  else if (!nearest.empty())
    text += fmt::format("; did you mean {}?", nearest);
  (strict ? problems : notes).push_back(std::move(text));
}

bool is_default(const ConfigKey& key, const ConfigValue& value) {
  if (value == default_config_value(key)) return true;
  const auto* text = std::get_if<std::string>(&value);
  return !key.default_value && text && text->empty();
}

void check_known(const std::string& name, const ConfigKey& key, const Given& given, std::vector<std::string>& notes,
                 ConfigProblems& problems) {
  const auto value = parse_config_value(key, given.text);
  if (!value) {
    problems.push_back(at(given) + value.error().message);
    return;
  }
  switch (key.standing) {
    case Standing::effective:
      return;
    case Standing::none:
      if (!key.internal) notes.push_back(fmt::format("{}{} has no effect here", at(given), name));
      return;
    case Standing::refused:
      if (is_default(key, *value)) return;
      problems.push_back(
          fmt::format("{}{}: only the default ({}) is supported; remove the key", at(given), name,
                      key.default_value && !key.default_value->empty() ? *key.default_value : "not set"));
  }
}

bool uses_anywhere(const NetworkConfig& network, bool (*uses)(SecurityProtocol)) {
  const auto does = [uses](const ListenerEndpoint& each) { return uses(each.protocol); };
  return uses(network.controller_protocol) || std::ranges::any_of(network.listeners, does) ||
         std::ranges::any_of(network.controller_listeners, does);
}

// Such configs are usually left over from another environment or a template.
void note_unused_security(const GivenMap& given, const ConfigMap& values, const NetworkConfig& network,
                          std::vector<std::string>& notes) {
  const bool has_tls = uses_anywhere(network, uses_tls);
  const bool has_sasl = uses_anywhere(network, uses_sasl);
  for (const auto& [name, each] : given) {
    const auto* key = find_node_key(name);
    if (key == nullptr || key->standing != Standing::effective) continue;
    const bool is_for_sasl = key->name.starts_with("sasl.") || key->name.starts_with("delegation.token.") ||
                             key->name == "connections.max.reauth.ms";
    if (is_for_sasl ? has_sasl : has_tls || !key->name.starts_with("ssl.")) continue;
    const auto value = parse_config_value(*key, values.at(name));
    if (value && !is_default(*key, *value))
      notes.push_back(
          fmt::format("{}{} has no effect: no listener uses {}", at(each), name, is_for_sasl ? "SASL" : "TLS"));
  }
}

// As in Kafka, node.id and broker.id default to each other.
void pair_ids(GivenMap& given, ConfigProblems& problems) {
  const auto node = given.find("node.id");
  const auto broker = given.find("broker.id");
  if (node == given.end() && broker != given.end())
    given["node.id"] = broker->second;
  else if (broker == given.end() && node != given.end())
    given["broker.id"] = {node->second.text, ""};
  else if (node != given.end() && trimmed(node->second.text) != trimmed(broker->second.text))
    problems.push_back(
        fmt::format("node.id is {} and broker.id is {}: set only node.id", node->second.text, broker->second.text));
}

void check_roles(const GivenMap& given, ConfigProblems& problems) {
  for (const auto* key : {"process.roles", "node.id"})
    if (!given.contains(key))
      problems.push_back(
          fmt::format("Missing configuration {}: for a standalone node, set {}", key,
                      std::string_view(key) == "node.id" ? "node.id=1" : "process.roles=broker,controller"));
}

}  // namespace

result<LoadedConfig, ConfigProblems> load_node_config(const ConfigInput& input) {
  LoadedConfig loaded;
  ConfigProblems problems;
  GivenMap given;
  read_file(input, given, loaded.notes, problems);
  read_overrides(input, given, problems);
  pair_ids(given, problems);
  check_roles(given, problems);
  for (const auto& [name, each] : given) {
    if (each.where.empty()) continue;
    if (const auto checked = check_java_classes(name, each.text); !checked)
      problems.push_back(at(each) + checked.error());
    else if (const auto* key = find_node_key(name))
      check_known(name, *key, each, loaded.notes, problems);
    else
      check_unknown(name, each, has_authorizer(given), input.strict, loaded.notes, problems);
  }
  if (!problems.empty()) return fail(std::move(problems));

  for (auto& [name, each] : given) loaded.given.emplace(name, std::move(each.text));
  check_rules_between_keys(loaded.given, problems);
  if (!find_given(loaded.given, "listeners")) {
    loaded.given.emplace("listeners", "PLAINTEXT://127.0.0.1:9092");
    loaded.notes.push_back("listeners is not set: listening only on 127.0.0.1:9092, not on all interfaces");
  }
  read_listeners(loaded.given, input.host_name, loaded.node.network, problems);
  if (!problems.empty()) return fail(std::move(problems));
  note_unused_security(given, loaded.given, loaded.node.network, loaded.notes);
  fill_node_config(loaded.given, loaded.node, problems);
  if (!problems.empty()) return fail(std::move(problems));
  // With a config file, Kafka's default replication factor of 3 applies, which a standalone node cannot satisfy.
  const bool may_be_alone = !loaded.node.is_in_cluster();
  const auto warn = [&](const char* what, const char* key, int16_t factor) {
    if (may_be_alone && factor > 1)
      loaded.notes.push_back(fmt::format(
          "{0} will not work until the cluster has {2} brokers, because {1} is {2}. For a single node, set {1}=1", what,
          key, factor));
  };
  warn("consumer groups", "offsets.topic.replication.factor", loaded.node.groups.offsets_topic_replication_factor);
  warn("transactions", "transaction.state.log.replication.factor",
       loaded.node.transactions.transaction_state_log_replication_factor);
  warn("share groups", "share.coordinator.state.topic.replication.factor",
       loaded.node.groups.share.state_topic_replication_factor);
  return loaded;
}

}  // namespace moldau::metadata
