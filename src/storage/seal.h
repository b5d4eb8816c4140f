// The seal (integrity checkpoint) and related files: checksummed metadata that Moldau keeps about its logs. They detect
// corruption in the data that Apache Kafka's checksums do not cover: base offsets, leader epochs, indexes, checkpoints
// and the set of segment files. Apache Kafka ignores these files.
//
// `moldau.manifest`, in a partition directory, describes the segments. `.moldau_seal`, in a log directory, records each
// log's offsets every few seconds. `moldau.end` records what cannot wait for that: the log start offset after
// DeleteRecords, and the log end offset of a partition with few in-sync replicas.
//
// This header only encodes and decodes them. See docs/internals/corruption.md.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/leader_epochs.h"
#include "base/uuid.h"
#include "protocol/record_batch.h"

namespace moldau::storage {

inline constexpr std::string_view manifest_file = "moldau.manifest";
inline constexpr std::string_view seal_file = ".moldau_seal";
inline constexpr std::string_view end_offset_file = "moldau.end";

// Summarizes the base offsets and leader epochs of a segment's batches. A default-constructed layout means unknown, as
// for a segment written by Apache Kafka.
struct SegmentLayout {
  Offset end_offset = no_offset;  // the offset after the last batch
  // True if the segment has no offset gaps and each batch matches the leader epoch history, so that any batch can be
  // validated against its neighbors.
  bool is_dense = false;
  uint32_t header_crc = 0;  // covers each batch's base offset, leader epoch and CRC; 0 if unknown

  [[nodiscard]] static SegmentLayout for_empty_segment(Offset base_offset) { return {base_offset, true, 1}; }
  void add(const protocol::RecordBatchHeader& batch);

  friend bool operator==(const SegmentLayout&, const SegmentLayout&) = default;
};

// Entry count and CRC of a transaction index.
struct TransactionIndexDigest {
  uint32_t count = 0;
  uint32_t crc = 0;
  friend bool operator==(const TransactionIndexDigest&, const TransactionIndexDigest&) = default;
};

struct SegmentSummary {
  static constexpr int64_t unknown_timestamp = INT64_MIN;

  Offset base_offset{INT64_MAX};
  uint32_t size_bytes = 0;
  SegmentLayout layout;
  int64_t max_timestamp_ms = unknown_timestamp;
  TransactionIndexDigest transaction_index;
  friend bool operator==(const SegmentSummary&, const SegmentSummary&) = default;
};

// Corruption that makes a replica untrustworthy. Excludes quarantined ranges (corrupt byte ranges that are withheld
// from readers), which are repaired in place.
struct LogCorruption {
  Offset truncation_offset = no_offset;  // offset at which to truncate the log and resume replication
  bool is_incomplete = false;            // the log tail has lost records that may have been committed
  // The only reason for truncation is an offset gap that nothing explains, and that the leader may have too.
  bool is_suspected = false;
  // Set if a power loss may have taken records from the end of the log, which is not corruption: the high watermark
  // that the log is known to have reached.
  Offset lost_tail_end = no_offset;
  bool has_lost_journal = false;  // the lost tail may go on beyond that offset, with acknowledged records

