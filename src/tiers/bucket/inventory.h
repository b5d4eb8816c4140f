// Inventory: everything in a store, from one listing. For commands.
#pragma once

#include <map>

#include "tiers/bucket/owners.h"
#include "tiers/bucket/stored_points.h"

namespace moldau::tiers {

struct StoredPartition {
  std::string topic;
  std::vector<objects::ObjectInfo> objects;  // of segments, sorted by key
};

struct Inventory {
  std::optional<Owner> owner;
  std::vector<PointName> points;                           // oldest first
  std::map<std::pair<Uuid, Uuid>, uint64_t> object_sizes;  // by history and id
  std::map<PartitionId, StoredPartition> partitions;
  std::vector<objects::ObjectInfo> others;  // with keys that neither Moldau nor Kafka writes
  uint32_t keys_crc32c = 0;                 // changes when a cluster writes or deletes objects
};

// Lists the points first. A point is written after its objects, so none of them is missed.
runtime::task<log_result<Inventory>> take_inventory(objects::ObjectStore& store);

// The objects of a partition that the inventory lacks, or has with the wrong size: what is wrong, by key.
[[nodiscard]] std::map<std::string, std::string> find_missing_objects(const Inventory& inventory,
                                                                      const LoadedPoint& point,
                                                                      const std::string& topic, PartitionId partition);

}  // namespace moldau::tiers
