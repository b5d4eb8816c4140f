// Reading restore points from a store, and the records that they lead to. Everything is checked against its checksum,
// and fails with CORRUPT_MESSAGE if it is damaged.
#pragma once

#include "metadata/metadata_record.h"
#include "runtime/keyed_mutex.h"
#include "tiers/bucket/segment_objects.h"
#include "tiers/points/table.h"

namespace moldau::tiers {

struct LoadedPoint {
  Point point;
  Table table;
};

// Whether the object is missing or corrupt, as opposed to a failure of the store.
[[nodiscard]] inline bool is_lost_object(const storage::Error& error) {
  return is_damage(error) || is_not_found(error);
}

[[nodiscard]] std::string object_key(std::string topic, PartitionId partition, const SegmentRef& segment,
                                     ObjectKind kind);

// Those of all histories, oldest first.
runtime::task<log_result<std::vector<PointName>>> list_points(objects::ObjectStore& store);
runtime::task<log_result<Point>> get_point(objects::ObjectStore& store, PointName name);
runtime::task<log_result<Bytes>> get_object(objects::ObjectStore& store, const Point& point, const ObjectRef& object);
runtime::task<log_result<Table>> get_table(runtime::Environment& environment, objects::ObjectStore& store,
                                           const Point& point);
runtime::task<log_result<LoadedPoint>> load_point(runtime::Environment& environment, objects::ObjectStore& store,
                                                  PointName name);
runtime::task<log_result<metadata::MetadataRecords>> get_metadata(objects::ObjectStore& store, const Point& point);

// Reads the records of one point. Used on one shard, by any number of tasks.
class BackupReader {
 public:
  // Keeps up to `cache_bytes` of the packs that many partitions share. The arguments must outlive the reader.
  BackupReader(runtime::Environment& environment, objects::ObjectStore& store, const LoadedPoint& point,
               uint64_t cache_bytes = 0)
      : environment_(environment), store_(store), point_(point), free_cache_bytes_(cache_bytes) {}

  runtime::task<log_result<Bytes>> read(Extent extent);
  // Passes the partition's batches that end after `from` to `sink`, in order.
  runtime::task<log_result<>> read(std::string topic, PartitionId partition, Offset from, BatchSink sink);

 private:
  runtime::Environment& environment_;
  objects::ObjectStore& store_;
  const LoadedPoint& point_;
  uint64_t free_cache_bytes_;
  std::map<Uuid, Bytes> cache_;
  runtime::KeyedMutex<Uuid> downloads_;
};

}  // namespace moldau::tiers
