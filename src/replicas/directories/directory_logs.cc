// Finds or creates a replica's log: searches the log directories, resolves duplicates and future logs left by an
// interrupted move, and chooses the directory for a new log.
#include "base/log.h"
#include "metadata/image.h"
#include "replicas/directories/directory_set.h"
#include "replicas/directories/unless_hung.h"
#include "replicas/partition.h"
#include "storage/directory/future_log.h"
#include "storage/log/log_move.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;
using storage::Log;
using storage::log_result;
using storage::PartitionDirectoryKind;
using LogPtr = std::unique_ptr<Log>;

// The directories that contain a current (not future) log of the partition. There are two if the node stopped while
// promoting a future log.
task<std::vector<LogDir*>> DirectorySet::directories_containing(ReplicaShard& shard, const std::string& name) {
  std::vector<LogDir*> candidates;
  const bool loading = loading_.load(std::memory_order_acquire);
  for (const auto& directory : directories_) {
    if (directory->is_offline()) continue;
    // Where the disk cannot be asked, a log with records that is not open was already there at startup.
    bool contains = directory->is_unopened(name);
    if (!loading && !directory->is_busy(name)) {
      const auto status = co_await unless_hung(shard.held_up_work, directory->files->health(),
                                               environment_.files().status(directory->path() + "/" + name));
      if (status) contains = status->has_value();
    }
    if (contains) candidates.push_back(directory.get());
  }
  co_return candidates;
}

storage::LogOptions DirectorySet::log_options_for(ReplicaShard& shard, const LogSpec& spec, LogDir& directory,
                                                  const std::string& name, Opening opening) const {
  storage::LogOptions options;
  options.topic = spec.topic;
  options.partition = spec.partition;
  options.topic_id = spec.topic_id;
  options.leader_epoch = spec.leader_epoch;
  options.keeps_manifest = true;
  std::optional<storage::SealEntry> entry = directory.files->ledger().find({spec.topic, spec.partition});
  if (entry && (entry->topic_id != spec.topic_id || opening == Opening::create)) entry.reset();
  if (directory.is_unopened(name) && !(entry && entry->summary)) {
    directory.files->fill_log_options(options);
  } else if (entry) {
    // The log slept. Without a summary it was not closed properly, but the page cache has all that was written.
    options.had_clean_shutdown = entry->summary != nullptr;
    options.crashed_without_reboot = entry->summary == nullptr;
    options.seal = entry->log;
    options.recovery_point = entry->log.recovery_point;
    options.log_start_offset = entry->log.log_start;
    options.high_watermark = entry->log.high_watermark;
    options.cleaner_offset = entry->cleaner_offset;
  } else {
    options.had_clean_shutdown = true;  // there is nothing to recover
  }
  options.environment = &environment_;
  options.open_files = &shard.open_files;
  options.health = directory.files->health();
  options.directory = directory.path() + "/" + name;
  options.config = spec.config;
  options.clock = &shard.replicas.clock;
  options.producers = shard.producer_state_config;
  return options;
}

struct DirectorySet::OpenAttempt {
  LogSpec spec;
  LogDir& directory;
  std::string name;
  Opening opening;
  log_result<LogPtr> log{};
  std::optional<BusyName> given_up{};
};

task<void> DirectorySet::run_attempt(ReplicaShard& shard, std::shared_ptr<OpenAttempt> attempt) {
  auto& [spec, directory, name, opening, log, given_up] = *attempt;
  storage::LogOptions options = log_options_for(shard, spec, directory, name, opening);
  std::optional<storage::DirectoryHealth::FlushWaiter> waiter;
  const auto entry = directory.files->ledger().find({spec.topic, spec.partition});
  if (opening == Opening::create || (entry && entry->summary)) {
    waiter.emplace(*directory.files->health());
    const auto announced = co_await runtime::call_on(shard.replicas.first_shard().shard, [&] {
      return announce_log(attempt->directory, attempt->spec, attempt->opening);
    });
    if (!announced) log = fail(announced.error());
  }
  if (log && !given_up) log = co_await load_log(spec, directory, name, std::move(options));
  if (!given_up || !log || *log == nullptr) co_return;
  if (opening == Opening::existing || (*log)->size_bytes() > 0) co_return co_await (*log)->abandon();
  ++directory.partition_count;  // the caller has stopped counting it
  co_await delete_log(shard, std::move(*log));
}

