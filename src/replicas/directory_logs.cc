// Finds or creates a replica's log: searches the log directories, resolves duplicates and future logs left by an
// interrupted move, and chooses the directory for a new log.
#include "base/log.h"
#include "base/mutant.h"
#include "metadata/image.h"
#include "replicas/directory_set.h"
#include "storage/future_log.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;
using storage::Log;
using storage::log_result;
using storage::PartitionDirectoryKind;
using LogPtr = std::unique_ptr<Log>;

// The directories that contain a current (not future) log of the partition. There are two if the node stopped while
// promoting a future log.
task<std::vector<LogDir*>> DirectorySet::holders_of(const std::string& name) {
  std::vector<LogDir*> holders;
  const bool loading = loading_.load(std::memory_order_acquire);
  for (const auto& directory : directories_) {
    if (directory->is_offline()) continue;
    if (loading ? directory->found.contains(name)
                : (co_await environment_.files().status(directory->path() + "/" + name)).has_value())
      holders.push_back(directory.get());
  }
  co_return holders;
}

storage::LogOptions DirectorySet::options_of(ReplicaShard& shard, const WantedLog& wanted, LogDir& directory,
                                             const std::string& name) const {
  storage::LogOptions options;
  options.topic = wanted.topic;
  options.partition = wanted.partition;
  options.topic_id = wanted.topic_id;
  options.leader_epoch = wanted.leader_epoch;
  options.keeps_manifest = true;
  const auto found = directory.found.find(name);
  if (found != directory.found.end() && found->second.load() != LogDir::Found::opened)
    directory.files->fill(options);
  else
    options.had_clean_shutdown = true;  // there is nothing to recover
  options.environment = &environment_;
  options.open_files = &shard.open_files;
  options.health = directory.files->health();
  options.directory = directory.path() + "/" + name;
  options.config = wanted.config;
  options.clock = &shard.replicas.clock;
  options.producers = shard.producers;
  return options;
}

task<log_result<LogPtr>> DirectorySet::open_in(ReplicaShard& shard, const WantedLog& wanted, LogDir& directory,
                                               std::string name) {
  const auto found = directory.found.find(name);
  const auto mark = [&](LogDir::Found as) {
    if (found != directory.found.end()) found->second.store(as);
  };
  storage::LogOptions options = options_of(shard, wanted, directory, name);
  mark(LogDir::Found::claimed);
  storage::LoadReport report;
  auto log = co_await Log::open(std::move(options), &report);
  if (!log && log.error().code != ErrorCode::inconsistent_topic_id && log.error().io_error_number == 0 &&
      wanted.has_leader && !directory.is_offline()) {
    log_error("{}: the log cannot be opened and will be replicated again from the leader: {}", name,
              log.error().message);
    log.error().code = ErrorCode::inconsistent_topic_id;
  }
  if (!log && log.error().code == ErrorCode::inconsistent_topic_id) {
    // The log is unreadable (see above), or belongs to an earlier topic with this name that was deleted while the
    // directory was offline.
    mark(LogDir::Found::opened);
    --directory.partitions;
    co_await set_aside(directory, name, wanted.topic, wanted.partition);
    co_return log;
  }
  if (!log) {
    // This log was not recovered, so the next clean shutdown must not mark the directory as clean.
    directory.files->health()->need_recovery();
    co_return log;
  }
  mark(LogDir::Found::opened);
  if (report.bytes_cut > 0 || report.segments_cut > 0)
    log_warning("{}: truncated a torn tail of {} bytes and {} segments after it; the log now ends at offset {}", name,
                report.bytes_cut, report.segments_cut, (*log)->log_end_offset());
  co_return log;
}

// Chooses between two current logs of the same partition, and deletes the other or renames it to "-stray".
task<LogPtr> DirectorySet::one_of_two(ReplicaShard& shard, const WantedLog& wanted, LogPtr one, LogPtr other) {
  const LogDir* assigned = find(wanted.directory);
  const storage::ChoiceOfTwo choice =
      storage::choose_of_two(*one, *other, assigned != nullptr && assigned->path() == other->log_dir());
  if (choice.takes_other) std::swap(one, other);
  std::shared_ptr<Log> left = std::move(other);
  log_warning(
      "found {}-{} in {} and in {}, because the node stopped during a move: using the one in {}, which ends at offset "
      "{}; the other ends at offset {}",
      wanted.topic, wanted.partition, one->log_dir(), left->log_dir(), one->log_dir(), one->log_end_offset(),
      left->log_end_offset());
  if (!choice.loses_records) {
    co_await delete_log(shard, std::move(left));
    co_return one;
  }
  log_error("{} has records that {} lacks: renaming it instead of deleting it", left->directory(), one->directory());
  const std::string name = left->directory().substr(left->directory().rfind('/') + 1);
  LogDir* directory = find(left->log_dir());
  co_await left->abandon();
  --directory->partitions;
  co_await set_aside(*directory, name, wanted.topic, wanted.partition);
  co_return one;
}

// Returns null if no online directory has a log for this partition.
task<log_result<LogPtr>> DirectorySet::open_found(ReplicaShard& shard, const WantedLog& wanted,
                                                  const std::string& name) {
  LogPtr taken;
  const auto holders = co_await holders_of(name);
  for (LogDir* directory : holders) {
    auto log = co_await open_in(shard, wanted, *directory, name);
    if (!log && log.error().code == ErrorCode::inconsistent_topic_id) continue;
    if (!log) {
      if (taken) co_await taken->abandon();
      co_return log;
    }
    taken = taken ? co_await one_of_two(shard, wanted, std::move(taken), std::move(*log)) : std::move(*log);
  }
  co_return taken;
}

