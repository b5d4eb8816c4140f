// RemoteTier: how a partition reaches the part of its log that is only in remote storage (KIP-405). Implemented by
// tiers::TieredStorage.
//
// Called on the partition's shard. No call waits for the store. One that needs a download starts it and returns null;
// Partition::wake_consumers() is called when it ends, and the caller repeats the call. Calls fail with
// REPLICA_NOT_AVAILABLE while the segment metadata is loading, with KAFKA_STORAGE_ERROR if the store fails or lacks the
// records, and with CORRUPT_MESSAGE for a corrupt object.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "storage/log/log_types.h"
#include "storage/log/tiering.h"
#include "storage/segment/transaction_index.h"

namespace moldau::replicas {

class Partition;

template <class T>
using RemoteResult = storage::log_result<std::optional<T>>;

struct RemoteReadOptions {
  uint32_t max_bytes = 0;
  bool min_one_batch = false;
  bool read_committed = false;
  uint64_t reader = 0;  // see ReadOptions
};

class RemoteTier {
 public:
  virtual ~RemoteTier() = default;

  // Whether a store is configured. Without one, all other calls fail.
  [[nodiscard]] virtual bool has_store() const = 0;
  // Whether the cluster writes restore points to it.
  [[nodiscard]] virtual bool has_backup() const = 0;

  // Like storage::Log::read(), for an offset below the local start offset.
  virtual runtime::task<RemoteResult<storage::ReadInfo>> read(Partition& partition, Offset offset,
                                                              RemoteReadOptions options) = 0;
  // Like storage::Log::aborted_transactions_between(), for a range that starts below the local start offset.
  virtual runtime::task<RemoteResult<std::vector<storage::AbortedTransaction>>> aborted_transactions_between(
      Partition& partition, Offset from, Offset to) = 0;
  // Like storage::Log::offset_for_timestamp(), for the whole log. The offset is -1 if there is no such record.
  virtual runtime::task<RemoteResult<storage::OffsetLookupResult>> offset_for_timestamp(Partition& partition,
                                                                                        int64_t timestamp_ms) = 0;
  // The largest timestamp in the remote segment that holds `offset`, or -1. Needs no download.
  virtual runtime::task<int64_t> segment_timestamp_ms(Partition& partition, Offset offset) = 0;

  // For a replica that got OFFSET_MOVED_TO_TIERED_STORAGE from `broker`: starts to find out where its local log should
  // begin. The result is set later, on the partition's shard.
  using PendingPrefix = std::shared_ptr<std::optional<storage::log_result<storage::RemotePrefix>>>;
  virtual runtime::task<PendingPrefix> load_prefix(Partition& partition, int32_t broker) = 0;
};

}  // namespace moldau::replicas