task<log_result<LogPtr>> DirectorySet::open_log_in(ReplicaShard& shard, const LogSpec& spec, LogDir& directory,
                                                   std::string name, Opening opening) {
  const storage::DirectoryHealthPtr& health = directory.files->health();
  if (health->is_hung() || directory.is_busy(name)) co_return fail(health->hung_error());
  const auto attempt = std::make_shared<OpenAttempt>(spec, directory, name, opening);
  if (!co_await wait_unless_hung(shard.held_up_work, health, run_attempt(shard, attempt))) {
    attempt->given_up.emplace(directory, name);
    if (opening == Opening::existing) health->require_recovery();
    co_return fail(health->hung_error());
  }
  if (attempt->log) directory.mark_opened(name);
  co_return std::move(attempt->log);
}

task<log_result<LogPtr>> DirectorySet::load_log(const LogSpec& spec, LogDir& directory, std::string name,
                                                storage::LogOptions options) {
  directory.unopened.with([&name](auto& names) {
    if (const auto found = names.find(name); found != names.end()) found->second = true;
  });
  storage::LoadReport report;
  auto log = co_await Log::open(std::move(options), &report);
  if (!log && log.error().code != ErrorCode::inconsistent_topic_id && log.error().io_error_number == 0 &&
      spec.has_leader && !directory.is_offline()) {
    log_error("{}: the log cannot be opened and will be replicated again from the leader: {}", name,
              log.error().message);
    log.error().code = ErrorCode::inconsistent_topic_id;
  }
  if (!log && log.error().code == ErrorCode::inconsistent_topic_id) {
    // The log is unreadable (see above), or belongs to an earlier topic with this name that was deleted while the
    // directory was offline.
    directory.mark_opened(name);
    --directory.partition_count;
    co_await rename_to_stray(directory, name, spec.topic, spec.partition);
    co_return log;
  }
  if (!log) {
    // This log was not recovered, so the next clean shutdown must not mark the directory as clean.
    directory.files->health()->require_recovery();
    co_return log;
  }
  if (report.bytes_truncated > 0 || report.segments_dropped > 0)
    log_warning("{}: truncated a torn tail of {} bytes and {} segments after it; the log now ends at offset {}", name,
                report.bytes_truncated, report.segments_dropped, (*log)->log_end_offset());
  co_return log;
}

// Chooses between two current logs of the same partition. The discarded log is deleted, or renamed with the "-stray"
// suffix if it has records that the chosen log lacks.
task<LogPtr> DirectorySet::resolve_duplicate(ReplicaShard& shard, const LogSpec& spec, LogPtr log, LogPtr other) {
  const LogDir* assigned_directory = find(spec.directory);
  const storage::LogChoice choice = storage::choose_log(
      *log, *other, assigned_directory != nullptr && assigned_directory->path() == other->log_dir());
  if (choice.use_second) std::swap(log, other);
  std::shared_ptr<Log> discarded = std::move(other);
  log_warning(
      "found {}-{} in {} and in {}, because the node stopped during a move: using the one in {}, which ends at offset "
      "{}; the other ends at offset {}",
      spec.topic, spec.partition, log->log_dir(), discarded->log_dir(), log->log_dir(), log->log_end_offset(),
      discarded->log_end_offset());
  if (!choice.loses_records) {
    co_await delete_log(shard, std::move(discarded));
    co_return log;
  }
  log_error("{} has records that {} lacks: renaming it instead of deleting it", discarded->directory(),
            log->directory());
  const std::string name = discarded->directory().substr(discarded->directory().rfind('/') + 1);
  LogDir* directory = find(discarded->log_dir());
  co_await discarded->abandon();
  --directory->partition_count;
  co_await rename_to_stray(*directory, name, spec.topic, spec.partition);
  directory->files->ledger().erase({spec.topic, spec.partition});
  co_return log;
}

