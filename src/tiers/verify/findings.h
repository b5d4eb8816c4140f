// Compares what a cluster knows about its remote segments with a listing of its store. Pure.
//
// The cluster keeps uploading and deleting meanwhile, so its state is taken both before and after the listing.
#pragma once

#include <set>

#include "tiers/bucket/inventory.h"
#include "tiers/catalog/catalog.h"

namespace moldau::tiers {

struct Finding {
  enum class Kind : uint8_t {
    // Damage:
    gap,
    missing_object,
    damaged_object,
    no_point,
    outdated_point,
    incomplete_point,
    foreign_owner,
    // Harmless to records:
    unrecorded_segment,
    orphan,
    unknown_topic,
    no_backup,
  };
  Kind kind = Kind::gap;
  std::string subject;  // a partition, a key or a prefix
  std::string message;

  [[nodiscard]] bool is_damage() const { return kind < Kind::unrecorded_segment; }
  [[nodiscard]] std::string_view kind_name() const;
};

struct PartitionState {
  std::string topic;
  PartitionId id;
  LeaderEpoch leader_epoch;
  Offset local_start;  // before the listing
  Offset log_start;    // after it, like the next
  Offset high_watermark;
};

struct PartitionCheck {
  std::vector<Finding> findings;
  std::vector<RemoteSegmentPtr> segments;  // those that must be in the store, and are
};

// `announced` has the ids of all segments that were in the catalog at some time between `before` and `after`.
[[nodiscard]] PartitionCheck check_partition(const PartitionState& partition, const StoredPartition& stored,
                                             const RemoteLog& before, const RemoteLog& after,
                                             const std::set<Uuid>& announced);

}  // namespace moldau::tiers
