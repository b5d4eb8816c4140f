// Link: copies the partitions of one shard and log directory that have the same leader at a mirror's source.
//
// It runs a ReplicaFetcher that fetches as a consumer does, and appends what passes batch_checks.h. It hands a
// partition back to its Copier after any error, and the Copier finds out what has happened at the source.
#pragma once

#include <memory>
#include <unordered_map>

#include "mirrors/batch_checks.h"
#include "mirrors/copy.h"
#include "mirrors/source.h"
#include "replicas/fetcher/replica_fetcher.h"

namespace moldau::mirrors {

class Copier;

class Link final : public replicas::FetchedPartitions {
 public:
  Link(replicas::ReplicaShard& shard, Copier& copier, MirrorPtr mirror, client::ConnectionOptions options);

  // The source's partition must have been found to continue the local log, in `copy.source_epoch`.
  void add(replicas::Partition& partition, Copy& copy, const runtime::Address& leader, const Uuid& source_topic_id);
  void remove(Copy& copy);
  [[nodiscard]] bool is_empty() const { return copies_.empty(); }
  [[nodiscard]] int64_t responded_ms() const { return responded_ms_; }
  // It must be empty.
  [[nodiscard]] task<void> close();

 private:
  class Endpoint;
  using Response = protocol::FetchResponse::PartitionData;

  [[nodiscard]] std::optional<replication::FetchPosition> next_position(Follower& follower) override;
  task<void> apply(Follower& follower, std::shared_ptr<replicas::Partition> partition,
                   const Response& response) override;

  // Null if it has left this link, which any suspension may have caused.
  [[nodiscard]] Copy* find_copy(const replicas::Partition& partition, LeaderEpoch epoch);
  [[nodiscard]] bool must_compare(const replicas::Partition& partition, const Copy& copy) const;
  [[nodiscard]] Offset fetch_offset(const replicas::Partition& partition, const Copy& copy) const;
  [[nodiscard]] task<storage::log_result<>> inspect_log(replicas::Partition& partition, LeaderEpoch epoch);
  [[nodiscard]] task<storage::log_result<>> copy_batches(replicas::Partition& partition, LeaderEpoch epoch,
                                                         Offset requested, const Response& response);
  [[nodiscard]] bool may_have_missed_tombstones(const replicas::Partition& partition, const Copy& copy) const;
  void on_appended(const replicas::Partition& partition, Copy& copy, const CheckedBatches& checked);
  void on_progress(replicas::Partition& partition, Copy& copy);

  Copier& copier_;
  const MirrorPtr mirror_;
  const client::ConnectionOptions options_;
  runtime::Address address_;
  std::unordered_map<replicas::PartitionKey, Copy*, replicas::PartitionKeyHash> copies_;
  // These keep a topic after its last partition has left, because the fetch session must still be told.
  std::unordered_map<Uuid, replicas::FetchEndpoint::Topic> source_topics_;  // by our id
  std::unordered_map<Uuid, Uuid> topics_by_source_id_;
  std::unordered_map<std::string, Uuid> topics_by_name_;
  bool uses_topic_ids_ = true;
  uint64_t connection_count_ = 0;
  int64_t responded_ms_ = Copy::never;
  int64_t responded_before_ms_ = Copy::never;  // the response before the last
  std::shared_ptr<Counter> received_bytes_;
  replicas::ReplicaFetcher fetcher_;
};

}  // namespace moldau::mirrors