  [[nodiscard]] bool needs_truncation() const { return truncation_offset != no_offset; }
  [[nodiscard]] bool is_corrupt() const { return needs_truncation() || is_incomplete; }
  [[nodiscard]] bool has_lost_tail() const { return lost_tail_end != no_offset; }
  [[nodiscard]] bool must_catch_up() const { return is_incomplete || has_lost_tail(); }
  [[nodiscard]] bool needs_repair() const { return needs_truncation() || must_catch_up(); }
  friend bool operator==(const LogCorruption&, const LogCorruption&) = default;
};

// The last time that a replica of a compacted log had all committed records, or was empty.
struct LastCaughtUp {
  int64_t at_ms = -1;               // on the Log::expiry_now_ms() clock; -1 if unknown
  int64_t delete_retention_ms = 0;  // delete.retention.ms at that time
  friend bool operator==(const LastCaughtUp&, const LastCaughtUp&) = default;
};

// Identifies a producer snapshot, whose own checksum covers neither its offset nor its partition.
struct SnapshotDigest {
  Offset offset = no_offset;
  uint32_t crc = 0;  // covers the whole file
  friend bool operator==(const SnapshotDigest&, const SnapshotDigest&) = default;
};

// The state of one log when the seal was written. A default-constructed value means unknown.
struct LogSeal {
  Offset recovery_point{0};
  Offset log_start{0};  // 0 unless the log is tiered, or this is above the first segment's base offset
  Offset high_watermark{0};
  LeaderEpoch committed_epoch = no_leader_epoch;  // leader epoch of the last committed record
  uint32_t epochs_crc = 0;
  LastCaughtUp last_caught_up;
  SnapshotDigest snapshot;  // latest producer snapshot
  LogCorruption corruption;
  SegmentSummary active_segment;
  friend bool operator==(const LogSeal&, const LogSeal&) = default;
};

// What is known of a log that sleeps: all of its records are committed, stable and flushed, and its files are closed. A
// default-constructed value describes a log that has never had a record.
struct LogSummary {
  Offset start{0};
  Offset end{0};
  EpochEntry last_epoch{no_leader_epoch, Offset(0)};  // of the last record
  uint64_t size_bytes = 0;
  int64_t written_ms = -1;           // when the last record was written
  int64_t oldest_timestamp_ms = -1;  // the timestamp by which retention judges the oldest segment
  uint32_t oldest_segment_bytes = 0;
  uint32_t segment_count = 0;
  LeaderEpoch first_epoch = no_leader_epoch;  // of the first record
  uint16_t dirty_permille = 0;  // the share of the closed segments' bytes that has not been compacted, rounded up
  bool is_plain = true;         // every offset is a record: there are no transactions and no gaps

  friend bool operator==(const LogSummary&, const LogSummary&) = default;
};
using LogSummaryPtr = std::shared_ptr<const LogSummary>;

struct SealEntry {
  std::string topic;
  int32_t partition = 0;
  Uuid topic_id;
  Offset cleaner_offset{0};
  LogSeal log;
  bool is_tiered = false;  // not stored; as in Kafka, such a log's start offset is checkpointed even if it is 0
  LogSummaryPtr summary;   // set while the log sleeps; its files do not change until the seal has lost this
  friend bool operator==(const SealEntry&, const SealEntry&) = default;
};

struct DirectorySeal {
  int64_t broker_epoch = -1;       // identifies the run that wrote the seal
  bool is_final = false;           // written at clean shutdown, so the log end offsets are exact
  std::vector<SealEntry> entries;  // sorted by topic and partition

  // Returns null if the partition has no entry.
  [[nodiscard]] const SealEntry* find(std::string_view topic, int32_t partition) const;
  friend bool operator==(const DirectorySeal&, const DirectorySeal&) = default;
};

// The decoders return null if the file is corrupt.
[[nodiscard]] std::string encode_manifest(const std::vector<SegmentSummary>& segments);
[[nodiscard]] std::optional<std::vector<SegmentSummary>> decode_manifest(std::string_view file);
[[nodiscard]] std::string encode_seal(const DirectorySeal& seal);
// The two kinds of lines that make up the payload of a seal. An addition (base/sidecar.h) has only entries, which
// replace earlier ones for the same partition.
[[nodiscard]] std::string encode_seal_header(int64_t broker_epoch, bool is_final);
void append_seal_entry(std::string& payload, const SealEntry& entry);
[[nodiscard]] std::optional<DirectorySeal> decode_seal(std::string_view file);
struct RecordedOffsets {
  Offset end{0};
  Offset log_start{0};
};
[[nodiscard]] std::string encode_offsets(RecordedOffsets offsets);  // fixed length, so it can be overwritten in place
[[nodiscard]] std::optional<RecordedOffsets> decode_offsets(std::string_view file);

}  // namespace moldau::storage
