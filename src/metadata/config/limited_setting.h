// A node's value of a group setting, and the limits within which a group may have another
// (`kafka-configs --entity-type groups`).
#pragma once

#include <cstdint>

namespace moldau::metadata {

struct LimitedSetting {
  int32_t value;
  int32_t min;
  int32_t max;
  int32_t node_id = -1;  // whose dynamic settings override `value`
};

}  // namespace moldau::metadata
