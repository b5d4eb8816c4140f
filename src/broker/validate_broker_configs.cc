#include "broker/validate_broker_configs.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/broker.h"
#include "metadata/config/alter_configs.h"
#include "metadata/config/broker_layers.h"

namespace moldau::broker {

using runtime::task;

namespace {

// The metadata records for one resource's config change; empty if the controller will reject the change anyway.
metadata::MetadataRecords records_of(const protocol::AlterConfigsRequest& request, const metadata::ConfigContext& node,
                                     const metadata::MetadataImage& image) {
  return metadata::alter_configs(request, node, image).records;
}
metadata::MetadataRecords records_of(const protocol::IncrementalAlterConfigsRequest& request,
                                     const metadata::ConfigContext& node, const metadata::MetadataImage& image) {
  return metadata::incremental_alter_configs(request, node, image).records;
}

// The broker's effective config after applying the change to one resource.
template <class Request>
metadata::ConfigMap effective_config_after(const RequestContext& context, const Request& change) {
  const auto& resource = change.resources.front();
  const metadata::MetadataImage& image = *context.image();
  const std::string self = std::to_string(context.broker.config.node_id.value());
  const metadata::ConfigContext node{.node_id = context.broker.config.node_id.value(),
                                     .static_config = &context.broker.replicas.static_config};
  metadata::ConfigMap cluster_defaults = image.find_configs(metadata::ResourceType::broker, "");
  metadata::ConfigMap per_broker = image.find_configs(metadata::ResourceType::broker, self);
  metadata::ConfigMap& changed = resource.resource_name.empty() ? cluster_defaults : per_broker;
  for (const auto& record : records_of(change, node, image)) {
    const auto* setting = std::get_if<protocol::ConfigRecord>(&record.message);
    if (setting == nullptr) continue;
    if (setting->value)
      changed.insert_or_assign(setting->name, *setting->value);
    else
      changed.erase(setting->name);
  }
  return metadata::effective_broker_config(context.broker.replicas.static_config,
                                           metadata::applicable_dynamic_values(cluster_defaults, false),
                                           metadata::applicable_dynamic_values(per_broker, true));
}

template <class Request>
task<std::vector<ConfigRejection>> reject_invalid_configs(const RequestContext& context, Request& request) {
  std::vector<ConfigRejection> rejections;
  const std::string self = std::to_string(context.broker.config.node_id.value());
  const auto affects_listeners = [](const auto& setting) {
    return setting.name.starts_with("listener") || setting.name.starts_with("ssl.") ||
           setting.name.starts_with("sasl.");
  };
  constexpr bool replaces_all = std::is_same_v<Request, protocol::AlterConfigsRequest>;
  auto valid_resources = request.resources;
  valid_resources.clear();
  for (auto& resource : request.resources) {
    const bool affects_this_node =
        static_cast<metadata::ResourceType>(resource.resource_type) == metadata::ResourceType::broker &&
        (resource.resource_name.empty() || resource.resource_name == self);
    if (affects_this_node && (replaces_all || std::ranges::any_of(resource.configs, affects_listeners))) {
      Request change;
      change.resources.push_back(resource);
      const auto status = co_await context.broker.validate_config(effective_config_after(context, change));
      if (!status) {
        rejections.push_back({resource.resource_name, status.error()});
        continue;
      }
    }
    valid_resources.push_back(std::move(resource));
  }
  request.resources = std::move(valid_resources);
  co_return rejections;
}

}  // namespace

task<std::vector<ConfigRejection>> validate_broker_configs(const RequestContext& context,
                                                           protocol::AlterConfigsRequest& request) {
  return reject_invalid_configs(context, request);
}
task<std::vector<ConfigRejection>> validate_broker_configs(const RequestContext& context,
                                                           protocol::IncrementalAlterConfigsRequest& request) {
  return reject_invalid_configs(context, request);
}

}  // namespace moldau::broker
