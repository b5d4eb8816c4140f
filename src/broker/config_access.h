// Authorization for config resources. Topic and group configs require a permission on the topic or group; all others
// require a cluster permission.
#pragma once

#include <optional>

#include "metadata/config/config_map.h"
#include "metadata/image.h"
#include "protocol/error_code.h"
#include "security/gate.h"

namespace moldau::broker {

// Returns the ACL resource that protects a config resource. Returns null for an unknown resource type, which fails
// validation instead of authorization.
[[nodiscard]] inline std::optional<security::Resource> config_acl_resource(int8_t config_type, std::string_view name) {
  switch (static_cast<metadata::ResourceType>(config_type)) {
    case metadata::ResourceType::topic:
      return security::Resource{security::ResourceType::topic, name};
    case metadata::ResourceType::group:
      return security::Resource{security::ResourceType::group, name};
    case metadata::ResourceType::broker:
    case metadata::ResourceType::broker_logger:
    case metadata::ResourceType::client_metrics:
      return security::Resource{security::ResourceType::cluster, security::cluster_name};
    case metadata::ResourceType::unknown:
      break;
  }
  return std::nullopt;
}

// The authorization error for a config resource type.
[[nodiscard]] inline protocol::ErrorCode config_authorization_error(int8_t config_type) {
  switch (static_cast<metadata::ResourceType>(config_type)) {
    case metadata::ResourceType::topic:
      return protocol::ErrorCode::topic_authorization_failed;
    case metadata::ResourceType::group:
      return protocol::ErrorCode::group_authorization_failed;
    default:
      return protocol::ErrorCode::cluster_authorization_failed;
  }
}

}  // namespace moldau::broker
