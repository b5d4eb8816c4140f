#include "replicas/directories/directory_set.h"

#include "base/log.h"
#include "metadata/image.h"
#include "replicas/directories/unless_hung.h"
#include "runtime/slices.h"
#include "storage/log/log_integrity.h"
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

bool DirectorySet::are_seals_complete(std::optional<int64_t> previous_epoch) const {
  return std::ranges::all_of(
      directories_, [&](const auto& dir) { return dir->is_offline() || dir->files->is_seal_complete(previous_epoch); });
}

bool DirectorySet::has_seal_entry(const std::string& topic, int32_t partition, Uuid topic_id) const {
  return std::ranges::any_of(directories_, [&](const auto& directory) {
    const auto entry = directory->files->startup_entry(topic, partition);
    return entry && (entry->topic_id == topic_id || entry->topic_id.is_zero());
  });
}

task<void> DirectorySet::run_unless_hung(LogDir& directory, task<void> work) {
  co_await wait_unless_hung(held_up_work_, directory.files->health(), std::move(work));
}

// --- placement ---

void DirectorySet::set_preferred_directory(const std::string& topic, int32_t partition, const LogDir& directory) {
  preferred_directories_.with([&](auto& preferred) {
    if (preferred.size() < max_preferred_directories) preferred[{topic, partition}] = &directory;
  });
}

LogDir* DirectorySet::choose_directory(const LogSpec& spec) {
  const auto preferred =
      preferred_directories_.with([&spec](auto& all) { return all.extract({spec.topic, spec.partition}); });
  LogDir* best = preferred.empty() ? find(spec.directory) : find(preferred.mapped()->path());
  if (best == nullptr || best->state() >= DirectoryState::full || !best->files->has_inodes_for_new_log()) {
    const auto rank = [](const auto& directory) {
      const DirectoryState least =
          directory->files->has_inodes_for_new_log() ? DirectoryState::fresh : DirectoryState::full;
      return std::pair(std::max(directory->state(), least), directory->partition_count.load());
    };
    best = std::ranges::min_element(directories_, {}, rank)->get();
    if (best->is_offline()) best = nullptr;
  }
  if (best != nullptr) ++best->partition_count;
  return best;
}

// --- deletion ---

task<std::optional<DirectorySet::PendingDeletion>> DirectorySet::rename_for_deletion(RemovedLog removed,
                                                                                     int64_t delay_ms) {
  const auto& [directory, topic, partition, log] = removed;
  --directory->partition_count;
  if (log == nullptr && !directory->files->ledger().find({topic, partition})) co_return std::nullopt;
  PendingDeletion deletion{
      .due_ms = environment_.wall_clock_ms() + (log ? log->config().file_delete_delay_ms : delay_ms),
      .directory = directory,
      .name = directory->files->deletion_name(topic, partition, PartitionDirectoryKind::deleted)};
  storage::log_result<> renamed;
  if (directory->is_offline())  // leave the files; the next startup treats them as strays
    renamed = fail(directory->files->health()->offline_error());
  else if (log != nullptr)
    renamed = co_await storage::LogMove::rename_directory(*log, deletion.name);
  else
    renamed = co_await directory->files->rename(storage::partition_directory_name(topic, partition), deletion.name);
  if (!renamed && renamed.error().io_error_number != 0 && renamed.error().io_error_number != ENOENT)
    log_error("cannot rename {}-{} for deletion: {}", topic, partition, renamed.error().message);
  directory->files->ledger().erase({topic, partition});
  if (log != nullptr) co_await log->abandon();
  co_return renamed ? std::optional(std::move(deletion)) : std::nullopt;
}

