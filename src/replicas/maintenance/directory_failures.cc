#include "replicas/maintenance/directory_failures.h"

#include "base/log.h"
#include "replicas/directories/directory_assignments.h"
#include "replicas/directories/directory_set.h"
#include "replicas/maintenance/replica_mover.h"
#include "replicas/partition.h"

namespace moldau::replicas {

using runtime::task;

static constexpr int64_t report_retry_ms = 500;

void DirectoryFailures::subscribe() {
  // The callback runs on the shard whose write has failed.
  replicas_.directories->on_failure([this](LogDir& directory) {
    replicas_.first_shard().shard.post([this, alive = std::weak_ptr(alive_), &directory] {
      if (!alive.expired()) on_failure(directory);  // expired if the node has shut down since
    });
  });
}

task<void> DirectoryFailures::start() {
  is_started_ = true;
  for (const auto& directory : replicas_.directories->directories())
    if (directory->is_offline() && !directory->id.is_reserved_directory()) co_await handle_failure(*directory);
}

task<void> DirectoryFailures::stop() { return background_.stop(); }

void DirectoryFailures::on_failure(LogDir& directory) {
  if (is_started_ && !background_.is_stopping()) background_.spawn(handle_failure(directory));
}

task<void> DirectoryFailures::notify_partitions(ReplicaShard& shard, const LogDir& directory) {
  co_await mover_.for_shard(shard).directory_failed(directory);
  size_t affected = 0;
  for (const auto& [key, partition] : shard.awake_partitions)
    if (partition->health()->path() == directory.path()) partition->directory_failed();
  co_await shard.visit_partitions(shard.image, [&](const auto&, const auto&, Partition& partition) {
    if (partition.health()->path() != directory.path()) return;
    ++affected;
    if (partition.is_asleep()) partition.directory_failed();
  });
  if (affected > 0)
    log_warning(
        "log directory {} has failed: {} partitions of shard {} are offline until it is repaired and the node is "
        "restarted",
        directory.path(), affected, shard.shard.index());
}

task<void> DirectoryFailures::handle_failure(LogDir& directory) {
  DirectorySet& directories = *replicas_.directories;
  if (&directory == &directories.metadata_directory()) {
    shut_down_node_("the metadata log directory has failed: " + directory.path());
    co_return;
  }
  if (directories.all_offline()) {
    shut_down_node_("all log directories have failed, the last one was " + directory.path());
    co_return;
  }
  co_await replicas_.shards.on_all([&](ReplicaShard& shard) { return notify_partitions(shard, directory); });
  const runtime::Shard& shard = replicas_.first_shard().shard;
  const int64_t deadline_us = shard.now_us() + replicas_.config.logs.log_dir_failure_timeout_ms * 1000;
  while (!background_.is_stopping()) {
    if (co_await notify_controller()) co_return;
    if (shard.now_us() >= deadline_us) {
      shut_down_node_("could not report a failed log directory to the controller within log.dir.failure.timeout.ms: " +
                      directory.path());
      co_return;
    }
    co_await background_.sleep_ms(report_retry_ms);
  }
}

task<bool> DirectoryFailures::notify_controller() {
  if (!co_await assignments_.send()) co_return false;
  co_return (co_await lifecycle_.report_directories()).has_value();
}

}  // namespace moldau::replicas
