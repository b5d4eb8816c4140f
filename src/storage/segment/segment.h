// Segment: one file of a partition's log with its three indexes.
//
// The last segment of a log is the active segment: it receives appends, and its indexes are preallocated. Reads need no
// lock, and see the data below size_bytes() at the time they start. Modifying a segment requires the log's mutex. Only
// batch headers are parsed. Kafka: LogSegment.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "runtime/signal.h"
#include "storage/batch_scanner.h"
#include "storage/file_names.h"
#include "storage/log_config.h"
#include "storage/seal.h"
#include "storage/segment/offset_index.h"
#include "storage/segment/segment_integrity.h"
#include "storage/segment/time_index.h"
#include "storage/segment/transaction_index.h"

namespace moldau::storage {

// The location and metadata of a batch in the segment file.
struct BatchLocation {
  Offset base_offset;
  Offset last_offset;
  uint32_t position = 0;
  uint32_t size_bytes = 0;
  LeaderEpoch leader_epoch;
  int64_t max_timestamp_ms = -1;
  uint32_t scan_start = 0;  // file position at which the search for this batch started

  static BatchLocation of(const protocol::RecordBatchHeader& batch, uint32_t position, uint32_t scan_start);
};

// What is known about the number of records in a segment; see storage/log/count_records.h.
struct RecordCensus {
  enum class Kind : uint8_t { unknown, plain, mixed };  // plain: no transactions, and no batch has lost records
  Kind kind = Kind::unknown;
  bool is_estimate = false;
  uint32_t counted_bytes = 0;  // `records` is valid while the segment has this size
  int64_t records = 0;

  [[nodiscard]] static bool is_plain(const protocol::RecordBatchHeader& batch) {
    return batch.magic < 2 || (!batch.is_transactional() && batch.count == int64_t{batch.last_offset_delta} + 1);
  }
};

class Segment {
 public:
  // `directory` is owned by the log and must outlive the segment.
  Segment(OpenFiles& cache, const std::string& directory, Offset base_offset, int64_t created_ms,
          int64_t roll_jitter_ms, bool has_transaction_index, FileStage stage = FileStage::live);

  [[nodiscard]] Offset base_offset() const { return base_offset_; }
  [[nodiscard]] uint32_t size_bytes() const { return size_bytes_; }
  [[nodiscard]] std::string path(FileKind kind) const { return file_path(directory_, base_offset_, kind, stage_); }

  // Creates an empty segment file.
  runtime::task<log_result<>> create();
  // Opens an existing segment file and reads its size.
  runtime::task<log_result<>> open_existing();

  // Appends `parts` and updates the indexes. On error, the segment is unchanged.
  runtime::task<log_result<>> append(std::span<const ByteView> parts,
                                     std::span<const protocol::RecordBatchHeader> batches, const LogConfig& config);

  struct RollParams {
    int64_t now_ms = 0;
    int64_t max_timestamp_ms = 0;  // largest timestamp in the append
    Offset last_offset;            // last offset in the append
    uint32_t size_bytes = 0;       // size of the append
  };
  // Whether the append needs a new segment.
  runtime::task<log_result<bool>> should_roll(RollParams params, const LogConfig& config);

  // Returns the first batch whose last offset is at least `offset`, or null if there is none. Fails with
  // corrupt_message if the offset is quarantined, i.e. in a known corrupt range.
  runtime::task<log_result<std::optional<BatchLocation>>> find(Offset offset) { return find(offset, false); }
  // Like find(), but also fails with corrupt_message if the index or a scanned header is inconsistent. Used for reads.
  runtime::task<log_result<std::optional<BatchLocation>>> find_strict(Offset offset) { return find(offset, true); }
  // The offset after the last batch appended since the segment was opened or truncated, or the base offset if none.
  [[nodiscard]] Offset appended_end() const { return newest_batch_ ? newest_batch_->last_offset + 1 : base_offset_; }
  // The offset that follows the last batch; the base offset if there is none.
  runtime::task<log_result<Offset>> read_next_offset();
  // Returns the largest timestamp and the last offset of its batch, or (-1, base) if no record has a timestamp.
  runtime::task<log_result<TimestampOffset>> max_timestamp();
  // Returns the max timestamp of the first batch, or null if the segment is empty.
  runtime::task<log_result<std::optional<int64_t>>> first_batch_timestamp();
  // For time-based retention: the largest timestamp, or the file's modification time if there is none.
  runtime::task<log_result<int64_t>> largest_timestamp_ms();
  // Returns a file position at or before the first batch that contains or follows `offset`.
  runtime::task<log_result<uint32_t>> scan_start_position(Offset offset);
  struct IndexSizes {
    uint64_t offset_bytes = 0;
    uint64_t time_bytes = 0;
  };
  runtime::task<log_result<IndexSizes>> index_sizes();
  // Returns an upper bound on the offsets in the `size_bytes` bytes at `position`, or null if the range extends past
  // the last index entry.
  runtime::task<log_result<std::optional<Offset>>> upper_bound_offset(uint32_t position, uint32_t size_bytes);
  // Returns the position from which to scan for records with timestamp >= `timestamp_ms` and offset >= `start`.
  runtime::task<log_result<uint32_t>> position_for_timestamp(int64_t timestamp_ms, Offset start);

