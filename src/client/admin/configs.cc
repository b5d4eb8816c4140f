#include "client/admin/configs.h"

#include <fmt/format.h>

#include "base/text.h"
#include "protocol/messages/describe_configs_request.h"
#include "protocol/messages/describe_configs_response.h"
#include "protocol/messages/incremental_alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_response.h"

namespace moldau::client {

using protocol::DescribeConfigsResponse;
using protocol::ErrorCode;

namespace {

constexpr int8_t topic_type = 2;
constexpr int8_t broker_type = 4;
constexpr int8_t group_type = 32;

ConfigEntries entries_of(DescribeConfigsResponse::DescribeConfigsResult& resource) {
  ConfigEntries entries;
  for (auto& config : resource.configs)
    entries[config.name] = {.name = config.name,
                            .value = std::move(config.value),
                            .source = static_cast<ConfigEntry::Source>(config.config_source),
                            .is_read_only = config.read_only,
                            .is_sensitive = config.is_sensitive};
  return entries;
}

std::string name_of(std::optional<int32_t> broker_id) { return broker_id ? std::to_string(*broker_id) : ""; }
std::string broker_label(std::optional<int32_t> broker_id) {
  return broker_id ? fmt::format("broker {}", *broker_id) : "all brokers";
}
protocol::IncrementalAlterConfigsRequest request_for(int8_t type, std::string name, std::vector<ConfigChange> changes,
                                                     bool is_dry_run) {
  protocol::IncrementalAlterConfigsRequest request;
  request.validate_only = is_dry_run;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = type;
  resource.resource_name = std::move(name);
  for (ConfigChange& change : changes) {
    auto& config = resource.configs.emplace_back();
    config.name = std::move(change.name);
    config.config_operation = change.value ? 0 : 1;  // SET or DELETE
    config.value = std::move(change.value);
  }
  return request;
}

client_result<> check_alter_configs_response(const protocol::IncrementalAlterConfigsResponse& response,
                                             const std::string& resource_label) {
  for (const auto& resource_response : response.responses)
    if (resource_response.error_code != ErrorCode::none)
      return fail(server_error(resource_response.error_code, "cannot change settings of " + resource_label,
                               resource_response.error_message.value_or("")));
  return {};
}

task<client_result<std::map<std::string, ConfigEntries>>> describe_resource_configs(
    Cluster& cluster, int8_t type, std::vector<std::string> resources, std::vector<std::string> names,
    std::vector<std::string>* rejected) {
  std::map<std::string, ConfigEntries> configs;
  std::vector<DescribeConfigsResponse::DescribeConfigsResult> results;
  for (auto next = resources.begin(); next != resources.end();) {
    protocol::DescribeConfigsRequest request;
    while (next != resources.end() && request.resources.size() < topics_per_request)
      request.resources.push_back(
          {.resource_type = type, .resource_name = std::move(*next++), .configuration_keys = names});
    MOLDAU_CO_TRY(auto response, co_await cluster.call_any<DescribeConfigsResponse>(std::move(request)));
    std::ranges::move(response.message.results, std::back_inserter(results));
  }
  for (auto& resource : results) {
    if (resource.error_code == ErrorCode::unknown_topic_or_partition) continue;
    if (resource.error_code != ErrorCode::none && rejected != nullptr) {
      rejected->push_back(resource.resource_name);
      continue;
    }
    if (resource.error_code != ErrorCode::none)
      co_return fail(
          server_error(resource.error_code,
                       fmt::format("settings of {} {}", type == topic_type ? "topic" : "group", resource.resource_name),
                       resource.error_message.value_or("")));
    configs[resource.resource_name] = entries_of(resource);
  }
  co_return configs;
}

task<client_result<BrokerPtr>> config_broker(Cluster& cluster, std::optional<int32_t> broker_id) {
  return broker_id ? cluster.broker(*broker_id) : cluster.any_broker();
}

}  // namespace

std::optional<int64_t> config_as_number(const ConfigEntries& entries, const std::string& name) {
  const auto entry = entries.find(name);
  if (entry == entries.end() || !entry->second.value) return std::nullopt;
  return parse_number(*entry->second.value);
}

task<client_result<std::map<std::string, ConfigEntries>>> describe_topic_configs(Cluster& cluster,
                                                                                 std::vector<std::string> topics,
                                                                                 std::vector<std::string> names,
                                                                                 std::vector<std::string>* rejected) {
  return describe_resource_configs(cluster, topic_type, std::move(topics), std::move(names), rejected);
}

task<client_result<std::map<std::string, ConfigEntries>>> describe_group_configs(Cluster& cluster,
                                                                                 std::vector<std::string> groups,
                                                                                 std::vector<std::string> names,
                                                                                 std::vector<std::string>* rejected) {
  return describe_resource_configs(cluster, group_type, std::move(groups), std::move(names), rejected);
}

task<client_result<ConfigEntries>> fetch_group_config(Cluster& cluster, std::string group) {
  MOLDAU_CO_TRY(auto configs, co_await describe_group_configs(cluster, {group}, {}));
  co_return std::move(configs[group]);
}

task<client_result<ConfigEntries>> describe_broker_configs(Cluster& cluster, std::optional<int32_t> broker_id,
                                                           std::optional<std::vector<std::string>> names) {
  protocol::DescribeConfigsRequest request;
  request.resources.push_back(
      {.resource_type = broker_type, .resource_name = name_of(broker_id), .configuration_keys = std::move(names)});
  MOLDAU_CO_TRY(const BrokerPtr broker, co_await config_broker(cluster, broker_id));
  MOLDAU_CO_TRY(auto response, co_await broker->call<DescribeConfigsResponse>(std::move(request)));
  if (response.message.results.empty())
    co_return fail(
        Error{.kind = Error::Kind::malformed, .message = broker_label(broker_id) + ": empty DescribeConfigs response"});
  auto& result = response.message.results.front();
  if (result.error_code != ErrorCode::none)
    co_return fail(
        server_error(result.error_code, "settings of " + broker_label(broker_id), result.error_message.value_or("")));
  co_return entries_of(result);
}

task<client_result<>> alter_broker_configs(Cluster& cluster, std::optional<int32_t> broker_id,
                                           std::vector<ConfigChange> changes, bool is_dry_run) {
  MOLDAU_CO_TRY(const BrokerPtr broker, co_await config_broker(cluster, broker_id));
  MOLDAU_CO_TRY(const auto response, co_await broker->call<protocol::IncrementalAlterConfigsResponse>(
                                         request_for(broker_type, name_of(broker_id), std::move(changes), is_dry_run)));
  co_return check_alter_configs_response(response.message, broker_label(broker_id));
}

task<client_result<>> alter_group_configs(Cluster& cluster, std::string group, std::vector<ConfigChange> changes,
                                          bool is_dry_run) {
  MOLDAU_CO_TRY(const auto response, co_await cluster.call_any<protocol::IncrementalAlterConfigsResponse>(
                                         request_for(group_type, group, std::move(changes), is_dry_run)));
  auto outcome = check_alter_configs_response(response.message, "group " + group);
  if (!outcome && outcome.error().code == ErrorCode::invalid_config)
    outcome.error().advice = "Group configs are listed on the configuration page of the manual";
  co_return outcome;
}

}  // namespace moldau::client
