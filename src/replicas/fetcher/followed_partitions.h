// FollowedPartitions: the follower replicas on one shard that have the same leader.
//
// It performs the steps that replicas/replication/follower_replica.h derives from the leader's responses.
//
// Owned by ReplicaFetchers, and used on the partitions' shard.
#pragma once

#include "replicas/fetcher/fetched_partitions.h"

namespace moldau::replicas {

class FollowedPartitions final : public FetchedPartitions {
 public:
  FollowedPartitions(ReplicaShard& shard, int32_t leader, bool is_durable,
                     std::function<void(FetchedPartitions&)> request_exchange);

 private:
  [[nodiscard]] std::optional<replication::FetchPosition> next_position(Follower& follower) override;
  runtime::task<void> apply(Follower& follower, std::shared_ptr<Partition> partition,
                            const protocol::FetchResponse::PartitionData& response) override;
  void on_disconnected(Follower& follower, const std::string& error) override;
  runtime::task<void> process_asleep(Follower& follower, replication::Step step, Offset leader_high_watermark,
                                     ByteView records);
  runtime::task<void> execute_step(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch,
                                   replication::Step step, ByteView records);
  [[nodiscard]] runtime::task<storage::log_result<>> append(Partition& partition, LeaderEpoch epoch,
                                                            const replication::Append& step, ByteView records);
  [[nodiscard]] runtime::task<storage::log_result<>> truncate(Partition& partition, LeaderEpoch epoch,
                                                              const replication::Truncate& step);
  [[nodiscard]] runtime::task<storage::log_result<>> start_after_remote(Partition& partition, LeaderEpoch epoch);
  [[nodiscard]] bool is_known_committed(const Partition& partition, Offset offset) const;
  [[nodiscard]] bool has_missed_compaction(Follower& follower, ByteView records) const;
  runtime::task<void> on_caught_up(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch);
  runtime::task<void> fetch_leader_offsets(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch);
  [[nodiscard]] runtime::task<std::optional<Offset>> leader_offset(const Partition& partition, int64_t timestamp);

  int32_t leader_;
  std::shared_ptr<Counter> bytes_in_;
};

}  // namespace moldau::replicas