  // Tracks which bytes of the file are verified or corrupt.
  [[nodiscard]] SegmentIntegrity& integrity() { return integrity_; }

  // Invalidates verification results that are more than five minutes old or that predate a write by another process.
  // Calls stat at most every 20 ms, and only while the file is open. Returns false if the file size changed
  // unexpectedly.
  [[nodiscard]] bool invalidate_stale_verification(int64_t now_ms);
  // Whether another process may have replaced batches in the file since it was last fully verified.
  [[nodiscard]] bool may_have_been_replaced() const { return may_have_been_replaced_; }
  void record_own_write(int64_t now_ms) { expected_modified_ms_ = last_stat_ms_ = now_ms; }
  // Like record_own_write(), for an append at `position`.
  void record_own_append(uint32_t position, int64_t now_ms);
  // Whether this process has appended to the segment. If so, the modification time may not reveal an external write,
  // because a later append overwrites that time.
  [[nodiscard]] bool was_appended_to() const { return append_period_start_ms_ >= 0; }
  // Whether the byte at `position` was appended within the last few hundred milliseconds, as is typical for reads by
  // caught-up followers and consumers.
  [[nodiscard]] bool was_recently_appended(uint32_t position, int64_t now_ms) const;

  // The expected batch layout, regardless of the actual file contents.
  [[nodiscard]] SegmentLayout& layout() { return layout_; }
  [[nodiscard]] RecordCensus& census() { return census_; }
  // Returns the segment's entry for the manifest and the seal (integrity checkpoint; see seal.h).
  [[nodiscard]] SegmentSummary summary() const;
  // Sets the expected largest timestamp. The time index is rebuilt if its last entry has a different timestamp.
  void expect_max_timestamp(int64_t timestamp_ms) { expected_max_timestamp_ms_ = timestamp_ms; }

  [[nodiscard]] TransactionIndex& transaction_index() { return transaction_index_; }
  runtime::task<> append_aborted(AbortedTransaction aborted);
  // Removes transaction index entries whose marker is at or after `offset`. The records are not affected.
  runtime::task<log_result<>> truncate_transaction_index(Offset offset);
  // Fails with corrupt_message if the transaction index is corrupt.
  runtime::task<log_result<std::vector<AbortedTransaction>>> read_aborted();
  // Collects the aborted transactions that overlap [from, upper_bound). Returns true if later segments cannot contain
  // more. Fails like read_aborted().
  runtime::task<log_result<bool>> collect_aborted(Offset from, Offset upper_bound,
                                                  std::vector<AbortedTransaction>& into);

  // Removes all batches with offsets at or above `offset`, and returns the number of bytes truncated.
  runtime::task<log_result<uint32_t>> truncate_to(Offset offset, int64_t now_ms);
  // Truncates the log file but not the indexes. Used by recovery.
  runtime::task<log_result<>> truncate_file(uint32_t size_bytes);

  // Called when the segment becomes inactive. Indexes the largest timestamp and trims the index files.
  runtime::task<log_result<>> on_become_inactive();
  // Does the work of on_become_inactive(), but only for indexes that are loaded or required by expect_indexes(). Then
  // closes the files.
  runtime::task<log_result<>> close();
  void close_files();
  // Makes close() create the index files even if they were never used. This matches Kafka, which creates the active
  // segment's indexes when it opens a log.
  void expect_indexes() { expects_indexes_ = true; }
  // Writes pending index entries, and returns the files to sync to make the segment durable.
  runtime::task<log_result<std::vector<runtime::FilePtr>>> prepare_flush(const LogConfig& config);
  runtime::task<log_result<runtime::FilePtr>> log_file();

