#include "storage/log/recovery/log_loader.h"

#include <algorithm>
#include <cerrno>

#include "base/log.h"
#include "storage/checkpoints.h"

namespace moldau::storage {

using namespace recovery;  // NOLINT(google-build-using-namespace)
using protocol::ErrorCode;
using runtime::FilePtr;
using runtime::task;

void LogLoader::report_corruption(std::string message, LogCorruption corruption) {
  is_manifest_stale_ = true;
  log_.record_corruption(corruption, message);
  report_.corruption.push_back(std::move(message));
}

Evidence LogLoader::evidence_of(Finding finding, Offset offset) const {
  const LogOptions& options = log_.options;
  return {.finding = finding,
          .shutdown = options.had_clean_shutdown       ? Shutdown::clean
                      : options.crashed_without_reboot ? Shutdown::process_crash
                                                       : Shutdown::power_loss,
          .manifest = manifest_state_,
          .is_sealed = options.seal.has_value(),
          .is_compacted = log_.config().is_compacted,
          .is_flushed = offset < flushed_end()};
}

Verdict LogLoader::judge(const Evidence& evidence, Offset offset, const std::string& finding) {
  const auto [name, _, verdict, applies] = decide(evidence);
  std::string message = fmt::format("{}: {}", name, finding);
  // The log start offset has jumped over the missing records. If this replica led, the others would delete them too.
  const bool has_lost_start =
      evidence.finding == Finding::missing_head && verdict == Verdict::corrupt && !log_.config().is_tiered;
  if (verdict == Verdict::truncate)
    log_warning("{}: {}; truncating", log_.directory(), message);
  else if (verdict == Verdict::lost_tail)
    log_.record_corruption({.lost_tail_end = offset, .has_lost_journal = evidence.finding == Finding::lost_journal},
                           std::move(message));
  else if (verdict != Verdict::keep)
    report_corruption(
        std::move(message),
        {.truncation_offset = verdict == Verdict::corrupt || verdict == Verdict::suspect ? offset : no_offset,
         .is_incomplete = verdict == Verdict::incomplete || has_lost_start,
         .is_suspected = verdict == Verdict::suspect});
  return verdict;
}

bool LogLoader::has_file(Offset base_offset, FileKind kind) const {
  return std::ranges::find(files_, SegmentFileName{base_offset, kind, FileStage::live}) != files_.end();
}

task<log_result<Offset>> LogLoader::load() {
  MOLDAU_CO_CHECK(co_await remove_temp_files());
  MOLDAU_CO_CHECK(co_await read_metadata_files());
  LogOptions& options = log_.options;
  options.crashed_without_reboot =
      options.crashed_without_reboot && !options.had_clean_shutdown && !options.had_failed_flush;
  // The options change if corruption requires a more thorough recovery than the shutdown did.
  const Shutdown shutdown = evidence_of(Finding::short_log, no_offset).shutdown;
  MOLDAU_CO_CHECK(co_await read_end_offset_file());
  MOLDAU_CO_CHECK(co_await open_segments());
  if (options.keeps_manifest) {
    MOLDAU_CO_CHECK(co_await read_manifest());
    MOLDAU_CO_CHECK(co_await check_segments());
  }
  if (!options.had_clean_shutdown && !log_.segments.empty()) {
    if (options.crashed_without_reboot)
      MOLDAU_CO_CHECK(co_await recover_after_process_crash());
    else
      MOLDAU_CO_CHECK(co_await recover_unflushed());
  }
  MOLDAU_CO_CHECK(co_await check_gaps());
  MOLDAU_CO_TRY(const Offset end, co_await find_log_end_offset());
  set_offsets(end);
  if (log_.epochs.truncate_from_end(end)) log_.epochs_changed = true;
  if (log_.epochs.truncate_from_start(options.log_start_offset)) log_.epochs_changed = true;
  if (options.keeps_manifest) MOLDAU_CO_CHECK(co_await check_epochs(end));
  if (options.seal) check_log_end_offset(end, shutdown);
  if (has_lost_journal_)
    judge({.finding = Finding::lost_journal, .shutdown = shutdown}, end,
          fmt::format("records from offset {} onward may be missing", end));
  // Like the manifest, the old checkpoint is the evidence until the seal has the finding. The next write replaces it.
  if (!log_.corruption.needs_truncation()) MOLDAU_CO_CHECK(co_await log_.write_epochs_if_possible(lock_));
  MOLDAU_CO_CHECK(co_await load_producers(end));
  if (options.had_failed_flush) MOLDAU_CO_CHECK(co_await rewrite_unflushed(end));
  if (options.keeps_manifest) MOLDAU_CO_CHECK(co_await refresh_manifest());
  report_.segments = static_cast<uint32_t>(log_.segments.size());
  co_return end;
}

// Returns the log end offset. A log that ends below its log start offset is truncated fully and restarted there.
// Creates the first segment if there is none.
task<log_result<Offset>> LogLoader::find_log_end_offset() {
  const Offset log_start = log_.options.log_start_offset;
  Offset end = log_start;
  if (!log_.segments.empty()) {
    end = cached_end_offset_;
    if (end == no_offset || !log_.options.had_clean_shutdown) {
      MOLDAU_CO_TRY(end, co_await log_.active().read_next_offset());
    }
    if (end < log_start) {
      judge(evidence_of(Finding::ends_before_start, log_start), no_offset,
            fmt::format("log end offset {} is below log start offset {}, where the log restarts", end, log_start));
      MOLDAU_CO_CHECK(co_await drop_segments(all_segments(log_.segments)));
      log_.epochs.clear();
      log_.epochs_changed = true;
      end = log_start;
    }
  }
  if (log_.segments.empty()) {
    SegmentPtr first = log_.make_segment(log_start);
    MOLDAU_CO_CHECK(co_await first->create());
    log_.segments.emplace(log_start, std::move(first));
    log_.producers.clear(log_start);
  }
  log_.active().expect_indexes();
  if (log_.active().size_bytes() == 0) log_.active().layout() = SegmentLayout::for_empty_segment(end);
  log_.active().layout().end_offset = end;
  co_return end;
}

void LogLoader::set_offsets(Offset end) {
  const LogOptions& options = log_.options;
  const Offset first = log_.segments.begin()->first;
  const bool has_remote_prefix = options.config.is_tiered;
  log_.set_start_offsets(has_remote_prefix ? options.log_start_offset : std::max(options.log_start_offset, first),
                         first);
  const Offset durable_end = options.had_clean_shutdown ? end : std::min(options.recovery_point, end);
  // The indexes of the segment that ends at the recovery point were rebuilt or only partly flushed. Move the recovery
  // point back so that the next flush covers this segment again. Otherwise a power loss could drop the segment's
  // transaction index entries after the recovery point has advanced.
  Offset recovery_point = durable_end;
  if (!options.had_clean_shutdown) {
    const SegmentPtr last_flushed = floor_segment(log_.segments, std::max(options.recovery_point - 1, Offset(0)));
    if (last_flushed != nullptr) recovery_point = std::min(recovery_point, last_flushed->base_offset());
  }
  log_.durability.open_at(recovery_point, durable_end, options.now_ms());
}

// Reports corruption instead of failing, so that a corrupt old segment does not prevent serving the rest of the log.
task<log_result<>> LogLoader::rebuild_producers(Offset end) {
  // Only Apache Kafka can shut down cleanly without leaving a producer snapshot.
  const bool was_closed_by_kafka = log_.options.had_clean_shutdown && !log_.options.seal;
  auto rebuilt = co_await log_.producers.rebuild(lock_, end, was_closed_by_kafka);
  if (rebuilt || rebuilt.error().code != protocol::ErrorCode::corrupt_message) co_return rebuilt;
  judge({.finding = Finding::wrong_crc, .is_flushed = true}, log_.producers.end_offset(),
        fmt::format("cannot rebuild producer state because of corrupt records: {}", rebuilt.error().message));
  log_.producers.set_end_offset(end);
  co_return log_result<>{};
}

task<log_result<>> LogLoader::load_producers(Offset end) {
  // Snapshots that match no segment base offset are strays, except for the latest, which a clean shutdown writes at the
  // log end offset.
  std::vector<Offset> strays;
  for (const Offset snapshot : log_.producers.snapshots())
    if (!log_.segments.contains(snapshot)) strays.push_back(snapshot);
  if (!strays.empty() && strays.back() >= log_.active().base_offset()) strays.pop_back();
  for (const Offset stray : strays) MOLDAU_CO_CHECK(co_await log_.producers.remove_snapshot(lock_, stray));
  if (!log_.options.crashed_without_reboot || log_.producers.end_offset() != end)
    MOLDAU_CO_CHECK(co_await rebuild_producers(end));
  else if (log_.producers.is_snapshot_due())
    co_await log_.producers.write_interim_snapshot(lock_);
  // Producers may retry recovered batches whose responses were lost in the crash, so those producers must not expire
  // yet.
  const int64_t now_ms = log_.options.expiry_now_ms();
  if (!log_.options.had_clean_shutdown)
    log_.producers.mark_seen_since(std::min(log_.options.recovery_point, log_.active().base_offset()), now_ms);
  log_.producers.expire(now_ms);
  co_return log_result<>{};
}

task<log_result<>> LogLoader::read_metadata_files() {
  const std::string epochs_path = path(leader_epoch_file);
  if (has_file(leader_epoch_file)) {
    MOLDAU_CO_TRY(const Bytes text, co_await runtime::read_file(log_.files(), epochs_path));
    auto epochs = decode_leader_epochs(text);
    has_epoch_checkpoint_ = epochs && !text.empty();
    if (epochs)
      log_.epochs = std::move(*epochs);
    else
      report_corruption(fmt::format("{} cannot be read ({}); rebuilding leader epochs from the record batches",
                                    epochs_path, epochs.error()));
  } else {
    MOLDAU_CO_TRY(const FilePtr file, co_await log_.open_file(epochs_path, runtime::OpenMode::create));
  }

  const std::string metadata_path = path(partition_metadata_file);
  std::optional<Uuid>& topic_id = log_.options.topic_id;
  if (!has_file(partition_metadata_file)) {
    if (topic_id)
      MOLDAU_CO_CHECK(
          co_await runtime::write_file_atomically(log_.files(), metadata_path, encode_partition_metadata(*topic_id)));
    co_return log_result<>{};
  }
  MOLDAU_CO_TRY(const Bytes text, co_await runtime::read_file(log_.files(), metadata_path));
  const auto stored = decode_partition_metadata(text);
  if (!stored)
    co_return fail(Error(
        ErrorCode::kafka_storage_error,
        fmt::format(
            "{} cannot be read: {}. If the directory belongs to this topic, remove that file and restart the node",
            metadata_path, stored.error())));
  if (topic_id && *topic_id != *stored)
    co_return fail(Error(ErrorCode::inconsistent_topic_id,
                         fmt::format("{} belongs to topic id {}, not {}", log_.directory(), *stored, *topic_id)));
  topic_id = *stored;
  co_return log_result<>{};
}

task<log_result<>> LogLoader::open_segments() {
  for (const SegmentFileName& name : files_) {
    if (name.kind == FileKind::producer_snapshot) {
      log_.producers.register_snapshot(name.base_offset);
    } else if (name.kind == FileKind::log) {
      SegmentPtr segment = log_.make_segment(name.base_offset, has_file(name.base_offset, FileKind::transaction_index));
      MOLDAU_CO_CHECK(co_await segment->open_existing());
      segment->layout().is_dense = log_.options.is_dense;
      log_.segments.emplace(name.base_offset, std::move(segment));
    } else if (!has_file(name.base_offset, FileKind::log)) {
      log_warning("{}: deleting orphaned index file with no log segment", path(name));
      MOLDAU_CO_CHECK(co_await log_.files().remove(path(name)));
    }
  }
  for (const SegmentPtr& segment : all_segments(log_.segments)) {
    const SegmentPtr next = higher_segment(log_.segments, segment->base_offset());
    const bool will_be_recovered = next == nullptr
                                       ? !log_.options.had_clean_shutdown
                                       : !all_writes_survived() && next->base_offset() > log_.options.recovery_point;
    if (will_be_recovered || segment->size_bytes() == 0) continue;  // an empty segment need not have an index
    if (!has_file(segment->base_offset(), FileKind::offset_index)) {
      log_error("{} has no offset index; rebuilding it", segment->path(FileKind::log));
      MOLDAU_CO_TRY(const bool is_complete, co_await segment->rebuild_indexes(log_.config()));
      if (!is_complete) MOLDAU_CO_CHECK(co_await split(segment));
    } else if (log_.options.had_clean_shutdown && next != nullptr &&
               segment->overflows_index(next->base_offset() - 1)) {
      // Nothing else scans this segment, so an index offset overflow would go unnoticed, and make compaction fail.
      MOLDAU_CO_TRY(const std::vector<SplitRange> ranges, co_await find_split_ranges(segment));
      if (!ranges.empty() && ranges.back().base_offset != segment->base_offset())
        MOLDAU_CO_CHECK(co_await split(segment));
    }
  }
  co_return log_result<>{};
}

}  // namespace moldau::storage
