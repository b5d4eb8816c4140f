// LogState holds the persistent parts of a log: segments, leader epochs, producer state and flush progress.
//
// LogLoader builds the LogState from a partition directory. The Log then owns it and adds runtime state (high
// watermark, readers, background work). Used only on the log's shard. Functions that take a LockGuard modify files or
// the segment map, and require the log's mutex.
#pragma once

#include <string>
#include <vector>

#include "base/assert.h"
#include "base/leader_epochs.h"
#include "runtime/signal.h"
#include "storage/durability.h"
#include "storage/log/log_types.h"
#include "storage/log/producer_state_manager.h"
#include "storage/open_files.h"
#include "storage/segment/segment_map.h"

namespace moldau::storage {

struct LogState {
  using LockGuard = runtime::Mutex::Guard;
  struct DeletedFile {
    int64_t due_ms = 0;
    std::string path;
  };

  explicit LogState(LogOptions log_options) : options(std::move(log_options)), producers(options, segments) {}
  LogState(const LogState&) = delete;

  [[nodiscard]] const std::string& directory() const { return options.directory; }
  [[nodiscard]] const LogConfig& config() const { return options.config; }
  [[nodiscard]] runtime::FileSystem& files() const { return options.environment->files(); }
  // Opens a file without caching the handle.
  [[nodiscard]] runtime::task<runtime::io_result<runtime::FilePtr>> open_file(std::string path,
                                                                              runtime::OpenMode mode) const {
    return options.open_files->open(std::move(path), mode);
  }
  [[nodiscard]] Segment& active() const {
    MOLDAU_ASSERT(!segments.empty());
    return *segments.rbegin()->second;
  }

  [[nodiscard]] Offset log_start() const { return remote_start.value_or(local_start); }
  void set_start_offsets(Offset log_start, Offset first_local) {
    local_start = std::max(log_start, first_local);
    remote_start = log_start < local_start ? std::optional(log_start) : std::nullopt;
  }

  // Creates the segment object only, not its files.
  [[nodiscard]] SegmentPtr make_segment(Offset base_offset, bool has_transaction_index = false) const;
  // Removes segments from the log. Their files are renamed to `.deleted` and unlinked after file.delete.delay.ms.
  runtime::task<log_result<>> remove_segments(const LockGuard& lock, std::vector<SegmentPtr> removed);
  runtime::task<log_result<>> delete_snapshots_of(const LockGuard& lock, const std::vector<SegmentPtr>& removed);
  void schedule_file_deletion(const Segment& segment);

  // Writes leader-epoch-checkpoint if `epochs` has changed.
  runtime::task<log_result<>> write_epochs(const LockGuard& lock);
  // Like write_epochs(), but tolerates transient errors: the next append retries, and startup drops entries below the
  // log start offset.
  runtime::task<log_result<>> write_epochs_if_possible(const LockGuard& lock);

  // The manifest (`moldau.manifest`, which lists the segments and their sizes) must be removed before a segment is
  // deleted, replaced or truncated, and rewritten afterwards. After a crash, the manifest can then be missing or
  // incomplete but never wrong, so it is flushed only for compacted logs.
  runtime::task<log_result<>> remove_manifest(const LockGuard& lock);
  runtime::task<> write_manifest(const LockGuard& lock);
  // Whether the manifest lacks aborted transactions that recovery after a process crash would not rediscover.
  [[nodiscard]] bool has_aborts_missing_from_manifest() const {
    return active().summary().transaction_index != manifest_aborted_digest;
  }
  // `moldau.end` stores `recorded`. Its log end offset is trusted only after a process crash without a reboot, so it
  // needs no flush, and a failed write merely leaves an earlier offset. It must be cleared before the log is truncated,
  // or the truncation would look like data loss.
  runtime::task<> record_end_offset(const LockGuard& lock, Offset end);
  // Clears the log end offset before a truncation to `offset`, and the log start offset if that is higher.
  runtime::task<log_result<>> clear_recorded_offsets(const LockGuard& lock, Offset offset);
  // Durably records the log start offset. The next startup uses it if the seal is older.
  runtime::task<log_result<>> record_log_start(const LockGuard& lock, Offset offset);
  runtime::task<log_result<runtime::FilePtr>> write_recorded_offsets(const LockGuard& lock);
  // Returns the CRC of the leader epoch entries that start below `end`.
  [[nodiscard]] uint32_t epochs_crc(Offset end) const;

  // Records corruption, and logs `reason` unless it is the same as the previous reason.
  void record_corruption(LogCorruption found, std::string reason);

  LogOptions options;
  SegmentMap segments;  // never empty once loaded
  LeaderEpochs epochs;
  bool epochs_changed = false;  // `epochs` has changed since leader-epoch-checkpoint was last written
  ProducerStateManager producers;
  Durability durability;
  Offset local_start{0};  // the first offset that the segments serve
  // The log start offset if it is below `local_start`. The offsets in between are only in remote storage (KIP-405).
  std::optional<Offset> remote_start;
  LogCorruption corruption;
  std::string corruption_reason;
  TransactionIndexDigest
      manifest_aborted_digest;  // digest of the active segment's aborted transactions, as in the manifest
  RecordedOffsets recorded;
  std::optional<CachedFile> end_offset_file_handle;
  // The offset range whose batch headers were applied to the producer state without CRC verification after a process
  // crash.
  Offset unverified_replay_start{0};
  Offset unverified_replay_end{0};
  std::vector<DeletedFile> deleted_files;  // ordered by due time
};

}  // namespace moldau::storage
