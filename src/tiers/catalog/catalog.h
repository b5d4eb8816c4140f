// Catalog: the remote logs that one partition of __remote_log_metadata describes, built by replaying it. Pure.
#pragma once

#include <map>
#include <vector>

#include "tiers/catalog/remote_log.h"

namespace moldau::tiers {

class Catalog {
 public:
  // Applies the records of the whole batches in `batches` that are at or after next_offset(). Anyone may produce to the
  // topic, so invalid records are skipped; the result has one message for each. Stops at a batch whose CRC is wrong.
  std::vector<std::string> replay(ByteView batches);
  void apply(MetadataRecord record, Offset offset);
  // Continues the replay at `offset`, past records that are deleted or corrupt.
  void skip_to(Offset offset) { next_offset_ = offset; }

  [[nodiscard]] Offset next_offset() const { return next_offset_; }
  // The leader epoch of the last batch, to detect a truncation of the metadata partition (KIP-595).
  [[nodiscard]] LeaderEpoch last_epoch() const { return last_epoch_; }

  // Empty for a partition without records. The reference is invalidated by the next change.
  [[nodiscard]] const RemoteLog& log_of(const PartitionId& partition) const;
  [[nodiscard]] const std::map<PartitionId, RemoteLog>& logs() const { return logs_; }
  void mark_missing(const RemoteSegment& segment);
  void unmark_missing(const PartitionId& partition);
  // Forgets a partition of a deleted topic, if it has no segments left.
  void forget(const PartitionId& partition);

  // How to keep the metadata partition small (docs/internals/tiered-storage.md).
  struct TrimPlan {
    Offset first_needed;                    // earlier records can be deleted
    std::vector<RemoteLog::Entry> repeats;  // segments whose records should be written again, oldest first
  };
  // Repeats up to `max_repeats` segments once they are followed by more than `max_dead_records` obsolete records.
  [[nodiscard]] TrimPlan plan_trim(int64_t max_dead_records, size_t max_repeats) const;

 private:
  std::map<PartitionId, RemoteLog> logs_;
  Offset next_offset_{0};
  LeaderEpoch last_epoch_ = no_leader_epoch;
};

}  // namespace moldau::tiers
