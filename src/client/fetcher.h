// Fetcher: reads partitions from given offsets on, without a group. The caller polls; between polls nothing
// runs.
//
// Checks each batch's CRC, decompresses, leaves out control records and, when read_committed, what aborted
// transactions wrote. A leader that moved is found again; an offset out of range is the caller's to decide.
// Responses are decoded lazily: what exceeds FetchOptions::poll_max_bytes stays encoded until a later poll.
// One shard.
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

  // One Fetch to each leader; waits up to `max_wait_ms` at the brokers for records. Gives what came,
  // partition by partition; those with nothing new may be missing. An error of its own only when no broker
  // can be reached. Sends nothing while earlier responses have records at the current positions.
  task<client_result<std::vector<FetchedPartition>>> poll(int32_t max_wait_ms);
  // Whether the last poll has left records for the next one.
  [[nodiscard]] bool has_buffered_records() const { return !buffered_.empty(); }

 private:
  struct Buffered {
    std::shared_ptr<const Bytes> frame;  // which `decoder` reads
    PartitionDecoder decoder;
    int32_t broker_id = -1;
  };

  task<client_result<std::vector<FetchedPartition>>> fetch(int32_t max_wait_ms);
  // Decodes buffered records, as far as this poll may.
  void decode(std::vector<FetchedPartition>& into);
  // Fetches partitions that `leader` leads according to `topics`.
  task<void> fetch_from(int32_t leader, std::vector<TopicPartition> partitions,
                        const std::map<std::string, client_result<TopicPtr>>& topics, int32_t max_wait_ms,
                        std::vector<FetchedPartition>& into);

  Cluster& cluster_;
  FetchOptions options_;
  std::map<TopicPartition, int64_t> positions_;
  size_t rotation_ = 0;  // which partition stands first in the next request, so that each gets its turn
  std::list<Buffered> buffered_;
  size_t left_bytes_ = 0;  // of poll_max_bytes, in this poll
};

}  // namespace moldau::client
