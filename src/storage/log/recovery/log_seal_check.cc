// Validates a log at startup against its manifest (segment list) and seal (integrity checkpoint); see seal.h. Data that
// can be derived from the records is rebuilt. Anything that only another replica can restore is recorded as corruption.
// See docs/internals/corruption.md.
#include <algorithm>
#include <span>
#include <utility>

#include "base/log.h"
#include "runtime/file.h"
#include "storage/batch_scanner.h"
#include "storage/checkpoints.h"
#include "storage/log/recovery/log_loader.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

// --- segments ---

task<log_result<>> LogLoader::read_manifest() {
  if (!log_.options.keeps_manifest || std::ranges::find(other_files_, manifest_file) == other_files_.end())
    co_return log_result<>{};
  const std::string name = fmt::format("{}/{}", log_.directory(), manifest_file);
  MOLDAU_CO_TRY(const Bytes text, co_await runtime::read_file(log_.files(), name));
  auto decoded = decode_manifest(as_text(text));
  if (!log_.options.seal) {
    is_manifest_corrupt_ = !decoded;
    untrusted_manifest_ = std::move(decoded).value_or(std::vector<SegmentSummary>());
    co_return log_result<>{};
  }
  manifest_ = std::move(decoded);
  if (manifest_) co_return log_result<>{};
  if (log_.options.had_clean_shutdown) log_warning("{} is corrupt; rebuilding it from the segments on disk", name);
  manifest_.emplace();
  is_manifest_stale_ = is_manifest_corrupt_ = true;
  co_return log_result<>{};
}

task<log_result<>> LogLoader::read_end_offset_file() {
  if (std::ranges::find(other_files_, end_offset_file) == other_files_.end()) co_return log_result<>{};
  if (log_.options.seal && log_.options.crashed_without_reboot) {
    MOLDAU_CO_TRY(const Bytes text,
                  co_await runtime::read_file(log_.files(), fmt::format("{}/{}", log_.directory(), end_offset_file)));
    persisted_end_offset_ = decode_end_offset(as_text(text)).value_or(Offset(0));
  }
  if (persisted_end_offset_ == Offset(0)) co_return co_await log_.remove_end_offset_file(lock_);
  co_return log_result<>{};
}

const SegmentSummary* LogLoader::manifest_entry(Offset base_offset) const {
  if (!manifest_) return nullptr;
  const auto found = std::ranges::lower_bound(*manifest_, base_offset, {}, &SegmentSummary::base_offset);
  return found != manifest_->end() && found->base_offset == base_offset ? &*found : nullptr;
}

task<log_result<>> LogLoader::check_segments() {
  LogOptions& options = log_.options;
  if (options.seal && all_writes_survived()) {
    min_written_end_offset_ =
        options.had_clean_shutdown ? options.seal->active_segment.layout.end_offset : persisted_end_offset_;
    if (manifest_ && !manifest_->empty())
      min_written_end_offset_ = std::max(min_written_end_offset_, manifest_->back().layout.end_offset);
  }
  if (log_.segments.empty()) co_return log_result<>{};
  const bool was_clean = options.had_clean_shutdown;
  // Only `log salvage` writes a manifest without segments. The seal does not describe its copy, even if a restored
  // transaction marker gives the active segment its old size.
  const bool is_salvaged = manifest_ && manifest_->empty() && !is_manifest_corrupt_;
  if (is_salvaged) is_manifest_stale_ = true;
  for (const SegmentPtr& segment : all_segments(log_.segments)) {
    const SegmentPtr next = higher_segment(log_.segments, segment->base_offset());
    const bool matches_seal = was_clean && !is_salvaged && options.seal &&
                              options.seal->active_segment.base_offset == segment->base_offset() &&
                              options.seal->active_segment.size_bytes == segment->size_bytes();
    const SegmentSummary* summary =
        matches_seal ? &options.seal->active_segment : manifest_entry(segment->base_offset());
    // After a power loss, recovery reads all unflushed segments and also rebuilds the indexes of the last flushed
    // segment.
    const Offset limit = next == nullptr ? Offset(INT64_MAX) : next->base_offset();
    const bool may_be_torn = !all_writes_survived() && limit > options.recovery_point;
    const bool may_have_grown =
        may_be_torn || (!matches_seal && (summary == nullptr || summary == &manifest_->back() || next == nullptr));
    apply_layout(*segment, summary, may_have_grown);
    if (!may_have_grown && summary->size_bytes != segment->size_bytes())
      report_corruption(fmt::format("{} has {} bytes instead of {}", segment->path(FileKind::log),
                                    segment->size_bytes(), summary->size_bytes),
                        {.truncation_offset = segment->base_offset()});
    if (!all_writes_survived() && limit >= options.recovery_point) continue;
    const auto sealed_index = summary != nullptr ? std::optional(summary->transaction_index) : std::nullopt;
    MOLDAU_CO_CHECK(co_await check_transaction_index(segment, sealed_index, may_have_grown));
  }
  report_missing_segments();
  if (!manifest_ || is_manifest_corrupt_) check_without_manifest();
  if (was_clean && options.seal) MOLDAU_CO_CHECK(co_await check_active_segment_against_seal());
  if (!forced_recovery_offset_) co_return log_result<>{};
  // Force recovery by lowering the recovery point; recovery starts with the segment that contains the offset just below
  // it. Remember the old recovery point, so that flushed data is not mistaken for a torn tail.
  min_written_end_offset_ = std::max(min_written_end_offset_, options.recovery_point);
  options.recovery_point = std::min(options.recovery_point, *forced_recovery_offset_ + 1);
  options.had_clean_shutdown = options.crashed_without_reboot = false;
  co_return log_result<>{};
}