// Returns null if no online directory has a log for this partition.
task<log_result<LogPtr>> DirectorySet::open_existing_log(ReplicaShard& shard, const LogSpec& spec,
                                                         const std::string& name) {
  LogPtr selected;
  const auto candidates = co_await directories_containing(shard, name);
  for (LogDir* directory : candidates) {
    auto log = co_await open_log_in(shard, spec, *directory, name, Opening::existing);
    if (!log && log.error().code == ErrorCode::inconsistent_topic_id) continue;
    if (!log) {
      if (selected) co_await selected->abandon();
      co_return log;
    }
    if (selected)
      selected = co_await resolve_duplicate(shard, spec, std::move(selected), std::move(*log));
    else
      selected = std::move(*log);
  }
  co_return selected;
}

// Opens the future log left by an interrupted move. Returns null if there is none.
task<LogPtr> DirectorySet::open_future_log(ReplicaShard& shard, const LogSpec& spec, const std::string& name) {
  if (!loading_.load(std::memory_order_acquire)) co_return nullptr;
  LogPtr selected;
  for (const auto& directory : directories_) {
    const auto found = directory->future_log_names.find(name);
    if (found == directory->future_log_names.end() || directory->is_offline()) continue;
    LogSpec future_spec = spec;
    future_spec.config = storage::future_log_config(spec.config);
    auto log = co_await open_log_in(shard, future_spec, *directory, found->second, Opening::existing);
    if (!log) {
      if (log.error().code != ErrorCode::inconsistent_topic_id)
        log_error("cannot resume an interrupted replica move: cannot open future log {}/{}: {}", directory->path(),
                  found->second, log.error().message);
      continue;
    }
    // Apache Kafka fails to start if it finds two future logs. We cannot tell which is newer, but the move can resume
    // from either.
    if (selected) co_await delete_log(shard, std::shared_ptr<Log>(std::move(selected)));
    selected = std::move(*log);
  }
  co_return selected;
}

static std::unexpected<storage::Error> storage_error(std::string reason) {
  return fail(storage::Error(ErrorCode::kafka_storage_error, std::move(reason)));
}

log_result<> DirectorySet::check_may_create(const LogSpec& spec) const {
  if (!spec.is_new && (!spec.has_leader || any_offline())) {
    // The log may be in a directory that is missing or offline. Creating an empty log elsewhere would hide the existing
    // records.
    if (!spec.directory.is_reserved_directory() && find(spec.directory) == nullptr)
      return storage_error(
          fmt::format("it is in the log directory with id {}, which is offline or missing from log.dirs. Restore that "
                      "directory and restart the node. If it is lost, start the brokers that host the other replicas; "
                      "if none of them becomes the leader, accept the data loss with moldau cluster elect --unclean",
                      spec.directory));
    const LogDir* assigned_directory = find(spec.directory);
    if (assigned_directory != nullptr ? assigned_directory->is_offline() : any_offline())
      return storage_error(
          "it may be in a log directory that is offline. Repair that directory and restart the node, or delete the "
          "topic");
  }
  return {};
}

task<log_result<LogPtr>> DirectorySet::create_log(ReplicaShard& shard, const LogSpec& spec, const std::string& name) {
  MOLDAU_CO_CHECK(check_may_create(spec));
  while (true) {
    LogDir* const target = choose_directory(spec);
    if (target == nullptr) co_return storage_error("all log directories are offline");
    const bool was_usable = target->state() < DirectoryState::hung;
    auto log = co_await open_log_in(shard, spec, *target, name, Opening::create);
    if (log) co_return log;
    --target->partition_count;
    // If this attempt has revealed the trouble, another directory may be better.
    if (!was_usable || target->state() < DirectoryState::hung) co_return log;
  }
}

void DirectorySet::mark_incomplete_if_lost(Log& created) const {
  for (const auto& directory : directories_) {
    const auto seal_entry = directory->files->startup_entry(created.topic(), created.partition());
    if (!seal_entry || seal_entry->topic_id != created.topic_id()) continue;
    if (seal_entry->log.high_watermark > Offset(0) || seal_entry->log.corruption.needs_repair())
      created.record_corruption({.is_incomplete = true}, fmt::format("the log is missing; its high watermark was {}",
                                                                     seal_entry->log.high_watermark));
  }
}

