// Reads the partitions of a fetch, each on its home shard, within a common limit of bytes. The results refer to
// ranges of files; only small batches that were just appended are copied.
#pragma once

#include <memory>
#include <vector>

#include "broker/fetch_queue.h"
#include "broker/metered_client.h"
#include "metadata/image.h"
#include "protocol/messages/fetch_response.h"
#include "replicas/replicas.h"
#include "security/gate.h"

namespace moldau::broker {

// The answer of one partition. Its records are a range of a file, or else `bytes`.
struct FetchedPartition {
  protocol::FetchResponse::PartitionData answer;  // without records
  Uuid topic_id;                                  // of the partition that was read
  runtime::FilePtr file;
  uint64_t position = 0;
  Bytes bytes;
  uint64_t size_bytes = 0;
  bool is_throttled = false;  // the records count against the leader's replication throttle
  bool ends_wait = false;     // the reader must learn this at once: an error, a diverging epoch
};

// Turns the result into an error.
void refuse(FetchedPartition& result, protocol::ErrorCode error);

struct FetchTerms {
  int16_t version = 0;
  bool read_committed = false;
  bool is_debugging = false;  // see replicas::debugging_consumer_id
  int32_t max_bytes = 0;      // for the whole response
  // The broker that fetches, if the reader is a follower, and its epoch.
  std::optional<std::pair<int32_t, int64_t>> follower;
  std::string rack;                  // of a consumer (KIP-392); empty if it did not say
  std::string listener;              // of a consumer: a replica that it is sent to must have it
  size_t max_files = SIZE_MAX;       // of each shard
  MeteredClientPtr payer = nullptr;  // whom the time for reading is charged to
};

// Reads items of a fetch. The results are in the same order; an item whose topic the caller may not read gets an error.
// Arms the watches that the items have, and marks those as idle that have nothing more to read.
runtime::task<std::vector<FetchedPartition>> read_partitions(replicas::Replicas& replicas,
                                                             std::span<FetchItem* const> items,
                                                             const metadata::MetadataImage& image,
                                                             security::Gate<protocol::ApiKey::fetch> gate,
                                                             const FetchTerms& terms);

// The result that reading an idle item would have.
[[nodiscard]] FetchedPartition idle_result(const FetchItem& item, bool read_committed);

}  // namespace moldau::broker
