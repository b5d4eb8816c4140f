// EpochAppends: writes a coordinator's batches to the log of its partition, in one leader epoch, and tells what becomes
// of them.
//
// Each batch builds on those before it. So they are written one after the other, and if one cannot be written, none
// behind it is. Their commits overlap: a batch is written once the one before it is in the log, however long the
// followers take.
//
// Owned by a CoordinatorHost, on the partition's home shard.
#pragma once

#include <deque>
#include <vector>

#include "replicas/partition.h"
#include "runtime/scope.h"

namespace moldau::coordinators {

class EpochAppends {
 public:
  using Id = uint64_t;  // given by the coordinator; later batches have higher ids
  struct Batch {
    Id id = 0;
    Bytes bytes;  // empty: its records cannot be encoded, so it fails with MESSAGE_TOO_LARGE
    replicas::OwnAppendTerms terms;
  };

  // Learns the outcome of each batch, in order. May write further batches at once.
  class Listener {
   public:
    virtual void committed(Id id) = 0;
    // Neither this batch nor a later one was written.
    virtual void failed(Id id, protocol::ErrorCode error) = 0;
    // The batch is in the log, but not yet committed, although the time for it is over.
    virtual void timed_out(Id id) = 0;
    // This node no longer leads the partition in this epoch. Nothing more is written or told.
    virtual void deposed() = 0;

   protected:
    ~Listener() = default;
  };

  // The epoch is the partition's current one.
  EpochAppends(replicas::Partition& partition, Listener& listener, int64_t commit_timeout_ms);

  // The listener may hear of the first batches before this returns.
  void write(std::vector<Batch> batches);
  // Tells when the log is committed up to `end`, for records that were in it before this epoch.
  void expect_commit(Id id, Offset end);
  // Whether this node still leads the partition in this epoch. If not, the listener knows when this returns.
  [[nodiscard]] bool is_current();
  // Returns within a second, whatever the followers do. The listener hears nothing more.
  [[nodiscard]] runtime::task<void> stop();

 private:
  struct Uncommitted {
    Id id = 0;
    Offset end;
    int64_t deadline_us = 0;  // INT64_MAX once the listener knows that it has passed
  };

  runtime::task<void> write_all();
  runtime::task<void> wait_for_commits();
  void tell_timeouts();
  void depose();
  void end();

  replicas::Partition& partition_;
  Listener& listener_;
  const LeaderEpoch epoch_;
  const int64_t commit_timeout_ms_;
  std::deque<Batch> unwritten_;
  std::deque<Uncommitted> uncommitted_;
  bool is_writing_ = false;
  bool is_waiting_ = false;
  bool is_over_ = false;
  runtime::Scope background_;
};

}  // namespace moldau::coordinators
