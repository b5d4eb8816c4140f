#include "metadata/config/alter_configs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/assert.h"
#include "base/text.h"
#include "metadata/config/config_checks.h"
#include "metadata/config/config_tables.h"
#include "metadata/config/mirror_settings.h"
#include "metadata/config/mirrored_configs.h"
#include "metadata/config/schedule_rules.h"
#include "metadata/config/tiering_rules.h"
#include "metadata/config/topic_defaults.h"
#include "protocol/topic_name.h"

namespace moldau::metadata {
namespace {

using protocol::ErrorCode;

enum class Operation : int8_t { set = 0, remove = 1, append = 2, subtract = 3 };

struct Change {
  std::string name;
  Operation operation = Operation::set;
  std::string value;  // empty for a DELETE operation
};

constexpr std::size_t max_value_bytes = 32767;

std::string_view operation_name(Operation operation) {
  switch (operation) {
    case Operation::set:
      return "SET";
    case Operation::remove:
      return "DELETE";
    case Operation::append:
      return "APPEND";
    case Operation::subtract:
      return "SUBTRACT";
  }
  MOLDAU_UNREACHABLE("invalid config operation");
}

// Returns null for a key that is unknown for this resource type. That includes all client metrics keys: Kafka's config
// schema omits them, so Kafka rejects APPEND and SUBTRACT on them.
const ConfigKey* find_key(ResourceType type, std::string_view name) {
  switch (type) {
    case ResourceType::topic:
      return find_config_key(ConfigTable::topic, name);
    case ResourceType::group:
      return find_config_key(ConfigTable::group, name);
    case ResourceType::broker:
      return find_node_key(name);
    default:
      return nullptr;
  }
}

std::vector<std::string> split_entries(std::string_view list) {
  std::vector<std::string> entries;
  for (const std::string_view entry : parts_of(list, ','))
    if (!entry.empty()) entries.emplace_back(entry);
  return entries;
}

// Applies APPEND or SUBTRACT to a list config; an unset config starts from its default.
result<std::string, ApiError> apply_list_operation(ResourceType type, const Change& change,
                                                   const std::string* current) {
  const auto* key = find_key(type, change.name);
  if (!key || key->type != ConfigType::list_)
    return fail(invalid_config(fmt::format("Can't {} to key {} because its type is not LIST.",
                                           operation_name(change.operation), change.name)));
  auto list = split_entries(current ? std::string_view(*current) : key->default_value.value_or(""));
  const auto changed = split_entries(change.value);
  if (change.operation == Operation::append) {
    std::set<std::string> known(list.begin(), list.end());
    for (const auto& entry : changed)
      if (known.insert(entry).second) list.push_back(entry);
  } else {
    std::multiset<std::string> removed(changed.begin(), changed.end());  // each entry removes only its first occurrence
    std::erase_if(list, [&removed](const std::string& entry) { return !removed.extract(entry).empty(); });
  }
  return fmt::format("{}", fmt::join(list, ","));
}

MetadataRecord config_record(const ConfigResource& resource, std::string name, std::optional<std::string> value) {
  protocol::ConfigRecord record;
  record.resource_type = static_cast<int8_t>(resource.type);
  record.resource_name = resource.name;
  record.name = std::move(name);
  record.value = std::move(value);
  return {std::move(record), 0};
}

// Validates the config changes of one request and converts them to records. The broker's config layers and the topic
// defaults are computed once per request.
class ConfigAlterer {
 public:
  ConfigAlterer(const ConfigContext& context, const MetadataImage& image, bool is_mirror)
      : is_mirror_(is_mirror),
        context_(context),
        image_(image),
        layers_(broker_layers(*context.static_config, image, context.node_id)),
        topic_defaults_(topic_defaults(layers_.effective)),
        schedules_(image, topic_defaults_) {
    MOLDAU_ASSERT(context.static_config);
  }

