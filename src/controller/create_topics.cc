#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "controller/controller.h"
#include "controller/min_insync_rules.h"
#include "controller/partition_assignment.h"
#include "metadata/config/broker_layers.h"
#include "metadata/config/config_checks.h"
#include "metadata/config/mirror_settings.h"
#include "metadata/config/schedule_rules.h"
#include "metadata/config/tiering_rules.h"
#include "metadata/config/topic_defaults.h"
#include "metadata/snapshot_records.h"
#include "metadata/topic_collision.h"
#include "protocol/topic_name.h"

namespace moldau::controller {

using metadata::ApiError;
using metadata::MetadataImage;
using metadata::MetadataRecords;
using protocol::CreateTopicsRequest;
using protocol::CreateTopicsResponse;
using protocol::ErrorCode;

namespace {

using CreatableTopic = CreateTopicsRequest::CreatableTopic;
using TopicResult = CreateTopicsResponse::CreatableTopicResult;

constexpr int16_t first_version_with_configs = 5;

TopicResult topic_error(const std::string& name, const ApiError& error) {
  TopicResult result;
  result.name = name;
  result.error_code = error.code;
  result.error_message = error.message;
  return result;
}

std::optional<ApiError> check_name(const MetadataImage& image, const std::string& name) {
  if (image.topic_ids.contains(name))
    return ApiError{ErrorCode::topic_already_exists, fmt::format("Topic '{}' already exists.", name)};
  if (auto invalid = protocol::topic_name_error(name))
    return ApiError{ErrorCode::invalid_topic_exception, std::move(*invalid)};
  if (const auto other = metadata::colliding_topic(image, name))
    return ApiError{ErrorCode::invalid_topic_exception,
                    fmt::format("Topic '{}' collides with existing topic: {}", name, *other)};
  return std::nullopt;
}

result<metadata::ConfigMap, ApiError> requested_configs(const CreatableTopic& topic) {
  metadata::ConfigMap configs;
  std::string null_config_names;
  for (const auto& config : topic.configs) {
    if (ApiError error = metadata::check_not_mirror_key(config.name); !error.is_none()) return fail(std::move(error));
    if (config.value) {
      configs.insert_or_assign(config.name, *config.value);
    } else {
      null_config_names += (null_config_names.empty() ? "" : ",") + config.name;
    }
  }
  if (!null_config_names.empty())
    return fail(
        ApiError{ErrorCode::invalid_config, "Null value not supported for topic configs: " + null_config_names});
  return configs;
}

result<std::vector<metadata::Partition>, ApiError> manual_partitions(const MetadataImage& image,
                                                                     const CreatableTopic& topic, bool is_schedule) {
  if (topic.replication_factor != -1)
    return fail(ApiError{ErrorCode::invalid_request,
                         "A manual partition assignment was specified, but replication factor was not set to -1."});
  if (topic.num_partitions != -1)
    return fail(ApiError{ErrorCode::invalid_request,
                         "A manual partition assignment was specified, but numPartitions was not set to -1."});
  std::map<int32_t, metadata::Partition> partitions;
  std::optional<size_t> replication_factor;
  for (const auto& assignment : topic.assignments) {
    if (partitions.contains(assignment.partition_index))
      return fail(ApiError{
          ErrorCode::invalid_replica_assignment,
          fmt::format("Found multiple manual partition assignments for partition {}", assignment.partition_index)});
    if (auto error = check_manual_assignment(image, assignment.broker_ids, replication_factor, is_schedule))
      return fail(std::move(*error));
    replication_factor = assignment.broker_ids.size();
    auto partition = new_partition(image, assignment.partition_index, assignment.broker_ids);
    if (!partition)
      return fail(ApiError{ErrorCode::invalid_replica_assignment,
                           fmt::format("All brokers specified in the manual partition assignment for partition {} are "
                                       "fenced or in controlled shutdown.",
                                       assignment.partition_index)});
    partitions.emplace(assignment.partition_index, std::move(*partition));
  }
  std::vector<metadata::Partition> in_order;
  for (auto& [index, partition] : partitions) {
    if (index != static_cast<int32_t>(in_order.size()))
      return fail(ApiError{ErrorCode::invalid_replica_assignment,
                           "partitions should be a consecutive 0-based integer sequence"});
    in_order.push_back(std::move(partition));
  }
  return in_order;
}

result<std::vector<metadata::Partition>, ApiError> partitions_of(const MetadataImage& image,
                                                                 const CreatableTopic& topic, bool is_schedule,
                                                                 const ControllerOptions& options) {
  if (!topic.assignments.empty()) return manual_partitions(image, topic, is_schedule);
  if (topic.replication_factor < -1 || topic.replication_factor == 0)
    return fail(ApiError{ErrorCode::invalid_replication_factor,
                         "Replication factor must be larger than 0, or -1 to use the default value."});
  if (topic.num_partitions < -1 || topic.num_partitions == 0)
    return fail(
        ApiError{ErrorCode::invalid_partitions, "Number of partitions was set to an invalid non-positive value."});
  const int32_t count = topic.num_partitions == -1 ? options.default_num_partitions : topic.num_partitions;
  int16_t factor = topic.replication_factor == -1 ? options.default_replication_factor : topic.replication_factor;
  if (factor == -1) factor = default_replication_factor(image, options.default_min_insync_replicas);
  auto placed = placed_partitions(image, 0, count, factor, is_schedule, options.random);
  if (!placed)
    placed.error().message =
        fmt::format("Unable to replicate the partition {} time(s): {}", factor, placed.error().message);
  return placed;
}

bool has_schedule_target(const CreatableTopic& topic) {
  return std::ranges::any_of(topic.configs,
                             [](const auto& config) { return config.name == metadata::schedule_target_key; });
}

int64_t requested_partition_count(const CreateTopicsRequest& request, int32_t default_count) {
  int64_t count = 0;
  for (const CreatableTopic& topic : request.topics) {
    if (!topic.assignments.empty()) {
      count += static_cast<int64_t>(topic.assignments.size());
    } else {
      count += topic.num_partitions == -1 ? default_count : std::max(topic.num_partitions, 0);
    }
  }
  return count;
}

MetadataRecords records_of(const MetadataImage& image, const std::string& name, const Uuid& id,
                           const metadata::ConfigMap& configs, const std::vector<metadata::Partition>& partitions) {
  MetadataRecords records;
  protocol::TopicRecord topic;
  topic.name = name;
  topic.topic_id = id;
  records.push_back({std::move(topic), 0});
  // Config records precede the partition records, so that no broker creates a log with the wrong config.
  for (const auto& [key, value] : configs) {
    protocol::ConfigRecord record;
    record.resource_type = static_cast<int8_t>(metadata::ResourceType::topic);
    record.resource_name = name;
    record.name = key;
    record.value = value;
    records.push_back({std::move(record), 0});
  }
  add_clear_elr_records(image, records);
  for (const metadata::Partition& partition : partitions)
    records.push_back(metadata::partition_record(id, partition, image.metadata_version()));
  return records;
}

}  // namespace

ControllerResult<CreateTopicsResponse> Controller::handle(const CreateTopicsRequest& request,
                                                          const RequestContext& context) {
  ControllerResult<CreateTopicsResponse> outcome;
  auto& results = outcome.response.topics;
  const MetadataImage& current = *image();

  if (requested_partition_count(request, options_.default_num_partitions) >
      static_cast<int64_t>(max_records_per_request)) {
    for (const CreatableTopic& topic : request.topics)
      results.push_back(topic_error(
          topic.name, {ErrorCode::policy_violation, "Excessively large number of partitions per request."}));
    return outcome;
  }

  std::map<std::string_view, int> occurrences;
  for (const CreatableTopic& topic : request.topics) ++occurrences[topic.name];

  MutationQuota quota = mutation_quota(context, 6);
  const metadata::TopicConfig defaults = metadata::topic_defaults(
      metadata::broker_layers(*options_.config.static_config, current, options_.config.node_id).effective);
  metadata::ScheduleRules schedules(current, defaults);
  const auto default_configs = metadata::describe_new_topic({}, options_.config, current);
  const auto create = [&](const CreatableTopic& topic) -> result<TopicResult, ApiError> {
    if (auto error = check_name(current, topic.name)) return fail(std::move(*error));
    MOLDAU_TRY(metadata::ConfigMap configs, requested_configs(topic));
    if (auto error = metadata::check_topic_configs(configs, defaults); !error.is_none()) return fail(std::move(error));
    if (auto error = metadata::check_topic_tiering(topic.name, {}, metadata::topic_config(defaults, configs),
                                                   *options_.config.static_config);
        !error.is_none())
      return fail(std::move(error));
    MOLDAU_TRY(const auto partitions, partitions_of(current, topic, metadata::is_schedule_topic(configs), options_));
    if (auto error = schedules.validate_and_complete(topic.name, partitions.size(), configs); !error.is_none())
      return fail(std::move(error));
    if (auto error = quota.charge(partitions.size())) return fail(std::move(*error));
    schedules.accept(topic.name, partitions.size(), configs);

    TopicResult created;
    created.name = topic.name;
    created.topic_id = options_.random_uuid();
    created.error_message = std::nullopt;
    created.num_partitions = static_cast<int32_t>(partitions.size());
    created.replication_factor = static_cast<int16_t>(partitions.front().replicas.size());
    if (context.version >= first_version_with_configs)
      created.configs =
          configs.empty() ? default_configs : metadata::describe_new_topic(configs, options_.config, current);
    auto records = records_of(current, topic.name, created.topic_id, configs, partitions);
    outcome.records.insert(outcome.records.end(), std::make_move_iterator(records.begin()),
                           std::make_move_iterator(records.end()));
    return created;
  };

  // Process schedule topics last, because the same request may create their target topics.
  for (const bool with_target : {false, true})
    for (const CreatableTopic& topic : request.topics) {
      if (has_schedule_target(topic) != with_target) continue;
      if (occurrences[topic.name] > 1 || topic.name == protocol::cluster_metadata_topic) continue;
      auto topic_result = create(topic);
      results.push_back(topic_result ? std::move(*topic_result) : topic_error(topic.name, topic_result.error()));
    }
  for (const auto& [name, times] : occurrences) {
    if (times > 1) {
      results.push_back(topic_error(std::string(name), {ErrorCode::invalid_request, "Duplicate topic name."}));
    } else if (name == protocol::cluster_metadata_topic) {
      results.push_back(
          topic_error(std::string(name),
                      {ErrorCode::invalid_request, fmt::format("Creation of internal topic {} is prohibited.", name)}));
    }
  }
  outcome.response.throttle_time_ms = quota.throttle_time_ms();
  if (request.validate_only) outcome.records.clear();
  return outcome;
}

}  // namespace moldau::controller
