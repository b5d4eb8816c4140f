#include "replicas/maintenance/shard_mover.h"

#include <algorithm>

#include "base/log.h"
#include "replicas/directories/directory_assignments.h"
#include "replicas/directories/directory_set.h"
#include "replicas/directories/unless_hung.h"
#include "replicas/maintenance/cleaner.h"
#include "replicas/maintenance/scrubber.h"
#include "replicas/maintenance/shard_scrubber.h"
#include "replicas/partition.h"
#include "replicas/replicas.h"
#include "storage/directory/future_log.h"
#include "storage/log/log_move.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;
using storage::Log;

static constexpr double min_copy_bytes = 4 << 10;
static constexpr double max_copy_bytes = 1 << 20;
static constexpr int max_chunks_per_step = 8;
static constexpr int64_t hung_retry_ms = 500;

ShardMover::ShardMover(ReplicaShard& shard, IoThrottle& throttle, MoveDependencies dependencies)
    : shard_(shard), throttle_(throttle), dependencies_(dependencies) {
  const auto counter = [&shard](const char* name, const char* help) { return &shard.metrics.counter(name, help); };
  counters_ = {counter("moldau_replica_move_copied_bytes_total", "Bytes copied to other log directories."),
               counter("moldau_replica_moves_finished_total", "Completed moves to another log directory."),
               counter("moldau_replica_moves_failed_total", "Failed moves to another log directory.")};
}
ShardMover::~ShardMover() = default;

std::vector<ShardMover::MoveStatus> ShardMover::moves() const {
  std::vector<MoveStatus> all;
  for (const auto& [key, future] : shard_.future_logs)
    if (const Partition* partition = shard_.find_awake(key.topic_id, key.partition))
      all.push_back({key, future, partition->shared_log()->log_end_offset() - future->log_end_offset()});
  return all;
}

// --- requests ---

task<ErrorCode> ShardMover::move(std::shared_ptr<Partition> partition, LogDir& target) {
  const PartitionKey key{partition->topic_id(), partition->index()};
  DirectorySet& directories = *shard_.replicas.directories;
  if (std::ranges::any_of(shard_.disks_of(key), &storage::DirectoryHealth::is_hung))
    co_return ErrorCode::kafka_storage_error;
  const auto lock = co_await request_mutex_.lock(key);
  if (loop_.is_stopping() || shard_.find_awake(key.topic_id, key.partition) != partition.get())
    co_return ErrorCode::replica_not_available;
  if (target.is_offline() || partition->log().is_offline()) co_return ErrorCode::kafka_storage_error;
  if (const auto found = moves_.find(key); found != moves_.end()) {
    const auto future = shard_.future_logs.find(key);
    if (future != shard_.future_logs.end() && future->second->log_dir() == target.path() && !found->second.has_failed)
      co_return ErrorCode::none;
    if (const auto canceled = co_await cancel(key)) co_await directories.delete_log(shard_, canceled);
    dependencies_.cleaner.for_shard(shard_).resume(key);
  }
  if (partition->log().log_dir() == target.path()) co_return ErrorCode::none;
  // As in Kafka, reject the move while any directory is offline: that directory may already contain a future log for
  // this partition.
  if (directories.any_offline()) co_return ErrorCode::kafka_storage_error;
  auto future = co_await directories.create_future_log(shard_, partition->log(), target);
  if (!future) {
    log_error("cannot move {}-{} to {}: {}", partition->topic(), partition->index(), target.path(),
              future.error().message);
    co_return ErrorCode::kafka_storage_error;
  }
  co_await dependencies_.cleaner.for_shard(shard_).pause(key);
  log_info("moving {}-{} from {} to {}", partition->topic(), partition->index(), partition->log().log_dir(),
           target.path());
  shard_.future_logs[key] = std::move(*future);
  add_move(key, {});
  co_return ErrorCode::none;
}

