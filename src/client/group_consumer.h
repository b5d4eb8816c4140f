// GroupConsumer: reads one topic as a member of a classic consumer group, from the group's committed offsets on.
//
// The caller calls stay() and poll() in turn, and says up to where it is done with a partition; only that is committed,
// now and then and before partitions change hands. Between calls nothing runs: a caller that takes long over its
// records calls keep_alive() meanwhile. After a connection error it may just go on. One shard.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "client/fetcher.h"
#include "client/group_membership.h"

namespace moldau::client {

struct GroupConsumerOptions {
  std::string group_id;
  std::string topic;
  Isolation isolation = Isolation::read_uncommitted;
  // Where to read a partition without a usable committed offset: from its first record, or only what is new.
  bool begins_at_first_record = false;
  int64_t heartbeat_interval_ms = 3000;
  int64_t commit_interval_ms = 5000;
  int64_t new_partitions_interval_ms = 10'000;  // how often the group's leader looks for new partitions
  // Takes a sentence about what went on but not as planned, such as records that will be read again.
  std::function<void(const std::string&)> tell = [](const std::string&) {};
};

class GroupConsumer {
 public:
  GroupConsumer(Cluster& cluster, GroupConsumerOptions options);

  // Makes sure that this member has its partitions. They may be others afterwards, so call it when there is nothing
  // left to do with what poll() gave.
  task<client_result<>> stay();
  // Gives what the partitions have, like Fetcher::poll(). Without a partition it waits for `max_wait_ms`.
  task<client_result<std::vector<FetchedPartition>>> poll(int32_t max_wait_ms);
  // The group need not read what stands before `next_offset` again.
  void done(const TopicPartition& partition, int64_t next_offset);
  // Reads nothing more of a partition until the next rebalance.
  void pause(const TopicPartition& partition) { fetcher_.unassign(partition); }
  // Keeps the place in the group for another session timeout, unless the group rebalances meanwhile.
  task<void> keep_alive();
  // Commits what is done, and leaves the group. The error is that of the commit. `cluster` may be another one if that
  // of this consumer has given up.
  task<client_result<>> leave(Cluster& cluster);

  [[nodiscard]] Cluster& cluster() { return cluster_; }
  // How many times this member has got an assignment.
  [[nodiscard]] int assignments() const { return assignments_; }
  [[nodiscard]] const std::vector<TopicPartition>& assignment() const { return membership_.assignment(); }
  // Where the next poll goes on, of each partition that is not paused.
  [[nodiscard]] const std::map<TopicPartition, int64_t>& positions() const { return fetcher_.positions(); }

 private:
  struct Uncommitted {
    int64_t next_offset = 0;
    bool has_records = false;  // otherwise only the place where this member began
  };

  task<client_result<>> join();
  task<client_result<>> take_up_partitions();
  task<client_result<>> begin_anew(std::vector<TopicPartition> partitions);
  task<client_result<>> restart_out_of_range(std::vector<FetchedPartition>& fetched);
  task<client_result<>> commit(Cluster& cluster);
  task<client_result<bool>> has_new_partitions();

  Cluster& cluster_;
  GroupConsumerOptions options_;
  GroupMembership membership_;
  Fetcher fetcher_;
  std::map<TopicPartition, Uncommitted> uncommitted_;
  std::map<TopicPartition, int64_t> committed_;  // of the partitions that this member has
  size_t first_partition_count_ = 0;             // 0: not known yet
  size_t partition_count_ = 0;
  int assignments_ = 0;
  bool must_join_ = true;
  bool has_positions_ = false;
  int64_t last_commit_us_ = 0;
  int64_t last_look_us_ = 0;  // for new partitions
};

}  // namespace moldau::client
