// The tiered storage configs of a topic (KIP-405), as a client sees them.
#pragma once

#include <string>
#include <vector>

#include "client/admin/configs.h"

namespace moldau::doctor {

// ListOffsets sentinels.
inline constexpr int64_t latest_tiered_offset = -5;  // KIP-1005; -1 if nothing has been uploaded
inline constexpr int16_t first_version_with_tiered_offsets = 9;

// References to other configs are resolved, and -1 means no limit.
struct TierSettings {
  bool is_tiered = false;
  bool uploads = false;  // tiered, without remote.log.copy.disable
  int64_t retention_ms = -1;
  int64_t retention_bytes = -1;
  int64_t local_retention_ms = -1;
  int64_t local_retention_bytes = -1;
  int64_t copy_lag_ms = 0;  // a closed segment is due once it reaches either lag
  int64_t copy_lag_bytes = -1;
  int64_t segment_ms = -1;
  int64_t segment_bytes = -1;
};

[[nodiscard]] std::vector<std::string> tier_config_names();
[[nodiscard]] TierSettings tier_settings(const client::ConfigEntries& configs);

}  // namespace moldau::doctor