// The move of a compacted log restarts from scratch, because the current log may have been compacted since the future
// log was written. Resuming could leave a record in the future log whose tombstone is already gone.
task<void> ShardMover::resume(Partition& partition) {
  const PartitionKey key{partition.topic_id(), partition.index()};
  const auto found = shard_.future_logs.find(key);
  if (found == shard_.future_logs.end()) co_return;
  const std::shared_ptr<Log> future = found->second;
  co_await dependencies_.cleaner.for_shard(shard_).pause(key);
  // A power loss may have dropped the tail of one future log segment but kept the next segment, leaving an offset gap.
  const std::string_view last_shutdown = shard_.replicas.directories->find(future->log_dir())->files->last_shutdown();
  const bool may_have_gaps = last_shutdown != "clean" && last_shutdown != "killed";
  log_info("resuming the move of {}-{} from {} to {} at offset {}", partition.topic(), partition.index(),
           partition.log().log_dir(), future->log_dir(),
           may_have_gaps ? partition.log().log_start_offset() : future->log_end_offset());
  add_move(key, {.needs_reset = partition.log().config().is_compacted || may_have_gaps});
}

void ShardMover::add_move(PartitionKey key, Move move) {
  moves_[key] = move;
  queue_.push_back(key);
  changed_.notify_all();
}

// Removes the move once its current step has finished. Returns its future log, or null if there is none.
task<std::shared_ptr<Log>> ShardMover::cancel(PartitionKey key) {
  while (true) {
    const auto found = moves_.find(key);
    if (found == moves_.end()) co_return nullptr;
    if (!found->second.is_busy) break;
    found->second.cancel_requested = true;
    changed_.notify_all();
    (void)co_await changed_.wait();
  }
  moves_.erase(key);
  std::erase(queue_, key);
  co_return take_future_log(key);
}

std::shared_ptr<Log> ShardMover::take_future_log(PartitionKey key) {
  auto entry = shard_.future_logs.extract(key);
  return entry.empty() ? nullptr : std::move(entry.mapped());
}

task<void> ShardMover::release(PartitionKey key) {
  const auto lock = co_await request_mutex_.lock(key);
  if (const auto future = co_await cancel(key)) co_await shard_.replicas.directories->delete_log(shard_, future);
}

task<void> ShardMover::directory_failed(const LogDir& directory) {
  for (const MoveStatus& move : moves()) {
    const auto found = shard_.awake_partitions.find(move.key);
    if (found == shard_.awake_partitions.end()) continue;  // deleted concurrently
    const std::shared_ptr<Partition> partition = found->second;
    if (move.future->log_dir() != directory.path() && partition->log().log_dir() != directory.path()) continue;
    const auto lock = co_await request_mutex_.lock(move.key);
    const auto future = co_await cancel(move.key);
    if (future == nullptr) continue;  // the move completed while we waited
    log_warning("stopped moving {}-{} to {}, because a log directory has failed", partition->topic(),
                partition->index(), future->log_dir());
    if (!future->is_offline()) (void)co_await future->close();
    co_await future->abandon();
    dependencies_.cleaner.for_shard(shard_).resume(move.key);
  }
}

// --- the loop ---

void ShardMover::start() { loop_.spawn(run()); }

task<void> ShardMover::stop() {
  loop_.request_stop();
  changed_.notify_all();
  co_await loop_.join();
}

task<void> ShardMover::run() {
  while (!loop_.is_stopping()) {
    if (queue_.empty()) {
      spare_buffer_ = Bytes();
      co_await changed_.wait();
      continue;
    }
    const PartitionKey key = queue_.front();
    queue_.pop_front();
    const auto found = moves_.find(key);
    if (found == moves_.end()) continue;
    co_await wait_unless_hung(loop_, shard_.disks_of(key), take_turn(key, found->second));
    co_await runtime::yield();
  }
}

