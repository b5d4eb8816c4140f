// The effective settings of a consumer group (KIP-848). In order of precedence: the group config (`kafka-configs
// --entity-type groups`), the cluster-wide default, and the broker config.
#pragma once

#include <cstdint>
#include <string>

#include "groups/coordinator_types.h"
#include "metadata/image.h"

namespace moldau::groups {

struct ConsumerSettings {
  int32_t session_timeout_ms = 0;
  int32_t heartbeat_interval_ms = 0;
  int32_t assignment_interval_ms = 0;
};

// Returns the group's effective settings, clamped to the broker's limits.
[[nodiscard]] ConsumerSettings consumer_settings(const GroupConfig& config, const metadata::MetadataImage& image,
                                                 const std::string& group_id);

}  // namespace moldau::groups
