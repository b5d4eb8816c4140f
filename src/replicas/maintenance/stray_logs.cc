#include "replicas/maintenance/stray_logs.h"

#include "base/log.h"
#include "replicas/peer_replica.h"
#include "replicas/replicas.h"
#include "storage/batch_scanner.h"
#include "storage/checkpoints.h"
#include "storage/file_names.h"
#include "storage/segment/offset_index.h"

namespace moldau::replicas {

using runtime::task;
using storage::log_result;

namespace {

enum class StrayVerdict : uint8_t { redundant, keep, pending };

// The epoch and the end offset of the last batch, starting at `from`, which must be an entry of the offset index. Null
// if there is no batch. Fails unless the batches end exactly at the end of the file.
task<log_result<std::optional<EpochEnd>>> scan_to_end(runtime::FilePtr file, storage::OffsetPosition from) {
  MOLDAU_CO_TRY(const uint64_t size_bytes, co_await file->size());
  storage::BatchScanner scanner(file, from.position, size_bytes);
  std::optional<EpochEnd> end;
  MOLDAU_FOR_EACH_BATCH (scanner) {
    const protocol::RecordBatchHeader& header = scanner.header();
    if (header.last_offset() < (end ? end->end_offset : from.offset)) break;
    end = EpochEnd{header.leader_epoch, header.last_offset() + 1};
    if (scanner.next_position() == size_bytes) co_return end;
  }
  if (size_bytes == 0) co_return std::nullopt;
  co_return fail(storage::Error(protocol::ErrorCode::corrupt_message, file->path() + " has a torn or corrupt tail"));
}

// Reads the log end from the segments, because the checkpointed high watermark lags the acknowledged records by
// seconds. Null if the log is empty.
task<log_result<std::optional<EpochEnd>>> read_log_end(ReplicaShard& shard, std::string path) {
  runtime::FileSystem& files = shard.replicas.environment.files();
  MOLDAU_CO_TRY(const auto entries, co_await files.list(path));
  for (size_t i = entries.size(); i-- > 0;) {
    const auto name = storage::parse_file_name(entries[i].name);
    if (!name || name->kind != storage::FileKind::log || name->stage == storage::FileStage::deleted) continue;
    const std::string index_path = storage::file_path(path, name->base_offset, storage::FileKind::offset_index);
    storage::OffsetIndex index(shard.open_files, name->base_offset);
    MOLDAU_CO_CHECK(co_await index.load_after_crash(index_path));
    MOLDAU_CO_TRY(const storage::OffsetPosition last_entry, co_await index.last_entry(index_path));
    MOLDAU_CO_TRY(auto file, co_await files.open(path + "/" + entries[i].name, runtime::OpenMode::read));
    MOLDAU_CO_TRY(const auto end, co_await scan_to_end(std::move(file), last_entry));
    if (end) co_return end;
  }
  co_return std::nullopt;
}

task<bool> has_topic_id(runtime::FileSystem& files, std::string path, Uuid topic_id) {
  constexpr size_t max_file_bytes = 4096;
  const auto file =
      co_await runtime::read_file(files, fmt::format("{}/{}", path, storage::partition_metadata_file), max_file_bytes);
  co_return file.has_value() && storage::decode_partition_metadata(*file).value_or(Uuid{}) == topic_id;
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
  const std::string path = directory.path() + "/" + stray.name;
  const bool is_same_topic = co_await has_topic_id(shard.replicas.environment.files(), path, topic->id);
  if (!is_same_topic) co_return StrayVerdict::keep;
  const auto log_end = co_await read_log_end(shard, path);
  if (!log_end) co_return StrayVerdict::keep;
  if (!*log_end) co_return StrayVerdict::redundant;
  const EpochEnd end = **log_end;

  runtime::Scope scope;
  std::optional<EpochEnd> on_leader;
  const auto leader = co_await PeerReplica::connect(shard, scope, partition->leader);
  if (leader) {
    on_leader = co_await leader->end_offset_for_epoch(topic->name, *partition, end.epoch);
    leader->close();
  }
  co_await scope.join();
  if (!on_leader) co_return StrayVerdict::pending;
  const bool is_prefix = on_leader->epoch == end.epoch && on_leader->end_offset >= end.end_offset;
  co_return is_prefix ? StrayVerdict::redundant : StrayVerdict::keep;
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
          "keeping stray log {}/{}, because no leader is known to have all of its records. Delete it if you do not "
          "need them",
          directory.path(), stray.name);
    } else {
      log_info("deleting stray log {}/{}: the partition's leader has all of its records", directory.path(), stray.name);
      const auto removed = co_await directory.files->remove(stray.name);
      if (!removed) log_warning("{}", removed.error().message);
    }
  }
}

}  // namespace moldau::replicas
