// LogLoader loads a partition directory into a LogState when the log is opened.
//
// It follows the same steps in the same order as Kafka's LogLoader, so that either broker can open a directory left by
// the other: clean up after interrupted deletion and compaction, open segments, recover unflushed segments, handle a
// log start offset past the log end offset, and load leader epochs and producer state. Where Kafka would truncate
// corrupt records that had been flushed, Moldau reports the corruption and keeps the records, either in place or in a
// `.damaged` file. See docs/internals/recovery.md.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "storage/log/log_state.h"
#include "storage/log/recovery/recovery_table.h"

namespace moldau::storage {

class LogLoader {
 public:
  using LockGuard = runtime::Mutex::Guard;

  // `lock` is the lock on the Log that owns `log`.
  LogLoader(LogState& log, LoadReport& report, const LockGuard& lock) : log_(log), report_(report), lock_(lock) {}
  // Returns the log end offset.
  runtime::task<log_result<Offset>> load();

 private:
  // log_temp_files.cc
  runtime::task<log_result<>> remove_temp_files();
  runtime::task<log_result<>> finish_swaps(const std::vector<SegmentFileName>& swaps);
  runtime::task<log_result<>> read_metadata_files();
  runtime::task<log_result<>> open_segments();
  runtime::task<log_result<Offset>> find_log_end_offset();
  void set_offsets(Offset end);
  runtime::task<log_result<>> load_producers(Offset end);
  runtime::task<log_result<>> rebuild_producers(Offset end);
  runtime::task<log_result<>> recover_unflushed();
  // `truncated`: an invalid tail and all later segments were removed. `overflowed`: recovery stopped at an index offset
  // overflow.
  enum class RecoveryOutcome : uint8_t { intact, truncated, overflowed };
  // Recovers the segment starting at the batch boundary `from`. Batches that the producer state already reflects are
  // not replayed.
  runtime::task<log_result<RecoveryOutcome>> recover(SegmentPtr segment, Segment::ResumePoint from);
  // log_gaps.cc: offset gaps before and between segments.
  runtime::task<log_result<>> check_gaps();
  void check_head();
  [[nodiscard]] Offset first_listed_in(Offset from, Offset to) const;
  [[nodiscard]] recovery::Listing listing_of(const Segment& segment, Offset next_base) const;
  // log_tail_recovery.cc: recovery after a process crash without a reboot. Reads only the tail of the last segment.
  runtime::task<log_result<>> recover_after_process_crash();
  runtime::task<log_result<RecoveryOutcome>> recover_tail(SegmentPtr last);
  runtime::task<log_result<Segment::ResumePoint>> scan_headers(SegmentPtr last, Segment::ResumePoint from);
  // log_seal_check.cc: validates the files against the manifest (segment list) and the seal (integrity checkpoint).
  runtime::task<log_result<>> read_manifest();
  runtime::task<log_result<>> read_end_offset_file();
  runtime::task<log_result<>> check_segments();
  runtime::task<log_result<>> check_transaction_index(SegmentPtr segment,
                                                      std::optional<TransactionIndexDigest> expected,
                                                      bool may_have_more);
  void apply_layout(Segment& segment, const SegmentSummary* summary, bool may_have_grown);
  void require_recovery_from(Offset offset, const std::string& reason);
  runtime::task<log_result<>> check_epochs(Offset end);
  // Returns the offset from which the batches and the leader epoch history may diverge, or null if they agree.
  runtime::task<log_result<std::optional<Offset>>> find_epoch_mismatch(Offset end);
  runtime::task<log_result<>> rebuild_epochs_below(Offset offset);
  void check_log_end_offset(Offset end, recovery::Shutdown shutdown);
  runtime::task<log_result<>> refresh_manifest();
  // The evidence that all findings share, for a finding at `offset`.
  [[nodiscard]] recovery::Evidence evidence_of(recovery::Finding finding, Offset offset) const;
  // Consults the table, and reports and records its verdict. `offset` is where a corrupt log must be truncated, or
  // where a lost tail ended. The caller changes the files.
  recovery::Verdict judge(const recovery::Evidence& evidence, Offset offset, const std::string& finding);
  [[nodiscard]] Offset flushed_end() const {
    return std::max({log_.options.recovery_point, log_.options.journaled_end, min_written_end_offset_});
  }
  // Whether every write from before the restart survived, on disk or in the page cache.
  [[nodiscard]] bool all_writes_survived() const {
    return log_.options.had_clean_shutdown || log_.options.crashed_without_reboot;
  }

  // log_rewrite.cc: rewrites data that may not have reached the disk because of a failed flush.
  runtime::task<log_result<>> rewrite_unflushed(Offset end);
  runtime::task<log_result<>> replay_recovered_batch(SegmentPtr segment, const protocol::RecordBatchHeader& batch,
                                                     ByteView bytes);
  void record_epoch(const protocol::RecordBatchHeader& batch);
  // Copies the bytes [begin, end) of a segment to a new file, and flushes it.
  runtime::task<log_result<>> copy_bytes(SegmentPtr segment, uint32_t begin, uint32_t end, std::string path);
  runtime::task<log_result<>> copy_to_damaged_file(SegmentPtr segment, uint32_t from_position);
  runtime::task<log_result<>> drop_segments_after(Offset base_offset, bool keep_copies);
  runtime::task<log_result<>> drop_segments(const std::vector<SegmentPtr>& segments);
  // log_split.cc: splits a segment with an index offset overflow.
  struct SplitRange {
    Offset base_offset;
    uint32_t begin = 0;  // position in the segment file
    uint32_t end = 0;
  };
  runtime::task<log_result<>> split(SegmentPtr segment);
  runtime::task<log_result<std::vector<SplitRange>>> find_split_ranges(SegmentPtr segment);
  [[nodiscard]] std::string path(const SegmentFileName& name) const {
    return file_path(log_.directory(), name.base_offset, name.kind, name.stage);
  }
  [[nodiscard]] std::string path(std::string_view name) const { return fmt::format("{}/{}", log_.directory(), name); }
  [[nodiscard]] bool has_file(Offset base_offset, FileKind kind) const;
  [[nodiscard]] bool has_file(std::string_view name) const { return std::ranges::count(other_files_, name) > 0; }
  void report_corruption(std::string message, LogCorruption corruption = {});

  LogState& log_;
  LoadReport& report_;
  const LockGuard& lock_;
  std::vector<std::string> other_files_;  // names of non-segment files
  std::vector<SegmentFileName> files_;    // live files, sorted by base offset
  std::vector<SegmentSummary> manifest_;
  recovery::Manifest manifest_state_ = recovery::Manifest::disabled;
  Offset min_written_end_offset_{0};  // minimum log end offset before the restart
  // Where recovery must start because data derived from the records, such as an index, is corrupt.
  std::optional<Offset> forced_recovery_offset_;
  Offset cached_end_offset_ = no_offset;  // cached log end offset after a clean shutdown
  bool has_epoch_checkpoint_ = false;     // the leader epoch checkpoint was readable
  bool is_manifest_stale_ = false;
  bool has_lost_journal_ = false;
};

}  // namespace moldau::storage
