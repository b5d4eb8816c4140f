#include "storage/salvage/salvage.h"

#include <algorithm>
#include <cerrno>

#include "storage/checkpoints.h"
#include "storage/file_names.h"
#include "storage/journal/journal_replay.h"
#include "storage/salvage/stopped_partition.h"
#include "storage/seal.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::FilePtr;
using runtime::task;

namespace {

constexpr uint64_t salvage_block_bytes = 1 << 20;

// Concatenates the intact ranges of `from` into the file at `path`, with `markers` in place of the lost offsets.
task<log_result<uint64_t>> copy_intact_ranges(runtime::FileSystem& files, SegmentPtr from,
                                              std::map<Offset, Bytes> markers, std::string path) {
  MOLDAU_CO_TRY(FilePtr source, co_await from->log_file());
  MOLDAU_CO_TRY(const FilePtr to, co_await files.open(path, runtime::OpenMode::create_new));
  const uint32_t size = from->size_bytes();
  uint64_t written = 0;
  Bytes block(salvage_block_bytes);
  std::vector<CorruptRange> gaps = from->integrity().corrupt_ranges();
  gaps.push_back({size, size, Offset(INT64_MAX), Offset(INT64_MAX), {}});
  auto marker = markers.begin();
  uint32_t begin = 0;
  for (const CorruptRange& gap : gaps) {
    const uint32_t end = gap.begin;
    for (uint64_t at = begin; at < end;) {
      const MutableByteView chunk = MutableByteView(block).first(std::min<uint64_t>(block.size(), end - at));
      MOLDAU_CO_TRY(const size_t bytes_read, co_await source->read_at(at, chunk));
      if (bytes_read < chunk.size()) co_return fail(Error(runtime::IoError{EIO, "read", source->path()}));
      const ByteView parts[] = {chunk};
      MOLDAU_CO_CHECK(co_await to->write_at(written, parts));
      written += bytes_read;
      at += bytes_read;
    }
    for (; marker != markers.end() && marker->first < gap.end_offset; ++marker) {
      const ByteView parts[] = {marker->second};
      MOLDAU_CO_CHECK(co_await to->write_at(written, parts));
      written += marker->second.size();
    }
    begin = gap.end;
  }
  MOLDAU_CO_CHECK(co_await to->sync());
  co_return written;
}

task<log_result<>> copy_small_file(runtime::FileSystem& files, std::string from, std::string to) {
  auto bytes = co_await runtime::read_file(files, std::move(from));
  if (!bytes && bytes.error().error_number == ENOENT) co_return log_result<>{};
  if (!bytes) co_return fail(Error(bytes.error()));
  MOLDAU_CO_CHECK(co_await runtime::write_file_atomically(files, std::move(to), std::move(*bytes)));
  co_return log_result<>{};
}

// Rewrites the transaction index of segment `n` if it is invalid or incomplete. Returns the reason, or "" if it is not.
task<log_result<std::string>> repair_transaction_index(StoppedPartition& partition, size_t n) {
  MOLDAU_CO_TRY(std::vector<AbortedTransaction> entries, co_await partition.collect_aborted_transactions(n));
  MOLDAU_CO_TRY(const std::vector<AbortedTransaction> indexed, co_await partition.indexed_transactions(n));
  std::string error = partition.verification(n).transaction_index_error;
  const bool is_well_formed = error.empty();
  for (const AbortedTransaction& entry : entries)
    if (error.empty() && !std::ranges::binary_search(indexed, entry.last_offset, {}, &AbortedTransaction::last_offset))
      error =
          fmt::format("the aborted transaction at offsets {} to {} is missing", entry.first_offset, entry.last_offset);
  if (error.empty()) co_return error;
  for (const AbortedTransaction& entry : indexed) {
    // An entry that starts or ends at a lost offset cannot be recomputed. Other extra entries may refer to records
    // removed by compaction or retention.
    const bool is_irreplaceable = partition.is_lost(entry.first_offset) || partition.is_lost(entry.last_offset);
    const auto recomputed = std::ranges::find(entries, entry.last_offset, &AbortedTransaction::last_offset);
    if (recomputed == entries.end()) {
      if (is_well_formed || is_irreplaceable) entries.push_back(entry);
    } else if (is_irreplaceable && recomputed->producer_id == entry.producer_id &&
               entry.first_offset <= recomputed->first_offset) {
      *recomputed = entry;
    }
  }
  MOLDAU_CO_CHECK(co_await write_transaction_index(*partition.segments()[n], std::move(entries)));
  co_return error;
}

}  // namespace

task<log_result<LogDirLock>> lock_log_dir(runtime::FileSystem& files, std::string log_dir) {
  const std::string path = log_dir + "/.lock";
  if (!co_await files.status(path)) co_return LogDirLock();  // no broker has ever used this directory
  auto locked = co_await files.lock(path);
  if (locked) co_return std::move(*locked);
  if (locked.error().error_number != EWOULDBLOCK) co_return fail(Error(locked.error()));
  co_return fail(
      Error(ErrorCode::kafka_storage_error, fmt::format("{} is in use: another process holds {}", log_dir, path)));
}

