// FollowedPartitions: the follower replicas on one shard that one other broker leads.
//
// A ReplicaFetcher, perhaps on another shard, calls exchange() between two fetches: that applies the leader's response
// to the logs, and tells what to change in the fetch session. It visits only partitions that have changed. What a
// response means is decided by replication/follower_replica.h.
//
// Owned by ReplicaFetchers, and used on the partitions' shard.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "protocol/messages/fetch_response.h"
#include "protocol/messages/list_offsets_request.h"
#include "replicas/partition.h"
#include "replicas/replicas.h"
#include "replication/follower_replica.h"

namespace moldau::replicas {

// What a fetcher and the partitions of one shard tell each other between two fetches.
struct FetchExchange {
  // From the fetcher:
  std::vector<std::pair<PartitionKey, const protocol::FetchResponse::PartitionData*>> responses;
  bool is_full = false;  // the next request starts a session, and must name every partition
  std::string failure;   // why there is no connection; empty if there is one
  // Sends a request for one partition to the leader. Null: it has failed. Only while there are responses.
  std::function<runtime::task<std::optional<Offset>>(protocol::ListOffsetsRequest)> list_offset;

  // From the partitions. The next request must contain both lists, unless the next exchange is full.
  std::vector<std::pair<PartitionKey, replication::FetchPosition>> positions;
  std::vector<PartitionKey> forgotten;
  size_t followed_count = 0;
  size_t in_session_count = 0;
  bool has_removed = false;  // a partition, since the last exchange
  bool has_more = false;     // there must be an exchange after the next response, whatever that contains
};

class FollowedPartitions {
 public:
  // Calls `request_exchange`, at most once between two exchanges, when the fetch session may have to change. With
  // `is_durable`, an exchange ends only when the records are on stable storage.
  FollowedPartitions(ReplicaShard& shard, int32_t leader, bool is_durable,
                     std::function<void(FollowedPartitions&)> request_exchange);

  // Replicates the partition from now on, in its present leader epoch.
  void add(Partition& partition);
  void remove(const PartitionKey& key);
  // Returns once no step of a removed partition is in progress.
  [[nodiscard]] runtime::task<void> settle();
  // Removes all partitions, and requests no further exchange.
  void stop();
  // One at a time.
  [[nodiscard]] runtime::task<void> exchange(FetchExchange& exchange);

 private:
  // Tells of what others do to a log, such as retention and repair.
  struct Watch final : PartitionWatch {
    Watch(FollowedPartitions& of, PartitionKey partition) : owner(of), key(partition) {}
    void fire() override;
    FollowedPartitions& owner;
    PartitionKey key;
    bool is_armed = false;
  };
  struct Follower {
    std::shared_ptr<Partition> partition;
    replication::FollowerReplica replica;
    std::shared_ptr<Watch> watch;
    runtime::TimerId pause = runtime::no_timer;  // set while it is paused
    bool is_changed = false;                     // it is in `changed_`
    bool awaits_metadata = false;
    bool is_caught_up = false;                             // with the leader's high watermark, at the last response
    std::optional<Offset> complete_at;                     // the leader's log end, which an incomplete log has to reach
    bool is_from_start = false;                            // the log was empty, and has not caught up since
    std::string last_problem;                              // of this node's log; logged once
    std::optional<replication::FetchPosition> in_session;  // as the leader's session has it; null: it has none
  };

  [[nodiscard]] Follower* find(const PartitionKey& key, LeaderEpoch epoch);
  void note_change(Follower& follower);
  void request_exchange();
  void pause_until(Follower& follower, int64_t until_ms);
  void pause(const PartitionKey& key, LeaderEpoch epoch, protocol::ErrorCode reason);
  runtime::task<void> enter_added();
  void leave_session(Follower& follower);
  void list_changes(FetchExchange& exchange);
  void list_change(Follower& follower, FetchExchange& exchange);
  runtime::task<void> make_durable(const FetchExchange& exchange);
  runtime::task<void> take_partition(PartitionKey key, const protocol::FetchResponse::PartitionData& response);
  runtime::task<void> do_step(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch,
                              replication::Step step, ByteView records);
  [[nodiscard]] runtime::task<storage::log_result<>> append(Partition& partition, LeaderEpoch epoch,
                                                            const replication::Append& step, ByteView records);
  [[nodiscard]] runtime::task<storage::log_result<>> truncate(Partition& partition, LeaderEpoch epoch,
                                                              const replication::Truncate& step);
  [[nodiscard]] bool is_known_committed(const Partition& partition, Offset offset) const;
  [[nodiscard]] bool has_missed_compaction(Follower& follower, ByteView records) const;
  runtime::task<void> note_caught_up(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch);
  runtime::task<void> ask_for_offsets(PartitionKey key, std::shared_ptr<Partition> partition, LeaderEpoch epoch);
  [[nodiscard]] runtime::task<std::optional<Offset>> leader_offset(const Partition& partition, int64_t timestamp);

  ReplicaShard& shard_;
  int32_t leader_;
  bool is_durable_;
  std::function<void(FollowedPartitions&)> request_exchange_;  // null once stopped
  std::unordered_map<PartitionKey, Follower, PartitionKeyHash> followers_;
  std::vector<std::pair<PartitionKey, LeaderEpoch>> added_;  // and not entered yet
  std::vector<PartitionKey> changed_;                        // since the last exchange
  std::vector<PartitionKey> forgotten_;                      // have left the session since the last exchange
  size_t in_session_count_ = 0;
  bool has_removed_ = false;
  bool expects_exchange_ = false;            // one is requested or in progress
  const FetchExchange* exchange_ = nullptr;  // in progress
  std::shared_ptr<Counter> bytes_in_;
  runtime::Mutex working_;  // held while a partition's log is used
};

}  // namespace moldau::replicas