// Syncs each log directory once rather than once per partition, because a topic may have thousands of partitions.
task<void> DirectorySet::delete_logs(ReplicaShard& shard, std::vector<RemovedLog> logs) {
  std::vector<PendingDeletion> deletions;
  runtime::Slices slices(256);
  for (RemovedLog& log : logs) {
    co_await slices.next();
    auto deletion = co_await rename_for_deletion(std::move(log), shard.topic_defaults.file_delete_delay_ms);
    if (deletion) deletions.push_back(std::move(*deletion));
  }
  if (deletions.empty()) co_return;
  for (const auto& directory : directories_)
    if (std::ranges::count(deletions, directory.get(), &PendingDeletion::directory) > 0)
      co_await directory->files->sync();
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
  co_await wait_unless_hung(
      shard.held_up_work, directory.files->health(),
      remove(directory, name,
             delete_logs(shard, std::vector(1, RemovedLog{&directory, log->topic(), log->partition(), log}))));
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

// The seal's entry of a log whose directory is missing is kept in memory, as evidence for a later attempt to create it.
void DirectorySet::forget_startup(LogDir& directory) {
  storage::LogDirectory& files = *directory.files;
  std::set<std::string> kept;
  directory.unopened.with([&kept](auto& names) {
    names.rehash(0);
    for (const auto& [name, is_claimed] : names) kept.insert(name);
  });
  for (const storage::SealEntry& entry : files.seal().entries) {
    const std::string name = storage::partition_directory_name(entry.topic, entry.partition);
    if (std::ranges::binary_search(files.discovered_partitions(), name, {}, &storage::DiscoveredPartition::name))
      continue;
    kept.insert(name);
    if (const auto now = files.ledger().find({entry.topic, entry.partition}); now && now->log == entry.log)
      files.ledger().erase({entry.topic, entry.partition});
  }
  files.end_loading([&kept](storage::Ledger::Name name) {
    return !kept.empty() && kept.contains(storage::partition_directory_name(std::string(name.first), name.second));
  });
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
      const bool is_unclaimed = directory->unopened.with([&found](const auto& names) {
        const auto entry = names.find(found.name);
        return entry != names.end() && !entry->second;
      });
      if (!is_unclaimed) continue;
      --directory->partition_count;
      const auto stray =
          co_await startup_step(directory->path(), rename_to_stray(*directory, found.name, topic, partition));
      if (stray) directory->pending_strays.push_back({*stray, found.partition});
      directory->mark_opened(found.name);
      directory->files->ledger().erase({topic, partition});
    }
    if (directory != dedicated_metadata_dir_.get()) forget_startup(*directory);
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
  // An operator may have moved a log between the disks after the crash.
  const storage::FindMovedLog find_log = [this](std::string_view name) {
    for (const LogDir* directory : online_directories())
      if (std::ranges::binary_search(directory->files->discovered_partitions(), name, std::less<>(),
                                     &storage::DiscoveredPartition::name))
        return fmt::format("{}/{}", directory->path(), name);
    return std::string();
  };
  for (const auto& directory : directories_) {
    if (directory->is_offline()) continue;
    const auto begun =
        (co_await startup_step(directory->path(),
                               directory->files->begin_run(previous_epoch, current_epoch, trust_manifests, find_log)))
            .value_or(fail(directory->files->health()->offline_error()));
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

void DirectorySet::report_loss(const storage::Log& log, bool is_durable) const {
  const std::string loss = storage::LogIntegrity::describe_loss(log, is_durable);
  if (loss.empty()) return;
  log_error("no other replica can supply lost records, so {}", loss);
  find(log.health()->path())->files->losses().add(loss);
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
  for (const auto& directory : directories_) {
    check(*directory);
    if (!directory->files->has_inodes_for_new_log())
      all.push_back(
          fmt::format("log directory {} has no free inodes for new logs: delete topics, or add a log directory",
                      directory->path()));
    if (!directory->files->losses().is_empty())
      all.push_back(fmt::format(
          "log directory {} has lost records that no other replica has: {} lists the partitions. Check the disk, and "
          "delete that file once you have dealt with the loss",
          directory->path(), directory->files->losses().path()));
  }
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
