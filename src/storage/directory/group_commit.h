// GroupCommit: makes appends to many logs of one log directory durable with a single flush.
//
// There is one instance per log directory and shard, used only on that shard. After an append, a partition (a
// CommitMember) requests a commit and is notified on completion. One commit round runs at a time, and all requests that
// arrive meanwhile share the next round, so batching grows with load. A round with few files syncs each file; with many
// files, a single syncfs call is cheaper. A failed flush takes the directory offline and is never retried, because the
// page cache can no longer be trusted to match the disk.
#pragma once

#include <memory>
#include <vector>

#include "base/metrics.h"
#include "runtime/scope.h"
#include "runtime/signal.h"
#include "storage/log/log.h"

namespace moldau::storage {

// A participant in group commits: a partition.
class CommitMember {
 public:
  virtual ~CommitMember() = default;
  // Returns the partition's current log, which changes when the partition moves to another log directory.
  [[nodiscard]] virtual std::shared_ptr<Log> log_to_commit() = 0;
  // Called when a requested round completes. On success, the durable end offset is at least the log end offset at the
  // time of the request.
  virtual void on_commit(const log_result<>& outcome) = 0;

 private:
  friend class GroupCommit;
  bool is_queued_ = false;
};
using CommitMemberPtr = std::shared_ptr<CommitMember>;

struct GroupCommitMetrics {
  Counter* rounds = nullptr;
  Counter* logs = nullptr;  // logs committed, summed over all rounds
  LatencyHistogram* flush_latency = nullptr;
};

class GroupCommit {
 public:
  // Up to this many files are synced individually.
  static constexpr size_t max_individual_syncs = 8;

  GroupCommit(runtime::FileSystem& files, DirectoryHealthPtr health, GroupCommitMetrics metrics)
      : files_(files), health_(std::move(health)), metrics_(metrics) {}

  // Commits the current contents of the member's log in the next round.
  void request(CommitMemberPtr member);
  // Waits for the rounds in progress. Do not call request() meanwhile.
  [[nodiscard]] runtime::task<> stop() { return rounds_.join(); }

 private:
  using Members = std::vector<CommitMemberPtr>;

  runtime::task<> run_rounds();
  runtime::task<log_result<>> commit(const Members& members);
  runtime::task<log_result<>> sync(std::vector<runtime::FilePtr> files,
                                   std::vector<std::shared_ptr<Log>> logs_with_new_files);
  runtime::task<log_result<>> sync_file_system();
  runtime::task<> sync_file(runtime::FilePtr file, log_result<>& outcome);

  runtime::FileSystem& files_;
  DirectoryHealthPtr health_;
  GroupCommitMetrics metrics_;
  runtime::FilePtr syncfs_file_;  // any file on the file system; kept open for syncfs
  Members queued_members_;
  bool running_ = false;
  runtime::Scope rounds_;
};

}  // namespace moldau::storage