  // Applies the changes to the resource's current configs, and appends the records only if validation succeeds. With
  // `replace_all`, configs that are not in `changes` are deleted.
  ApiError change(const ConfigResource& resource, const std::vector<Change>& changes, bool replace_all,
                  MetadataRecords& records) {
    if (auto error = check_resource(resource); !error.is_none()) return error;
    const auto& current = image_.find_configs(resource);
    ConfigMap next = replace_all ? ConfigMap{} : current;
    if (replace_all && resource.type == ResourceType::topic) next = settings_kept_if_omitted(current);
    if (replace_all && resource.type == ResourceType::broker)
      for (const auto& [name, text] : current)
        if (name.starts_with(mirror_prefix)) next[name] = text;
    // Exclude unknown stored keys from validation; otherwise an obsolete key written by an earlier release would block
    // all further changes.
    if (resource.type == ResourceType::topic || resource.type == ResourceType::group)
      std::erase_if(next, [&](const auto& stored) { return find_key(resource.type, stored.first) == nullptr; });
    MetadataRecords resource_records;
    for (const auto& entry : changes) {
      const auto* old_value = find_raw_value(current, entry.name);
      std::optional<std::string> value;
      if (entry.operation == Operation::append || entry.operation == Operation::subtract) {
        auto list = apply_list_operation(resource.type, entry, old_value);
        if (!list) return std::move(list.error());
        value = std::move(*list);
      } else if (entry.operation == Operation::set) {
        value = entry.value;
      }
      if (value && value->size() > max_value_bytes)
        return invalid_config(
            fmt::format("The value of {} exceeds the maximum of {} bytes", entry.name, max_value_bytes));
      if (auto error = check_elr_min_isr_rule(resource, entry); !error.is_none()) return error;
      if (old_value == nullptr || value != *old_value)
        if (auto error = check_not_mirror_key(entry.name); !error.is_none()) return error;
      const bool sets_cordoned_log_dirs =
          resource.type == ResourceType::broker && !resource.name.empty() && entry.name == "cordoned.log.dirs";
      if (sets_cordoned_log_dirs && !image_.metadata_version().has_cordoned_log_dirs())
        return invalid_config("cordoned.log.dirs requires metadata.version 4.3-IV0 or later");
      if (value)
        next[entry.name] = *value;
      else
        next.erase(entry.name);
      // Write broker config records even if the value is unchanged, so that the broker reloads files such as keystores
      // (KAFKA-14136).
      const bool is_unchanged = old_value ? value == *old_value : !value.has_value();
      if (!is_unchanged || resource.type == ResourceType::broker)
        resource_records.push_back(config_record(resource, entry.name, std::move(value)));
    }
    if (replace_all)
      for (const auto& [name, text] : current)
        if (!next.contains(name)) resource_records.push_back(config_record(resource, name, std::nullopt));
    if (auto error = check(resource, next); !error.is_none()) return error;
    if (resource.type == ResourceType::topic && !is_mirror_)
      if (auto error = check_mirrored_configs(resource.name, resource_records); !error.is_none()) return error;
    if (resource.type == ResourceType::topic)
      if (auto error = apply_schedule_rules(resource, next, resource_records); !error.is_none()) return error;
    std::ranges::move(resource_records, std::back_inserter(records));
    return {};
  }

  // Log levels are not stored in the metadata, so the new level is returned to the caller.
  ApiError change_logger(const std::string& name, const std::vector<Change>& changes,
                         std::optional<std::string>& level) const {
    if (auto error = check_node(name); !error.is_none()) return error;
    static constexpr std::string_view levels[] = {"DEBUG", "ERROR", "FATAL", "INFO", "TRACE", "WARN"};
    std::optional<std::string> next;
    for (const auto& entry : changes) {
      if (entry.operation == Operation::append || entry.operation == Operation::subtract)
        return invalid_request(
            fmt::format("{} operation is not allowed for the BROKER_LOGGER resource", operation_name(entry.operation)));
      if (entry.name != "root")
        return invalid_config(fmt::format("Logger {} does not exist! There is only root.", entry.name));
      if (entry.operation == Operation::remove)
        return invalid_request("Removing the log level of the root logger is not allowed");
      if (std::ranges::find(levels, entry.value) == std::end(levels))
        return invalid_config(
            fmt::format("Cannot set the log level of {} to {} as it is not a supported log level. Valid log "
                        "levels are {}",
                        entry.name, entry.value, fmt::join(levels, ", ")));
      next = entry.value;
    }
    if (next) level = std::move(next);
    return {};
  }

