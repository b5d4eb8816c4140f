// Has other brokers count the records of the partitions that they lead. Call on shard 0.
#pragma once

#include <string>
#include <vector>

#include "broker/metrics/broker_stats.h"
#include "replicas/count_records.h"
#include "replicas/peer_connections.h"

namespace moldau::server {

struct PeerCount {
  std::string topic;
  int32_t partition = 0;
  replicas::CountedRange range;
};

// Sends one request, and returns a count for each query, or nothing if the request fails. The `records` of a count are
// -1 if the leader refuses it, or is Apache Kafka.
[[nodiscard]] runtime::task<std::vector<replicas::RecordCount>> count_at_peer(replicas::PeerConnections& peers,
                                                                              int32_t leader,
                                                                              std::vector<PeerCount> queries);

// With timeouts that leave a scrape time to finish while a broker hangs.
[[nodiscard]] replicas::Peers peers_for_metrics(const replicas::Replicas& replicas);

// Fills in the lag that this broker could not measure on its own replicas, as far as the leaders respond.
[[nodiscard]] runtime::task<void> add_lag_from_leaders(replicas::PeerConnections& peers, broker::BrokerStats& stats);

}  // namespace moldau::server
