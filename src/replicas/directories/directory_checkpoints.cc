// Writes the checkpoint files of each log directory, from offsets that all shards contribute.
#include <array>
#include <iterator>
#include <utility>

#include "base/log.h"
#include "replicas/directories/directory_set.h"
#include "replicas/partition.h"
#include "storage/log/log_integrity.h"

namespace moldau::replicas {

using runtime::task;
using storage::PartitionOffset;

namespace {

using Offsets = std::vector<PartitionOffset>;

constexpr auto key_of = [](const auto& entry) { return std::tie(entry.topic, entry.partition); };

struct CheckpointEntries {
  Offsets recovery_points;
  Offsets log_start_offsets;
  Offsets high_watermarks;
  std::vector<storage::SealEntry> seals;
};

using SealEntries = std::vector<storage::SealEntry>;

// Collects the seal entry of the shard's logs in `directory`, including future logs. As in Kafka, a future log's
// checkpoint entries use the plain topic name and partition.
SealEntries collect_shard_seals(const ReplicaShard& shard, const LogDir& directory) {
  SealEntries all;
  const auto add = [&](const storage::Log& log) {
    all.push_back({.topic = log.topic(),
                   .partition = log.partition(),
                   .topic_id = *log.topic_id(),
                   .log = storage::LogIntegrity::seal(log),
                   .is_tiered = log.config().is_tiered});
  };
  for (const auto& [key, partition] : shard.partitions) {
    if (partition->log().health() != directory.files->health()) continue;
    if (partition->log().config().is_compacted && partition->may_serve_as_leader())
      storage::LogIntegrity::mark_caught_up(partition->log());
    add(partition->log());
  }
  for (const auto& [key, future] : shard.future_logs)
    if (future->health() == directory.files->health()) add(*future);
  return all;
}

// Keeps the checkpoint entries of logs that could not be opened. Without its log start offset, such a log would expose
// deleted records again once it can be opened.
void keep_unopened_log_entries(const LogDir& directory, CheckpointEntries& entries) {
  if (std::ranges::all_of(directory.load_states,
                          [](const auto& entry) { return entry.second == LogDir::LoadState::opened; }))
    return;
  for (const storage::DiscoveredPartition& found : directory.files->discovered_partitions()) {
    const auto& [topic, partition, kind] = found.partition;
    if (kind != storage::PartitionDirectoryKind::live ||
        directory.load_states.at(found.name).load() == LogDir::LoadState::opened)
      continue;
    const auto offsets = directory.files->checkpointed_offsets(topic, partition);
    if (offsets.recovery_point) entries.recovery_points.push_back({topic, partition, *offsets.recovery_point});
    if (offsets.log_start) entries.log_start_offsets.push_back({topic, partition, *offsets.log_start});
    if (offsets.high_watermark) entries.high_watermarks.push_back({topic, partition, *offsets.high_watermark});
    const storage::SealEntry* seal_entry = directory.files->seal().find(topic, partition);
    entries.seals.push_back(
        seal_entry != nullptr ? *seal_entry
                              : storage::SealEntry{.topic = topic,
                                                   .partition = partition,
                                                   .log = {.recovery_point = offsets.recovery_point.value_or(Offset(0)),
                                                           .log_start = offsets.log_start.value_or(Offset(0))}});
  }
  for (Offsets* list : {&entries.recovery_points, &entries.log_start_offsets, &entries.high_watermarks})
    std::ranges::sort(*list, {}, key_of);
  std::ranges::sort(entries.seals, {}, key_of);
}

// Merges the entries of all shards for one log directory. Sorts once for all checkpoint files, and sorts only pointers,
// because this runs every few seconds even for idle partitions.
CheckpointEntries merge_seals(std::vector<SealEntries>& per_shard) {
  std::vector<storage::SealEntry*> sorted;
  for (SealEntries& shard_seals : per_shard)
    for (storage::SealEntry& entry : shard_seals) sorted.push_back(&entry);
  std::ranges::sort(sorted, {}, [](const storage::SealEntry* entry) { return key_of(*entry); });
  CheckpointEntries entries;
  entries.recovery_points.reserve(sorted.size());
  entries.high_watermarks.reserve(sorted.size());
  entries.seals.reserve(sorted.size());
  for (storage::SealEntry* entry : sorted) {
    const storage::LogSeal& log = entry->log;
    entries.recovery_points.push_back({entry->topic, entry->partition, log.recovery_point});
    entries.high_watermarks.push_back({entry->topic, entry->partition, log.high_watermark});
    if (log.log_start > Offset(0) || entry->is_tiered)
      entries.log_start_offsets.push_back({entry->topic, entry->partition, log.log_start});
    entries.seals.push_back(std::move(*entry));
  }
  return entries;
}

// Skips the write if the file already has these offsets, so that an idle node does not wake its disk.
template <class Write>
task<void> write_if_changed(storage::LogDirectory& directory, Offsets offsets, Offsets& written, Write write) {
  if (directory.is_offline() || offsets == written) co_return;
  const auto done = co_await (directory.*write)(offsets);
  if (done)
    written = std::move(offsets);
  else
    log_error("{}", done.error().message);
}

task<storage::log_result<>> replace_seal(LogDir& directory, storage::DirectorySeal seal) {
  if (directory.is_offline() || seal == directory.written_seal) co_return storage::log_result<>{};
  MOLDAU_CO_CHECK(co_await directory.files->update_seal(directory.written_seal, seal));
  directory.written_seal = std::move(seal);
  co_return storage::log_result<>{};
}

// Writes the directory's seal, and returns the entries for its checkpoint files.
task<CheckpointEntries> write_seal(Replicas& replicas, LogDir& directory, bool is_final) {
  std::vector<SealEntries> per_shard =
      co_await replicas.shards.on_all([&](const ReplicaShard& shard) { return collect_shard_seals(shard, directory); });
  CheckpointEntries entries = merge_seals(per_shard);
  keep_unopened_log_entries(directory, entries);
  storage::DirectorySeal seal{replicas.broker_epoch, is_final, std::move(entries.seals)};
  for (storage::SealEntry& entry : seal.entries)
    for (const PartitionOffset& cleaner_entry :
         std::ranges::equal_range(directory.written_cleaner_offsets, key_of(std::as_const(entry)), {}, key_of))
      entry.cleaner_offset = cleaner_entry.offset;
  if (const auto written = co_await replace_seal(directory, std::move(seal)); !written)
    log_error("{}", written.error().message);
  co_return entries;
}

task<void> run_locked(LogDir& directory, std::function<task<void>(LogDir&)> update) {
  const auto lock = co_await directory.checkpoint_mutex.lock();
  co_await update(directory);
}

// Finds a partition's entry in a checkpoint sorted by name. The range has at most one element.
std::ranges::subrange<Offsets::const_iterator> entry_of(const Offsets& offsets, const LogSpec& spec) {
  return std::ranges::equal_range(offsets, std::tie(spec.topic, spec.partition), {}, key_of);
}

bool is_checkpointed(const LogDir& directory, const LogSpec& spec) {
  return std::ranges::any_of(std::array{&directory.written_recovery_points, &directory.written_log_start_offsets,
                                        &directory.written_high_watermarks, &directory.written_cleaner_offsets},
                             [&](const Offsets* written) { return !entry_of(*written, spec).empty(); });
}

// Removes one partition from a checkpoint file. `written` is the file's current content.
template <class Write>
task<storage::log_result<>> rewrite_without_partition(storage::LogDirectory& directory, Offsets& written,
                                                      const LogSpec& spec, Write write) {
  const auto stale = entry_of(written, spec);
  if (stale.empty()) co_return storage::log_result<>{};
  Offsets remaining(written.cbegin(), stale.begin());
  remaining.insert(remaining.end(), stale.end(), written.cend());
  MOLDAU_CO_CHECK(co_await (directory.*write)(remaining));
  written = std::move(remaining);
  co_return storage::log_result<>{};
}

}  // namespace

task<void> DirectorySet::prune_checkpoints(Replicas& replicas) {
  co_await checkpoint_recovery_points(replicas);
  co_await checkpoint_high_watermarks(replicas);
  co_await update_checkpoints([](LogDir& directory) {
    Offsets cleaner_offsets;
    std::ranges::set_intersection(directory.written_cleaner_offsets, directory.written_recovery_points,
                                  std::back_inserter(cleaner_offsets), {}, key_of, key_of);
    return write_if_changed(*directory.files, std::move(cleaner_offsets), directory.written_cleaner_offsets,
                            &storage::LogDirectory::write_cleaner_offsets);
  });
}

task<storage::log_result<>> DirectorySet::remove_checkpoint_entries(Replicas& replicas, LogDir& directory,
                                                                    const LogSpec& spec) {
  using storage::LogDirectory;
  // Thousands of partitions may be recreated together. The first purges all deleted partitions from the
  // checkpoints; otherwise every new log would rewrite the checkpoint files.
  if (spec.is_new && is_checkpointed(directory, spec)) co_await prune_checkpoints(replicas);
  const auto lock = co_await directory.checkpoint_mutex.lock();
  const auto remove_entry = [&](Offsets& written, auto write) {
    return rewrite_without_partition(*directory.files, written, spec, write);
  };
  // During startup, keep the partition's entry in the seal: that entry is the evidence that the original log is
  // missing.
  if (const auto* seal_entry = directory.written_seal.find(spec.topic, spec.partition);
      seal_entry != nullptr && seal_entry->topic_id == spec.topic_id && !loading_) {
    storage::DirectorySeal seal = directory.written_seal;
    seal.entries.erase(seal.entries.begin() + (seal_entry - directory.written_seal.entries.data()));
    MOLDAU_CO_CHECK(co_await replace_seal(directory, std::move(seal)));
  }
  MOLDAU_CO_CHECK(co_await remove_entry(directory.written_log_start_offsets, &LogDirectory::write_log_starts));
  MOLDAU_CO_CHECK(co_await remove_entry(directory.written_recovery_points, &LogDirectory::write_recovery_points));
  MOLDAU_CO_CHECK(co_await remove_entry(directory.written_high_watermarks, &LogDirectory::write_high_watermarks));
  co_return co_await remove_entry(directory.written_cleaner_offsets, &LogDirectory::write_cleaner_offsets);
}

task<void> DirectorySet::update_checkpoints(std::function<task<void>(LogDir&)> update) {
  runtime::Scope updates;
  for (const auto& directory : directories_)
    if (directory->state() < DirectoryState::hung)
      updates.spawn(run_unless_hung(*directory, run_locked(*directory, update)));
  co_await updates.join();
}

static task<void> write_high_watermarks(Replicas& replicas, LogDir& directory) {
  CheckpointEntries entries = co_await write_seal(replicas, directory, false);
  co_await write_if_changed(*directory.files, std::move(entries.high_watermarks), directory.written_high_watermarks,
                            &storage::LogDirectory::write_high_watermarks);
}

static task<void> write_recovery_points(Replicas& replicas, LogDir& directory) {
  CheckpointEntries entries = co_await write_seal(replicas, directory, false);
  co_await write_if_changed(*directory.files, std::move(entries.recovery_points), directory.written_recovery_points,
                            &storage::LogDirectory::write_recovery_points);
  co_await write_if_changed(*directory.files, std::move(entries.log_start_offsets), directory.written_log_start_offsets,
                            &storage::LogDirectory::write_log_starts);
}

static task<void> write_only_seal(Replicas& replicas, LogDir& directory, bool is_final) {
  (void)co_await write_seal(replicas, directory, is_final);
}

task<void> DirectorySet::checkpoint_high_watermarks(Replicas& replicas) {
  return update_checkpoints([&replicas](LogDir& directory) { return write_high_watermarks(replicas, directory); });
}

task<void> DirectorySet::checkpoint_recovery_points(Replicas& replicas) {
  return update_checkpoints([&replicas](LogDir& directory) { return write_recovery_points(replicas, directory); });
}

task<void> DirectorySet::seal(Replicas& replicas, bool is_final) {
  return update_checkpoints(
      [&replicas, is_final](LogDir& directory) { return write_only_seal(replicas, directory, is_final); });
}

}  // namespace moldau::replicas