 private:
  // Validates the schedule topic rules, and adds records for the configs that those rules imply. An implied config
  // replaces any record for the same key in `records`.
  ApiError apply_schedule_rules(const ConfigResource& topic, const ConfigMap& requested, MetadataRecords& records) {
    const size_t partitions = image_.find_topic(topic.name)->partitions.size();
    if (is_schedule_topic(requested) || requested.contains("moldau.restore.point"))
      if (auto error = check_not_mirrored(image_, topic.name, "be a schedule topic or be restored"); !error.is_none())
        return error;
    ConfigMap completed = requested;
    if (auto error = schedules_.validate_and_complete(topic.name, partitions, completed); !error.is_none())
      return error;
    schedules_.accept(topic.name, partitions, completed);
    for (const auto& setting : completed) {
      if (std::ranges::count(requested, setting) > 0) continue;
      std::erase_if(records, [&](const MetadataRecord& record) {
        return std::get<protocol::ConfigRecord>(record.message).name == setting.first;
      });
      records.push_back(config_record(topic, setting.first, setting.second));
    }
    return {};
  }

  [[nodiscard]] ApiError check_mirrored_configs(const std::string& topic, const MetadataRecords& changes) const {
    const MirrorConfig mirror = mirror_config(image_, topic);
    if (!mirror.is_read_only()) return {};
    for (const MetadataRecord& change : changes)
      if (const std::string& key = std::get<protocol::ConfigRecord>(change.message).name;
          std::ranges::count(record_deleting_configs, key) > 0)
        return {ErrorCode::policy_violation,
                fmt::format("The topic {0} is mirrored, so {1} follows its source. Change it there, or for all topics "
                            "of the mirror: moldau mirror alter {2} --topic-config {1}=VALUE",
                            topic, key, mirror.name)};
    return {};
  }

  [[nodiscard]] ApiError check_node(const std::string& name) const {
    const auto id = parse_integer(name, INT32_MIN, INT32_MAX);
    if (!id) return invalid_request(fmt::format("Node id must be an integer, but it is: {}", name));
    if (*id != context_.node_id)
      return invalid_request(fmt::format("Unexpected broker id, expected {}, but received {}", context_.node_id, name));
    return {};
  }

  [[nodiscard]] ApiError check_resource(const ConfigResource& resource) const {
    if (resource.type != ResourceType::broker || resource.name.empty()) return {};
    const auto id = parse_integer(resource.name, 0, INT32_MAX);
    if (!id || !context_.is_controller) return check_node(resource.name);
    const auto node = static_cast<int32_t>(*id);
    if (node == context_.node_id || image_.find_broker(node) != nullptr || image_.controllers.contains(node)) return {};
    return {ErrorCode::broker_id_not_registered, fmt::format("No node with id {} found.", node)};
  }

  // With ELR (KIP-966), min.insync.replicas may be set only at the cluster or topic level: the controller and the
  // leader must agree on its value, or the ELR could contain replicas that lack committed records.
  [[nodiscard]] ApiError check_elr_min_isr_rule(const ConfigResource& resource, const Change& change) const {
    if (resource.type != ResourceType::broker || change.name != "min.insync.replicas" ||
        image_.feature_level(eligible_leader_replicas_feature) < 1)
      return {};
    if (!resource.name.empty())
      return invalid_config("Broker-level min.insync.replicas cannot be altered while ELR is enabled.");
    if (change.operation == Operation::remove)
      return invalid_config("Cluster-level min.insync.replicas cannot be removed while ELR is enabled.");
    return {};
  }

  [[nodiscard]] ApiError check(const ConfigResource& resource, const ConfigMap& next) const {
    switch (resource.type) {
      case ResourceType::topic:
        if (resource.name.empty()) return invalid_request("Default topic resources are not allowed.");
        if (auto error_message = protocol::topic_name_error(resource.name))
          return {ErrorCode::invalid_topic_exception, std::move(*error_message)};
        if (auto error = check_topic_configs(next, topic_defaults_); !error.is_none()) return error;
        if (auto error = check_topic_tiering(resource.name, image_.find_configs(resource),
                                             topic_config(topic_defaults_, next), layers_.effective);
            !error.is_none())
          return error;
        if (!image_.find_topic(resource.name))
          return {ErrorCode::unknown_topic_or_partition, fmt::format("The topic '{}' does not exist.", resource.name)};
        return {};
      case ResourceType::broker: {
        const bool per_broker = !resource.name.empty();
        if (auto error = check_broker_configs(next, per_broker); !error.is_none() || context_.is_controller)
          return error;
        const auto proposed = effective_broker_config(
            *context_.static_config, per_broker ? layers_.dynamic_default : applicable_dynamic_values(next, false),
            per_broker ? applicable_dynamic_values(next, true) : layers_.dynamic_broker);
        return check_broker_change(layers_.effective, proposed);
      }
      case ResourceType::group:
        if (resource.name.empty()) return invalid_request("Default group resources are not allowed.");
        return check_group_configs(next, layers_.effective);
      case ResourceType::client_metrics:
        if (resource.name.empty()) return invalid_request("Subscription name can't be empty");
        return check_client_metrics_configs(next);
      case ResourceType::broker_logger:
      case ResourceType::unknown:
        break;
    }
    MOLDAU_UNREACHABLE("unexpected resource type");
  }