void LogLoader::apply_layout(Segment& segment, const SegmentSummary* summary, bool may_have_grown) {
  if (!may_have_grown) {
    segment.layout() = summary->layout;
    segment.expect_max_timestamp(summary->max_timestamp_ms);
    return;
  }
  // Determine whether the segment is still known to be free of offset gaps. That is unknown for a compacted log after a
  // power loss, which can undo the manifest update that precedes each gap. It is also unknown after a clean shutdown,
  // because a segment that does not match the seal must then have been replaced externally.
  const LogOptions& options = log_.options;
  if (!options.seal || options.had_clean_shutdown || (!options.crashed_without_reboot && log_.config().is_compacted))
    return;
  const SegmentSummary& sealed_summary = options.seal->active_segment;
  if (summary != nullptr)
    segment.layout().is_dense = summary->layout.is_dense;
  else if (!manifest_ && segment.base_offset() == sealed_summary.base_offset)
    segment.layout().is_dense = sealed_summary.layout.is_dense;
  else if (segment.base_offset() > sealed_summary.base_offset && (!manifest_ || !manifest_->empty()))
    segment.layout().is_dense = !log_.config().is_compacted || (!manifest_ && log_.segments.size() == 1);
}

task<log_result<>> LogLoader::check_transaction_index(SegmentPtr segment,
                                                      std::optional<TransactionIndexDigest> expected,
                                                      bool may_have_more) {
  const std::string name = segment->path(FileKind::transaction_index);
  MOLDAU_CO_TRY(const std::vector<AbortedTransaction> found, co_await segment->transaction_index().read_all(name));
  segment->transaction_index().set_digest(TransactionIndex::digest_of(found));
  if (!expected) co_return log_result<>{};
  const size_t compared = may_have_more ? std::min<size_t>(expected->count, found.size()) : found.size();
  if (TransactionIndex::digest_of(std::span(found).first(compared)) != *expected)
    require_recovery_from(segment->base_offset(), name + " is corrupt");
  co_return log_result<>{};
}

// Missing trailing segments make the log end too early, which check_log_end_offset() detects.
void LogLoader::report_missing_segments() {
  if (!manifest_) return;
  for (const SegmentSummary& summary : *manifest_) {
    const SegmentPtr next = higher_segment(log_.segments, summary.base_offset);
    if (log_.segments.contains(summary.base_offset) || next == nullptr || summary.size_bytes == 0 ||
        next->base_offset() <= log_.options.log_start_offset)
      continue;
    // Consumers must not silently skip the missing offsets, even if this is the only replica.
    const SegmentPtr previous = floor_segment(log_.segments, summary.base_offset);
    if (previous != nullptr && previous->base_offset() < summary.base_offset)
      previous->layout().end_offset = next->base_offset();
    report_corruption(fmt::format("{} is missing", file_path(log_.directory(), summary.base_offset, FileKind::log)),
                      {.truncation_offset = summary.base_offset});
  }
}

