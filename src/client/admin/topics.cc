#include "client/admin/topics.h"

#include <fmt/format.h>

#include "protocol/messages/create_partitions_request.h"
#include "protocol/messages/create_partitions_response.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/delete_topics_request.h"
#include "protocol/messages/delete_topics_response.h"
#include "protocol/messages/describe_configs_request.h"
#include "protocol/messages/describe_configs_response.h"
#include "protocol/messages/incremental_alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_response.h"

namespace moldau::client {

using protocol::ErrorCode;

namespace {

constexpr int32_t topic_timeout_ms = 30'000;
constexpr int8_t topic_resource = 2;
constexpr int8_t operation_set = 0;
constexpr int8_t operation_delete = 1;

Error missing_topic_error(std::string_view topic) {
  return {.kind = Error::Kind::malformed,
          .message = fmt::format("the broker's response has no entry for topic {}", topic)};
}

std::string_view text_of(const std::optional<std::string>& message) { return message ? *message : std::string_view{}; }

}  // namespace

task<client_result<CreatedTopic>> create_topic(Cluster& cluster, NewTopic topic) {
  protocol::CreateTopicsRequest request;
  request.timeout_ms = topic_timeout_ms;
  request.validate_only = topic.validate_only;
  auto& entry = request.topics.emplace_back();
  entry.name = topic.name;
  entry.num_partitions = topic.partitions;
  entry.replication_factor = topic.replication_factor;
  for (auto& [name, value] : topic.configs) {
    auto& config = entry.configs.emplace_back();
    config.name = std::move(name);
    config.value = std::move(value);
  }
  MOLDAU_CO_TRY(auto response, co_await cluster.call_any<protocol::CreateTopicsResponse>(std::move(request)));
  if (response.message.topics.empty()) co_return fail(missing_topic_error(topic.name));
  auto& topic_result = response.message.topics.front();
  if (topic_result.error_code != ErrorCode::none) {
    co_return fail(server_error(topic_result.error_code, fmt::format("cannot create topic {}", topic.name),
                                text_of(topic_result.error_message)));
  }
  CreatedTopic created_topic{.id = topic_result.topic_id,
                             .partitions = topic_result.num_partitions,
                             .replication_factor = topic_result.replication_factor};
  if (topic_result.configs)
    for (auto& config : *topic_result.configs)
      created_topic.configs.push_back({.name = std::move(config.name),
                                       .value = std::move(config.value),
                                       .source = static_cast<ConfigEntry::Source>(config.config_source),
                                       .is_read_only = config.read_only,
                                       .is_sensitive = config.is_sensitive});
  co_return created_topic;
}

task<client_result<>> delete_topic(Cluster& cluster, std::string name) {
  protocol::DeleteTopicsRequest request;
  request.timeout_ms = topic_timeout_ms;
  request.topics.emplace_back().name = name;
  request.topic_names = {name};
  MOLDAU_CO_TRY(auto response, co_await cluster.call_any<protocol::DeleteTopicsResponse>(std::move(request)));
  if (response.message.responses.empty()) co_return fail(missing_topic_error(name));
  const auto& topic_result = response.message.responses.front();
  cluster.invalidate_topic(name);
  if (topic_result.error_code != ErrorCode::none) {
    co_return fail(server_error(topic_result.error_code, fmt::format("cannot delete topic {}", name),
                                text_of(topic_result.error_message)));
  }
  co_return client_result<>{};
}

task<client_result<>> set_partition_count(Cluster& cluster, std::string topic, int32_t total, bool validate_only) {
  protocol::CreatePartitionsRequest request;
  request.timeout_ms = topic_timeout_ms;
  request.validate_only = validate_only;
  auto& entry = request.topics.emplace_back();
  entry.name = topic;
  entry.count = total;
  entry.assignments.reset();
  MOLDAU_CO_TRY(auto response, co_await cluster.call_any<protocol::CreatePartitionsResponse>(std::move(request)));
  if (response.message.results.empty()) co_return fail(missing_topic_error(topic));
  const auto& topic_result = response.message.results.front();
  cluster.invalidate_topic(topic);
  if (topic_result.error_code != ErrorCode::none) {
    co_return fail(server_error(topic_result.error_code, fmt::format("cannot add partitions to topic {}", topic),
                                text_of(topic_result.error_message)));
  }
  co_return client_result<>{};
}

task<client_result<std::vector<ConfigEntry>>> topic_configs(Cluster& cluster, std::string name) {
  protocol::DescribeConfigsRequest request;
  auto& entry = request.resources.emplace_back();
  entry.resource_type = topic_resource;
  entry.resource_name = name;
  entry.configuration_keys.reset();
  MOLDAU_CO_TRY(auto response, co_await cluster.call_any<protocol::DescribeConfigsResponse>(std::move(request)));
  if (response.message.results.empty()) co_return fail(missing_topic_error(name));
  auto& resource = response.message.results.front();
  if (resource.error_code != ErrorCode::none) {
    co_return fail(
        server_error(resource.error_code, fmt::format("settings of topic {}", name), text_of(resource.error_message)));
  }
  std::vector<ConfigEntry> entries;
  for (auto& config : resource.configs) {
    entries.push_back({.name = std::move(config.name),
                       .value = std::move(config.value),
                       .source = static_cast<ConfigEntry::Source>(config.config_source),
                       .is_read_only = config.read_only,
                       .is_sensitive = config.is_sensitive});
  }
  co_return entries;
}

task<client_result<>> alter_topic_configs(Cluster& cluster, std::string name, std::vector<ConfigChange> changes,
                                          bool validate_only) {
  protocol::IncrementalAlterConfigsRequest request;
  request.validate_only = validate_only;
  auto& entry = request.resources.emplace_back();
  entry.resource_type = topic_resource;
  entry.resource_name = name;
  for (ConfigChange& change : changes) {
    auto& config = entry.configs.emplace_back();
    config.name = std::move(change.name);
    config.config_operation = change.value ? operation_set : operation_delete;
    config.value = std::move(change.value);
  }
  MOLDAU_CO_TRY(auto response,
                co_await cluster.call_any<protocol::IncrementalAlterConfigsResponse>(std::move(request)));
  if (response.message.responses.empty()) co_return fail(missing_topic_error(name));
  const auto& resource_response = response.message.responses.front();
  if (resource_response.error_code != ErrorCode::none) {
    co_return fail(server_error(resource_response.error_code, fmt::format("cannot change settings of topic {}", name),
                                text_of(resource_response.error_message)));
  }
  co_return client_result<>{};
}

}  // namespace moldau::client
