// GroupConsumer: consumes topics as a member of a classic consumer group, starting from the group's committed
// offsets.
//
// The caller alternates between ensure_active() and poll(), and reports its progress with mark_processed(). Only
// processed offsets are committed, periodically and before a rebalance. There is no background task, so the caller must
// call maybe_heartbeat() during slow processing. The consumer remains usable after a connection error. Use from one
// shard only.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/fetcher.h"
#include "client/groups/group_membership.h"

namespace moldau::client {

struct GroupConsumerOptions {
  std::string group_id;
  std::vector<std::string> topics;
  Isolation isolation = Isolation::read_uncommitted;
  // Like auto.offset.reset: whether a partition without a valid committed offset starts at the earliest or latest
  // offset.
  bool reset_to_earliest = false;
  int64_t heartbeat_interval_ms = 3000;
  int64_t commit_interval_ms = 5000;
  int64_t partition_check_interval_ms = 10'000;  // how often the group leader checks for new partitions
  // Receives warnings about non-fatal problems, such as records that will be consumed again.
  std::function<void(const std::string&)> on_warning = [](const std::string&) {};
};

class GroupConsumer {
 public:
  GroupConsumer(Cluster& cluster, GroupConsumerOptions options);

  // Changes the topics; if they differ, the next ensure_active() rejoins. Added topics count as new, and start at their
  // earliest offsets. Removed topics count as deleted, and their progress is not committed.
  void subscribe(std::vector<std::string> topics);
  // Sends heartbeats, commits offsets and rejoins the group as needed. The assignment may change, so call this only
  // after processing the records from poll().
  task<client_result<>> ensure_active();
  // Fetches the assigned partitions, like Fetcher::poll(). If there are none, sleeps for `max_wait_ms`.
  task<client_result<std::vector<FetchedPartition>>> poll(int32_t max_wait_ms);
  // Marks the records before `next_offset` as processed, so that the offset can be committed.
  void mark_processed(const TopicPartition& partition, int64_t next_offset);
  // Stops fetching a partition until the next rebalance.
  void pause(const TopicPartition& partition) { fetcher_.unassign(partition); }
  // Sends a heartbeat if one is due, which keeps the member in the group for another session timeout unless the group
  // rebalances first.
  task<void> maybe_heartbeat();
  // Commits the processed offsets and leaves the group. Returns the result of the commit. Pass a different `cluster` if
  // the consumer's own Cluster has been canceled.
  task<client_result<>> leave(Cluster& cluster);

  [[nodiscard]] Cluster& cluster() { return cluster_; }
  [[nodiscard]] const std::vector<std::string>& topics() const { return options_.topics; }
  // The number of assignments that this member has received.
  [[nodiscard]] int assignment_count() const { return assignment_count_; }
  [[nodiscard]] const std::vector<TopicPartition>& assignment() const { return membership_.assignment(); }
  // The next fetch offset of each unpaused partition.
  [[nodiscard]] const std::map<TopicPartition, int64_t>& positions() const { return fetcher_.positions(); }

 private:
  struct UncommittedOffset {
    int64_t next_offset = 0;
    bool has_records = false;  // if false, next_offset is only the member's starting position
  };

  using PartitionCounts = std::map<std::string, size_t>;  // by topic

  task<client_result<>> join();
  task<client_result<>> init_positions();
  task<client_result<>> reset_offsets(std::vector<TopicPartition> partitions);
  task<client_result<>> reset_out_of_range(std::vector<FetchedPartition>& fetched);
  task<client_result<>> commit(Cluster& cluster);
  task<client_result<bool>> has_new_partitions();
  task<client_result<PartitionCounts>> count_partitions(bool wait_for_leaders);

  Cluster& cluster_;
  GroupConsumerOptions options_;
  GroupMembership membership_;
  Fetcher fetcher_;
  std::map<TopicPartition, UncommittedOffset> uncommitted_;
  std::map<TopicPartition, int64_t> committed_;              // last known committed offset of each partition
  std::optional<PartitionCounts> initial_partition_counts_;  // at the first join
  PartitionCounts partition_counts_;
  int assignment_count_ = 0;
  bool is_rejoin_needed_ = true;
  bool has_positions_ = false;
  int64_t last_commit_us_ = 0;
  int64_t last_partition_check_us_ = 0;
};

}  // namespace moldau::client
