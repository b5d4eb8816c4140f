// The part of AlterConfigs validation that only the affected broker can do: checking its listeners and the files that
// they require. As in Kafka, tools send a per-broker config change to the affected broker.
#pragma once

#include <string>
#include <vector>

#include "broker/request.h"
#include "protocol/messages/alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_request.h"

namespace moldau::broker {

struct ConfigRejection {
  std::string resource_name;  // broker id; empty for the cluster-wide default
  std::string message;
};

// Removes from `request` each resource whose new config this broker could not apply, and returns an error for each.
[[nodiscard]] runtime::task<std::vector<ConfigRejection>> validate_broker_configs(
    const RequestContext& context, protocol::AlterConfigsRequest& request);
[[nodiscard]] runtime::task<std::vector<ConfigRejection>> validate_broker_configs(
    const RequestContext& context, protocol::IncrementalAlterConfigsRequest& request);

}  // namespace moldau::broker
