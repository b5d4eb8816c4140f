// The typed effective config of a topic, as used by its partitions and the controller. Plain data, built by
// topic_config() from the broker defaults and the topic's overrides, and rebuilt whenever either changes.
//
// Names and units are Kafka's: `_ms` milliseconds, `_bytes` bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/compression.h"
#include "protocol/record_batch.h"

namespace moldau::metadata {

// The moldau.schedule.* configs of a schedule topic; see docs/delivery-times.md.
struct ScheduleConfig {
  std::string target;  // the topic that receives due records; empty if unset
  int64_t delay_ms = 0;
  int32_t priorities = 1;
  std::string group;  // the group whose offset commits pace delivery; empty if unset
  int32_t max_ahead_records = 500;
  int64_t retention_ms = 604800000;  // -1: no limit
  friend bool operator==(const ScheduleConfig&, const ScheduleConfig&) = default;
};

// Together with LogAppendTime, this max.compaction.lag.ms value marks a schedule topic using only configs that Apache
// Kafka preserves. See docs/internals/schedules.md.
inline constexpr int64_t schedule_topic_marker = INT64_MAX - 1;

enum class MirrorState : uint8_t { none, mirroring, paused, stopped };

// Every replica of the partition truncates to `offset` when `leader_epoch` begins.
struct MirrorTruncation {
  int32_t partition = 0;
  int32_t leader_epoch = 0;
  int64_t offset = 0;
  friend bool operator==(const MirrorTruncation&, const MirrorTruncation&) = default;
};

// The moldau.mirror.* configs of a mirror topic; see docs/internals/mirroring.md.
struct MirrorConfig {
  std::string name;
  std::string source_cluster_id;
  MirrorState state = MirrorState::none;
  bool is_failover = false;
  int32_t epoch = -1;    // above the leader epochs of all mirrored records, and at most that of any other
  int64_t since_ms = 0;  // when mirroring last started or stopped
  std::vector<MirrorTruncation> truncations;

  [[nodiscard]] bool is_read_only() const { return state == MirrorState::mirroring || state == MirrorState::paused; }
  friend bool operator==(const MirrorConfig&, const MirrorConfig&) = default;
};

using protocol::TimestampType;

struct TopicConfig {
  bool cleanup_delete = true;  // cleanup.policy; if both flags are false, retention is infinite
  bool cleanup_compact = false;
  std::optional<protocol::Codec> compression_type;  // null for `producer`: keep the producer's codec
  int32_t compression_gzip_level = -1;
  int32_t compression_lz4_level = 9;
  int32_t compression_zstd_level = 3;
  int64_t delete_retention_ms = 86400000;
  int64_t file_delete_delay_ms = 60000;
  int64_t flush_messages = INT64_MAX;
  int64_t flush_ms = INT64_MAX;
  int32_t index_interval_bytes = 4096;
  std::optional<int32_t> internal_segment_bytes;  // bypasses the minimum of segment.bytes; for tests
  int64_t local_retention_bytes = -2;             // -2: same as retention_bytes
  int64_t local_retention_ms = -2;                // -2: same as retention_ms
  int64_t max_compaction_lag_ms = INT64_MAX;
  int32_t max_decompressed_message_bytes = 2147483639;
  int32_t max_message_bytes = 1048588;
  int64_t message_timestamp_after_max_ms = 3600000;
  int64_t message_timestamp_before_max_ms = INT64_MAX;
  TimestampType message_timestamp_type = TimestampType::create_time;
  double min_cleanable_dirty_ratio = 0.5;
  int64_t min_compaction_lag_ms = 0;
  int32_t min_insync_replicas = 1;
  bool preallocate = false;
  int64_t remote_copy_lag_bytes = -1;  // -1: same as local_retention_bytes; 0: no delay
  int64_t remote_copy_lag_ms = 0;      // -1: same as local_retention_ms; 0: no delay
  bool remote_log_copy_disable = false;
  bool remote_log_delete_on_disable = false;
  bool remote_storage_enable = false;
  int64_t retention_bytes = -1;      // -1: no limit
  int64_t retention_ms = 604800000;  // -1: no limit
  int32_t segment_bytes = 1073741824;
  int32_t segment_index_bytes = 10485760;
  int64_t segment_jitter_ms = 0;
  int64_t segment_ms = 604800000;
  bool unclean_leader_election_enable = false;
  bool durable_acks = false;  // moldau.durable.acks
  bool backup_enable = true;  // moldau.backup.enable
  std::string restore_point;  // moldau.restore.point
  ScheduleConfig schedule;
  MirrorConfig mirror;
  std::vector<std::string> leader_replication_throttled_replicas;
  std::vector<std::string> follower_replication_throttled_replicas;

  // Whether this is a schedule topic. Remains true if moldau.schedule.target is removed but the marker configs are
  // kept.
  [[nodiscard]] bool is_schedule() const {
    return !schedule.target.empty() || (max_compaction_lag_ms == schedule_topic_marker &&
                                        message_timestamp_type == protocol::TimestampType::log_append_time);
  }
  // Returns internal.segment.bytes if it is set; otherwise segment.bytes.
  [[nodiscard]] int32_t effective_segment_bytes() const { return internal_segment_bytes.value_or(segment_bytes); }

  friend bool operator==(const TopicConfig&, const TopicConfig&) = default;
};

}  // namespace moldau::metadata
