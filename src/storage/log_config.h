// LogConfig: the topic configs that apply to a log, as plain data with Kafka's defaults.
//
// The broker fills it from the topic config. It can be replaced at any time (Log::update_config).
#pragma once

#include <cstdint>
#include <optional>

#include "protocol/compression.h"
#include "protocol/record_batch.h"

namespace moldau::storage {

using protocol::TimestampType;

struct LogConfig {
  bool is_compacted = false;                                  // cleanup.policy includes "compact"
  bool has_delete_policy = true;                              // cleanup.policy includes "delete"
  uint32_t segment_bytes = 1U << 30;                          // segment.bytes (or internal.segment.bytes)
  int64_t segment_ms = 604'800'000;                           // segment.ms
  int64_t segment_jitter_ms = 0;                              // segment.jitter.ms
  uint32_t segment_index_bytes = 10U << 20;                   // segment.index.bytes
  uint32_t index_interval_bytes = 4096;                       // index.interval.bytes
  int64_t retention_bytes = -1;                               // retention.bytes; -1: no limit
  int64_t retention_ms = 604'800'000;                         // retention.ms; -1: no limit
  int32_t max_message_bytes = 1'048'588;                      // max.message.bytes, per batch
  int32_t max_decompressed_message_bytes = 2147483639;        // max.decompressed.message.bytes, per record
  int64_t flush_messages = INT64_MAX;                         // flush.messages
  int64_t flush_ms = INT64_MAX;                               // flush.ms
  int64_t file_delete_delay_ms = 60'000;                      // file.delete.delay.ms
  TimestampType timestamp_type = TimestampType::create_time;  // message.timestamp.type
  int64_t timestamp_before_max_ms = INT64_MAX;                // message.timestamp.before.max.ms
  int64_t timestamp_after_max_ms = 3'600'000;                 // message.timestamp.after.max.ms
  std::optional<protocol::Codec> codec;       // compression.type; null for `producer` (keep the client's codec)
  int32_t gzip_level = -1;                    // compression.gzip.level
  int32_t lz4_level = 9;                      // compression.lz4.level
  int32_t zstd_level = 3;                     // compression.zstd.level
  int64_t min_compaction_lag_ms = 0;          // min.compaction.lag.ms
  int64_t max_compaction_lag_ms = INT64_MAX;  // max.compaction.lag.ms
  double min_cleanable_dirty_ratio = 0.5;     // min.cleanable.dirty.ratio
  int64_t delete_retention_ms = 86'400'000;   // delete.retention.ms
  bool has_retention_limit = false;           // see Log::allow_retention_before
  bool is_tiered = false;                     // remote.storage.enable
  int64_t local_retention_bytes = -1;         // local.retention.bytes of a tiered log; -1: no limit
  int64_t local_retention_ms = -1;            // local.retention.ms of a tiered log; -1: no limit

  // The compression level; null for a codec without levels.
  [[nodiscard]] std::optional<int> compression_level(protocol::Codec type) const {
    switch (type) {
      case protocol::Codec::gzip:
        return gzip_level;
      case protocol::Codec::lz4:
        return lz4_level;
      case protocol::Codec::zstd:
        return zstd_level;
      case protocol::Codec::none:
      case protocol::Codec::snappy:
        break;
    }
    return std::nullopt;
  }

  // How long a segment may stay active: segment.ms, capped at max.compaction.lag.ms for a compacted topic, because the
  // active segment is never compacted (KIP-354).
  [[nodiscard]] int64_t max_segment_ms() const {
    return is_compacted && max_compaction_lag_ms < segment_ms && max_compaction_lag_ms > 0 ? max_compaction_lag_ms
                                                                                           : segment_ms;
  }
};

// Producer state configs, shared by all partitions of a node.
struct ProducerStateConfig {
  int64_t producer_id_expiration_ms = 86'400'000;  // producer.id.expiration.ms
  bool verify_transactions = true;                 // transaction.partition.verification.enable
};

}  // namespace moldau::storage