// `move` stays valid: cancel() never erases a busy move, and inserts keep references valid.
task<void> ShardMover::take_turn(PartitionKey key, Move& move) {
  move.is_busy = true;
  co_await step(key, move);
  if (move.has_failed) dependencies_.cleaner.for_shard(shard_).resume(key);  // a failed move is not retried
  // Otherwise the future log would keep the disk full.
  if (move.has_filled_disk) co_await shard_.replicas.directories->delete_log(shard_, take_future_log(key));
  move.is_busy = false;
  if (!shard_.future_logs.contains(key))
    moves_.erase(key);
  else if (!move.has_failed)
    queue_.push_back(key);
  changed_.notify_all();
}

task<void> ShardMover::wait_for_throttle(const Move& move, uint64_t bytes) {
  const IoThrottle::Delay delay = throttle_.delay_for(bytes, shard_.shard.now_us());
  while (!loop_.is_stopping() && !move.cancel_requested && !throttle_.has_elapsed(delay, shard_.shard.now_us()))
    (void)co_await changed_.wait_until(delay.until_us);
}

void ShardMover::fail_move(Move& move, const Log& future, const storage::Error& error) {
  move.has_failed = true;
  move.has_filled_disk = error.is_disk_full();
  counters_.fail_move->add();
  log_error("cannot move {}-{} to {}: {}. Request the move again once the cause is fixed", future.topic(),
            future.partition(), future.log_dir(), error.message);
}

task<void> ShardMover::step(PartitionKey key, Move& move) {
  const Partition* found = shard_.find_awake(key.topic_id, key.partition);
  if (found == nullptr) co_return;  // the partition is being deleted
  const std::shared_ptr<Partition> partition = shard_.awake_partitions.at(key);
  const std::shared_ptr<Log> current = partition->shared_log();
  const std::shared_ptr<Log> future = shard_.future_logs.at(key);
  // Take no lock of the healthy log, and no buffer, only to wait for the other disk.
  if (current->health()->is_hung() || future->health()->is_hung()) co_return co_await runtime::sleep_ms(hung_retry_ms);
  if (current->is_offline() || future->is_offline()) {
    move.has_failed = true;  // directory_failed() removes the move
    co_return;
  }
  for (int i = 0; i < max_chunks_per_step && !loop_.is_stopping() && !move.cancel_requested; ++i) {
    const Offset end_offset = current->log_end_offset();
    const auto copied = co_await copy_chunk(*partition, *future, move);
    if (!copied) co_return fail_move(move, *future, copied.error());
    counters_.copied_bytes->add(*copied);
    co_await wait_for_throttle(move, *copied);
    if (loop_.is_stopping() || move.cancel_requested) co_return;
    // Under constant load the future log never fully catches up. Promote it once it has every record that existed
    // before this chunk was copied, and copy the remaining records while appends are blocked.
    if (future->log_end_offset() >= end_offset) co_return co_await promote(partition, future, move);
  }
}

// Runs `work`, for which the caller has locked the current log. Calls `unlock` if the future log's disk hangs, because
// the replica must not wait for a disk that it is not on.
template <class T, class Unlock>
static task<T> unlock_if_hung(const Log& future, task<T> work, Unlock unlock) {
  const auto store = [](task<T> from, T& to) -> task<void> { to = co_await std::move(from); };
  T outcome;
  runtime::Scope scope;
  if (!co_await wait_unless_hung(scope, future.health(), store(std::move(work), outcome))) unlock();
  co_await scope.join();
  co_return outcome;
}

task<storage::log_result<uint64_t>> ShardMover::copy_chunk(Partition& partition, Log& future, Move& move) {
  std::optional lock(co_await partition.lock_truncations());
  const uint64_t truncation_count = partition.truncation_count();
  auto copied = co_await unlock_if_hung(future, align_and_copy(partition, future, move), [&lock] { lock.reset(); });
  if (partition.truncation_count() == truncation_count) co_return copied;
  move.needs_reset = true;  // the chunk may have been read during the truncation
  co_return uint64_t{0};
}

