// GroupCommit: makes the appends to the logs of one log directory durable.
//
// There is one instance per log directory and shard, used only on that shard. After an append, a partition (a
// CommitMember) requests a commit and is notified on completion. Small appends go into the next round of the
// directory's journal, which serves all shards with one write. Large ones are not worth writing twice, so their
// segments are flushed instead, as are those for which the journal has no room. A failed flush takes the directory
// offline and is never retried, because the page cache can no longer be trusted to match the disk.
#pragma once

#include <memory>
#include <vector>

#include "storage/journal/journal.h"
#include "storage/log/log_journal.h"

namespace moldau::storage {

// A participant in group commits: a partition.
class CommitMember {
 public:
  virtual ~CommitMember() = default;
  // Returns the partition's current log, which changes when the partition moves to another log directory.
  [[nodiscard]] virtual std::shared_ptr<Log> log_to_commit() = 0;
  // Called at least once after a request. That commit may have begun before the request, so request another one if the
  // durable end offset is still too low.
  virtual void on_commit(const log_result<>& outcome) = 0;

 private:
  friend class GroupCommit;
  bool is_queued_ = false;
  bool is_syncing_ = false;
  uint32_t journaling_bytes_ = 0;  // in rounds that are not durable yet
};
using CommitMemberPtr = std::shared_ptr<CommitMember>;

class GroupCommit {
 public:
  GroupCommit(Journal& journal, uint64_t max_journal_bytes, MetricRegistry& metrics);

  // Commits the current contents of the member's log.
  void request(CommitMemberPtr member);
  // Waits for the commits in progress, and for the journal's work on this shard.
  [[nodiscard]] runtime::task<> stop() { return host_.scope.join(); }

 private:
  struct Journaled {
    CommitMemberPtr member;
    std::shared_ptr<Log> log;
    LogJournal::Commit commit;
  };

  runtime::task<> dispatch();
  void begin_commit(CommitMemberPtr member, bool has_journal, std::vector<Journaled>& entries);
  runtime::task<> await_round(std::vector<Journaled> entries);
  runtime::task<> sync(CommitMemberPtr member, std::shared_ptr<Log> log, bool joins_journal);

  Journal& journal_;
  uint64_t max_journal_bytes_;
  Journal::Host host_;
  Counter& journaled_commits_;
  Counter& synced_commits_;
  std::vector<CommitMemberPtr> queued_members_;
};

}  // namespace moldau::storage
