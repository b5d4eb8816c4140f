// The group.share.* and share.coordinator.* configs, for share groups (KIP-932).
#pragma once

#include <cstdint>

#include "metadata/config/bounded_setting.h"

namespace moldau::metadata {

struct ShareGroupsConfig {
  BoundedSetting session_timeout_ms{45'000, 45'000, 60'000};
  BoundedSetting heartbeat_interval_ms{5'000, 5'000, 15'000};
  BoundedSetting assignment_interval_ms{1'000, 0, 15'000};
  BoundedSetting record_lock_duration_ms{30'000, 15'000, 60'000};
  BoundedSetting delivery_count_limit{5, 2, 10};
  BoundedSetting partition_max_record_locks{2'000, 100, 4'000};
  int32_t max_size = 200;
  int32_t max_share_sessions = 2'000;
  int32_t state_topic_num_partitions = 50;
  int16_t state_topic_replication_factor = 1;  // defaults to 3, or to 1 if there is no config file
  int32_t state_topic_min_isr = 1;             // defaults to 2, or to 1 if there is no config file
  int32_t state_topic_segment_bytes = 104'857'600;
  int32_t updates_per_snapshot = 500;  // share.coordinator.snapshot.update.records.per.snapshot
  int32_t write_timeout_ms = 5'000;    // share.coordinator.write.timeout.ms
};

}  // namespace moldau::metadata
