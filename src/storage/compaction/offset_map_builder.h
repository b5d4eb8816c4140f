// OffsetMapBuilder: the first pass of a cleaning round. Adds the batches of the dirty range to the offset map.
//
// Markers and aborted records are skipped, because they must not supersede older values. If the map fills up, the round
// ends at map.latest_offset(). Does no I/O and is not thread-safe. Kafka's equivalent is
// Cleaner.buildOffsetMapForSegment.
#pragma once

#include "storage/compaction/batch_filter.h"

namespace moldau::storage {

class OffsetMapBuilder {
 public:
  // `map` and `transactions` must outlive the builder. `transactions` must contain the aborted transactions that
  // overlap the dirty range.
  OffsetMapBuilder(OffsetMap& map, CleanedTransactions& transactions, Offset first_dirty,
                   DecompressionLimits limits = {})
      : map_(map), transactions_(transactions), first_dirty_(first_dirty), limits_(limits) {}

  // Adds a batch, which may be partly or entirely below the first dirty offset. Returns false if the map is full.
  [[nodiscard]] log_result<bool> add_batch(ByteView batch);

 private:
  [[nodiscard]] log_result<> hash_legacy_records(const protocol::RecordBatchHeader& header, ByteView batch);

  OffsetMap& map_;
  CleanedTransactions& transactions_;
  Offset first_dirty_;
  DecompressionLimits limits_;
  // Scratch space for the current batch, reused to avoid allocations.
  Bytes decompressed_;
  struct HashedRecord {
    KeyHash key;
    Offset offset;
  };
  std::vector<HashedRecord> records_;
};

}  // namespace moldau::storage