// Opens the future log left by an interrupted move. Returns null if there is none.
task<LogPtr> DirectorySet::open_future(ReplicaShard& shard, const WantedLog& wanted, const std::string& name) {
  if (!loading_.load(std::memory_order_acquire)) co_return nullptr;
  LogPtr taken;
  for (const auto& directory : directories_) {
    const auto found = directory->found_futures.find(name);
    if (found == directory->found_futures.end() || directory->is_offline()) continue;
    WantedLog copy = wanted;
    copy.config = storage::future_log_config(wanted.config);
    auto log = co_await open_in(shard, copy, *directory, found->second);
    if (!log) {
      if (log.error().code != ErrorCode::inconsistent_topic_id)
        log_error("cannot resume an interrupted replica move: cannot open future log {}/{}: {}", directory->path(),
                  found->second, log.error().message);
      continue;
    }
    // Apache Kafka fails to start if it finds two future logs. We cannot tell which is newer, but the move can resume
    // from either.
    if (taken) co_await delete_log(shard, std::shared_ptr<Log>(std::move(taken)));
    taken = std::move(*log);
  }
  co_return taken;
}

task<log_result<LogPtr>> DirectorySet::make_log(ReplicaShard& shard, const WantedLog& wanted, const std::string& name) {
  const auto refused = [&](std::string why) {
    return fail(storage::Error(ErrorCode::kafka_storage_error, std::move(why)));
  };
  if (!wanted.is_new && (!wanted.has_leader || any_offline())) {
    // If a directory is missing, the log may be there. An empty log elsewhere would hide its records.
    if (!wanted.directory.is_reserved_directory() && find(wanted.directory) == nullptr)
      co_return refused(
          fmt::format("it is in the log directory with id {}, which is offline or missing from log.dirs. Restore that "
                      "directory and restart the node. If it is lost, start the brokers that host the other replicas; "
                      "if there are none, accept the data loss with moldau cluster elect --unclean",
                      wanted.directory));
    const LogDir* assigned = find(wanted.directory);
    if (assigned != nullptr ? assigned->is_offline() : any_offline())
      co_return refused(
          "it may be in a log directory that is offline. Repair that directory and restart the node, or delete the "
          "topic");
  }
  MOLDAU_CO_TRY(LogDir* const home, co_await runtime::call_on(shard.replicas.first_shard().shard,
                                                              [&] { return place(shard.replicas, wanted); }));
  if (home == nullptr) co_return refused("all log directories are offline");
  auto log = co_await open_in(shard, wanted, *home, name);
  if (!log) --home->partitions;
  co_return log;
}

void DirectorySet::note_if_lost(Log& created) const {
  for (const auto& directory : directories_) {
    const storage::SealEntry* sealed = directory->files->seal().find(created.topic(), created.partition());
    if (sealed == nullptr || sealed->topic_id != created.topic_id() || MOLDAU_MUTANT("missing-log-taken-for-new"))
      continue;
    if (sealed->log.high_watermark > Offset(0) || sealed->log.damage.is_any())
      created.note_damage({.is_incomplete = true},
                          fmt::format("the log is missing; its high watermark was {}", sealed->log.high_watermark));
  }
}

task<log_result<LogPtr>> DirectorySet::open_log(ReplicaShard& shard, WantedLog wanted) {
  const std::string name = storage::partition_directory_name(wanted.topic, wanted.partition);
  MOLDAU_CO_TRY(LogPtr log, co_await open_found(shard, wanted, name));
  LogPtr future = co_await open_future(shard, wanted, name);
  if (log && future && log->log_dir() == future->log_dir()) {
    co_await delete_log(shard, std::shared_ptr<Log>(std::move(future)));
  } else if (!log && future) {
    const LogDir* assigned = find(wanted.directory);
    if (any_offline() && (assigned == nullptr || assigned->path() != future->log_dir())) {
      co_await future->abandon();  // the original may be in the offline directory
    } else {
      log_error(
          "the log of {} is missing: using future log {} from an unfinished replica move instead. Any records from "
          "offset {} onward are lost",
          name, future->directory(), future->log_end_offset());
      MOLDAU_CO_CHECK(co_await future->rename_directory(name));
      MOLDAU_CO_CHECK(co_await future->sync_name());
      future->update_config(wanted.config);
      log = std::move(future);
    }
  }
  if (!log) {
    MOLDAU_CO_TRY(log, co_await make_log(shard, wanted, name));
    if (!wanted.is_new) note_if_lost(*log);
  }
  if (future) shard.futures[{wanted.topic_id, wanted.partition}] = std::move(future);
  co_return log;
}

task<log_result<LogPtr>> DirectorySet::make_future(ReplicaShard& shard, const Log& current, LogDir& target) {
  WantedLog wanted{.topic = current.topic(),
                   .partition = current.partition(),
                   .config = storage::future_log_config(current.config())};
  wanted.topic_id = *current.topic_id();
  MOLDAU_CO_CHECK(co_await runtime::call_on(shard.replicas.first_shard().shard,
                                            [&] { return forget_checkpoints(target, wanted); }));
  ++target.partitions;
  auto made =
      co_await open_in(shard, wanted, target,
                       target.files->deletion_name(wanted.topic, wanted.partition, PartitionDirectoryKind::future));
  if (!made) --target.partitions;
  co_return made;
}

}  // namespace moldau::replicas