// Detects missing leading segments when there is no usable manifest. Offset gaps between segments are detected by
// check_gaps().
void LogLoader::check_without_manifest() {
  // Retention truncates the leader epoch history before deleting segments, so an epoch entry below the first segment
  // indicates lost segments, unless they were moved to remote storage.
  const Offset first = log_.segments.begin()->first;
  if (const auto earliest = log_.epochs.earliest();
      earliest && !log_.config().is_tiered && std::max(earliest->start_offset, log_.options.log_start_offset) < first)
    report_corruption(fmt::format("the segments with offsets {} to {} are missing", earliest->start_offset, first - 1),
                      {.truncation_offset = earliest->start_offset});
  if (log_.config().is_compacted && log_.options.seal && all_writes_survived() && log_.segments.size() > 1 &&
      !may_have_crashed_in_first_roll())
    report_corruption(
        fmt::format("{} is corrupt or missing; cannot verify that this compacted log is complete", manifest_file),
        {.truncation_offset = first});
}

// After a clean shutdown, checks the active segment and the log end offset against the seal. The log end offset is
// found by scanning batch headers from the last index entry.
task<log_result<>> LogLoader::check_active_segment_against_seal() {
  const SegmentSummary& sealed_summary = log_.options.seal->active_segment;
  Segment& last = log_.active();
  if (sealed_summary.layout.end_offset == no_offset) co_return log_result<>{};
  MOLDAU_CO_TRY(cached_end_offset_, co_await last.read_next_offset());
  if (last.base_offset() != sealed_summary.base_offset || last.size_bytes() != sealed_summary.size_bytes ||
      cached_end_offset_ != sealed_summary.layout.end_offset)
    require_recovery_from(last.base_offset(),
                          fmt::format("{} has changed since the last shutdown", last.path(FileKind::log)));
  co_return log_result<>{};
}

void LogLoader::require_recovery_from(Offset offset, const std::string& reason) {
  report_corruption(fmt::format("{}; recovering the log from offset {}", reason, offset));
  forced_recovery_offset_ = std::min(offset, forced_recovery_offset_.value_or(offset));
}

// --- leader epochs ---

task<log_result<>> LogLoader::check_epochs(Offset end) {
  const std::optional<LogSeal>& seal = log_.options.seal;
  if (log_.local_start == end) co_return log_result<>{};
  const bool epochs_match_seal = seal && seal->epochs_crc == log_.epochs_crc(end);
  // Compaction removes batches, so the leader epoch history cannot always be rebuilt exactly. Neither can the
  // part that belongs to remote segments.
  const bool is_dense = std::ranges::all_of(log_.segments, [](const auto& at) { return at.second->layout().is_dense; });
  const bool can_match_seal = (has_epoch_checkpoint_ || is_dense) && !log_.remote_start;
  // Also compare the epochs with the batches after a forced recovery: a segment may have been replaced by an older copy
  // that holds records that were later truncated.
  if (!epochs_match_seal || forced_recovery_offset_) {
    // The epoch history is truncated as soon as the log start offset advances, but a crash can revert that offset.
    const Offset covered_from = log_.epochs.earliest() ? log_.epochs.earliest()->start_offset : end;
    if (covered_from > log_.local_start) MOLDAU_CO_CHECK(co_await rebuild_epochs_below(covered_from));
    MOLDAU_CO_TRY(const std::optional<Offset> mismatch, co_await find_epoch_mismatch(end));
    if (mismatch) {
      // If the leader epoch history matches the seal, the batches are wrong. If the history may have changed after the
      // seal was written, either the history or the batches could be wrong.
      const bool are_batches_suspect =
          epochs_match_seal || (seal && has_epoch_checkpoint_ && !log_.options.had_clean_shutdown);
      report_corruption(fmt::format("{} does not match the record batches starting at offset {}; rebuilding it",
                                    leader_epoch_file, *mismatch),
                        {.truncation_offset = are_batches_suspect ? *mismatch : no_offset});
      MOLDAU_CO_CHECK(co_await rebuild_epochs_below(end));
    }
  }
  // A stale segment and an equally stale epoch history agree with each other, and even the segment size may match. Only
  // the seal reveals this.
  const bool is_seal_final = seal && log_.options.had_clean_shutdown && seal->active_segment.layout.end_offset == end;
  if (is_seal_final && can_match_seal && seal->epochs_crc != log_.epochs_crc(end))
    report_corruption("the leader epochs of the record batches have changed since the last shutdown",
                      {.truncation_offset = log_.local_start});
  for (const EpochEntry& entry : log_.epochs.entries())
    if (entry.epoch > log_.options.leader_epoch)
      report_corruption(fmt::format("offset {} has leader epoch {}, but the partition's current leader epoch is {}",
                                    entry.start_offset, entry.epoch, log_.options.leader_epoch),
                        {.truncation_offset = entry.start_offset});
  co_return log_result<>{};
}

