// Reads the partitions of a fetch, each on its owning shard, within a shared byte limit. Results refer to file ranges;
// only small, recently appended batches are copied.
#pragma once

#include <memory>
#include <vector>

#include "broker/fetch/fetch_queue.h"
#include "broker/metered_client.h"
#include "metadata/image.h"
#include "protocol/messages/fetch_response.h"
#include "replicas/replicas.h"
#include "security/gate.h"

namespace moldau::broker {

// The result for one partition. Its records are either a file range or `bytes`.
struct FetchedPartition {
  protocol::FetchResponse::PartitionData data;  // the response entry, without its records
  Uuid topic_id;                                // the resolved topic id
  runtime::FilePtr file;
  uint64_t position = 0;
  Bytes bytes;
  uint64_t size_bytes = 0;
  bool is_throttled = false;         // the records count against the leader's replication throttle
  bool completes_fetch = false;      // respond immediately, e.g. for an error or a diverging epoch
  int64_t last_transaction_ms = -1;  // see FetchOptions::finds_transactions; -1 if none is known
  bool has_aborted_records = false;  // likewise: a read_uncommitted consumer is near aborted records
};

// Turns the result into an error.
void reject(FetchedPartition& result, protocol::ErrorCode error);

struct FetchOptions {
  int16_t version = 0;
  bool read_committed = false;
  bool is_debugging_consumer = false;  // sent with replicas::debugging_consumer_id
  bool finds_transactions = false;     // report when a transaction last wrote to each partition that has records
  int32_t max_bytes = 0;               // size limit for the whole response
  uint64_t reader = 0;                 // a hash of the connection's address
  // The broker id and broker epoch, if the fetcher is a follower.
  std::optional<std::pair<int32_t, int64_t>> follower;
  std::string rack;                           // the consumer's client.rack (KIP-392); may be empty
  std::string listener;                       // a preferred read replica must have this listener
  size_t max_files = SIZE_MAX;                // limit on open segment files, per shard
  MeteredClientPtr metered_client = nullptr;  // the client whose request quota is charged
};

// Reads the items of a fetch and returns results in the same order. An item gets an error if the caller is not
// authorized to read its topic. Arms the items' watches, and marks items with no more data as idle.
runtime::task<std::vector<FetchedPartition>> read_partitions(replicas::Replicas& replicas,
                                                             std::span<FetchItem* const> items,
                                                             const metadata::MetadataImage& image,
                                                             security::Gate<protocol::ApiKey::fetch> gate,
                                                             const FetchOptions& options);

// Builds the result for an idle item from its cached offsets, without reading the partition.
[[nodiscard]] FetchedPartition idle_result(const FetchItem& item, bool read_committed);

}  // namespace moldau::broker
