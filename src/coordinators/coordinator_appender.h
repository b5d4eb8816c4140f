// CoordinatorAppender: appends a coordinator's batches to its partition during one leader epoch, and reports each
// outcome.
//
// Each batch depends on its predecessors, so batches are appended in order, and a failed append also fails all queued
// batches. Replication is pipelined: a batch is appended as soon as the previous batch is in the local log.
//
// Owned by a CoordinatorHost, on the partition's owning shard.
#pragma once

#include <deque>
#include <vector>

#include "replicas/partition.h"
#include "runtime/scope.h"

namespace moldau::coordinators {

class CoordinatorAppender {
 public:
  using Id = uint64_t;  // assigned by the coordinator in increasing order
  struct Batch {
    Id id = 0;
    Bytes bytes;  // empty if encoding failed; the append then fails with MESSAGE_TOO_LARGE
    replicas::InternalAppendOptions options;
  };

  // Receives the outcome of each batch, in order. Callbacks may call write().
  class Listener {
   public:
    virtual void on_committed(Id id) = 0;
    // Neither this batch nor any later batch was written.
    virtual void on_failed(Id id, protocol::ErrorCode error) = 0;
    // The batch is in the log but was not committed within the timeout. It may still be committed later.
    virtual void on_timed_out(Id id) = 0;
    // This node no longer leads the partition in this epoch. No further writes or callbacks follow.
    virtual void on_leadership_lost() = 0;

   protected:
    ~Listener() = default;
  };

  // Binds to the partition's current leader epoch.
  CoordinatorAppender(replicas::Partition& partition, Listener& listener, int64_t commit_timeout_ms);

  // Queues the batches for appending. The listener may be called before this returns.
  void write(std::vector<Batch> batches);
  // Notifies the listener once the log is committed up to `end`. Used for records from earlier epochs.
  void track_commit(Id id, Offset end);
  // Whether this node still leads the partition in this epoch. If not, the listener is notified before this returns.
  [[nodiscard]] bool check_leadership();
  // Stops appending, and returns within a second even if followers are stalled. The listener is not called again.
  [[nodiscard]] runtime::task<void> stop();

 private:
  struct UncommittedAppend {
    Id id = 0;
    Offset end;
    int64_t deadline_us = 0;  // INT64_MAX once the timeout has been reported
  };

  runtime::task<void> write_all();
  runtime::task<void> wait_for_commits();
  void report_timeouts();
  void handle_leadership_loss();
  void end();

  replicas::Partition& partition_;
  Listener& listener_;
  const LeaderEpoch epoch_;
  const int64_t commit_timeout_ms_;
  std::deque<Batch> unwritten_;
  std::deque<UncommittedAppend> uncommitted_;
  bool is_writing_ = false;
  bool is_waiting_for_commits_ = false;
  bool is_closed_ = false;
  runtime::Scope background_;
};

}  // namespace moldau::coordinators
