// The AlterConfigs validation that only the broker itself can do: its listeners and the files that they require. As in
// Kafka, tools send a per-broker config change to that broker.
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

// Removes the resources that this broker could not apply from `request`, and returns their errors.
[[nodiscard]] runtime::task<std::vector<ConfigRejection>> validate_broker_configs(
    const RequestContext& context, protocol::AlterConfigsRequest& request);
[[nodiscard]] runtime::task<std::vector<ConfigRejection>> validate_broker_configs(
    const RequestContext& context, protocol::IncrementalAlterConfigsRequest& request);

}  // namespace moldau::broker
