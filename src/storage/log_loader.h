// LogLoader: reads the files of a partition's directory into a LogState, once, when the log is opened.
//
// The steps and their order are Kafka's (LogLoader), so that either finds what it expects after the other:
// leftovers of deletion and compaction, segments, recovery of what may not have been flushed, a log start beyond the
// end, leader epochs, producers. Where Kafka would cut damaged records that were once flushed, they are kept or set
// aside and reported. docs/internals/recovery.md has the whole story.
#pragma once

#include <string>
#include <vector>

#include "storage/log_state.h"

namespace moldau::storage {

class LogLoader {
 public:
  using Held = runtime::Mutex::Held;

  // `held`: the mutex of the log that `log` belongs to.
  LogLoader(LogState& log, LoadReport& report, const Held& held) : log_(log), report_(report), held_(held) {}
  // Gives the log end.
  runtime::task<log_result<Offset>> load();

 private:
  // log_leftovers.cc
  runtime::task<log_result<>> clear_leftovers();
  runtime::task<log_result<>> finish_swaps(const std::vector<SegmentFileName>& swaps);
  runtime::task<log_result<>> read_small_files();
  runtime::task<log_result<>> open_segments();
  runtime::task<log_result<Offset>> find_end();
  void set_offsets(Offset end);
  runtime::task<log_result<>> load_producers(Offset end);
  runtime::task<log_result<>> rebuild_producers(Offset end);
  runtime::task<log_result<>> recover_unflushed();
  // Gives the segment that must be split before recovery begins anew; null when it is done.
  runtime::task<log_result<SegmentPtr>> recover_until_overflow();
  // `cut`: what follows cannot be right. `overflown`: recovery did not reach the segment's end.
  enum class Recovered : uint8_t { whole, cut, overflown };
  // From `from` on, a place where a batch begins; the producers of what lies below their end offset are known.
  runtime::task<log_result<Recovered>> recover(SegmentPtr segment, Segment::IndexedTo from);
  // log_gaps.cc: offsets that are missing between two segments. `end`: where the records of `segment` end.
  runtime::task<log_result<>> check_gaps();
  [[nodiscard]] bool is_torn_at(Segment& segment, Offset end) const;
  runtime::task<log_result<bool>> is_gap_damage(SegmentPtr segment, Offset next_base);
  // The first manifest is written after the second segment is created.
  [[nodiscard]] bool may_be_in_first_roll() const;
  // log_kill.cc: the process was killed and the machine ran on. Reads the end of the last segment alone.
  runtime::task<log_result<>> recover_killed();
  runtime::task<log_result<Recovered>> recover_end(SegmentPtr last);
  runtime::task<log_result<Segment::IndexedTo>> skim(SegmentPtr last, Segment::IndexedTo from);
  // log_seal_check.cc: compares what is found with the manifest and the seal.
  runtime::task<log_result<>> read_manifest();
  runtime::task<log_result<>> read_end();
  runtime::task<log_result<>> check_segments();
  runtime::task<log_result<>> check_transaction_index(SegmentPtr segment, std::optional<AbortedDigest> expected,
                                                      bool may_have_more);
  void take_layout(Segment& segment, const SegmentFacts* facts, bool may_have_grown);
  void note_missing_segments();
  void check_without_manifest();
  runtime::task<log_result<>> check_sealed_end();
  void recover_from(Offset offset, const std::string& why);
  runtime::task<log_result<>> check_epochs(Offset end);
  // Where batches and history begin to differ; null if they agree.
  runtime::task<log_result<std::optional<Offset>>> first_wrong_epoch(Offset end);
  runtime::task<log_result<>> rebuild_epochs_below(Offset offset);
  void check_end(Offset end);
  runtime::task<log_result<>> renew_manifest();
  [[nodiscard]] const SegmentFacts* listed(Offset base_offset) const;
  // Whether the page cache, and with it all that the last run wrote, has survived.
  [[nodiscard]] bool has_kept_writes() const { return log_.options.had_clean_shutdown || log_.options.was_only_killed; }

  // log_rewrite.cc: puts what a failed flush may have kept from the medium there.
  runtime::task<log_result<>> rewrite_unflushed(Offset end);
  runtime::task<log_result<>> rewrite(SegmentPtr segment);
  runtime::task<log_result<>> feed_recovered(SegmentPtr segment, const protocol::RecordBatchHeader& batch,
                                             ByteView bytes);
  void note_epoch(const protocol::RecordBatchHeader& batch);
  runtime::task<log_result<>> set_aside(SegmentPtr segment, uint32_t from_position);
  runtime::task<log_result<>> drop_segments_after(Offset base_offset, bool set_aside);
  runtime::task<log_result<>> drop(const std::vector<SegmentPtr>& segments);
  // log_split.cc: makes several segments of one whose offsets are too far apart for its indexes.
  struct Piece {
    Offset base_offset;
    uint32_t begin = 0;  // in the segment's file
    uint32_t end = 0;
  };
  runtime::task<log_result<>> split(SegmentPtr segment);
  runtime::task<log_result<>> split_overflown();
  runtime::task<log_result<std::vector<Piece>>> pieces_of(SegmentPtr segment);
  runtime::task<log_result<>> write_piece(SegmentPtr from, Piece piece);
  [[nodiscard]] std::string path(const SegmentFileName& name) const {
    return file_path(log_.directory(), name.base_offset, name.kind, name.stage);
  }
  [[nodiscard]] bool has_file(Offset base_offset, FileKind kind) const;
  void damaged(std::string what, LogDamage damage = {});

  LogState& log_;
  LoadReport& report_;
  const Held& held_;
  std::vector<std::string> other_files_;                    // names that are none of a segment's
  std::vector<SegmentFileName> files_;                      // live ones, by base offset
  std::optional<std::vector<SegmentFacts>> manifest_;       // null: there is none to be trusted
  std::optional<std::vector<SegmentFacts>> void_manifest_;  // no seal says that it is of the last run
  Offset recorded_end_{0};                                  // in `moldau.end`
  Offset written_end_{0};                                   // up to which the last run is known to have written
  std::optional<Offset> recover_from_;                      // because something that the records imply is damaged
  Offset found_end_ = no_offset;                            // after a clean shutdown, once it has been read
  bool has_epochs_ = false;                                 // the history could be read
  bool is_manifest_stale_ = false;
  bool is_manifest_damaged_ = false;
};

}  // namespace moldau::storage
