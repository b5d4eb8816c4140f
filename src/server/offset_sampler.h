// OffsetSampler: takes a sample of the whole cluster's log offsets and committed offsets, and of this broker's request
// latencies, for the console's charts.
//
// It reads this broker's part from the shards, and asks the other brokers as a client of the inter-broker listener.
// Owned by the node and used on shard 0. It does nothing until it is called, and keeps only its connections and one
// offset for each partition.
#pragma once

#include <map>
#include <unordered_map>

#include "broker/broker.h"
#include "replicas/count_records.h"
#include "replicas/peer_connections.h"
#include "server/offset_sample.h"

namespace moldau::server {

class OffsetSampler {
 public:
  // `broker` must outlive this object.
  explicit OffsetSampler(broker::Broker& broker);

  // Takes one sample; calls must not overlap.
  [[nodiscard]] runtime::task<OffsetSample> sample();
  // Ends the requests of a sample in progress, and prevents new ones.
  [[nodiscard]] runtime::task<void> stop() { return peers_.stop(); }

 private:
  // A range to count at the leader of `log`, and where to put the result.
  struct Count {
    const OffsetSample::Log* log = nullptr;
    int64_t from_offset = 0;
    int64_t* records = nullptr;
    bool is_production = false;
  };

  // Runs `work(connection)` unless the broker cannot be asked; a failure makes the sample incomplete.
  template <class Work>
  runtime::task<void> ask_peer(int32_t id, OffsetSample& sample, Work work);
  runtime::task<void> choose_topics(OffsetSample& sample);
  runtime::task<void> count_records(OffsetSample& sample);
  runtime::task<void> count_at(int32_t leader, std::vector<Count> counts);
  void store(const Count& count, const replicas::RecordCount& result);

  broker::Broker& broker_;
  replicas::PeerConnections peers_;
  using StableOffsets = std::unordered_map<replicas::PartitionKey, int64_t, replicas::PartitionKeyHash>;
  StableOffsets counted_until_;  // where the next count of new records starts
  StableOffsets woken_ends_;     // for a sparse sample: the same, for partitions that the previous one lacks
  bool was_complete_ = false;    // the previous sample
  std::map<int32_t, int64_t> denied_until_us_;  // by broker; Apache Kafka's may need more than ClusterAction
};

}  // namespace moldau::server
