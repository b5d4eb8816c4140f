// DescribeConfigs and ListConfigResources: builds the response from a request, the node's config and an image. Pure,
// thread-safe functions; the caller authorizes each resource.
#pragma once

#include <cstdint>
#include <string_view>

#include "metadata/config/broker_layers.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/describe_configs_request.h"
#include "protocol/messages/describe_configs_response.h"
#include "protocol/messages/list_config_resources_request.h"
#include "protocol/messages/list_config_resources_response.h"

namespace moldau::metadata {

// Node state that is not part of the metadata image.
struct ConfigContext {
  int32_t node_id = 1;
  const ConfigMap* static_config = nullptr;  // LoadedConfig::static_config
  bool is_controller = false;                // may alter any node's configs, and skips checks against `static_config`
  std::string_view log_level = "INFO";  // level of "root", the only logger: TRACE, DEBUG, INFO, WARN, ERROR or FATAL
};

// Returns the same errors as Kafka for an unknown topic, another broker's id, an empty name or an unknown resource
// type.
[[nodiscard]] protocol::DescribeConfigsResponse describe_configs(const protocol::DescribeConfigsRequest& request,
                                                                 const ConfigContext& context,
                                                                 const MetadataImage& image);

// Returns all configs of a topic with these overrides, sorted by name, for the CreateTopics response (KIP-525).
[[nodiscard]] std::vector<protocol::CreateTopicsResponse::CreatableTopicConfigs> describe_new_topic(
    const ConfigMap& overrides, const ConfigContext& context, const MetadataImage& image);

// Version 0 lists only client metrics subscriptions (KIP-714). Version 1 lists resources of the requested types, or of
// all types if none is given (KIP-1142). An unknown type fails with UNSUPPORTED_VERSION.
[[nodiscard]] protocol::ListConfigResourcesResponse list_config_resources(
    const protocol::ListConfigResourcesRequest& request, int16_t version, const MetadataImage& image);

}  // namespace moldau::metadata
