// The nodes of a cluster as an administrator sees them: its brokers (KIP-700, KIP-1073) and the quorum that keeps its
// metadata (KIP-595, KIP-836). The calling shard's cluster.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"

namespace moldau::client {

struct BrokerDescription {
  int32_t id = -1;
  std::string host;
  int32_t port = 0;
  std::optional<std::string> rack;
  bool is_fenced = false;  // registered, but it serves nobody
};

struct ClusterDescription {
  std::string id;
  std::vector<BrokerDescription> brokers;  // by id

  [[nodiscard]] const BrokerDescription* find(int32_t broker_id) const;
  // Whether it is registered and not fenced.
  [[nodiscard]] bool is_running(int32_t broker_id) const;
};

struct QuorumReplica {
  int32_t id = -1;
  Uuid directory_id;
  int64_t log_end_offset = -1;
  int64_t last_fetch_ms = -1;  // since 1970; -1: unknown. The leader's own is the time of its answer
  int64_t last_caught_up_ms = -1;
};

struct QuorumDescription {
  int32_t leader_id = -1;
  int32_t leader_epoch = -1;
  int64_t high_watermark = -1;
  std::vector<QuorumReplica> voters;  // by id
  std::vector<QuorumReplica> observers;

  [[nodiscard]] bool is_voter(int32_t node_id) const;
  // The voters that have not fetched from the leader for ten seconds.
  [[nodiscard]] std::vector<int32_t> missing_voters() const;
};

// Brokers of Apache Kafka before 4.0 leave out those that are fenced.
task<client_result<ClusterDescription>> describe_cluster(Cluster& cluster);
task<client_result<QuorumDescription>> describe_quorum(Cluster& cluster);
// Takes a broker that has stopped for good out of the metadata.
task<client_result<>> unregister_broker(Cluster& cluster, int32_t broker_id);

}  // namespace moldau::client
