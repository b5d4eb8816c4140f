// Where a restored log starts, and where its remote segments end and its tails begin. A pure function. See
// docs/internals/backup.md.
#pragma once

#include "tiers/catalog/remote_log.h"
#include "tiers/catalog/tail.h"

namespace moldau::tiers {

// A segment that lacks an object, or whose manifest is damaged.
struct BrokenSegment {
  OffsetRange offsets;        // empty if the end is unknown
  bool has_manifest = false;  // otherwise its upload or deletion may just have been interrupted
};

// What the store holds of a partition.
struct StoredLog {
  std::vector<RemoteSegmentPtr> segments;  // complete ones, of any history
  std::vector<BrokenSegment> broken;
  std::vector<Tail> tails;  // of any history
  History history;          // of the last leader that wrote to the store
  Offset log_start;         // as far as that leader's object says
  bool is_tiered = false;
};

struct PartitionPlan {
  Offset log_start;
  // Offsets before the log start offset that the backup does not know to be deleted. Retention may have come after it.
  OffsetRange vanished;
  Offset local_start;
  RemoteSegmentPtr last_segment;  // ends at the local start offset; null if there is none
  std::vector<OffsetRange> gaps;  // between the two start offsets
  std::vector<Tail> tails;        // of the restored history
  bool skips_segments = false;    // complete segments follow an upload that had not finished
};

[[nodiscard]] PartitionPlan plan_partition(const StoredLog& stored);

}  // namespace moldau::tiers
