// The part of AlterConfigs that only the broker itself can check: its listeners, and the files that they
// need. As in Kafka, tools send a change of a broker's settings to that broker.
#pragma once

#include <string>
#include <vector>

#include "broker/request.h"
#include "protocol/messages/alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_request.h"

namespace moldau::broker {

struct ConfigRefusal {
  std::string resource_name;  // of a broker; empty: all brokers
  std::string problem;
};

// Removes the resources from `request` whose change this broker could not go by.
[[nodiscard]] runtime::task<std::vector<ConfigRefusal>> refuse_unusable(const RequestContext& context,
                                                                        protocol::AlterConfigsRequest& request);
[[nodiscard]] runtime::task<std::vector<ConfigRefusal>> refuse_unusable(
    const RequestContext& context, protocol::IncrementalAlterConfigsRequest& request);

}  // namespace moldau::broker
