// Types used by the Log interface: options, appends, reads and offsets.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/uuid.h"
#include "protocol/batch_validation.h"
#include "runtime/environment.h"
#include "runtime/trusted_clock.h"
#include "storage/directory_health.h"
#include "storage/log_config.h"
#include "storage/producers/producer_entry.h"
#include "storage/seal.h"

namespace moldau::storage {

class Journal;
class OpenFiles;

// Options and dependencies for opening a log. The log keeps using them while it is open.
struct LogOptions {
  [[nodiscard]] int64_t now_ms() const { return environment->wall_clock_ms(); }
  // The current time for all age-based deletion and expiration.
  [[nodiscard]] int64_t expiry_now_ms() const { return clock != nullptr ? clock->now_ms() : now_ms(); }

  runtime::Environment* environment = nullptr;
  OpenFiles* open_files = nullptr;  // file cache of the owning shard
  DirectoryHealthPtr health;        // health of the log directory
  std::string directory;            // partition directory: LOG_DIR/TOPIC-PARTITION
  std::string topic;
  int32_t partition = 0;
  std::optional<Uuid> topic_id;  // checked against partition.metadata, which is created if missing
  LogConfig config;
  ProducerStateConfig producers;
  // Values from the log directory's checkpoint files, or 0 if absent.
  Offset recovery_point{0};
  Offset log_start_offset{0};
  Offset high_watermark{0};
  Offset cleaner_offset{0};
  bool had_clean_shutdown = false;
  // The shutdown was unclean but the machine did not reboot, so all writes are still in the page cache (run_file.h).
  // Only the log tail can be torn, and recovery skips the rest.
  bool crashed_without_reboot = false;
  // A flush failed before the last shutdown. The page cache may hold data that never reached the disk, so the unflushed
  // segments are rewritten.
  bool had_failed_flush = false;
  // From the replay of the journal: all records below this offset were durable.
  Offset journaled_end{0};
  Journal* lost_journal = nullptr;  // set if the log directory had no journal to replay, or a damaged one
  // Whether the log maintains a manifest (a checksummed list of its segments), and validates at startup the data that
  // Kafka's checksums do not cover. See seal.h.
  bool keeps_manifest = false;
  // This log's entry in the log directory's seal (integrity checkpoint). Null if Apache Kafka may have modified the log
  // after the seal was written, in which case the manifest is not trusted.
  std::optional<LogSeal> seal;
  bool is_dense = false;                // the log never has offset gaps, like the metadata log
  LeaderEpoch leader_epoch{INT32_MAX};  // current leader epoch; no record can exceed it
  // Approximate limit on the bytes read to rebuild producer state after a process crash.
  uint64_t replay_limit_bytes = 2 << 20;
  const runtime::TrustedClock* clock = nullptr;  // for expiration; null selects the wall clock
};

// Statistics from loading a log: how much was verified, truncated or corrupt.
struct LoadReport {
  uint32_t segments = 0;
  uint32_t segments_recovered = 0;      // segments reread because they may contain unflushed data
  uint64_t bytes_checked = 0;           // tail bytes verified after a process crash
  uint32_t segments_rewritten = 0;      // segments copied to new files after a failed flush
  uint64_t bytes_truncated = 0;         // bytes removed from the log as a torn or unreadable tail
  uint32_t segments_dropped = 0;        // whole segments dropped after the torn tail
  std::vector<std::string> corruption;  // one message for each instance of corruption found
};

struct LeaderAppend {
  MutableByteView records;  // one batch, modified in place (offset, epoch, timestamp); must outlive the append
  LeaderEpoch leader_epoch;
  AppendOrigin origin = AppendOrigin::client;
  uint64_t verification_guard = 0;
  int transaction_version = -1;  // transaction.version of a coordinator's marker; -1 for clients
  // Set if an earlier batch from this producer may have been rejected. If the log has no state for the producer, the
  // append then fails with out_of_order_sequence_number, so that this batch cannot overtake the earlier batch.
  bool needs_known_producer = false;
  // In a former mirror topic, the records below this epoch are the source's. With `follows_failover`, the source may
  // have had more.
  LeaderEpoch first_own_epoch = no_leader_epoch;
  bool follows_failover = false;
  const protocol::RecordsCheck* records_check = nullptr;
};

struct AppendInfo {
  Offset first_offset = no_offset;  // no_offset: nothing was appended
  Offset last_offset = no_offset;
  int64_t max_timestamp_ms = -1;
  int64_t log_append_time_ms = -1;  // set for message.timestamp.type=LogAppendTime and for duplicates
  Offset log_start_offset;
  LeaderEpoch last_leader_epoch = no_leader_epoch;
  bool is_duplicate = false;  // the batch was already in the log; the offsets are those of the original append
  uint32_t size_bytes = 0;    // bytes written
};

// The upper bound of a read: log end offset, high watermark or last stable offset. Kafka: FetchIsolation.
enum class ReadIsolation : uint8_t { log_end, high_watermark, committed };

struct AbortedRange {
  ProducerId producer_id;
  Offset first_offset;
  friend bool operator==(const AbortedRange&, const AbortedRange&) = default;
};

// A range of a segment file. The file stays readable while `file` is held, even if its segment is deleted. After a
// truncation, reading it may return fewer than `size_bytes` bytes.
struct ReadInfo {
  runtime::FilePtr file;  // null if there is nothing to read
  uint64_t position = 0;
  uint32_t size_bytes = 0;
  bool is_first_batch_incomplete = false;
  // Base offset of the batch at `position`, which may precede the requested offset. For magic 0 and 1, this is the
  // batch's last offset instead.
  Offset first_batch_offset = no_offset;
  std::vector<AbortedRange> aborted;  // aborted transactions in the range; only for ReadIsolation::committed
  Offset high_watermark;
  Offset last_stable_offset;
  Offset log_start_offset;
  Offset log_end_offset;
};

struct OffsetLookupResult {
  int64_t timestamp_ms = -1;
  Offset offset = no_offset;
  LeaderEpoch leader_epoch = no_leader_epoch;
  friend bool operator==(const OffsetLookupResult&, const OffsetLookupResult&) = default;
};

// The special timestamps of ListOffsets.
inline constexpr int64_t latest_timestamp = -1;
inline constexpr int64_t earliest_timestamp = -2;
inline constexpr int64_t max_timestamp = -3;
inline constexpr int64_t earliest_local_timestamp = -4;
inline constexpr int64_t latest_tiered_timestamp = -5;
inline constexpr int64_t earliest_pending_upload_timestamp = -6;

struct ActiveProducer {
  ProducerId producer_id;
  ProducerEpoch epoch;
  int32_t last_sequence = -1;
  int64_t last_timestamp_ms = -1;
  int32_t coordinator_epoch = -1;
  Offset transaction_start_offset = no_offset;
};

// A range of corrupt records that is never served.
struct QuarantinedRange {
  Offset first_offset;
  Offset end_offset;  // exclusive
  std::string file;
  uint32_t position = 0;
  uint32_t size_bytes = 0;
  std::string reason;
};

// Offsets of a log that remote storage is known to hold.
struct UploadedRange {
  Offset from;
  Offset to;               // exclusive
  LeaderEpoch last_epoch;  // of the offset before `to`; identifies the records
};

struct SegmentInfo {
  Offset base_offset;
  uint32_t size_bytes = 0;
};

}  // namespace moldau::storage