  bool is_mirror_;
  const ConfigContext& context_;
  const MetadataImage& image_;
  BrokerLayers layers_;
  TopicConfig topic_defaults_;
  ScheduleRules schedules_;
};

// Converts a resource's configs to changes; shared by both request types.
template <class Configs>
result<std::vector<Change>, ApiError> read_changes(const Configs& configs) {
  std::vector<Change> changes;
  std::set<std::string_view> names;
  std::vector<std::string_view> null_keys;
  for (const auto& config : configs) {
    if (!names.insert(config.name).second) return fail(invalid_request("Error due to duplicate config keys"));
    Change change{.name = config.name};
    int8_t operation = 0;
    if constexpr (requires { config.config_operation; }) operation = config.config_operation;
    if (operation < 0 || operation > 3)
      return fail(invalid_request(fmt::format("Unknown operations type {} for {}", operation, config.name)));
    change.operation = static_cast<Operation>(operation);
    if (change.operation != Operation::remove) {
      if (!config.value)
        null_keys.push_back(config.name);
      else
        change.value = *config.value;
    }
    changes.push_back(std::move(change));
  }
  if (!null_keys.empty())
    return fail(invalid_request(fmt::format("Null value not supported for : {}", fmt::join(null_keys, ", "))));
  return changes;
}

template <class Response, class Request>
AlterConfigsResult<Response> alter(const Request& request, bool replace_all, const ConfigContext& context,
                                   const MetadataImage& image, bool is_mirror = false) {
  AlterConfigsResult<Response> altered;
  ConfigAlterer alterer(context, image, is_mirror);
  std::map<std::pair<int8_t, std::string_view>, int> occurrences;
  for (const auto& resource : request.resources) ++occurrences[{resource.resource_type, resource.resource_name}];
  for (const auto& resource : request.resources) {
    const auto outcome = [&]() -> ApiError {
      if (occurrences[{resource.resource_type, resource.resource_name}] > 1)
        return invalid_request("Each resource must appear at most once.");
      auto changes = read_changes(resource.configs);
      if (!changes) return std::move(changes.error());
      const auto type = static_cast<ResourceType>(resource.resource_type);
      switch (type) {
        case ResourceType::topic:
        case ResourceType::broker:
        case ResourceType::group:
        case ResourceType::client_metrics:
          return alterer.change({type, resource.resource_name}, *changes, replace_all, altered.records);
        case ResourceType::broker_logger:
          if (!replace_all) return alterer.change_logger(resource.resource_name, *changes, altered.log_level);
          break;
        case ResourceType::unknown:
          break;
      }
      return invalid_request(fmt::format("Unknown resource type {}", resource.resource_type));
    }();
    typename Response::AlterConfigsResourceResponse resource_response;
    resource_response.error_code = outcome.code;
    resource_response.error_message = std::nullopt;
    if (!outcome.is_none()) resource_response.error_message = outcome.message;
    resource_response.resource_type = resource.resource_type;
    resource_response.resource_name = resource.resource_name;
    altered.response.responses.push_back(std::move(resource_response));
  }
  if (request.validate_only) {
    altered.records.clear();
    altered.log_level.reset();
  }
  return altered;
}

}  // namespace

AlterConfigsResult<protocol::IncrementalAlterConfigsResponse> incremental_alter_configs(
    const protocol::IncrementalAlterConfigsRequest& request, const ConfigContext& context, const MetadataImage& image) {
  return alter<protocol::IncrementalAlterConfigsResponse>(request, false, context, image);
}

AlterConfigsResult<protocol::IncrementalAlterConfigsResponse> alter_configs_as_mirror(
    const protocol::IncrementalAlterConfigsRequest& request, const ConfigContext& context, const MetadataImage& image) {
  return alter<protocol::IncrementalAlterConfigsResponse>(request, false, context, image, true);
}

AlterConfigsResult<protocol::AlterConfigsResponse> alter_configs(const protocol::AlterConfigsRequest& request,
                                                                 const ConfigContext& context,
                                                                 const MetadataImage& image) {
  return alter<protocol::AlterConfigsResponse>(request, true, context, image);
}

}  // namespace moldau::metadata
