#include "metadata/config/config_checks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>

#include "metadata/client_regex.h"
#include "metadata/config/config_tables.h"
#include "metadata/config/config_variables.h"
#include "metadata/config/java_classes.h"
#include "metadata/config/node_config_rules.h"
#include "metadata/config/retired_settings.h"
#include "metadata/config/tiering_rules.h"
#include "metadata/config/topic_defaults.h"

namespace moldau::metadata {
namespace {

using protocol::ErrorCode;

// Checks that every key is in the table and every value is valid. `resource_kind`, such as "topic", appears in the
// error message.
ApiError check_keys_and_values(const ConfigMap& settings, ConfigTable table, std::string_view resource_kind) {
  for (const auto& [name, text] : settings)
    if (!find_config_key(table, name))
      return invalid_config(fmt::format("Unknown {} config name: {}", resource_kind, name));
  for (const auto& [name, text] : settings)
    if (auto value = parse_config_value(*find_config_key(table, name), text); !value)
      return invalid_config(std::move(value.error().message));
  return {};
}

const ConfigKey* find_dynamic_key(std::string_view name) {
  const auto* key = find_node_key(name);
  return key ? key : find_config_key(ConfigTable::broker_dynamic, name);
}

// Kafka allows a thread pool to at most double or halve in size per update.
constexpr std::string_view thread_counts[] = {"background.threads", "num.io.threads", "num.network.threads",
                                              "num.recovery.threads.per.data.dir", "num.replica.fetchers"};

ApiError check_thread_counts(const ConfigMap& current, const ConfigMap& proposed) {
  for (const auto name : thread_counts) {
    const auto before = node_integer(current, name);
    const auto after = node_integer(proposed, name);
    if (after > before * 2)
      return invalid_request(
          fmt::format("Invalid value {} for configuration {}: it should not be greater than double "
                      "the current value {}",
                      after, name, before));
    if (after < before / 2)
      return invalid_request(
          fmt::format("Invalid value {} for configuration {}: it should be at least half the current "
                      "value {}",
                      after, name, before));
  }
  return {};
}

// Configs that Moldau does not support must also be rejected when they are set dynamically.
ApiError check_supported(const ConfigMap& dynamic) {
  for (const auto& [name, text] : dynamic) {
    if (auto checked = check_java_classes(name, text); !checked) return invalid_request(std::move(checked.error()));
    const auto* key = find_node_key(name);
    // Taken literally, a variable could become a password that anyone can guess.
    if (key && !find_variables(text).empty())
      return invalid_request(
          fmt::format("{}: variables of config.providers are resolved only in the config file: set the key there, or "
                      "pass the value itself",
                      key->name));
    if (!key || key->support != Support::rejected) continue;
    if (const auto value = parse_config_value(*key, text); value && *value == default_config_value(*key)) continue;
    return invalid_request(fmt::format("{} is not supported by Moldau", name));
  }
  return {};
}

struct Bounds {
  std::string_view key;
  std::string_view min_key;  // the broker config that holds the lower bound; empty if there is no bound
  std::string_view max_key;
};

constexpr Bounds group_bounds[] = {
    {"consumer.assignment.interval.ms", "group.consumer.min.assignment.interval.ms",
     "group.consumer.max.assignment.interval.ms"},
    {"consumer.heartbeat.interval.ms", "group.consumer.min.heartbeat.interval.ms",
     "group.consumer.max.heartbeat.interval.ms"},
    {"consumer.session.timeout.ms", "group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms"},
    {"share.assignment.interval.ms", "group.share.min.assignment.interval.ms",
     "group.share.max.assignment.interval.ms"},
    {"share.delivery.count.limit", "group.share.min.delivery.count.limit", "group.share.max.delivery.count.limit"},
    {"share.heartbeat.interval.ms", "group.share.min.heartbeat.interval.ms", "group.share.max.heartbeat.interval.ms"},
    {"share.partition.max.record.locks", "group.share.min.partition.max.record.locks",
     "group.share.max.partition.max.record.locks"},
    {"share.record.lock.duration.ms", "group.share.min.record.lock.duration.ms",
     "group.share.max.record.lock.duration.ms"},
    {"share.session.timeout.ms", "group.share.min.session.timeout.ms", "group.share.max.session.timeout.ms"},
    {"streams.assignment.interval.ms", "group.streams.min.assignment.interval.ms",
     "group.streams.max.assignment.interval.ms"},
    {"streams.heartbeat.interval.ms", "group.streams.min.heartbeat.interval.ms",
     "group.streams.max.heartbeat.interval.ms"},
    {"streams.num.standby.replicas", "", "group.streams.max.standby.replicas"},
    {"streams.num.warmup.replicas", "", "group.streams.max.warmup.replicas"},
    {"streams.session.timeout.ms", "group.streams.min.session.timeout.ms", "group.streams.max.session.timeout.ms"},
    {"streams.task.offset.interval.ms", "group.streams.min.task.offset.interval.ms", ""},
};

constexpr std::pair<std::string_view, std::string_view> heartbeats_and_sessions[] = {
    {"consumer.heartbeat.interval.ms", "consumer.session.timeout.ms"},
    {"share.heartbeat.interval.ms", "share.session.timeout.ms"},
    {"streams.heartbeat.interval.ms", "streams.session.timeout.ms"},
};

int64_t group_value(const ConfigMap& settings, const ConfigMap& broker, std::string_view name) {
  const auto* key = find_config_key(ConfigTable::group, name);
  if (const auto* text = find_raw_value(settings, name)) return std::get<int64_t>(*parse_config_value(*key, *text));
  return std::get<int64_t>(topic_default_value(*key, broker));
}

constexpr std::string_view match_keys[] = {"client_id",
                                           "client_instance_id",
                                           "client_software_name",
                                           "client_software_version",
                                           "client_source_address",
                                           "client_source_port"};

bool is_valid_pattern(std::string_view text) { return compile_client_regex(text) != nullptr; }

}  // namespace

ApiError check_topic_configs(const ConfigMap& overrides, const TopicConfig& defaults) {
  for (const std::string_view key : retired_topic_keys)
    if (overrides.contains(key))
      return invalid_config(fmt::format("{} no longer exists. {}", key, retired_keys_advice));
  if (auto error = check_keys_and_values(overrides, ConfigTable::topic, "topic"); !error.is_none()) return error;
  const auto config = topic_config(defaults, overrides);
  if (config.min_compaction_lag_ms > config.max_compaction_lag_ms)
    return invalid_config(
        fmt::format("conflict topic config setting min.compaction.lag.ms ({}) > max.compaction.lag.ms ({})",
                    config.min_compaction_lag_ms, config.max_compaction_lag_ms));
  return {};
}

ApiError check_broker_configs(const ConfigMap& dynamic, bool per_broker) {
  // Unknown keys are stored too, because plugins may use them. Limit the number of keys, because replaying a
  // ConfigRecord copies all configs of its resource.
  constexpr size_t max_settings = 1000;
  if (dynamic.size() > max_settings)
    return invalid_request(fmt::format("A broker can have at most {} dynamic settings.", max_settings));
  std::vector<std::string_view> read_only, without_prefix, per_broker_only;
  for (const auto& [name, text] : dynamic) {
    if (is_read_only(name)) read_only.push_back(name);
    if (name.starts_with("ssl.") && is_per_broker_only(name)) without_prefix.push_back(name);
    if (!per_broker && is_per_broker_only(name)) per_broker_only.push_back(name);
  }
  if (!read_only.empty())
    return invalid_request(fmt::format("Cannot update these configs dynamically: [{}]", fmt::join(read_only, ", ")));
  if (!without_prefix.empty())
    return invalid_request(
        fmt::format("These security configs can be dynamically updated only per-listener using the "
                    "listener prefix: [{}]",
                    fmt::join(without_prefix, ", ")));
  for (const auto& [name, text] : dynamic)
    if (const auto* key = find_dynamic_key(name))
      if (auto value = parse_config_value(*key, text); !value) return invalid_request(std::move(value.error().message));
  if (!per_broker_only.empty())
    return invalid_request(
        fmt::format("Cannot update these configs at default cluster level, broker id must be "
                    "specified: [{}]",
                    fmt::join(per_broker_only, ", ")));
  if (auto error = check_supported(dynamic); !error.is_none()) return error;
  std::vector<std::string> errors;
  check_dynamic_config_ranges(dynamic, errors);
  return errors.empty() ? ApiError{} : invalid_request(fmt::format("{}", fmt::join(errors, "; ")));
}

ApiError check_broker_change(const ConfigMap& current, const ConfigMap& proposed) {
  std::vector<std::string> errors;
  check_dynamic_config_constraints(proposed, errors);
  // Startup checks less than this, and an error that it let pass must not block unrelated updates.
  if (auto error = check_dynamic_local_retention(proposed); error && error != check_dynamic_local_retention(current))
    errors.push_back(std::move(*error));
  if (!errors.empty()) return invalid_request(fmt::format("{}", fmt::join(errors, "; ")));
  return check_thread_counts(current, proposed);
}

ApiError check_group_configs(const ConfigMap& settings, const ConfigMap& broker) {
  if (auto error = check_keys_and_values(settings, ConfigTable::group, "group"); !error.is_none()) return error;
  for (const auto& [key, min_key, max_key] : group_bounds) {
    if (!find_raw_value(settings, key)) continue;
    const auto value = group_value(settings, broker, key);
    const int64_t min = min_key.empty() ? INT64_MIN : node_integer(broker, min_key);
    const int64_t max = max_key.empty() ? INT64_MAX : node_integer(broker, max_key);
    if (min <= value && value <= max) continue;
    if (min_key.empty()) return invalid_config(fmt::format("{} must be less than or equal to {}", key, max));
    if (max_key.empty()) return invalid_config(fmt::format("{} must be greater than or equal to {}", key, min));
    return invalid_config(fmt::format("{} must be in the range {} to {} inclusive.", key, min, max));
  }
  if (const auto* name = find_raw_value(settings, "streams.assignor.name"); name != nullptr && *name != "sticky")
    return invalid_config(
        fmt::format("streams.assignor.name: '{}' is not a registered task assignor. Use sticky.", *name));
  for (const auto& [heartbeat, session] : heartbeats_and_sessions) {
    if (!find_raw_value(settings, heartbeat) && !find_raw_value(settings, session)) continue;
    if (group_value(settings, broker, session) <= group_value(settings, broker, heartbeat))
      return invalid_config(fmt::format("{} must be greater than {}", session, heartbeat));
  }
  return {};
}

ApiError check_client_metrics_configs(const ConfigMap& settings) {
  for (const auto& [name, text] : settings)
    if (!find_config_key(ConfigTable::client_metrics, name))
      return invalid_request(fmt::format("Unknown client metrics configuration: {}", name));
  if (auto error = check_keys_and_values(settings, ConfigTable::client_metrics, "client metrics"); !error.is_none())
    return error;
  if (const auto* text = find_raw_value(settings, "interval.ms")) {
    const auto interval = parse_integer(trimmed(*text), INT32_MIN, INT32_MAX).value_or(0);
    if (interval < 100 || interval > 3600000)
      return invalid_request(
          fmt::format("Invalid value {} for interval.ms, interval must be between 100 and 3600000 (1 hour)", interval));
  }
  if (const auto* text = find_raw_value(settings, "match"))
    for (const auto& entry : split_list(*text)) {
      const auto equals = entry.find('=');
      const auto key = trimmed(std::string_view(entry).substr(0, equals));
      if (equals == std::string::npos || entry.find('=', equals + 1) != std::string::npos ||
          std::ranges::find(match_keys, key) == std::end(match_keys) ||
          !is_valid_pattern(trimmed(std::string_view(entry).substr(equals + 1))))
        return invalid_config(fmt::format("Illegal client matching pattern: {}", entry));
    }
  return {};
}

}  // namespace moldau::metadata
