// ShardMover: moves one shard's partitions to other log directories. A single loop serves all moves round-robin. It
// copies a log to a future log (storage/directory/future_log.h), and promotes the future log once it has caught up.
//
// A move ends when its future log is promoted, another directory is requested, the destination is full, or the
// partition is deleted. After any other failure, the move is still tracked, so that its lag remains visible, until it
// is requested again or the node restarts.
// Future logs stay on disk at shutdown, and the moves resume at the next startup.
//
// Owned by the ReplicaMover and used only on the shard that it serves. See docs/internals/directories.md.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "protocol/error_code.h"
#include "replicas/io_throttle.h"
#include "replicas/replica_shard.h"
#include "runtime/keyed_mutex.h"
#include "runtime/scope.h"
#include "storage/log/log.h"

namespace moldau::replicas {

class Cleaner;
class DirectoryAssignments;
class Scrubber;
struct LogDir;

// The components that a move must coordinate with, because they use the same logs or report their location.
struct MoveDependencies {
  Cleaner& cleaner;
  Scrubber& scrubber;
  DirectoryAssignments& assignments;
};

class ShardMover {
 public:
  ShardMover(ReplicaShard& shard, IoThrottle& throttle, MoveDependencies dependencies);
  ~ShardMover();

  // Starts moving the partition to `target`, and cancels a move to any other directory. If the partition is already in
  // `target`, no new move is started. Returns REPLICA_NOT_AVAILABLE if the partition was removed or the node is
  // stopping, and KAFKA_STORAGE_ERROR if a log directory is offline or hung, or the future log cannot be created.
  runtime::task<protocol::ErrorCode> move(std::shared_ptr<Partition> partition, LogDir& target);
  // Resumes the partition's move if a future log was found at startup.
  runtime::task<void> resume(Partition& partition);
  // Cancels the move of a partition that is about to be deleted, and deletes the future log. Remove the partition from
  // the shard first.
  runtime::task<void> release(PartitionKey key);
  // Aborts all moves from and to a failed directory, leaving their files on disk.
  runtime::task<void> directory_failed(const LogDir& directory);

  // Cancels a throttle delay imposed by the previous rate.
  void throttle_changed() { changed_.notify_all(); }

  // Starts the background task that copies the logs. Moves may be requested before this call.
  void start();
  // Returns when the background task has exited. The future logs stay open in ReplicaShard::future_logs.
  runtime::task<void> stop();

  struct MoveStatus {
    PartitionKey key;
    std::shared_ptr<storage::Log> future;
    int64_t lag = 0;  // offsets by which the future log lags the current log
  };
  [[nodiscard]] std::vector<MoveStatus> moves() const;

 private:
  // The state of a move. Its future log is in ReplicaShard::future_logs.
  struct Move {
    bool needs_reset = false;                       // discard the future log's contents
    std::optional<uint64_t> seen_truncation_count;  // Partition::truncation_count() that the future log reflects
    bool is_busy = false;                           // step() is running
    bool cancel_requested = false;
    bool has_failed = false;
    bool has_filled_disk = false;
  };

  runtime::task<void> run();
  runtime::task<void> take_turn(PartitionKey key, Move& move);
  runtime::task<void> step(PartitionKey key, Move& move);
  runtime::task<storage::log_result<uint64_t>> copy_chunk(Partition& partition, storage::Log& future, Move& move);
  runtime::task<storage::log_result<uint64_t>> align_and_copy(Partition& partition, storage::Log& future, Move& move);
  runtime::task<void> promote(std::shared_ptr<Partition> partition, std::shared_ptr<storage::Log> future, Move& move);
  runtime::task<void> finish(PartitionKey key, std::shared_ptr<storage::Log> replaced,
                             std::shared_ptr<storage::Log> promoted);
  runtime::task<void> report_move(PartitionKey key, Uuid directory);  // runs on shard 0
  runtime::task<void> wait_for_throttle(const Move& move, uint64_t bytes);
  runtime::task<std::shared_ptr<storage::Log>> cancel(PartitionKey key);
  void fail_move(Move& move, const storage::Log& future, const storage::Error& error);
  std::shared_ptr<storage::Log> take_future_log(PartitionKey key);
  void add_move(PartitionKey key, Move move);

  ReplicaShard& shard_;
  IoThrottle& throttle_;
  MoveDependencies dependencies_;
  std::unordered_map<PartitionKey, Move, PartitionKeyHash> moves_;
  std::deque<PartitionKey> queue_;
  Bytes spare_buffer_;
  runtime::KeyedMutex<PartitionKey> request_mutex_;  // serializes requests to start or cancel moves
  runtime::Signal changed_;  // signaled on step completion, cancellation, a new move, or shutdown
  runtime::Scope loop_;
  struct Counters {
    Counter *copied_bytes, *finished, *fail_move;
  } counters_;
};

}  // namespace moldau::replicas
