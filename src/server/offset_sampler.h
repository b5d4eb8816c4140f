// OffsetSampler: takes a sample of the whole cluster's log offsets and committed offsets, and of this broker's request
// latencies, for the console's charts.
//
// It reads this broker's part from the shards, and asks the other brokers as a client of the inter-broker listener.
// Owned by the node and used on shard 0. It does nothing until it is called, and keeps only its connections.
#pragma once

#include <map>
#include <memory>

#include "broker/broker.h"
#include "client/cluster.h"
#include "server/offset_sample.h"

namespace moldau::server {

class OffsetSampler {
 public:
  // `broker` must outlive this object.
  explicit OffsetSampler(broker::Broker& broker) : broker_(broker) {}

  // Takes one sample; calls must not overlap. `security` is that of inter-broker connections.
  [[nodiscard]] runtime::task<OffsetSample> sample(client::SecurityPtr security);
  // Ends the requests of a sample in progress, and prevents new ones.
  void cancel();
  // Closes the connections. Call when no sample is in progress.
  [[nodiscard]] runtime::task<void> close();

 private:
  struct Peer {
    std::unique_ptr<client::Cluster> client;
    int64_t denied_until_us = 0;
  };

  runtime::task<void> sample_peer(int32_t id, client::SecurityPtr security, OffsetSample& sample);

  broker::Broker& broker_;
  std::map<int32_t, Peer> peers_;
  bool is_canceled_ = false;
};

}  // namespace moldau::server
