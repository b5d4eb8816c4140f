// OtherReplica: a connection to a broker that holds another replica, to read partitions outside of replication.
//
// Used on the shard of the partition. Close it before the scope is joined that it was opened with.
#pragma once

#include <memory>

#include "client/connection.h"
#include "protocol/messages/fetch_response.h"
#include "replicas/partition.h"
#include "replicas/replica_shard.h"

namespace moldau::replicas {

// The replica id of a reader that gets committed records from any replica: Kafka's consumer for debugging.
inline constexpr int32_t debugging_consumer_id = -2;

class OtherReplica {
 public:
  // Only to a broker that is registered. Fails after three seconds.
  static runtime::task<client::client_result<OtherReplica>> connect(ReplicaShard& shard, runtime::Scope& scope,
                                                                    int32_t broker);

  struct Wanted {
    Offset from;
    // A consumer gets committed records, and learns which of them are of aborted transactions. A replica gets all of a
    // partition without a leader.
    bool as_replica = false;
    LeaderEpoch last_epoch = no_leader_epoch;  // of the record before `from` (KIP-595)
  };
  // The answer for one partition. The records point into the reply.
  class Answer {
   public:
    explicit Answer(client::Reply<protocol::FetchResponse> reply) : reply_(std::move(reply)) {}
    [[nodiscard]] const protocol::FetchResponse::PartitionData& data() const {
      return reply_.message.responses.front().partitions.front();
    }

   private:
    client::Reply<protocol::FetchResponse> reply_;
  };
  // Returns the broker's error as one.
  runtime::task<storage::log_result<Answer>> fetch(const Partition& partition, Wanted wanted) const;

  void close() const { connection_->close(); }

 private:
  OtherReplica(ReplicaShard& shard, std::shared_ptr<client::BrokerConnection> connection)
      : shard_(&shard), connection_(std::move(connection)) {}

  ReplicaShard* shard_;
  std::shared_ptr<client::BrokerConnection> connection_;
};

// Whether compaction has removed records from these batches, or between `from` and them.
[[nodiscard]] bool has_gaps(ByteView records, Offset from);

}  // namespace moldau::replicas
