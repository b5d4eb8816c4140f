// Estimates how much of a tiered partition waits for an upload, and since when. No request reveals segments, so the
// estimates rest on offsets and a few batch headers, and err on the side of a smaller backlog.
#pragma once

#include <optional>

#include "doctor/cluster_snapshot.h"
#include "doctor/tier_settings.h"

namespace moldau::doctor {

// The size of the records that are only on the brokers' disks; 0 if unknown.
[[nodiscard]] int64_t unuploaded_bytes(const PartitionSnapshot& partition);

// `delay_ms` after the record at `offset` was written, the oldest segment that is not uploaded was certainly due.
struct UploadMarker {
  int64_t offset = -1;
  int64_t delay_ms = 0;
};
// Null if the log has no such record yet.
[[nodiscard]] std::optional<UploadMarker> find_upload_marker(const TierSettings& settings,
                                                             const PartitionSnapshot& partition);

// When the oldest segment that is not uploaded became due at the latest. May be in the future; null if unknown.
[[nodiscard]] std::optional<int64_t> upload_due_ms(const TierSettings& settings, const PartitionSnapshot& partition);

}  // namespace moldau::doctor