task<log_result<LogPtr>> DirectorySet::open_log(ReplicaShard& shard, LogSpec spec) {
  const std::string name = storage::partition_directory_name(spec.topic, spec.partition);
  MOLDAU_CO_TRY(LogPtr log, co_await open_existing_log(shard, spec, name));
  // A creation that was given up can leave an empty log, which must not stand in for one in an offline directory.
  if (log && log->log_end_offset() == Offset(0) && any_offline() && !spec.directory.is_reserved_directory() &&
      find(log->log_dir())->id != spec.directory)
    co_await delete_log(shard, std::exchange(log, nullptr));
  LogPtr future = co_await open_future_log(shard, spec, name);
  if (log && future && log->log_dir() == future->log_dir()) {
    co_await delete_log(shard, std::shared_ptr<Log>(std::move(future)));
  } else if (!log && future) {
    const LogDir* assigned_directory = find(spec.directory);
    if (any_offline() && (assigned_directory == nullptr || assigned_directory->path() != future->log_dir())) {
      co_await future->abandon();  // the current log may be in the offline directory
    } else {
      log_error(
          "the log of {} is missing: using future log {} from an unfinished replica move instead. Any records from "
          "offset {} onward are lost",
          name, future->directory(), future->log_end_offset());
      MOLDAU_CO_CHECK(co_await storage::LogMove::rename_directory(*future, name));
      MOLDAU_CO_CHECK(co_await storage::LogMove::sync_parent_directory(*future));
      future->update_config(spec.config);
      log = std::move(future);
    }
  }
  if (!log) {
    MOLDAU_CO_TRY(log, co_await create_log(shard, spec, name));
    if (!spec.is_new) mark_incomplete_if_lost(*log);
  }
  if (future) shard.future_logs[{spec.topic_id, spec.partition}] = std::move(future);
  co_return log;
}

std::optional<SleepingLog> DirectorySet::claim_sleeping_log(const LogSpec& spec) {
  const std::string name = storage::partition_directory_name(spec.topic, spec.partition);
  LogDir* holder = nullptr;
  for (const auto& directory : directories_) {
    if (directory->is_offline()) continue;
    if (directory->future_log_names.contains(name) || directory->is_busy(name)) return std::nullopt;
    if (directory->is_unopened(name) && std::exchange(holder, directory.get()) != nullptr) return std::nullopt;
  }
  if (holder != nullptr) {
    const auto entry = holder->files->ledger().find({spec.topic, spec.partition});
    if (!entry || !entry->summary || entry->topic_id != spec.topic_id ||
        entry->summary->last_epoch.epoch > spec.leader_epoch || (entry->summary->end == Offset(0) && any_offline()))
      return std::nullopt;
    holder->mark_opened(name);
    return SleepingLog{holder->files->health(), entry->summary};
  }
  if (!spec.is_new &&
      (!loading_ || !check_may_create(spec) || has_seal_entry(spec.topic, spec.partition, spec.topic_id)))
    return std::nullopt;
  const LogDir* target = choose_directory(spec);
  return target == nullptr ? std::nullopt : std::optional(SleepingLog{.directory = target->files->health()});
}

task<log_result<LogPtr>> DirectorySet::wake_log(ReplicaShard& shard, LogSpec spec, LogDir& directory) {
  const std::string name = storage::partition_directory_name(spec.topic, spec.partition);
  const auto entry = directory.files->ledger().find({spec.topic, spec.partition});
  const bool exists = entry && entry->topic_id == spec.topic_id;
  if (!exists) MOLDAU_CO_CHECK(directory.files->reserve_inodes_for_new_log());
  const Opening opening = exists ? Opening::existing : Opening::create;
  auto log = co_await open_log_in(shard, spec, directory, name, opening);
  if (log || log.error().code != ErrorCode::inconsistent_topic_id) co_return log;
  ++directory.partition_count;  // what was there has become a stray
  co_return co_await open_log_in(shard, spec, directory, name, Opening::create);
}

task<log_result<LogPtr>> DirectorySet::create_future_log(ReplicaShard& shard, const Log& current, LogDir& target) {
  LogSpec spec{.topic = current.topic(),
               .partition = current.partition(),
               .config = storage::future_log_config(current.config())};
  spec.topic_id = *current.topic_id();
  ++target.partition_count;
  auto future = co_await open_log_in(
      shard, spec, target, target.files->deletion_name(spec.topic, spec.partition, PartitionDirectoryKind::future),
      Opening::create);
  if (!future) --target.partition_count;
  co_return future;
}

}  // namespace moldau::replicas
