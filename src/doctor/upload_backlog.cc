#include "doctor/upload_backlog.h"

#include <algorithm>

namespace moldau::doctor {

// The mean of the whole local log would be far too high after producers have enabled compression.
static int64_t unuploaded_bytes_per_record(const PartitionSnapshot& partition) {
  const int64_t sampled = partition.tiers.first_unuploaded.bytes_per_record;
  return sampled <= 0 ? 0 : std::min(sampled, partition.bytes_per_record(sampled));
}

int64_t unuploaded_bytes(const PartitionSnapshot& partition) {
  if (partition.tiers.uploaded_end < 0) return 0;
  return std::max<int64_t>(0, partition.end - partition.tiers.uploaded_end) * unuploaded_bytes_per_record(partition);
}

std::optional<UploadMarker> find_upload_marker(const TierSettings& settings, const PartitionSnapshot& partition) {
  if (!settings.uploads || settings.segment_bytes <= 0) return std::nullopt;
  const int64_t closed_bytes = 2 * settings.segment_bytes;  // the second segment absorbs the error of the estimate
  const int64_t backlog_bytes = unuploaded_bytes(partition);
  const auto marker_after = [&partition](int64_t bytes, int64_t delay_ms) {
    return UploadMarker{partition.tiers.uploaded_end + bytes / unuploaded_bytes_per_record(partition), delay_ms};
  };
  if (settings.copy_lag_ms != 0 && settings.copy_lag_bytes >= 0 &&
      backlog_bytes > closed_bytes + settings.copy_lag_bytes)
    return marker_after(closed_bytes + settings.copy_lag_bytes, 0);
  if (settings.copy_lag_ms >= 0 && backlog_bytes > closed_bytes)
    return marker_after(closed_bytes, settings.copy_lag_ms);
  return std::nullopt;
}

std::optional<int64_t> upload_due_ms(const TierSettings& settings, const PartitionSnapshot& partition) {
  const TierSnapshot& tiers = partition.tiers;
  if (!settings.uploads) return std::nullopt;
  const auto after = [](int64_t timestamp_ms, int64_t delay_ms) {
    return timestamp_ms < 0 || timestamp_ms > INT64_MAX / 2 ? INT64_MAX : timestamp_ms + delay_ms;
  };
  int64_t due_ms = INT64_MAX;
  if (const auto marker = find_upload_marker(settings, partition))
    due_ms = after(tiers.marker_timestamp_ms, marker->delay_ms);
  // A segment that never fills up takes records for segment.ms, and is closed once they exceed the local retention.
  if (settings.segment_ms >= 0 && settings.local_retention_ms >= 0)
    due_ms =
        std::min(due_ms, after(tiers.first_unuploaded.timestamp_ms, settings.segment_ms + settings.local_retention_ms));
  return due_ms == INT64_MAX ? std::nullopt : std::optional(due_ms);
}

}  // namespace moldau::doctor
