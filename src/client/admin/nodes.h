// Admin operations on a cluster's nodes: its brokers (KIP-700, KIP-1073) and its metadata quorum (KIP-595, KIP-836).
// Call on the shard that owns the Cluster.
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
  bool is_fenced = false;  // registered, but not serving clients
};

struct ClusterDescription {
  std::string id;
  std::vector<BrokerDescription> brokers;  // sorted by id

  [[nodiscard]] const BrokerDescription* find(int32_t broker_id) const;
  // Whether the broker is registered and not fenced.
  [[nodiscard]] bool is_running(int32_t broker_id) const;
};

struct QuorumReplica {
  int32_t id = -1;
  Uuid directory_id;
  int64_t log_end_offset = -1;
  int64_t last_fetch_ms = -1;  // Unix time, or -1 if unknown; for the leader, the response time
  int64_t last_caught_up_ms = -1;
};

struct QuorumDescription {
  int32_t leader_id = -1;
  int32_t leader_epoch = -1;
  int64_t high_watermark = -1;
  std::vector<QuorumReplica> voters;  // sorted by id
  std::vector<QuorumReplica> observers;

  [[nodiscard]] bool is_voter(int32_t node_id) const;
  // The voters that have not fetched from the leader for ten seconds.
  [[nodiscard]] std::vector<int32_t> missing_voters() const;
};

// Returns the cluster id and all registered brokers. Apache Kafka before 4.0 omits fenced brokers.
task<client_result<ClusterDescription>> describe_cluster(Cluster& cluster);
// Whether the caller lacks the permission to describe every topic, or cannot read the ACLs to find out. Brokers leave
// such topics out without a trace.
task<client_result<bool>> may_hide_topics(Cluster& cluster);
task<client_result<QuorumDescription>> describe_quorum(Cluster& cluster);
// Removes a permanently stopped broker from the metadata.
task<client_result<>> unregister_broker(Cluster& cluster, int32_t broker_id);

}  // namespace moldau::client
