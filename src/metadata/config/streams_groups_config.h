// The group.streams.* configs, for streams groups (KIP-1071).
#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "metadata/config/bounded_setting.h"

namespace moldau::metadata {

struct StreamsGroupsConfig {
  static constexpr int32_t no_limit = std::numeric_limits<int32_t>::max();

  bool is_enabled = true;  // group.coordinator.rebalance.protocols contains `streams`
  BoundedSetting session_timeout_ms{45'000, 45'000, 60'000};
  BoundedSetting heartbeat_interval_ms{5'000, 5'000, 15'000};
  BoundedSetting assignment_interval_ms{1'000, 0, 15'000};
  BoundedSetting num_standby_replicas{0, 0, 2};
  BoundedSetting initial_rebalance_delay_ms{3'000, 0, no_limit};
  BoundedSetting task_offset_interval_ms{60'000, 15'000, no_limit};
  int64_t acceptable_recovery_lag = 10'000;
  std::vector<std::string> rack_aware_assignment_tags;
  int32_t max_size = no_limit;
};

}  // namespace moldau::metadata
