#include "replicas/directories/directory_set.h"

#include "base/log.h"
#include "metadata/image.h"
#include "replicas/directories/unless_hung.h"
#include "storage/log/log_move.h"

namespace moldau::replicas {

using runtime::task;
using storage::PartitionDirectoryKind;

static constexpr size_t max_preferred_directories =
    100'000;  // limit on the entries stored by set_preferred_directory()

std::string_view name_of(DirectoryState state) {
  static constexpr std::string_view names[] = {"new", "healthy", "cordoned", "full", "hung", "failed"};
  return names[static_cast<size_t>(state)];
}

DirectoryState LogDir::state() const {
  const storage::DirectoryHealth& health = *files->health();
  if (health.is_offline()) return DirectoryState::failed;
  if (health.is_hung()) return DirectoryState::hung;
  if (!health.has_free_space()) return DirectoryState::full;
  if (is_cordoned) return DirectoryState::cordoned;
  return is_newly_formatted && partition_count == 0 ? DirectoryState::fresh : DirectoryState::healthy;
}

DirectorySet::~DirectorySet() = default;

LogDir* DirectorySet::find(const std::string& path) const {
  for (const auto& directory : directories_)
    if (directory->path() == path) return directory.get();
  return nullptr;
}

LogDir* DirectorySet::find(const Uuid& id) const {
  if (id.is_reserved_directory()) return nullptr;
  for (const auto& directory : directories_)
    if (directory->id == id) return directory.get();
  return nullptr;
}

bool DirectorySet::any_offline() const {
  return std::ranges::any_of(directories_, [](const auto& directory) { return directory->is_offline(); });
}

bool DirectorySet::all_offline() const {
  return std::ranges::all_of(directories_, [](const auto& directory) { return directory->is_offline(); });
}

void DirectorySet::on_failure(const std::function<void(LogDir&)>& callback) {
  for (const auto& directory : directories_)
    directory->files->health()->on_offline([callback, failed = directory.get()] { callback(*failed); });
  if (dedicated_metadata_dir_)
    dedicated_metadata_dir_->files->health()->on_offline(
        [callback, failed = dedicated_metadata_dir_.get()] { callback(*failed); });
}

std::string DirectorySet::any_partition_path() const {
  for (const auto& directory : directories_)
    for (const storage::DiscoveredPartition& found : directory->files->discovered_partitions())
      if (found.partition.kind == PartitionDirectoryKind::live) return directory->path() + "/" + found.name;
  return {};
}

int64_t DirectorySet::previous_broker_epoch() const {
  std::optional<int64_t> epoch;
  for (const auto& directory : directories_) {
    if (directory->is_offline()) continue;
    const std::optional<int64_t> directory_epoch = directory->files->previous_broker_epoch();
    if (!directory_epoch || (epoch && epoch != directory_epoch)) return -1;
    epoch = directory_epoch;
  }
  return epoch.value_or(-1);
}

bool DirectorySet::was_process_crash(int64_t broker_epoch) const {
  return std::ranges::all_of(directories_, [&](const auto& dir) {
    return dir->is_offline() || dir->files->crashed_without_reboot(broker_epoch);
  });
}

bool DirectorySet::was_sealed() const {
  return std::ranges::all_of(directories_,
                             [](const auto& dir) { return dir->is_offline() || dir->files->was_sealed(); });
}

task<void> DirectorySet::run_unless_hung(LogDir& directory, task<void> work) {
  co_await wait_unless_hung(held_up_work_, directory.files->health(), std::move(work));
}

// --- placement ---

void DirectorySet::set_preferred_directory(const std::string& topic, int32_t partition, const LogDir& directory) {
  if (preferred_directories_.size() < max_preferred_directories)
    preferred_directories_[{topic, partition}] = &directory;
}

LogDir* DirectorySet::choose_directory(const LogSpec& spec) {
  const auto preferred = preferred_directories_.extract({spec.topic, spec.partition});
  LogDir* best = preferred.empty() ? find(spec.directory) : find(preferred.mapped()->path());
  if (best == nullptr || best->state() >= DirectoryState::full) {
    const auto rank = [](const auto& directory) {
      return std::pair(directory->state(), directory->partition_count.load());
    };
    best = std::ranges::min_element(directories_, {}, rank)->get();
    if (best->is_offline()) best = nullptr;
  }
  if (best != nullptr) ++best->partition_count;
  return best;
}

// --- deletion ---

task<std::optional<DirectorySet::PendingDeletion>> DirectorySet::rename_for_deletion(storage::Log& log) {
  LogDir* directory = find(log.log_dir());
  MOLDAU_ASSERT(directory != nullptr);
  PendingDeletion deletion{
      .due_ms = environment_.wall_clock_ms() + log.config().file_delete_delay_ms,
      .directory = directory,
      .name = directory->files->deletion_name(log.topic(), log.partition(), PartitionDirectoryKind::deleted)};
  --directory->partition_count;
  bool is_renamed = false;
  if (!directory->is_offline()) {  // otherwise leave the files; the next startup treats them as strays
    const auto renamed = co_await storage::LogMove::rename_directory(log, deletion.name);
    if (!renamed)
      log_error("cannot rename {}-{} for deletion: {}", log.topic(), log.partition(), renamed.error().message);
    is_renamed = renamed.has_value();
  }
  co_await log.abandon();
  co_return is_renamed ? std::optional(std::move(deletion)) : std::nullopt;
}

// Syncs each log directory once rather than once per partition, because a topic may have thousands of partitions.
task<void> DirectorySet::delete_logs(ReplicaShard& shard, std::vector<std::shared_ptr<storage::Log>> logs) {
  std::vector<PendingDeletion> deletions;
  std::map<LogDir*, std::shared_ptr<storage::Log>> directories_to_sync;
  for (std::shared_ptr<storage::Log>& log : logs) {
    std::optional<PendingDeletion> deletion = co_await rename_for_deletion(*log);
    if (!deletion) continue;
    directories_to_sync[deletion->directory] = std::move(log);
    deletions.push_back(std::move(*deletion));
  }
  for (const auto& [directory, log] : directories_to_sync) (void)co_await storage::LogMove::sync_parent_directory(*log);
  co_await runtime::call_on(shard.replicas.first_shard().shard, [this, &deletions] {
    std::ranges::move(deletions, std::back_inserter(pending_deletions_));
    return runtime::ready();
  });
}

task<void> DirectorySet::delete_log(ReplicaShard& shard, std::shared_ptr<storage::Log> log) {
  const auto remove = [](LogDir& directory, std::string name, task<void> deletion) -> task<void> {
    const BusyName busy(directory, name);
    co_await std::move(deletion);
  };
  LogDir& directory = *find(log->log_dir());
  const std::string name = log->directory().substr(directory.path().size() + 1);
  co_await wait_unless_hung(shard.held_up_work, directory.files->health(),
                            remove(directory, name, delete_logs(shard, std::vector(1, log))));
}

static task<void> remove_partition(LogDir& directory, std::string name) {
  if (directory.is_offline()) co_return;
  const auto removed = co_await directory.files->remove(std::move(name));
  if (!removed) log_warning("{}", removed.error().message);
}

task<void> DirectorySet::remove_deleted_partitions() {
  std::vector<PendingDeletion> due;
  std::erase_if(pending_deletions_, [&](PendingDeletion& deletion) {
    if (deletion.due_ms > environment_.wall_clock_ms()) return false;
    due.push_back(std::move(deletion));
    return true;
  });
  for (PendingDeletion& deletion : due) {
    LogDir& directory = *deletion.directory;
    if (directory.state() == DirectoryState::hung)
      pending_deletions_.push_back(std::move(deletion));
    else
      co_await run_unless_hung(directory, remove_partition(directory, deletion.name));
  }
}

task<std::string> DirectorySet::rename_to_stray(LogDir& directory, std::string name, const std::string& topic,
                                                int32_t partition) {
  const std::string stray = directory.files->deletion_name(topic, partition, PartitionDirectoryKind::stray);
  const auto renamed =
      co_await environment_.files().rename(directory.path() + "/" + name, directory.path() + "/" + stray);
  if (renamed)
    log_warning("stray log {}/{} is not assigned to this broker, or cannot be read: renamed to {}", directory.path(),
                name, stray);
  else
    log_error("{}", renamed.error().message());
  co_return stray;
}

// As in Kafka, logs unknown to the metadata are renamed to NAME.ID-stray. Pending deletions are completed.
task<void> DirectorySet::finish_loading() {
  loading_.store(false, std::memory_order_release);
  for (LogDir* directory : online_directories()) {
    for (const storage::DiscoveredPartition& found : directory->files->discovered_partitions()) {
      const auto& [topic, partition, kind] = found.partition;
      if (kind == PartitionDirectoryKind::deleted)
        pending_deletions_.push_back(
            {.due_ms = environment_.wall_clock_ms(), .directory = directory, .name = found.name});
      if (kind == PartitionDirectoryKind::deleted || kind == PartitionDirectoryKind::stray) continue;
      if (directory == dedicated_metadata_dir_.get()) continue;  // it may have been in log.dirs, and may return there
      if (directory->load_states.at(found.name).load() != LogDir::LoadState::unclaimed) continue;
      --directory->partition_count;
      const auto stray =
          co_await startup_step(directory->path(), rename_to_stray(*directory, found.name, topic, partition));
      if (stray) directory->pending_strays.push_back({*stray, found.partition});
      directory->load_states.at(found.name).store(LogDir::LoadState::opened);  // lets its checkpoint entries be dropped
    }
  }
  for (LogDir* directory : online_directories()) {
    const auto recorded = co_await startup_step(directory->path(), directory->files->mark_running());
    if (recorded && !*recorded)
      log_warning("{}: startup after a crash will need full log recovery: {}", directory->path(),
                  recorded->error().message);
  }
  co_await remove_deleted_partitions();
}

task<void> DirectorySet::remove_stale_run_files() {
  for (LogDir* directory : online_directories()) {
    const auto done = co_await startup_step(directory->path(), directory->files->remove_stale_run_file());
    if (done && !*done) log_warning("{}", done->error().message);
  }
}

task<storage::log_result<>> DirectorySet::begin_run(int64_t previous_epoch, int64_t current_epoch,
                                                    bool trust_manifests) {
  for (const auto& directory : directories_) {
    if (directory->is_offline()) continue;
    const auto begun = (co_await startup_step(directory->path(), directory->files->begin_run(
                                                                     previous_epoch, current_epoch, trust_manifests)))
                           .value_or(fail(directory->files->health()->offline_error()));
    directory->written_seal = directory->files->seal();
    if (begun) continue;
    directory->files->health()->set_offline(begun.error().message);
    if (directory.get() == metadata_directory_ || all_offline()) co_return begun;
  }
  if (dedicated_metadata_dir_) co_await dedicated_metadata_dir_->files->prepare_run_file();
  co_return storage::log_result<>{};
}

// --- periodic work and shutdown ---

task<void> DirectorySet::update_free_space() {
  std::vector<LogDir*> all;
  for (const auto& directory : directories_) all.push_back(directory.get());
  if (dedicated_metadata_dir_) all.push_back(dedicated_metadata_dir_.get());
  for (LogDir* directory : all) {
    const storage::DirectoryHealthPtr& health = directory->files->health();
    if (health->is_hung() || health->is_given_up()) continue;
    // After a write error the kernel may have dropped other dirty pages, so the next startup must rewrite them.
    task<void> update = health->is_offline()
                            ? storage::record_failed_flush(environment_.files(), health, "the directory went offline")
                            : directory->files->update_free_space();
    co_await run_unless_hung(*directory, std::move(update));
  }
}

std::vector<std::string> DirectorySet::problems() const {
  std::vector<std::string> all;
  const auto check = [&all](const LogDir& directory) {
    if (const DirectoryState state = directory.state(); state >= DirectoryState::full)
      all.push_back(fmt::format(
          "log directory {} {}", directory.path(),
          state == DirectoryState::full   ? "is full: free up space, or reduce retention"
          : state == DirectoryState::hung ? "is hung: check its disk, which is not responding"
          : directory.files->health()->is_given_up()
              ? "was hung at startup: check its disk, and restart the node"
              : "has failed: fix the cause that the server log names or replace its disk, and restart the node"));
  };
  for (const auto& directory : directories_) check(*directory);
  if (dedicated_metadata_dir_) check(*dedicated_metadata_dir_);
  return all;
}

task<void> DirectorySet::stop() {
  co_await held_up_work_.join();
  disks_->enter(DiskWatchdog::Phase::closing);
}

static void log_marker_failure(const storage::log_result<>& written) {
  if (!written) log_error("{}: the next startup will run log recovery", written.error().message);
}

task<void> DirectorySet::renew_clean_shutdown(int64_t broker_epoch) {
  for (LogDir* directory : online_directories())
    log_marker_failure(co_await directory->files->renew_clean_shutdown(broker_epoch));
}

task<void> DirectorySet::mark_clean_shutdown(int64_t broker_epoch) {
  for (const auto& directory : directories_)
    if (!directory->is_offline()) log_marker_failure(co_await directory->files->mark_clean_shutdown(broker_epoch));
  if (!dedicated_metadata_dir_ || dedicated_metadata_dir_->files->is_offline()) co_return;
  const auto removed = co_await storage::remove_run_file(environment_.files(), dedicated_metadata_dir_->path());
  if (!removed) log_warning("{}", removed.error().message());
}

}  // namespace moldau::replicas
