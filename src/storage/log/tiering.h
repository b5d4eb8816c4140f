// What a tiered log exchanges with remote storage (KIP-405). Plain data; the log itself never contacts the store.
#pragma once

#include "base/bytes.h"
#include "base/leader_epochs.h"
#include "runtime/file.h"

namespace moldau::storage {

// The files that accompany a segment in remote storage, in their on-disk formats.
struct SegmentIndexFiles {
  Bytes offset_index;
  Bytes time_index;
  Bytes producer_snapshot;  // as of the segment's end
  Bytes leader_epochs;      // leader-epoch-checkpoint with all epochs up to the segment's end
  Bytes transaction_index;  // empty if the segment has no abort markers
  friend bool operator==(const SegmentIndexFiles&, const SegmentIndexFiles&) = default;
};

// A closed segment that has been verified for an upload.
struct SegmentUpload {
  Offset base_offset;
  Offset end_offset;  // exclusive
  int64_t max_timestamp_ms = -1;
  LeaderEpochs epochs;    // the leader epochs within the segment
  bool is_dense = false;  // the offsets have no gaps
  runtime::FilePtr file;
  uint32_t size_bytes = 0;
  SegmentIndexFiles indexes;
};

// The part of a log that is only in remote storage: the offsets in [log_start, end).
struct RemotePrefix {
  Offset log_start;
  Offset end;
  LeaderEpochs epochs;
  Bytes producer_snapshot;  // as of `end`; empty if there are no producers
};

}  // namespace moldau::storage
