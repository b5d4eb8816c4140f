// IndexVerifier: validates a segment's offset index and time index against the segment's batches, which the caller
// passes in log order.
//
// Does no I/O and may be used on any thread. All index entries are held in memory: 5 MB for a 1 GB segment. Missing
// entries are allowed. An index is invalid if it would position a reader past the requested offset, or contains a
// timestamp that no record has.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "protocol/record_batch.h"
#include "storage/segment/segment_integrity.h"

namespace moldau::storage {

// The entries of an index file, without the trailing zeros that are preallocated while the segment is active.
[[nodiscard]] ByteView without_preallocation(ByteView index, size_t entry_bytes);

class IndexVerifier {
 public:
  IndexVerifier(Offset base_offset, Bytes offset_index, Bytes time_index);

  void add_batch(const protocol::RecordBatchHeader& batch, uint64_t position);
  // Call after the last batch. `corrupt_ranges` are the parts of the log that were skipped, `end` is the offset after
  // the last batch, and `limit` is an exclusive upper bound on the segment's offsets.
  void finish(const std::vector<CorruptRange>& corrupt_ranges, Offset end, Offset limit);

  // Empty if the index is valid.
  [[nodiscard]] const std::string& offset_index_error() const { return offset_error_; }
  [[nodiscard]] const std::string& time_index_error() const { return time_error_; }
  // Detects a lost segment tail. Returns an offset in [end, limit) that an index references but the segment no longer
  // contains, or null. `size` is the segment size in bytes, and `end` is the offset after the last scanned batch. An
  // index entry that is merely invalid does not count as data loss.
  [[nodiscard]] std::optional<Offset> find_lost_offset(uint64_t size, Offset end, Offset limit) const;

 private:
  struct OffsetEntry {
    Offset offset;
    uint32_t position = 0;
    bool is_matched = false;
  };
  struct TimeEntry {
    int64_t timestamp_ms = -1;
    Offset offset;
    bool is_matched = false;
  };

  std::vector<OffsetEntry> offset_entries_;
  std::vector<TimeEntry> time_entries_;
  size_t next_offset_entry_ = 0;
  size_t next_time_entry_ = 0;
  int64_t max_timestamp_ms_ = -1;
  std::string offset_error_;
  std::string time_error_;
};

// Checks a transaction index for internal consistency. Returns the error, or an empty string. Thread-safe.
[[nodiscard]] std::string transaction_index_error(ByteView bytes, Offset base_offset, Offset limit);

}  // namespace moldau::storage
