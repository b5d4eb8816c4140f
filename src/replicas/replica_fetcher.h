// ReplicaFetcher: copies the partitions of one shard that one other broker leads.
//
// It keeps one connection and one fetch session (KIP-227), and one fetch in flight, because the offset of a fetch
// promises the leader that this replica holds everything below. Topics with moldau.durable.acks have a fetcher of their
// own, whose next fetch waits until the records are on stable storage. What an answer means is decided by
// replication/follower_replica.h. Kafka: ReplicaFetcherThread.
//
// Owned by ReplicaFetchers, on the shard.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

#include "client/connection.h"
#include "client/wrong_peer_watch.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "replicas/partition.h"
#include "replicas/replicas.h"
#include "replication/follower_replica.h"

namespace moldau::replicas {

class ReplicaFetcher {
 public:
  ReplicaFetcher(ReplicaShard& shard, int32_t leader, bool is_durable);

  // Copies the partition from now on, in its present leader epoch.
  void add(Partition& partition);
  void remove(const PartitionKey& key);
  // Returns once no step of a removed partition is under way.
  [[nodiscard]] runtime::task<void> settle();
  [[nodiscard]] runtime::task<void> stop();
  // For how long it has tried to get a response from the leader's current process. Its own disk does not count.
  [[nodiscard]] int64_t unanswered_ms() const;

 private:
  struct Unanswered {
    int64_t since_ms = 0;
    int64_t broker_epoch = -1;  // of the leader
  };
  struct Copy {
    std::shared_ptr<Partition> partition;
    replication::FollowerReplica replica;
    int64_t paused_until_ms = 0;
    bool awaits_metadata = false;
    bool is_caught_up = false;                             // with the leader's high watermark, at the last answer
    std::optional<Offset> complete_at;                     // the leader's log end, which an incomplete log has to reach
    bool is_from_start = false;                            // the log was empty, and has not caught up since
    std::string last_problem;                              // of this node's log; it is said once
    bool is_entered = false;                               // no write of an earlier leader is in progress
    std::optional<replication::FetchPosition> in_session;  // as the leader's session has it; null: it has none
  };
  using Copies = std::unordered_map<PartitionKey, Copy, PartitionKeyHash>;

  runtime::task<void> run();
  [[nodiscard]] runtime::task<bool> connect();
  [[nodiscard]] bool awaits_response() const;
  void expect_response();
  void disconnect(const client::Error& error);
  runtime::task<void> enter_all();
  [[nodiscard]] protocol::FetchRequest next_request();
  runtime::task<void> take(client::Reply<protocol::FetchResponse> reply);
  runtime::task<void> take_partition(PartitionKey key, const protocol::FetchResponse::PartitionData& answer);
  runtime::task<void> do_step(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch,
                              replication::Step step, ByteView records);
  [[nodiscard]] runtime::task<storage::log_result<>> append(Partition& partition, LeaderEpoch epoch,
                                                            const replication::Append& step, ByteView records);
  [[nodiscard]] runtime::task<storage::log_result<>> truncate(Partition& partition, LeaderEpoch epoch,
                                                              const replication::Truncate& step);
  [[nodiscard]] bool is_known_committed(const Partition& partition, Offset offset) const;
  [[nodiscard]] bool has_missed_compaction(Copy& copy, ByteView records) const;
  runtime::task<void> note_caught_up(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch);
  runtime::task<void> ask_for_offsets(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch);
  [[nodiscard]] runtime::task<std::optional<Offset>> leader_offset(const Partition& partition, int64_t timestamp);
  [[nodiscard]] Copy* find(const PartitionKey& key, LeaderEpoch epoch);
  void pause(const PartitionKey& key, LeaderEpoch epoch, protocol::ErrorCode reason);
  runtime::task<void> wait_for_work(int64_t until_ms);

  ReplicaShard& shard_;
  int32_t leader_;
  bool is_durable_;
  Copies copies_;
  std::unordered_map<PartitionKey, bool, PartitionKeyHash> forgotten_;  // in the leader's session, but not wanted
  std::shared_ptr<client::BrokerConnection> connection_;
  std::optional<Unanswered> unanswered_;
  client::WrongPeerWatch wrong_peer_;
  int32_t session_id_ = 0;
  int32_t session_epoch_ = 0;
  std::string last_problem_;
  std::shared_ptr<Counter> bytes_in_;
  runtime::Mutex working_;  // held while a partition's log is used
  runtime::Signal changed_;
  bool stopping_ = false;
  runtime::Scope background_;
};

}  // namespace moldau::replicas
