#include "replicas/close_logs.h"

#include "base/assert.h"
#include "base/log.h"
#include "replicas/directories/directory_set.h"
#include "replicas/partition.h"

namespace moldau::replicas {

using runtime::task;

static task<void> flush_all(ReplicaShard& shard) {
  co_await shard.held_up_work.join();
  for (auto& [directory, commits] : shard.group_commits) co_await commits.stop();
  for (const auto& [key, partition] : shard.awake_partitions) {
    MOLDAU_ASSERT_MSG(!shard.open_mutex.is_locked(), "metadata must not change while logs are being closed");
    storage::Log& log = partition->log();
    if (log.is_offline()) {
      co_await log.abandon();
    } else if (const auto flushed = co_await log.flush(); !flushed) {
      log_error("{}", flushed.error().message);
    } else {
      // The final seal must cover this snapshot; close() retries and reports any failure.
      (void)co_await log.take_producer_snapshot();
    }
  }
  for (const auto& [key, future] : shard.future_logs) {
    if (future->is_offline()) continue;
    if (const auto flushed = co_await future->flush(); !flushed) log_error("{}", flushed.error().message);
  }
}

static task<void> close_log(storage::Log& log) {
  if (const auto closed = co_await log.close(); !closed) log_error("{}", closed.error().message);
}

static task<void> close_all(ReplicaShard& shard) {
  for (const auto& [key, partition] : shard.awake_partitions)
    if (!partition->log().is_offline()) co_await close_log(partition->log());
  for (const auto& [key, future] : std::exchange(shard.future_logs, {})) {
    if (future->is_offline())
      co_await future->abandon();
    else
      co_await close_log(*future);
  }
  shard.due_partitions.clear();
  shard.awake_partitions.clear();
  shard.partitions.clear();
}

task<void> close_logs(Replicas& replicas, bool is_clean) {
  co_await replicas.shards.on_all(flush_all);
  co_await replicas.directories->stop();
  co_await replicas.directories->checkpoint_all(replicas);
  if (is_clean) co_await replicas.directories->seal(replicas, true);
  co_await replicas.shards.on_all(close_all);
}

}  // namespace moldau::replicas
