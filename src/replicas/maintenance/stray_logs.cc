#include "replicas/maintenance/stray_logs.h"

#include "base/log.h"
#include "base/mutant.h"
#include "replicas/peer_replica.h"
#include "replicas/replicas.h"
#include "storage/checkpoints.h"

namespace moldau::replicas {

using runtime::task;

namespace {

enum class StrayVerdict : uint8_t { redundant, keep, pending };

// The log's checkpointed high watermark, and the epoch of the record before it. Null if either is unknown, or if the
// log belongs to another topic with the same name.
task<std::optional<EpochEnd>> read_committed_end(runtime::Environment& environment, const LogDir& directory,
                                                 const storage::DiscoveredPartition& stray, Uuid topic_id) {
  constexpr size_t max_file_bytes = 16 << 20;
  const auto path = [&](std::string_view file) { return fmt::format("{}/{}/{}", directory.path(), stray.name, file); };
  const auto id_file =
      co_await runtime::read_file(environment.files(), path(storage::partition_metadata_file), max_file_bytes);
  const auto epoch_file =
      co_await runtime::read_file(environment.files(), path(storage::leader_epoch_file), max_file_bytes);
  if (!id_file || !epoch_file || storage::decode_partition_metadata(*id_file).value_or(Uuid{}) != topic_id)
    co_return std::nullopt;
  storage::LogOptions log;
  log.topic = stray.partition.topic;
  log.partition = stray.partition.partition;
  log.topic_id = topic_id;
  directory.files->fill_log_options(log);
  const auto epochs = storage::decode_leader_epochs(*epoch_file);
  const auto epoch = epochs ? epochs->epoch_of(log.high_watermark - 1) : std::nullopt;
  if (!epoch) co_return std::nullopt;
  co_return EpochEnd{*epoch, log.high_watermark};
}

task<StrayVerdict> compare_with_leader(ReplicaShard& shard, const LogDir& directory,
                                       const storage::DiscoveredPartition& stray) {
  const metadata::MetadataImagePtr image = shard.image;
  const metadata::Topic* topic = image->find_topic(stray.partition.topic);
  const metadata::Partition* partition = topic == nullptr ? nullptr : topic->find(stray.partition.partition);
  if (partition == nullptr) co_return StrayVerdict::keep;
  if (partition->leader == metadata::no_leader ||
      partition->isr.size() + partition->adding_replicas.size() < partition->replicas.size())
    co_return StrayVerdict::pending;
  const auto committed = co_await read_committed_end(shard.replicas.environment, directory, stray, topic->id);
  if (!committed) co_return StrayVerdict::keep;

  runtime::Scope scope;
  std::optional<EpochEnd> on_leader;
  const auto leader = co_await PeerReplica::connect(shard, scope, partition->leader);
  if (leader) {
    on_leader = co_await leader->end_offset_for_epoch(topic->name, *partition, committed->epoch);
    leader->close();
  }
  co_await scope.join();
  if (!on_leader) co_return StrayVerdict::pending;
  const bool is_prefix = on_leader->epoch == committed->epoch && on_leader->end_offset >= committed->end_offset;
  co_return is_prefix || MOLDAU_MUTANT("unconfirmed-stray-deleted") ? StrayVerdict::redundant : StrayVerdict::keep;
}

}  // namespace

task<void> resolve_stray_logs(ReplicaShard& shard, LogDir& directory) {
  const std::vector<storage::DiscoveredPartition> strays = std::exchange(directory.pending_strays, {});
  for (const storage::DiscoveredPartition& stray : strays) {
    if (directory.is_offline() || shard.replicas.is_stopping) break;
    const StrayVerdict verdict = co_await compare_with_leader(shard, directory, stray);
    if (verdict == StrayVerdict::pending) {
      directory.pending_strays.push_back(stray);
    } else if (verdict == StrayVerdict::keep) {
      log_warning(
          "keeping stray log {}/{}, because no leader is known to have its records. Delete it if you do not need them",
          directory.path(), stray.name);
    } else {
      log_info("deleting stray log {}/{}: the partition's leader has its committed records", directory.path(),
               stray.name);
      const auto removed = co_await directory.files->remove(stray.name);
      if (!removed) log_warning("{}", removed.error().message);
    }
  }
}

}  // namespace moldau::replicas
