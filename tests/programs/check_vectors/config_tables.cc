// tables/*-configs.json: compares every Kafka config key with the tables generated from schema/configs.
#include "metadata/config/config_tables.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cmath>
#include <set>

#include "check_vectors/json_lines.h"
#include "check_vectors/kinds.h"

namespace moldau::vectors {

namespace json = boost::json;
using metadata::ConfigKey;
using metadata::ConfigTable;
using metadata::Validator;

namespace {

ConfigTable table_of(std::string_view name) {
  if (name == "broker-configs") return ConfigTable::broker;
  if (name == "topic-configs") return ConfigTable::topic;
  if (name == "group-configs") return ConfigTable::group;
  if (name == "client-metrics-configs") return ConfigTable::client_metrics;
  if (name == "user-client-quota-configs") return ConfigTable::user_client_quota;
  return ConfigTable::ip_quota;
}

std::string_view type_name(metadata::ConfigType type) {
  static constexpr std::string_view names[] = {"",     "boolean", "string", "int",   "short",
                                               "long", "double",  "list",   "class", "password"};
  return names[static_cast<std::size_t>(type)];
}

std::string_view importance_name(metadata::Importance importance) {
  static constexpr std::string_view names[] = {"high", "medium", "low"};
  return names[static_cast<std::size_t>(importance)];
}

std::string_view update_mode_name(metadata::UpdateMode mode) {
  static constexpr std::string_view names[] = {"read-only", "per-broker", "cluster-wide"};
  return names[static_cast<std::size_t>(mode)];
}

std::string_view unit_name(metadata::TimeUnit unit) {
  static constexpr std::string_view names[] = {"same", "minutes", "hours"};
  return names[static_cast<std::size_t>(unit)];
}

// Describes the allowed values as Kafka's validators do; \N for a key without a validator.
std::string describe_valid_values(const Validator& allowed) {
  switch (allowed.kind) {
    case Validator::Kind::any:
      return "\\N";
    case Validator::Kind::range: {
      auto text = fmt::format("[{},...", allowed.minimum);
      text += std::isinf(allowed.maximum) ? "]" : fmt::format(",{}]", allowed.maximum);
      return allowed.sentinel ? fmt::format("{} or {}", text, *allowed.sentinel) : text;
    }
    case Validator::Kind::one_of:
      return fmt::format("[{}]", fmt::join(allowed.choices, ", "));
    case Validator::Kind::one_of_ignore_case:
      return fmt::format("(case insensitive) [{}]", fmt::join(allowed.choices, ", "));
    case Validator::Kind::list_of:
      return allowed.choices.empty() ? "" : fmt::format("[{}]", fmt::join(allowed.choices, ", "));
    case Validator::Kind::non_empty_string:
      return "non-empty string";
    case Validator::Kind::non_null:
      return "non-null string";
    case Validator::Kind::quorum_voters:
    case Validator::Kind::bootstrap_servers:
      return "non-empty list";
    case Validator::Kind::throttled_replicas:
      return "[partitionId]:[brokerId],[partitionId]:[brokerId],...";
    case Validator::Kind::offset_reset:
      return "[latest, earliest, by_duration:PnDTnHnMn.nS]";
  }
  return {};
}

std::string string_or_null(const json::object& row, std::string_view field) {
  const json::value* value = find(row, field);
  return value == nullptr ? "\\N" : std::string(value->as_string());
}

// Returns the broker config synonyms. A broker config row lists names, a topic config row lists names with units, and a
// group config row has a single name.
std::vector<std::string> synonyms_of(const json::object& row) {
  std::vector<std::string> synonyms;
  if (const json::value* names = find(row, "synonyms"))
    for (const json::value& name : names->as_array()) synonyms.emplace_back(name.as_string());
  if (const json::value* keys = find(row, "brokerSynonyms"))
    for (const json::value& key : keys->as_array())
      synonyms.push_back(string_of(key.as_object(), "name") + ":" + string_of(key.as_object(), "unit"));
  if (const json::value* key = find(row, "brokerSynonym")) synonyms.push_back(std::string(key->as_string()) + ":same");
  return synonyms;
}

std::vector<std::string> synonyms_of(const ConfigKey& key) {
  std::vector<std::string> synonyms(key.synonyms.begin(), key.synonyms.end());
  for (const auto& broker : key.broker_keys)
    synonyms.push_back(fmt::format("{}:{}", broker.name, unit_name(broker.unit)));
  return synonyms;
}

std::string check_key(const json::object& row, const ConfigKey* key) {
  if (key == nullptr) return "missing from the table";
  if (type_name(key->type) != string_of(row, "type")) return fmt::format("wrong type: {}", type_name(key->type));
  if (key->required != bool_of(row, "required")) return "required flag mismatch";
  const auto default_value = key->default_value ? std::string(*key->default_value) : "\\N";
  if (default_value != string_or_null(row, "default")) return fmt::format("wrong default: {}", default_value);
  if (describe_valid_values(key->allowed) != string_or_null(row, "valid"))
    return fmt::format("wrong valid values: {}", describe_valid_values(key->allowed));
  if (importance_name(key->importance) != string_of(row, "importance")) return "importance mismatch";
  if (key->internal != bool_of(row, "internal")) return "internal flag mismatch";
  if (find(row, "updateMode") != nullptr && update_mode_name(key->update_mode) != string_of(row, "updateMode"))
    return fmt::format("wrong update mode: {}", update_mode_name(key->update_mode));
  if (synonyms_of(*key) != synonyms_of(row))
    return fmt::format("wrong synonyms: {}", fmt::join(synonyms_of(*key), ", "));
  return {};
}

}  // namespace

void check_config_keys(const std::filesystem::path& path, std::string_view file, Report& report) {
  const json::value all = read_json(path);
  const ConfigTable table = table_of(string_of(all.as_object(), "table"));
  std::set<std::string> seen;
  for (const json::value& value : all.as_object().at("rows").as_array()) {
    const std::string name = string_of(value.as_object(), "name");
    seen.insert(name);
    report.add(file, name, check_key(value.as_object(), metadata::find_config_key(table, name)));
  }
  for (const ConfigKey& key : metadata::config_keys(table))
    if (!seen.contains(std::string(key.name)) && !key.name.starts_with("moldau."))
      report.add(file, key.name, "in the table, but not defined by Kafka");
}

}  // namespace moldau::vectors
