// Writes the checkpoint files of each log directory, from offsets that all shards contribute.
#include <array>
#include <iterator>
#include <utility>

#include "base/log.h"
#include "replicas/directories/directory_set.h"
#include "replicas/partition.h"
#include "runtime/slices.h"
#include "storage/log/log_integrity.h"

namespace moldau::replicas {

using runtime::task;
using storage::Checkpoint;
using Pace = storage::LogDirectory::Pace;

storage::SealEntry seal_entry_of(const storage::Log& log, Offset cleaner_offset) {
  return {.topic = log.topic(),
          .partition = log.partition(),
          .topic_id = *log.topic_id(),
          .cleaner_offset = cleaner_offset,
          .log = storage::LogIntegrity::seal(log),
          .is_tiered = log.config().is_tiered};
}

// The entry vouches for no record that is about to be discarded.
static storage::SealEntry seal_entry_of(const Partition& partition) {
  storage::SealEntry entry = seal_entry_of(*partition.shared_log(), partition.cleaner_offset());
  if (const Offset end = partition.mirror() ? partition.mirror()->discarding_from : no_offset; end != no_offset) {
    for (Offset* offset :
         {&entry.log.high_watermark, &entry.log.recovery_point, &entry.log.log_start, &entry.cleaner_offset})
      *offset = std::min(*offset, end);
    entry.log.committed_epoch = no_leader_epoch;
  }
  return entry;
}

// Puts the shard's open logs into the directory's ledger, including future logs. As in Kafka, a future log's checkpoint
// entries use the plain topic name and partition.
static task<void> update_ledger(const ReplicaShard& shard, LogDir& directory) {
  storage::Ledger& ledger = directory.files->ledger();
  std::vector<PartitionKey> keys;
  for (const auto& [key, partition] : shard.awake_partitions) keys.push_back(key);
  runtime::Slices slices(128);
  for (const PartitionKey& key : keys) {
    co_await slices.next();
    Partition* partition = shard.find_awake(key.topic_id, key.partition);
    if (partition == nullptr || partition->health() != directory.files->health()) continue;
    storage::Log& log = partition->log();
    if (log.config().is_compacted && partition->may_serve_as_leader()) storage::LogIntegrity::mark_caught_up(log);
    ledger.put(seal_entry_of(*partition));
  }
  for (const auto& [key, future] : shard.future_logs)
    if (const Partition* partition = shard.find(key.topic_id, key.partition);
        future->health() == directory.files->health() &&
        (partition == nullptr || partition->health() != future->health()))
      ledger.put(seal_entry_of(*future, Offset(0)));
}

static task<void> update_directory(Replicas& replicas, LogDir& directory, std::span<const Checkpoint> checkpoints,
                                   Pace pace, bool is_final) {
  co_await replicas.shards.on_all([&](const ReplicaShard& shard) { return update_ledger(shard, directory); });
  const auto report = [&directory](const storage::log_result<>& written) {
    if (!written && (written.error().io_error_number != 0 || !directory.is_offline()))
      log_error("{}", written.error().message);
  };
  report(co_await directory.files->update_seal(replicas.broker_epoch, is_final));
  if (!checkpoints.empty()) report(co_await directory.files->update_checkpoints(checkpoints, pace));
}

task<void> DirectorySet::update_files(Replicas& replicas, std::span<const Checkpoint> checkpoints, Pace pace,
                                      bool is_final) {
  runtime::Scope updates;
  for (const auto& directory : directories_)
    if (directory->state() < DirectoryState::hung)
      updates.spawn(run_unless_hung(*directory, update_directory(replicas, *directory, checkpoints, pace, is_final)));
  co_await updates.join();
}

task<storage::log_result<>> DirectorySet::announce_log(LogDir& directory, const LogSpec& spec, Opening opening) {
  storage::Ledger& ledger = directory.files->ledger();
  const storage::Ledger::Name name{spec.topic, spec.partition};
  std::optional<storage::SealEntry> entry = ledger.find(name);
  // During startup, the entry of a log that has to be created is the evidence that the original log is missing.
  if (opening == Opening::create && !(loading_ && entry && entry->topic_id == spec.topic_id)) {
    // After a crash, the new log must not inherit the log start offset of an earlier one. Thousands of partitions may
    // be recreated together; the first purges all deleted ones from the checkpoints.
    ledger.erase(name);
    if (ledger.has_stale_checkpoints(name))
      MOLDAU_CO_CHECK(co_await directory.files->update_checkpoints(storage::all_checkpoints, Pace::now));
    entry = {.topic = spec.topic,
             .partition = spec.partition,
             .topic_id = spec.topic_id,
             .log = {.active_segment = {.base_offset = no_offset}}};
  }
  if (!entry) co_return storage::log_result<>{};
  if (opening == Opening::create) entry->cleaner_offset = Offset(0);
  entry->summary = nullptr;
  ledger.put(std::move(*entry));
  // A full disk must not keep a log from being read, or its records from being deleted.
  const auto announced = co_await directory.files->announce_logs();
  co_return announced || announced.error().is_disk_full() ? storage::log_result<>{} : announced;
}

task<storage::log_result<>> DirectorySet::announce_truncation(ReplicaShard& shard, const Partition& partition) {
  if (partition.health()->is_hung()) co_return fail(partition.health()->hung_error());
  storage::LogDirectory& files = *find(std::string(partition.health()->path()))->files;
  files.ledger().put(seal_entry_of(partition));
  const auto announced =
      co_await runtime::call_on(shard.replicas.first_shard().shard, [&files] { return files.announce_logs(); });
  // On a full disk, the truncation is what makes room.
  co_return announced || announced.error().is_disk_full() ? storage::log_result<>{} : announced;
}

task<void> DirectorySet::checkpoint_high_watermarks(Replicas& replicas) {
  return update_files(replicas, std::span(storage::all_checkpoints).last(1), Pace::periodic, false);
}

task<void> DirectorySet::checkpoint_recovery_points(Replicas& replicas) {
  return update_files(replicas, std::span(storage::all_checkpoints).first(3), Pace::periodic, false);
}

task<void> DirectorySet::checkpoint_all(Replicas& replicas, Pace pace) {
  return update_files(replicas, storage::all_checkpoints, pace, false);
}

task<void> DirectorySet::seal(Replicas& replicas, bool is_final) {
  return update_files(replicas, {}, Pace::now, is_final);
}

}  // namespace moldau::replicas