// Copies the next chunk and returns its size in bytes. If the log was truncated, first truncates the future log to
// match.
task<storage::log_result<uint64_t>> ShardMover::align_and_copy(Partition& partition, Log& future, Move& move) {
  Log& current = partition.log();
  const bool was_truncated =
      std::exchange(move.seen_truncation_count, partition.truncation_count()) != partition.truncation_count();
  if (std::exchange(move.needs_reset, false))
    MOLDAU_CO_CHECK(co_await future.truncate_fully_and_start_at(current.log_start_offset()));
  if (was_truncated) MOLDAU_CO_CHECK(co_await storage::align_future(current, future));
  // Copy at most 100 ms worth of quota, because a large chunk would temporarily exceed a low rate.
  const auto max_bytes =
      static_cast<uint32_t>(std::clamp<double>(throttle_.bytes_per_second() / 10, min_copy_bytes, max_copy_bytes));
  Bytes buffer = std::exchange(spare_buffer_, {});  // other moves go on if this one hangs
  auto copied = co_await storage::copy_to_future(current, future, max_bytes, buffer);
  spare_buffer_ = std::move(buffer);
  co_return copied;
}

task<void> ShardMover::promote(std::shared_ptr<Partition> partition, std::shared_ptr<Log> future, Move& move) {
  const std::shared_ptr<Log> current = partition->shared_log();
  if (const auto flushed = co_await future->flush(); !flushed) co_return fail_move(move, *future, flushed.error());
  std::optional append_lock(co_await partition->lock_appends());
  if (move.seen_truncation_count != partition->truncation_count()) co_return;
  std::optional write_lock(co_await storage::LogMove::block_writes(*current));
  std::optional<storage::DirectoryHealth::FlushWaiter> waiter(*future->health());
  const std::function<void()> swap = [&] {
    partition->replace_log(future,
                           partition->has_group_commit() ? &shard_.group_commit_for(future->health()) : nullptr);
  };
  const auto promoted =
      co_await unlock_if_hung(*future, storage::promote_future(*current, *future, write_lock, swap), [&] {
        write_lock.reset();
        append_lock.reset();
      });
  write_lock.reset();
  waiter.reset();
  move.needs_reset = !append_lock && move.seen_truncation_count != partition->truncation_count();
  if (move.needs_reset) co_return;
  if (!promoted) co_return fail_move(move, *future, promoted.error());
  if (!*promoted) co_return;
  const PartitionKey key{partition->topic_id(), partition->index()};
  if (partition->has_group_commit()) future->health()->expect_awaited_flushes();
  if (!partition->is_leader() && shard_.awake_partitions.contains(key))
    for (Subscriber* subscriber : shard_.replicas.subscribers())
      co_await subscriber->became_follower(shard_, *partition);
  append_lock.reset();  // the rest may wait for the old disk
  co_await finish(key, current, take_future_log(key));
}

// Called after promotion. Deletes the old log and reports the new directory.
task<void> ShardMover::finish(PartitionKey key, std::shared_ptr<Log> replaced, std::shared_ptr<Log> promoted) {
  Replicas& replicas = shard_.replicas;
  const std::string from = replaced->log_dir();
  co_await dependencies_.scrubber.for_shard(shard_).release(key);
  co_await replicas.directories->delete_log(shard_, std::move(replaced));
  dependencies_.cleaner.for_shard(shard_).resume(key);
  counters_.finished->add();
  log_info("moved {}-{} from {} to {}", promoted->topic(), promoted->partition(), from, promoted->log_dir());
  const Uuid directory = replicas.directories->find(promoted->log_dir())->id;
  co_await runtime::call_on(replicas.first_shard().shard, [&] { return report_move(key, directory); });
}

task<void> ShardMover::report_move(PartitionKey key, Uuid directory) {
  dependencies_.assignments.enqueue(key, directory);
  co_await shard_.replicas.directories->checkpoint_all(shard_.replicas, storage::LogDirectory::Pace::periodic);
}

}  // namespace moldau::replicas
