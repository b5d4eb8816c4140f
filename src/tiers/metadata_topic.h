// MetadataTopic: this broker's reader and writer of __remote_log_metadata. Every broker replays all of its partitions,
// from the local log if it is their leader and otherwise as a consumer. Kafka: TopicBasedRemoteLogMetadataManager.
//
// Owned by TieredStorage and used on shard 0. Pointers to a catalog or remote log are valid until the caller suspends.
#pragma once

#include <deque>
#include <set>
#include <vector>

#include "coordinators/share_coordinators.h"
#include "replicas/partition_client.h"
#include "tiers/catalog/catalog.h"
#include "tiers/context.h"

namespace moldau::tiers {

class MetadataTopic {
 public:
  MetadataTopic(Context& context, coordinators::CreateTopic create_topic);

  // Creates the topic if it is missing, and reads it until the node stops.
  [[nodiscard]] runtime::task<void> run();
  // Makes all calls return promptly. Call once Context::stop is requested.
  [[nodiscard]] runtime::task<void> stop();

  // Zero while the topic does not exist.
  [[nodiscard]] const Uuid& topic_id() const { return topic_id_; }
  [[nodiscard]] int32_t partition_count() const { return static_cast<int32_t>(partitions_.size()); }
  [[nodiscard]] bool is_leader_of(int32_t index) const { return leader_of(index) == context_.node_id(); }
  // Whether every partition has been read to its end once.
  [[nodiscard]] bool is_loaded() const;
  // Whether any existing topic is known to have a copied segment.
  [[nodiscard]] bool has_uploaded_segments() const;
  // Null until the metadata partition has been read to its end once.
  [[nodiscard]] Catalog* catalog(int32_t index);
  [[nodiscard]] Catalog* catalog_of(const PartitionId& partition);
  // Fails with REPLICA_NOT_AVAILABLE instead.
  [[nodiscard]] log_result<const RemoteLog*> log_of(const PartitionId& partition);

  // Returns once the partition's remote log has every record that was committed before the call.
  [[nodiscard]] runtime::task<log_result<>> catch_up(PartitionId partition);

  struct Change {
    RemoteSegmentPtr segment;
    SegmentState state;
  };
  // Writes the records atomically with acks=all, and returns once they are replayed. They must belong to the same
  // metadata partition. After an error, they may still take effect.
  [[nodiscard]] runtime::task<log_result<>> publish(std::vector<Change> changes);
  [[nodiscard]] runtime::task<log_result<>> publish(const std::vector<RemoteSegmentPtr>& segments, SegmentState state);

 private:
  struct PartitionState {
    Catalog catalog;
    int64_t caught_up_us = -1;  // when the last read that reached the high watermark began; -1 if none has
    // Where each run of skipped corrupt records begins. They are probed in turn, because a repair can bring them back.
    std::deque<Offset> skipped;
    Offset last_skipped_end = no_offset;
    int64_t next_probe_us = 0;
  };
  using Read = replicas::PartitionFetch;

  [[nodiscard]] int32_t leader_of(int32_t index) const;
  [[nodiscard]] int32_t index_of(const PartitionId& partition) const;
  [[nodiscard]] std::optional<replicas::PartitionClient> client_of(replicas::PeerConnections& peers,
                                                                   int32_t index) const;
  runtime::task<void> read_from(int32_t broker);
  // Returns whether to read again at once.
  bool apply(const Read& read, int64_t started_us);
  void apply_probe(const Read& read);
  template <class Condition>
  runtime::task<log_result<>> wait_for_replay(int32_t index, Condition condition);

  Context& context_;
  coordinators::CreateTopic create_topic_;
  replicas::PeerConnections readers_;  // separate, because a long poll blocks its connection
  replicas::PeerConnections writers_;
  Uuid topic_id_;
  std::vector<PartitionState> partitions_;
  std::set<int32_t> read_brokers_;
  std::weak_ptr<replicas::FetchWatch> local_watch_;
  runtime::Signal replayed_;
};

}  // namespace moldau::tiers
