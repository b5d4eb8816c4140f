// PeerReplica: a connection to a broker that hosts another replica, for reading partitions outside of normal
// replication.
//
// Used on the partition's owning shard. Call close() before joining the scope that was passed to connect().
#pragma once

#include <memory>

#include "client/connection.h"
#include "protocol/messages/fetch_response.h"
#include "replicas/partition.h"
#include "replicas/replica_shard.h"

namespace moldau::replicas {

// Kafka's debugging consumer replica id, which may read committed records from any replica.
inline constexpr int32_t debugging_consumer_id = -2;

class PeerReplica {
 public:
  // Connects to `broker` over the inter-broker listener. Fails if that broker is not registered, if another node
  // responds at its address, or after three seconds.
  static runtime::task<client::client_result<PeerReplica>> connect(ReplicaShard& shard, runtime::Scope& scope,
                                                                   int32_t broker);

  struct FetchOptions {
    Offset from;
    // If false, fetches as a consumer: returns committed records and the list of aborted transactions. If true, fetches
    // as a replica: reads a leaderless partition up to its log end offset.
    bool as_replica = false;
    LeaderEpoch last_epoch = no_leader_epoch;  // epoch of the record before `from` (KIP-595)
  };
  // The fetch result for one partition. The records point into the response buffer.
  class FetchResult {
   public:
    explicit FetchResult(client::DecodedResponse<protocol::FetchResponse> response) : response_(std::move(response)) {}
    [[nodiscard]] const protocol::FetchResponse::PartitionData& data() const {
      return response_.message.responses.front().partitions.front();
    }

   private:
    client::DecodedResponse<protocol::FetchResponse> response_;
  };
  // Sends one Fetch request. Fails with NETWORK_EXCEPTION if there is no response, or with the response's top-level or
  // partition error code.
  runtime::task<storage::log_result<FetchResult>> fetch(const Partition& partition, FetchOptions options) const;

  // Sends OffsetForLeaderEpoch (KIP-101), which only the leader serves. Returns null on any error, and -1 in both
  // fields if the epoch is unknown.
  runtime::task<std::optional<EpochEnd>> end_offset_for_epoch(std::string topic, const metadata::Partition& partition,
                                                              LeaderEpoch epoch) const;

  void close() const { connection_->close(); }

 private:
  PeerReplica(ReplicaShard& shard, std::shared_ptr<client::BrokerConnection> connection)
      : shard_(&shard), connection_(std::move(connection)) {}

  ReplicaShard* shard_;
  std::shared_ptr<client::BrokerConnection> connection_;
};

// Whether compaction has removed records from these batches, or between `from` and the first batch.
[[nodiscard]] bool has_offset_gaps(ByteView records, Offset from);

}  // namespace moldau::replicas
