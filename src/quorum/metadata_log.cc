#include "quorum/metadata_log.h"

#include <algorithm>
#include <cerrno>

#include "base/assert.h"
#include "base/log.h"
#include "protocol/legacy_batch.h"
#include "quorum/raft/format.h"
#include "storage/batch_scanner.h"
#include "storage/checkpoints.h"
#include "storage/file_names.h"
#include "storage/salvage/corruption_check.h"
#include "storage/state_file.h"

namespace moldau::quorum {

using runtime::task;
using Status = result<void, std::string>;

LoadFailure::LoadFailure(const storage::Error& error)
    : message("metadata log: " + error.message), is_corruption(false) {
  if (error.io_error_number == EACCES || error.io_error_number == EPERM)
    message += ": give this user permission to read and write it";
  else if (error.io_error_number == EMFILE)
    message += ": raise the open file limit (`ulimit -n`)";
  else
    is_corruption = !error.is_transient();
}

task<load_result<std::unique_ptr<MetadataLog>>> MetadataLog::open(storage::LogOptions options, bool verify_epochs) {
  std::unique_ptr<MetadataLog> opened(new MetadataLog(std::move(options)));
  LeaderEpochs epochs;
  if (verify_epochs) {
    const auto text = co_await runtime::read_file(
        opened->files_, fmt::format("{}/{}", opened->directory(), storage::leader_epoch_file));
    if (text) epochs = storage::decode_leader_epochs(*text).value_or(LeaderEpochs());
  }
  MOLDAU_CO_CHECK(co_await storage::check_for_corruption(opened->files_, opened->directory(), std::move(epochs)));
  co_return opened;
}

task<Status> MetadataLog::open_for_writing(Offset end) {
  MOLDAU_ASSERT(log_ == nullptr);
  storage::LogOptions options = options_;
  options.open_files = &open_files_;
  options.is_dense = true;
  // A log that ends before the latest snapshot is obsolete, so continue at the snapshot's end offset.
  if (replayed_end_ < end) options.log_start_offset = end;
  // The topic ID is a constant, so a bad partition.metadata file can be deleted; opening the log recreates it.
  const std::string partition_metadata_path = fmt::format("{}/{}", directory(), storage::partition_metadata_file);
  if (const auto text = co_await runtime::read_file(files_, partition_metadata_path);
      text && storage::decode_partition_metadata(*text).value_or(Uuid{}) != options.topic_id)
    (void)co_await files_.remove(partition_metadata_path);
  storage::LoadReport report;
  auto log = co_await storage::Log::open(std::move(options), &report);
  if (!log) co_return fail(fmt::format("metadata log: {}", log.error().message));
  if (report.bytes_truncated > 0)
    log_warning("metadata log: truncated a torn tail of {} bytes", report.bytes_truncated);
  log_ = std::move(*log);
  if (log_->log_end_offset() != end)
    co_return fail(fmt::format("the metadata log ends at offset {}, but was replayed up to offset {}: restart the node",
                               log_->log_end_offset(), end));
  auto ids = co_await list_snapshots();
  if (!ids) co_return fail(ids.error().message());
  snapshot_ids_ = std::move(*ids);
  co_return Status{};
}

// --- snapshots ---

std::string MetadataLog::path_of(raft::SnapshotId id) const { return directory() + "/" + raft::snapshot_file_name(id); }

task<runtime::io_result<std::vector<raft::SnapshotId>>> MetadataLog::list_snapshots() const {
  const auto entries = co_await files_.list(directory());
  if (!entries && entries.error().error_number == ENOENT) co_return std::vector<raft::SnapshotId>{};
  if (!entries) co_return fail(entries.error());
  std::vector<raft::SnapshotId> ids;
  for (const runtime::DirectoryEntry& entry : *entries)
    if (const auto id = raft::parse_snapshot_file_name(entry.name)) ids.push_back(*id);
  std::ranges::sort(ids);
  co_return ids;
}

task<load_result<LoadedSnapshot>> MetadataLog::latest_snapshot() const {
  MOLDAU_CO_TRY(const std::vector<raft::SnapshotId> ids, co_await list_snapshots());
  if (ids.empty()) co_return LoadedSnapshot{};
  const std::string path = path_of(ids.back());
  MOLDAU_CO_TRY(const Bytes bytes, co_await runtime::read_file(files_, path));
  auto snapshot = raft::read_snapshot(bytes);
  if (!snapshot)
    co_return fail(
        fmt::format("cannot read the latest metadata snapshot {}: {}. Nothing was changed. Restore the file from a "
                    "backup, or move it aside if the log still has all records since an older snapshot",
                    path, snapshot.error()));
  co_return LoadedSnapshot{.id = ids.back(), .snapshot = std::move(*snapshot)};
}

task<Status> MetadataLog::write_snapshot(raft::SnapshotId id, Bytes bytes) {
  const auto written = co_await runtime::write_file_atomically(files_, path_of(id), std::move(bytes));
  if (!written) co_return fail(written.error().message());
  snapshot_ids_.push_back(id);
  co_return Status{};
}

task<std::optional<SnapshotFile>> MetadataLog::open_snapshot(raft::SnapshotId id) const {
  if (std::ranges::find(snapshot_ids_, id) == snapshot_ids_.end()) co_return std::nullopt;
  const auto file = co_await files_.open(path_of(id), runtime::OpenMode::read);
  if (!file) co_return std::nullopt;
  const auto size_bytes = co_await (*file)->size();
  if (!size_bytes) co_return std::nullopt;
  co_return SnapshotFile{*file, *size_bytes};
}

task<void> MetadataLog::verify_snapshot(raft::SnapshotId id) const {
  const auto bytes = co_await runtime::read_file(files_, path_of(id));
  if (std::ranges::find(snapshot_ids_, id) == snapshot_ids_.end() || !on_corruption) co_return;
  if (!bytes && !bytes.error().is_resource_exhausted()) on_corruption(bytes.error().message());
  if (!bytes) co_return;
  if (const auto snapshot = raft::read_snapshot(*bytes); !snapshot)
    on_corruption(fmt::format("{}: {}", path_of(id), snapshot.error()));
}

task<result<raft::SnapshotInfo, std::string>> MetadataLog::describe_snapshot(raft::SnapshotId id) const {
  const auto cached = std::ranges::find(snapshot_infos_, id, &raft::SnapshotInfo::id);
  if (cached != snapshot_infos_.end()) co_return *cached;
  const auto bytes = co_await runtime::read_file(files_, path_of(id));
  if (!bytes) co_return fail(bytes.error().message());
  raft::SnapshotInfo info{.id = id, .size_bytes = static_cast<int64_t>(bytes->size())};
  // An unreadable old snapshot is useless: it keeps timestamp 0, so it expires first.
  if (const auto snapshot = raft::read_snapshot(*bytes))
    info.last_contained_timestamp_ms = snapshot->last_contained_log_timestamp_ms;
  co_return info;
}

task<Status> MetadataLog::apply_retention(MetadataRetention retention, int64_t now_ms) {
  const auto ids = co_await list_snapshots();
  if (!ids) co_return fail(ids.error().message());
  std::vector<raft::SnapshotInfo> infos;
  for (const raft::SnapshotId id : *ids) {
    MOLDAU_CO_TRY(raft::SnapshotInfo info, co_await describe_snapshot(id));
    infos.push_back(info);
  }
  snapshot_infos_ = infos;
  const raft::RetentionPlan plan =
      raft::plan_retention(std::move(infos), static_cast<int64_t>(log_->size_bytes()), log_->log_start_offset(), now_ms,
                           retention.bytes, retention.ms);
  // Advance the log start offset before deleting snapshots, so that a snapshot always exists at the log start offset.
  if (plan.new_log_start) {
    if (const auto advanced = co_await log_->delete_records_before(*plan.new_log_start); !advanced)
      co_return fail(advanced.error().message);
    if (const auto deleted = co_await log_->delete_old_segments(); !deleted) co_return fail(deleted.error().message);
  }
  if (const auto removed = co_await log_->remove_deleted_files(now_ms); !removed)
    co_return fail(removed.error().message);
  for (const raft::SnapshotId id : plan.snapshots_to_delete) {
    std::erase(snapshot_ids_, id);
    if (const auto removed = co_await files_.remove(path_of(id)); !removed) co_return fail(removed.error().message());
    log_info("deleted the metadata snapshot at offset {}", id.end_offset);
  }
  co_return Status{};
}

// --- quorum-state ---

task<load_result<std::optional<raft::QuorumState>>> MetadataLog::read_quorum_state_file() const {
  const std::string path = directory() + "/" + std::string(raft::quorum_state_file_name);
  const auto bytes = co_await runtime::read_file(files_, path);
  if (!bytes && bytes.error().error_number == ENOENT) co_return std::optional<raft::QuorumState>();
  if (!bytes) co_return fail(bytes.error());
  auto state = raft::read_quorum_state(as_text(*bytes));
  if (!state)
    co_return fail(
        fmt::format("cannot read {}: {}. Nothing was changed. Restore the file from a backup; on a single controller "
                    "you can instead move it aside, because the metadata log also records the epoch",
                    path, state.error()));
  co_return std::optional<raft::QuorumState>(std::move(*state));
}

task<Status> MetadataLog::write_quorum_state_file(std::string text) {
  const std::string path = directory() + "/" + std::string(raft::quorum_state_file_name);
  const auto written = co_await runtime::write_file_atomically(files_, path, to_bytes(text));
  if (written) co_return Status{};
  options_.health->handle_error(written.error());
  co_return fail(written.error().message());
}

task<runtime::io_result<bool>> MetadataLog::has_marker(StateKey key) const {
  MOLDAU_CO_TRY(const auto value, co_await storage::read_state(files_, directory(), key));
  co_return value.has_value();
}

task<Status> MetadataLog::set_marker(StateKey key, bool is_set) {
  const std::optional<std::string> value = is_set ? std::optional<std::string>("") : std::nullopt;
  const auto written = co_await storage::write_state(files_, directory(), key, value);
  if (!written) co_return fail(written.error().message());
  co_return Status{};
}

// --- log ---

task<load_result<bool>> MetadataLog::replay_segment(std::string path, Offset from, Offset& next,
                                                    const BatchCallback& apply) {
  MOLDAU_CO_TRY(const runtime::FilePtr file, co_await files_.open(std::move(path), runtime::OpenMode::read));
  MOLDAU_CO_TRY(const uint64_t size_bytes, co_await file->size());
  storage::BatchScanner scanner(file, 0, size_bytes, storage::ScanDepth::whole_batches);
  MOLDAU_FOR_EACH_BATCH (scanner) {
    if (scanner.header().base_offset != next || !protocol::is_crc_valid_any_magic(scanner.bytes())) co_return false;
    next = scanner.header().next_offset();
    if (next <= from) continue;
    MOLDAU_CO_TRY(const raft::ParsedBatches parsed, raft::read_batches(scanner.bytes()));
    for (const raft::MetadataBatch& batch : parsed.batches) MOLDAU_CO_CHECK(apply(batch));
  }
  co_return scanner.next_position() == size_bytes;
}

task<load_result<>> MetadataLog::replay(Offset from, const BatchCallback& apply) {
  const auto entries = co_await files_.list(directory());
  if (!entries && entries.error().error_number == ENOENT) co_return load_result<>{};
  if (!entries) co_return fail(entries.error());
  std::vector<Offset> segments;
  for (const runtime::DirectoryEntry& entry : *entries)
    if (const auto name = storage::parse_file_name(entry.name);
        name && name->kind == storage::FileKind::log && name->stage == storage::FileStage::live)
      segments.push_back(name->base_offset);
  std::ranges::sort(segments);
  if (!segments.empty()) replayed_end_ = segments.front();
  for (size_t i = 0; i < segments.size(); ++i) {
    if (i + 1 < segments.size() && segments[i + 1] <= from) {
      replayed_end_ = segments[i + 1];
      continue;
    }
    const std::string path = storage::file_path(directory(), segments[i], storage::FileKind::log);
    MOLDAU_CO_TRY(const bool is_intact, co_await replay_segment(path, from, replayed_end_, apply));
    if (!is_intact) break;
  }
  co_return load_result<>{};
}

task<result<void, AppendFailure>> MetadataLog::append(ByteView batches, LeaderEpoch epoch) {
  const int64_t start_ms = options_.environment->uptime_ms();
  append_start_ms_ = start_ms;
  auto appended = co_await append_and_flush(batches, epoch);
  append_start_ms_.reset();
  last_append_end_ms_ = options_.environment->uptime_ms();
  append_latency_ = {.last_duration_ms = last_append_end_ms_ - start_ms, .last_end_offset = log_->log_end_offset()};
  co_return appended;
}

MetadataLog::AppendLatency MetadataLog::append_latency() const {
  const int64_t now_ms = options_.environment->uptime_ms();
  AppendLatency latency = append_latency_;
  latency.pending_ms = now_ms - append_start_ms_.value_or(now_ms);
  latency.since_last_append_ms = now_ms - last_append_end_ms_;
  return latency;
}

task<result<void, AppendFailure>> MetadataLog::append_and_flush(ByteView batches, LeaderEpoch epoch) {
  const Offset old_end_offset = log_->log_end_offset();
  if (const auto appended = co_await log_->append_as_follower(batches, epoch); !appended) {
    // A full disk leaves the log unchanged, and later appends may succeed.
    const bool is_retriable = !log_->is_offline() && log_->log_end_offset() == old_end_offset;
    co_return fail(AppendFailure{appended.error().message, is_retriable});
  }
  if (const auto flushed = co_await log_->flush(); !flushed) {
    // The flush can fail because the disk has no space for the indexes. The batches have not been exposed to followers
    // yet, so they can be rolled back. Even if the truncation cannot write its checkpoints, the batches are removed,
    // and the next append writes the checkpoints.
    if (!log_->is_offline()) (void)co_await log_->truncate_to(old_end_offset);
    const bool is_retriable = !log_->is_offline() && log_->log_end_offset() == old_end_offset;
    co_return fail(AppendFailure{flushed.error().message, is_retriable});
  }
  co_return result<void, AppendFailure>{};
}

task<result<void, AppendFailure>> MetadataLog::append_without_flush(ByteView batches, LeaderEpoch epoch) {
  const Offset old_end_offset = log_->log_end_offset();
  if (const auto appended = co_await log_->append_as_follower(batches, epoch); !appended) {
    const bool is_retriable = !log_->is_offline() && log_->log_end_offset() == old_end_offset;
    co_return fail(AppendFailure{appended.error().message, is_retriable});
  }
  co_return result<void, AppendFailure>{};
}

Offset MetadataLog::truncation_offset(raft::Observer::Truncate diverging) const {
  const auto local = log_->end_offset_for_epoch(diverging.epoch);
  if (!local) return log_->log_start_offset();
  return local->epoch == diverging.epoch ? std::min(local->end_offset, diverging.end_offset) : local->end_offset;
}

task<result<Offset, std::string>> MetadataLog::truncate_to(Offset offset) {
  if (const auto truncated = co_await log_->truncate_to(offset); !truncated) co_return fail(truncated.error().message);
  co_return log_->log_end_offset();
}

task<Status> MetadataLog::truncate_to_snapshot(raft::SnapshotId id) {
  const auto truncated = co_await log_->truncate_fully_and_start_at(id.end_offset);
  if (!truncated) co_return fail(truncated.error().message);
  co_return Status{};
}

raft::LeaderLog MetadataLog::leader_view() const {
  raft::LeaderLog log;
  log.start = log_->log_start_offset();
  log.end = log_->high_watermark();
  log.last_epoch = log_->latest_epoch().value_or(LeaderEpoch(0));
  for (const raft::SnapshotId id : snapshot_ids_) {
    if (id.end_offset == Offset(0)) continue;
    if (id.end_offset == log.start) log.start_snapshot = id;
    log.latest_snapshot = id;
  }
  log.end_of_epoch = [this](LeaderEpoch epoch) -> std::optional<raft::EpochEnd> {
    const auto end = log_->end_offset_for_epoch(epoch);
    if (!end) return std::nullopt;
    return raft::EpochEnd{end->epoch, std::min(end->end_offset, log_->high_watermark())};
  };
  return log;
}

task<storage::log_result<storage::ReadInfo>> MetadataLog::read(Offset from, uint32_t max_bytes) {
  auto read = co_await log_->read(from, max_bytes, true, storage::ReadIsolation::high_watermark);
  if (!read && read.error().code == protocol::ErrorCode::corrupt_message && on_corruption)
    on_corruption(read.error().message);
  co_return read;
}

task<std::optional<protocol::RecordBatchHeader>> MetadataLog::read_header(Offset offset) {
  if (offset < log_->log_start_offset()) co_return std::nullopt;
  const auto read = co_await log_->read(offset, 1, true, storage::ReadIsolation::log_end);
  if (!read || read->size_bytes == 0) co_return std::nullopt;
  std::array<std::byte, protocol::record_batch_header_bytes> header{};
  const auto size_bytes = co_await read->file->read_at(read->position, header);
  if (!size_bytes || *size_bytes != header.size()) co_return std::nullopt;
  co_return protocol::read_header_any_magic(header);
}

task<void> MetadataLog::close() {
  if (log_ == nullptr) co_return;
  if (log_->is_offline()) {
    co_await log_->abandon();
  } else if (const auto closed = co_await log_->close(); !closed) {
    log_error("{}", closed.error().message);
  }
}

}  // namespace moldau::quorum
