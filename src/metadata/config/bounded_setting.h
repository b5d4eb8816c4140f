// The broker-level default of a group config, and the bounds for per-group overrides (`kafka-configs --entity-type
// groups`).
#pragma once

#include <cstdint>

namespace moldau::metadata {

struct BoundedSetting {
  int32_t value;
  int32_t min;
  int32_t max;
  int32_t node_id = -1;  // the broker whose dynamic configs override `value`
};

}  // namespace moldau::metadata
