// The group.consumer.* configs, for groups that use the consumer rebalance protocol (KIP-848).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "metadata/config/bounded_setting.h"

namespace moldau::metadata {

struct ConsumerGroupsConfig {
  bool is_enabled = true;  // group.coordinator.rebalance.protocols contains `consumer`
  BoundedSetting session_timeout_ms{45'000, 45'000, 60'000};
  BoundedSetting heartbeat_interval_ms{5'000, 5'000, 15'000};
  BoundedSetting assignment_interval_ms{1'000, 0, 15'000};
  int32_t max_size = INT32_MAX;
  std::vector<std::string> assignors{"uniform", "range"};  // the first is the default
  bool may_upgrade = true;                                 // group.consumer.migration.policy
  bool may_downgrade = true;                               // group.consumer.migration.policy
  int32_t regex_refresh_interval_ms = 600'000;
};

}  // namespace moldau::metadata
