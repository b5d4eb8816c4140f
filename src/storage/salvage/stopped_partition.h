// StoppedPartition: the segments of a partition that no node has open. Used by the offline repair functions in
// salvage.h.
//
// Used by a single task on any shard. Process the segments in order, because transactions can span segments.
#pragma once

#include "storage/open_files.h"
#include "storage/producers/producer_state.h"
#include "storage/salvage/salvage.h"
#include "storage/segment/segment_verification.h"

namespace moldau::storage {

class StoppedPartition {
 public:
  StoppedPartition(runtime::Environment& environment, std::string directory, SalvageProgress progress);

  // Opens the segments and loads the producer snapshot at the first base offset, if any. Fails with invalid_request if
  // there are no segments.
  runtime::task<log_result<>> open();
  [[nodiscard]] const std::vector<SegmentPtr>& segments() const { return segments_; }
  [[nodiscard]] OpenFiles& open_files() { return open_files_; }

  // Verifies segment `n`, records the result in Segment::integrity(), and appends the segment's corrupt ranges to
  // `corrupt_ranges`. If the tail of the last segment is corrupt, that range's end offset is unknown and is reported as
  // INT64_MAX.
  runtime::task<log_result<SegmentVerificationResult>> verify_segment(size_t n,
                                                                      std::vector<QuarantinedRange>& corrupt_ranges);
  // Returns the transactions whose abort markers are in the intact parts of the segment.
  runtime::task<log_result<std::vector<AbortedTransaction>>> collect_aborted_transactions(SegmentPtr segment);

 private:
  runtime::task<log_result<>> load_producers(const std::vector<Offset>& snapshots);

  runtime::Environment& environment_;
  OpenFiles open_files_;
  std::string directory_;
  SalvageProgress progress_;
  uint64_t bytes_read_ = 0;
  ProducerState producers_;
  std::vector<SegmentPtr> segments_;
};

// Replaces a segment's transaction index.
runtime::task<log_result<>> write_transaction_index(Segment& segment, std::vector<AbortedTransaction> aborted);
runtime::task<log_result<>> sync_segment(Segment& segment);

}  // namespace moldau::storage
