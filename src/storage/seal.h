// What Moldau records about its logs, with checksums, because Apache Kafka's formats leave so much without: base
// offsets, leader epochs, indexes, checkpoints, and which files there are. Apache Kafka ignores these files.
//
// `moldau.manifest` lies in a partition's directory and describes its segments. `.moldau_seal` lies in a log directory
// and says how far each of its logs reached, every few seconds. `moldau.end` says that exactly, for a partition with
// few in-sync replicas. Pure text here. docs/internals/damage.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"
#include "protocol/record_batch.h"

namespace moldau::storage {

inline constexpr std::string_view manifest_file = "moldau.manifest";
inline constexpr std::string_view seal_file = ".moldau_seal";
inline constexpr std::string_view end_file = "moldau.end";

// The base offsets and leader epochs of a segment's batches. By default nothing is known, as of a segment that Apache
// Kafka wrote.
struct SegmentLayout {
  Offset end_offset = no_offset;  // behind the last batch
  // No offset is missing, and each batch has the epoch that the log's history names. Then any batch can be checked by
  // its neighbors.
  bool is_dense = false;
  uint32_t header_crc = 0;  // of both fields and the CRC of all batches; 0: not known

  [[nodiscard]] static SegmentLayout of_empty(Offset base_offset) { return {base_offset, true, 1}; }
  void add(const protocol::RecordBatchHeader& batch);

  friend bool operator==(const SegmentLayout&, const SegmentLayout&) = default;
};

// The entries of a transaction index.
struct AbortedDigest {
  uint32_t count = 0;
  uint32_t crc = 0;
  friend bool operator==(const AbortedDigest&, const AbortedDigest&) = default;
};

struct SegmentFacts {
  static constexpr int64_t unknown_timestamp = INT64_MIN;

  Offset base_offset{INT64_MAX};
  uint32_t size_bytes = 0;
  SegmentLayout layout;
  int64_t max_timestamp_ms = unknown_timestamp;
  AbortedDigest aborted;
  friend bool operator==(const SegmentFacts&, const SegmentFacts&) = default;
};

// Why a replica must not be trusted, apart from quarantined ranges, which are repaired in place.
struct LogDamage {
  Offset from = no_offset;     // the log must be truncated here and replicated again
  bool is_incomplete = false;  // it lacks records at its end that were committed, or may have been

  [[nodiscard]] bool needs_truncation() const { return from != no_offset; }
  [[nodiscard]] bool is_any() const { return needs_truncation() || is_incomplete; }
  friend bool operator==(const LogDamage&, const LogDamage&) = default;
};

// When a replica of a compacted log last had all that was committed, or was empty.
struct CaughtUp {
  int64_t at_ms = -1;               // on the clock of Log::expiry_now_ms(); -1: not known
  int64_t delete_retention_ms = 0;  // at that time
  friend bool operator==(const CaughtUp&, const CaughtUp&) = default;
};

// A snapshot of producers. Its own checksum does not cover its offset or its partition.
struct SnapshotDigest {
  Offset offset = no_offset;
  uint32_t crc = 0;  // of the whole file
  friend bool operator==(const SnapshotDigest&, const SnapshotDigest&) = default;
};

// One log, as it was when the seal was written. By default nothing is known.
struct LogSeal {
  Offset recovery_point{0};
  Offset log_start{0};  // 0 unless it lies above the first segment's base
  Offset high_watermark{0};
  LeaderEpoch committed_epoch = no_leader_epoch;  // of the record before the high watermark
  uint32_t epochs_crc = 0;
  CaughtUp caught_up;
  SnapshotDigest snapshot;  // the newest
  LogDamage damage;
  SegmentFacts active;
  friend bool operator==(const LogSeal&, const LogSeal&) = default;
};

struct SealEntry {
  std::string topic;
  int32_t partition = 0;
  Uuid topic_id;
  Offset cleaner_offset{0};
  LogSeal log;
  friend bool operator==(const SealEntry&, const SealEntry&) = default;
};

struct DirectorySeal {
  int64_t broker_epoch = -1;       // of the run that wrote it
  bool is_final = false;           // written by a clean shutdown, so that the logs end exactly there
  std::vector<SealEntry> entries;  // by topic and partition

  // Null if there is none.
  [[nodiscard]] const SealEntry* find(std::string_view topic, int32_t partition) const;
  friend bool operator==(const DirectorySeal&, const DirectorySeal&) = default;
};

// The decoders return null for a file that is damaged.
[[nodiscard]] std::string encode_manifest(const std::vector<SegmentFacts>& segments);
[[nodiscard]] std::optional<std::vector<SegmentFacts>> decode_manifest(std::string_view file);
[[nodiscard]] std::string encode_seal(const DirectorySeal& seal);
[[nodiscard]] std::optional<DirectorySeal> decode_seal(std::string_view file);
[[nodiscard]] std::string encode_end(Offset end);  // always of the same length, to be written in place
[[nodiscard]] std::optional<Offset> decode_end(std::string_view file);

}  // namespace moldau::storage