  // Rebuilds the offset and time indexes, skipping quarantined ranges. Does not modify the log file. Returns false if
  // indexing stopped at an offset overflow.
  runtime::task<log_result<bool>> rebuild_indexes(LogConfig config);
  // For recovery: clear the indexes, then index the batches one at a time.
  runtime::task<log_result<>> reset_indexes();
  runtime::task<log_result<>> index_recovered_batch(const protocol::RecordBatchHeader& batch, uint32_t position,
                                                    const LogConfig& config);
  runtime::task<log_result<>> finish_recovery();
  // resume_indexes() loads the active segment's indexes after a process crash, keeping the entries that were written
  // and that match the log. It returns the batch at which recovery must resume, or position 0 if there is no usable
  // index entry.
  struct ResumePoint {
    Offset base_offset;
    uint32_t position = 0;
  };
  runtime::task<log_result<ResumePoint>> resume_indexes();
  // Loads both indexes so that prepare_flush() includes them.
  runtime::task<log_result<>> load_indexes();
  [[nodiscard]] bool can_index_offset(Offset offset) const {
    return offset - base_offset_ >= 0 && offset - base_offset_ <= INT32_MAX;
  }
  // Whether `offset` overflows the relative index offset. Compaction in old Kafka versions created such segments
  // (KAFKA-6264).
  [[nodiscard]] bool overflows_index(Offset offset) const { return offset - base_offset_ > INT32_MAX; }

  // Renames the segment's files to have the suffix of `stage`, starting with the log file.
  runtime::task<log_result<>> change_stage(FileStage stage);
  // Whether the segment's files have been or are being renamed to `.deleted`. Readers that still hold the segment may
  // fail to open those files.
  [[nodiscard]] bool is_deleted() const { return is_deleted_; }
  // Call before replacing this segment. Keeps its files open for as long as the segment is referenced, so that
  // in-flight reads can finish.
  runtime::task<log_result<>> pin_files();
  // The file's modification time. Retention uses it if no record has a timestamp.
  runtime::task<log_result<int64_t>> modified_ms();
  runtime::task<log_result<>> set_modified_ms(int64_t modified_ms);
  // Deletes the files of discarded compaction output.
  runtime::task<log_result<>> remove_files();

 private:
  runtime::task<log_result<>> ensure_offset_index();
  runtime::task<log_result<>> ensure_time_index();
  // Returns null if no complete batch starts at `position`.
  runtime::task<log_result<std::optional<protocol::RecordBatchHeader>>> header_at(uint32_t position);
  runtime::task<log_result<std::optional<BatchLocation>>> find_truncation_point(Offset offset);
  runtime::task<log_result<std::optional<BatchLocation>>> find(Offset offset, bool is_strict);
  [[nodiscard]] log_result<uint32_t> scan_start_after_corruption(Offset offset, uint32_t position) const;
  runtime::task<log_result<bool>> index_range(uint32_t begin, uint32_t end, const LogConfig& config);
  void index_batch(const protocol::RecordBatchHeader& batch, uint32_t position, uint32_t index_interval_bytes);
  runtime::task<log_result<>> write_indexes(uint32_t full_size_bytes);

  const std::string& directory_;
  Offset base_offset_;
  FileStage stage_;
  bool is_deleted_ = false;
  bool are_files_pinned_ = false;
  CachedFile log_;
  OffsetIndex offset_index_;
  TimeIndex time_index_;
  TransactionIndex transaction_index_;
  SegmentIntegrity integrity_;
  SegmentLayout layout_;
  RecordCensus census_;
  int64_t expected_max_timestamp_ms_ = SegmentSummary::unknown_timestamp;
  int64_t expected_modified_ms_;  // a later modification time indicates an external write
  int64_t last_stat_ms_ = -1;
  int64_t append_period_start_ms_ = -1;            // start time of the latest append period (100 ms)
  uint32_t append_period_position_ = 0;            // file position at the start of that period
  uint32_t previous_period_position_ = 0;          // file position at the start of the previous period
  std::optional<uint64_t> unexpected_size_bytes_;  // last unexpected file size observed
  bool may_have_been_replaced_ = false;
  bool was_modified_externally_ = false;  // may also be set by clock skew on a network file system
  int64_t verified_since_ms_;
  uint32_t size_bytes_ = 0;
  uint32_t bytes_since_index_entry_ = 0;
  int64_t created_ms_;
  int64_t roll_jitter_ms_;
  bool expects_indexes_ = false;
  std::optional<int64_t> first_timestamp_ms_;     // cached timestamp of the first batch
  std::optional<TimestampOffset> max_timestamp_;  // loaded lazily
  runtime::Mutex rebuild_mutex_;  // while it is locked, the indexes and max_timestamp_ cover only some of the batches
  std::optional<BatchLocation> newest_batch_;  // last appended batch; fast path for tail reads
};

using SegmentPtr = std::shared_ptr<Segment>;

}  // namespace moldau::storage
