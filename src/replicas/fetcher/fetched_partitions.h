// FetchedPartitions: the partitions on one shard that fetch from the same broker, and their part of the fetch session.
//
// Between two fetches, a ReplicaFetcher (possibly on another shard) calls exchange(). An exchange applies the response
// to the logs and returns the fetch session updates for the next request. It visits only partitions that have changed.
// What to fetch and what a response means is up to a subclass: FollowedPartitions, or a mirror's.
//
// Used on the partitions' shard.
#pragma once

#include <boost/intrusive/list.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "protocol/messages/fetch_response.h"
#include "protocol/messages/list_offsets_request.h"
#include "replicas/partition.h"
#include "replicas/remote_tier.h"
#include "replicas/replicas.h"
#include "replicas/replication/follower_replica.h"

namespace moldau::replicas {

// The data exchanged between a fetcher and one shard's partitions after each fetch.
struct FetchExchange {
  // Input, set by the fetcher:
  std::vector<std::pair<PartitionKey, const protocol::FetchResponse::PartitionData*>> responses;
  bool is_full_fetch = false;    // the next request is a full fetch, which starts a new session
  bool has_session = true;       // the leader keeps a session, so sleeping partitions may join it a few at a time
  std::string connection_error;  // the connection error; empty while connected
  // Sends a single-partition ListOffsets request to the leader, and returns null on failure. Only valid while
  // `responses` is non-empty.
  std::function<runtime::task<std::optional<Offset>>(protocol::ListOffsetsRequest)> list_offset;

  // Output, set by FetchedPartitions. The next Fetch request must include `positions` and `forgotten`, unless the next
  // exchange prepares a full fetch.
  std::vector<std::pair<PartitionKey, replication::FetchPosition>> positions;
  std::vector<PartitionKey> forgotten;
  size_t followed_count = 0;
  size_t in_session_count = 0;
  bool has_removed_partitions = false;  // a partition was removed since the last exchange
  bool has_backlog = false;             // more partitions wait to join the session, so the next fetch must not wait
  bool has_pending_changes = false;     // changes are pending, so exchange again even after an empty response
};

class FetchedPartitions {
 public:
  // Calls `request_exchange` when the fetch session may have to change, at most once between two exchanges. With
  // `is_durable`, an exchange completes only when the fetched records are on stable storage.
  FetchedPartitions(ReplicaShard& shard, bool is_durable, std::function<void(FetchedPartitions&)> request_exchange)
      : shard_(shard), is_durable_(is_durable), request_exchange_(std::move(request_exchange)) {}
  virtual ~FetchedPartitions() = default;

  // Starts replicating the partition in its current leader epoch.
  void add(Partition& partition);
  void remove(const PartitionKey& key);
  // Returns once no operation on a removed partition is in progress.
  [[nodiscard]] runtime::task<void> drain();
  // Removes all partitions, and requests no further exchange.
  void stop();
  // Applies the fetch responses to the logs and fills in the output fields of `exchange`. Calls must not overlap.
  [[nodiscard]] runtime::task<void> exchange(FetchExchange& exchange);

 protected:
  // Reports log changes made outside of replication, such as retention and repair.
  struct Watch final : PartitionWatch {
    Watch(FetchedPartitions& partitions, PartitionKey partition) : owner(partitions), key(partition) {}
    void fire() override;
    FetchedPartitions& owner;
    PartitionKey key;
    bool is_armed = false;
  };
  // Each active follower is in one of the three lists below.
  using Hook = boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;
  struct Follower : Hook {
    Follower(Partition& followed, replication::FollowerReplica rules, std::shared_ptr<Watch> own_watch)
        : partition(&followed), replica(rules), watch(std::move(own_watch)) {}

    Partition* partition;  // not shared, which would keep it awake; removed here before it is destroyed
    std::shared_ptr<Partition> kept_awake;  // from a response that it slept through until it has caught up
    replication::FollowerReplica replica;
    std::shared_ptr<Watch> watch;
    runtime::TimerId backoff_timer = runtime::no_timer;  // set while backing off
    bool awaits_metadata = false;
    bool awaits_log = false;                  // the partition is being woken
    bool is_caught_up = false;                // had reached the leader's high watermark at the last response
    std::optional<Offset> catch_up_target;    // leader's log end offset, up to which lost records must be refetched
    bool started_empty = false;               // the log was empty, and has not caught up since
    RemoteTier::PendingPrefix remote_prefix;  // being loaded for StartAfterRemote
    std::string last_error;                   // last local log error; logged only once
    std::optional<replication::FetchPosition> session_position;  // use position_of()
    uint64_t session = 0;  // the value of `session_` to which that position belongs
  };
  using Followers = boost::intrusive::list<Follower, boost::intrusive::constant_time_size<false>>;

  // Null if the partition is not in the fetch session.
  [[nodiscard]] const replication::FetchPosition* position_of(const Follower& follower) const {
    return follower.session == session_ && follower.session_position ? &*follower.session_position : nullptr;
  }
  // Also true of a partition that has left the session, or was removed and added, until the next request says so.
  [[nodiscard]] bool is_in_session_of_leader(const Follower& follower) const {
    return position_of(follower) != nullptr || forgotten_.contains(follower.watch->key);
  }

  // What to fetch next. Null takes the partition out of the session, and must come with a backoff.
  [[nodiscard]] virtual std::optional<replication::FetchPosition> next_position(Follower& follower) = 0;
  // Applies the response to `follower.session_position`. The caller holds Partition::lock_appends().
  virtual runtime::task<void> apply(Follower& follower, std::shared_ptr<Partition> partition,
                                    const protocol::FetchResponse::PartitionData& response) = 0;
  virtual void on_disconnected(Follower& /*follower*/, const std::string& /*error*/) {}

  [[nodiscard]] Follower* find(const PartitionKey& key, LeaderEpoch epoch);
  void back_off_until(Follower& follower, int64_t until_ms);
  void back_off(const PartitionKey& key, LeaderEpoch epoch, protocol::ErrorCode reason);
  // Opening a log takes milliseconds, which the other partitions of this fetch must not wait for. So the response is
  // dropped, and the partition fetches again once it is awake.
  void wake_and_fetch_again(Follower& follower);

  ReplicaShard& shard_;
  const FetchExchange* exchange_ = nullptr;  // the exchange in progress, or null

 private:
  void mark_changed(Follower& follower);
  void request_exchange();
  runtime::task<void> activate_added_partitions();
  void leave_session(Follower& follower);
  void collect_changes(FetchExchange& exchange);
  void collect_change(Follower& follower, FetchExchange& exchange);
  runtime::task<void> make_durable(const FetchExchange& exchange);
  runtime::task<void> process_partition_data(PartitionKey key, const protocol::FetchResponse::PartitionData& response);

  bool is_durable_;
  std::function<void(FetchedPartitions&)> request_exchange_;  // null once stopped
  std::unordered_map<PartitionKey, Follower, PartitionKeyHash> followers_;
  std::vector<std::pair<PartitionKey, LeaderEpoch>> added_;  // added but not yet activated
  Followers changed_;                                        // since the last exchange
  Followers backlog_;                                        // changed too, but asleep and not in the session
  Followers settled_;
  uint64_t session_ = 0;              // counts the full fetches
  std::set<PartitionKey> forgotten_;  // removed from the session since the last exchange
  size_t in_session_count_ = 0;
  bool has_removed_partitions_ = false;
  bool is_exchange_pending_ = false;  // an exchange is requested or in progress
  runtime::Mutex log_mutex_;          // held while a partition's log is used
};

}  // namespace moldau::replicas