task<log_result<LogDirLock>> lock_parent_log_dir(runtime::FileSystem& files, std::string partition) {
  while (partition.size() > 1 && partition.ends_with('/')) partition.pop_back();
  const size_t slash = partition.rfind('/');
  const std::string log_dir = slash == std::string::npos ? std::string(".") : partition.substr(0, slash);
  MOLDAU_CO_TRY(LogDirLock lock, co_await lock_log_dir(files, log_dir));
  if (!co_await needs_replay(files, log_dir)) co_return lock;
  co_return fail(
      Error(ErrorCode::policy_violation, fmt::format("some records may be only in the journal of {}", log_dir)));
}

task<log_result<SalvageResult>> salvage_partition(runtime::Environment& environment, std::string from, std::string to,
                                                  SalvageProgress progress) {
  runtime::FileSystem& files = environment.files();
  if (co_await files.status(to))
    co_return fail(Error(ErrorCode::invalid_request, fmt::format("{} already exists; specify a new directory", to)));
  StoppedPartition partition(environment, from, std::move(progress));
  MOLDAU_CO_CHECK(co_await partition.open());
  MOLDAU_CO_CHECK(co_await runtime::make_directories(files, to));
  SalvageResult salvaged;
  MOLDAU_CO_TRY(salvaged.skipped_ranges, co_await partition.verify());
  salvaged.transactions = partition.affected_transactions();
  for (size_t n = 0; n < partition.segments().size(); ++n) {
    const SegmentPtr& segment = partition.segments()[n];
    Segment copy(partition.open_files(), to, segment->base_offset(), 0, 0, false);
    MOLDAU_CO_TRY(const uint64_t copied,
                  co_await copy_intact_ranges(files, segment, partition.restored_markers(n), copy.path(FileKind::log)));
    MOLDAU_CO_CHECK(co_await copy.open_existing());
    MOLDAU_CO_CHECK(co_await copy.rebuild_indexes(LogConfig{}));
    MOLDAU_CO_TRY(const std::vector<AbortedTransaction> aborted, co_await partition.collect_aborted_transactions(n));
    if (!aborted.empty()) MOLDAU_CO_CHECK(co_await write_transaction_index(copy, aborted));
    MOLDAU_CO_CHECK(co_await sync_segment(copy));
    MOLDAU_CO_TRY(const int64_t modified_ms, co_await segment->modified_ms());
    MOLDAU_CO_CHECK(co_await copy.set_modified_ms(modified_ms));
    if (copied > 0) {
      if (salvaged.first_offset == no_offset) {
        MOLDAU_CO_TRY(const auto first, co_await copy.find(copy.base_offset()));
        if (first) salvaged.first_offset = first->base_offset;
      }
      MOLDAU_CO_TRY(salvaged.end_offset, co_await copy.read_next_offset());
    }
    copy.close_files();
    salvaged.bytes_copied += copied;
    ++salvaged.segments;
  }
  for (const std::string_view name : {leader_epoch_file, partition_metadata_file})
    MOLDAU_CO_CHECK(co_await copy_small_file(files, fmt::format("{}/{}", from, name), fmt::format("{}/{}", to, name)));
  // An empty snapshot at the start makes the node replay the log. With no snapshot after a clean shutdown, it would
  // assume that no transaction is open, and serve the records of open transactions as committed.
  const std::string snapshot = file_path(to, partition.segments().front()->base_offset(), FileKind::producer_snapshot);
  MOLDAU_CO_CHECK(
      co_await runtime::write_file_atomically(files, snapshot, encode_snapshot(ProducerState(ProducerStateConfig{}))));
  // Write an empty manifest. It records no segment layouts, so the offset gaps left by skipped batches are not mistaken
  // for corruption.
  MOLDAU_CO_CHECK(co_await runtime::write_file_atomically(files, fmt::format("{}/{}", to, manifest_file),
                                                          to_bytes(encode_manifest({}))));
  MOLDAU_CO_CHECK(co_await files.sync_directory(to));
  co_return salvaged;
}

task<log_result<IndexRepairResult>> repair_indexes(runtime::Environment& environment, std::string directory,
                                                   SalvageProgress progress) {
  StoppedPartition partition(environment, directory, std::move(progress));
  MOLDAU_CO_CHECK(co_await partition.open());
  IndexRepairResult repair_result;
  MOLDAU_CO_TRY(repair_result.corrupt_ranges, co_await partition.verify());
  repair_result.transactions = partition.affected_transactions();
  for (size_t n = 0; n < partition.segments().size(); ++n) {
    const SegmentPtr& segment = partition.segments()[n];
    const SegmentVerificationResult& verification = partition.verification(n);
    ++repair_result.segments;
    if (!verification.offset_index_error.empty() || !verification.time_index_error.empty()) {
      MOLDAU_CO_CHECK(co_await segment->rebuild_indexes(LogConfig{}));
      MOLDAU_CO_CHECK(co_await sync_segment(*segment));
      if (!verification.offset_index_error.empty())
        repair_result.repaired.push_back({segment->path(FileKind::offset_index), verification.offset_index_error});
      if (!verification.time_index_error.empty())
        repair_result.repaired.push_back({segment->path(FileKind::time_index), verification.time_index_error});
    }
    MOLDAU_CO_TRY(const std::string error, co_await repair_transaction_index(partition, n));
    if (!error.empty()) repair_result.repaired.push_back({segment->path(FileKind::transaction_index), error});
    segment->close_files();
  }
  MOLDAU_CO_CHECK(co_await environment.files().sync_directory(directory));
  co_return repair_result;
}

}  // namespace moldau::storage
