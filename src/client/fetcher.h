// Fetcher: consumes manually assigned partitions from given offsets, without a group. The caller polls; there is no
// background task.
//
// Verifies each batch's CRC, decompresses the batch, and filters out control records and, with read_committed, aborted
// transactions. Leader changes are handled automatically; OFFSET_OUT_OF_RANGE is left to the caller. Responses are
// decoded lazily: data beyond FetchOptions::poll_max_bytes stays encoded until a later poll. Use a Fetcher from one
// shard only.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster.h"
#include "client/fetched_records.h"

namespace moldau::client {

class Fetcher {
 public:
  Fetcher(Cluster& cluster, FetchOptions options) : cluster_(cluster), options_(options) {}

  void assign(const TopicPartition& partition, int64_t offset) { positions_[partition] = offset; }
  void unassign(const TopicPartition& partition) { positions_.erase(partition); }
  [[nodiscard]] const std::map<TopicPartition, int64_t>& positions() const { return positions_; }
  [[nodiscard]] Cluster& cluster() { return cluster_; }

  // Sends one Fetch to each leader, which waits up to `max_wait_ms` for records. Returns the results per partition;
  // partitions without new data may be omitted. The call as a whole fails only if no broker is reachable. Sends nothing
  // while records are buffered for the current positions.
  task<client_result<std::vector<FetchedPartition>>> poll(int32_t max_wait_ms);
  // Whether fetched records are buffered for the next poll.
  [[nodiscard]] bool has_buffered_records() const { return !buffered_.empty(); }

 private:
  struct CompletedFetch {
    std::shared_ptr<const Bytes> frame;  // owns the bytes that `decoder` reads
    PartitionDecoder decoder;
    int32_t broker_id = -1;
  };

  task<client_result<std::vector<FetchedPartition>>> fetch(int32_t max_wait_ms);
  // Decodes buffered records up to this poll's byte limit.
  void decode(std::vector<FetchedPartition>& results);
  // Fetches `partitions` from `leader`. `topics` supplies their topic ids and leader epochs.
  task<void> fetch_from(int32_t leader, std::vector<TopicPartition> partitions,
                        const std::map<std::string, client_result<TopicPtr>>& topics, int32_t max_wait_ms,
                        std::vector<FetchedPartition>& results);

  Cluster& cluster_;
  FetchOptions options_;
  std::map<TopicPartition, int64_t> positions_;
  size_t rotation_ = 0;  // rotates the partition order in requests, so that no partition starves
  std::list<CompletedFetch> buffered_;
  size_t remaining_bytes_ = 0;  // remainder of poll_max_bytes in this poll
};

}  // namespace moldau::client