// Leader epochs never decrease, so it suffices to probe both sides of each epoch boundary and both ends of the log.
task<log_result<std::optional<Offset>>> LogLoader::find_epoch_mismatch(Offset end) {
  std::vector<Offset> probes{log_.local_start};
  for (const EpochEntry& entry : log_.epochs.entries())
    if (entry.start_offset > log_.local_start)
      probes.insert(probes.end(), {entry.start_offset - 1, entry.start_offset});
  probes.push_back(end - 1);
  Offset last_match = log_.local_start;
  for (const Offset offset : probes) {
    const auto batch = co_await floor_segment(log_.segments, offset)->find(offset);
    if (!batch && batch.error().io_error_number != 0) co_return fail(batch.error());
    if (!batch || !*batch || (*batch)->leader_epoch == no_leader_epoch) continue;
    if (log_.epochs.epoch_of((*batch)->last_offset) != (*batch)->leader_epoch) co_return last_match;
    last_match = offset;
  }
  co_return std::nullopt;
}

task<log_result<>> LogLoader::rebuild_epochs_below(Offset offset) {
  const LeaderEpochs previous = std::exchange(log_.epochs, {});
  log_.epochs_changed = true;
  has_epoch_checkpoint_ = false;
  for (const SegmentPtr& segment : segments_between(log_.segments, log_.local_start, offset)) {
    MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
    BatchScanner headers(std::move(file), 0, segment->size_bytes());
    for (ScanStep step = headers.next(); step == ScanStep::batch || step == ScanStep::need_bytes;
         step = headers.next()) {
      if (step == ScanStep::need_bytes)
        MOLDAU_CO_CHECK(co_await headers.fill());
      else if (segment->can_index_offset(headers.header().base_offset) && headers.header().base_offset < offset)
        record_epoch(headers.header());
    }
  }
  for (const EpochEntry& entry : previous.entries())
    if (entry.start_offset >= offset) (void)log_.epochs.assign(entry.epoch, entry.start_offset);
  (void)log_.epochs.truncate_from_start(log_.log_start());
  co_return log_result<>{};
}

// --- log end offset ---

void LogLoader::check_log_end_offset(Offset end) {
  const LogSeal& seal = *log_.options.seal;
  if (seal.corruption.is_corrupt())
    report_corruption("corruption detected before the restart has not been repaired yet", seal.corruption);
  const LeaderEpoch epoch = log_.epochs.epoch_of(std::min(end, seal.high_watermark) - 1).value_or(no_leader_epoch);
  if (seal.committed_epoch != no_leader_epoch && epoch > seal.committed_epoch) {
    log_.options.high_watermark = Offset(0);  // an unclean leader election has replaced the committed records
  } else if (end < seal.high_watermark || (epoch != no_leader_epoch && epoch < seal.committed_epoch)) {
    report_corruption(
        fmt::format("committed records are missing: the log end offset is {}, and the high watermark was {}", end,
                    seal.high_watermark),
        {.is_incomplete = true});
  }
  if (end < min_written_end_offset_ && !log_.corruption.is_incomplete)
    report_corruption(
        fmt::format("the log end offset is {}, but records were written up to offset {}", end, min_written_end_offset_),
        {.is_incomplete = true});
}

// A log with one segment and no aborted transactions needs no manifest until it rolls or an append leaves an offset
// gap.
task<log_result<>> LogLoader::refresh_manifest() {
  log_.manifest_aborted_digest = log_.active().summary().transaction_index;
  // Do not rewrite the manifest yet. Until the seal records the corruption, the old manifest (or its absence) is the
  // only evidence from which the next startup can detect the corruption again.
  if (log_.corruption.needs_truncation()) {
    // The next seal would make this untrusted manifest look trusted. Empty the file so that it cannot make any offset
    // gap appear legitimate.
    if (untrusted_manifest_)
      MOLDAU_CO_CHECK(
          co_await log_.open_file(fmt::format("{}/{}", log_.directory(), manifest_file), runtime::OpenMode::truncate));
    co_return log_result<>{};
  }
  const bool is_needed =
      manifest_ || untrusted_manifest_ || log_.segments.size() > 1 || log_.manifest_aborted_digest.count > 0;
  if (is_needed && (!manifest_ || is_manifest_stale_ || !log_.options.had_clean_shutdown))
    co_await log_.write_manifest(lock_);
  co_return log_result<>{};
}

}  // namespace moldau::storage
