// Inventory: everything in a store, by partition, and how commands read it. They must tell an object that is damaged
// from one that was damaged in transit, so they download again before they give up.
#pragma once

#include <functional>
#include <map>

#include "tiers/bucket/owners.h"
#include "tiers/bucket/segment_objects.h"
#include "tiers/catalog/metadata_snapshot.h"
#include "tiers/catalog/tail.h"

namespace moldau::tiers {

struct StoredPartition {
  std::string topic;                         // empty if it has only tails
  std::vector<objects::ObjectInfo> objects;  // of segments, sorted by key
  std::vector<Tail> tails;
};

struct Inventory {
  std::optional<Owner> owner;
  std::vector<StoredSnapshot> snapshots;  // newest first
  std::map<PartitionId, StoredPartition> partitions;
  std::vector<objects::ObjectInfo> others;  // with keys that neither Moldau nor Kafka writes
  uint32_t keys_crc32c = 0;                 // changes when objects are written or deleted
  int64_t modified_ms = -1;                 // of the newest object
};

// Lists tails before segments. A tail is deleted only after its segment is written, so no record falls between them.
runtime::task<log_result<Inventory>> take_inventory(objects::ObjectStore& store);
runtime::task<log_result<StoredPartition>> list_partition(objects::ObjectStore& store, std::string topic,
                                                          PartitionId partition);

// Downloads an object until it has this checksum, or is evidently damaged. The caller checks which.
runtime::task<log_result<Bytes>> get_with_checksum(objects::ObjectStore& store, std::string key, uint64_t size_bytes,
                                                   uint32_t crc32c);
// Fails with CORRUPT_MESSAGE if the tail is damaged.
runtime::task<log_result<TailContents>> get_tail(objects::ObjectStore& store, Tail tail);

[[nodiscard]] inline bool is_damage(const storage::Error& error) {
  return error.code == protocol::ErrorCode::corrupt_message;
}

// Repeats a download that seems damaged.
template <class Download>
std::invoke_result_t<Download> confirm_damage(Download download) {
  for (int attempt = 1;; ++attempt) {
    auto outcome = co_await download();
    if (outcome || !is_damage(outcome.error()) || attempt == 3) co_return outcome;
  }
}

// Runs `work(0)` to `work(count - 1)`, several at a time, and stops at the first error.
runtime::task<log_result<>> for_each_concurrently(size_t count,
                                                  std::function<runtime::task<log_result<>>(size_t)> work);

}  // namespace moldau::tiers
