// Durability: tracks the offset up to which a log is on stable storage.
//
// All records below the durable end offset are durable, in their segments or in the journal. Below the synced end
// offset they are durable in the segments. Below the recovery point, indexes and snapshots are too, so recovery after a
// power loss starts there. Invariant: recovery point <= synced end offset <= durable end offset <= log end offset. This
// class does no I/O: the Log flushes and then reports here. See docs/internals/durability.md.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace moldau::storage {

class Durability {
 public:
  [[nodiscard]] Offset recovery_point() const { return recovery_point_; }
  [[nodiscard]] Offset synced_end() const { return synced_end_; }
  [[nodiscard]] Offset durable_end() const { return durable_end_; }

  // Sets the initial state when the log is opened.
  void open_at(Offset recovery_point, Offset durable_end, int64_t now_ms);
  // Call after the records below `end` became durable in the journal.
  void on_commit(Offset end);
  // Call after their segments were synced.
  void on_sync(Offset end);
  // Call after everything below `end` was flushed: records, indexes, snapshots and directory entries.
  void on_flush(Offset end, int64_t now_ms);
  // Whether flush.ms has passed since the last flush.
  [[nodiscard]] bool is_flush_due(int64_t now_ms, int64_t flush_ms) const {
    return now_ms - last_flush_ms_ >= flush_ms;
  }

  // Call after the log was truncated to `end`. `records_end` is the offset after the last remaining record; it is below
  // `end` if `end` fell inside a batch, because the whole batch is removed.
  void on_truncation(Offset end, Offset records_end);

  // Call after the segments below `offset` were removed. Until the directory is synced, a power loss may bring those
  // segments back (as empty files, if they were never flushed).
  void on_removal(Offset offset);
  // Whether a flush starting at `from` must sync the directory to make segment removals durable.
  [[nodiscard]] bool has_removals_after(Offset from) const { return removed_below_ > from; }

 private:
  // The unused offsets at the end of a log that was truncated mid-batch.
  struct OffsetGap {
    Offset from = no_offset;
    Offset to = no_offset;
  };

  Offset recovery_point_{0};
  Offset synced_end_{0};
  Offset durable_end_{0};
  Offset removed_below_{0};
  OffsetGap truncation_gap_;
  int64_t last_flush_ms_ = 0;
};

}  // namespace moldau::storage
