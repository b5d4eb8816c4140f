// Validates a log at startup against its manifest (segment list) and seal (integrity checkpoint); see seal.h. Data that
// can be derived from the records is rebuilt. Anything that only another replica can restore is recorded as corruption.
// See docs/internals/corruption.md.
#include <algorithm>
#include <span>
#include <utility>

#include "base/log.h"
#include "base/mutant.h"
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
  if (MOLDAU_MUTANT("manifest-ignored")) co_return co_await log_.remove_manifest(held_);
  const std::string name = fmt::format("{}/{}", log_.directory(), manifest_file);
  MOLDAU_CO_TRY(const Bytes text, co_await runtime::read_file(log_.files(), name));
  auto decoded = decode_manifest(as_text(text));
  if (!log_.options.seal) {
    is_manifest_corrupt_ = !decoded;
    unsealed_manifest_ = std::move(decoded).value_or(std::vector<SegmentSummary>());
    co_return log_result<>{};
  }
  manifest_ = std::move(decoded);
  if (manifest_) co_return log_result<>{};
  if (log_.options.had_clean_shutdown) log_warning("{} is corrupt; rebuilding it from the segments on disk", name);
  manifest_.emplace();
  is_manifest_stale_ = is_manifest_corrupt_ = true;
  co_return log_result<>{};
}

task<log_result<>> LogLoader::read_end_file() {
  if (std::ranges::find(other_files_, end_file) == other_files_.end()) co_return log_result<>{};
  if (log_.options.seal && log_.options.crashed_without_reboot) {
    MOLDAU_CO_TRY(const Bytes text,
                  co_await runtime::read_file(log_.files(), fmt::format("{}/{}", log_.directory(), end_file)));
    recorded_end_ = decode_end(as_text(text)).value_or(Offset(0));
  }
  if (recorded_end_ == Offset(0)) co_return co_await log_.remove_end_file(held_);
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
    written_end_ = options.had_clean_shutdown ? options.seal->active.layout.end_offset : recorded_end_;
    if (manifest_ && !manifest_->empty()) written_end_ = std::max(written_end_, manifest_->back().layout.end_offset);
  }
  if (log_.segments.empty()) co_return log_result<>{};
  const bool was_clean = options.had_clean_shutdown;
  for (const SegmentPtr& segment : all_segments(log_.segments)) {
    const SegmentPtr next = higher_segment(log_.segments, segment->base_offset());
    const bool matches_seal = was_clean && options.seal && options.seal->active.base_offset == segment->base_offset() &&
                              options.seal->active.size_bytes == segment->size_bytes();
    const SegmentSummary* summary = matches_seal ? &options.seal->active : manifest_entry(segment->base_offset());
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
                        {.from = segment->base_offset()});
    if (!all_writes_survived() && limit >= options.recovery_point) continue;
    MOLDAU_CO_CHECK(co_await check_transaction_index(
        segment, summary != nullptr ? std::optional(summary->aborted) : std::nullopt, may_have_grown));
  }
  report_missing_segments();
  if (!manifest_ || is_manifest_corrupt_) check_without_manifest();
  if (was_clean && options.seal) MOLDAU_CO_CHECK(co_await check_sealed_end());
  if (!recover_from_) co_return log_result<>{};
  // Force recovery by lowering the recovery point; recovery starts with the segment that contains the offset just below
  // it. Remember the old recovery point, so that flushed data is not mistaken for a torn tail.
  written_end_ = std::max(written_end_, options.recovery_point);
  options.recovery_point = std::min(options.recovery_point, *recover_from_ + 1);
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
  const SegmentSummary& sealed = options.seal->active;
  if (summary != nullptr)
    segment.layout().is_dense = summary->layout.is_dense;
  else if (!manifest_ && segment.base_offset() == sealed.base_offset)
    segment.layout().is_dense = sealed.layout.is_dense;
  else if (segment.base_offset() > sealed.base_offset && (!manifest_ || !manifest_->empty()))
    segment.layout().is_dense = !log_.config().is_compacted || (!manifest_ && log_.segments.size() == 1);
}

task<log_result<>> LogLoader::check_transaction_index(SegmentPtr segment, std::optional<AbortedDigest> expected,
                                                      bool may_have_more) {
  const std::string name = segment->path(FileKind::transaction_index);
  MOLDAU_CO_TRY(const std::vector<AbortedTransaction> found, co_await segment->transactions().read_all(name));
  segment->transactions().set_digest(TransactionIndex::digest_of(found));
  if (!expected || MOLDAU_MUTANT("transaction-index-believed")) co_return log_result<>{};
  const size_t compared = may_have_more ? std::min<size_t>(expected->count, found.size()) : found.size();
  if (TransactionIndex::digest_of(std::span(found).first(compared)) != *expected)
    recover_from(segment->base_offset(), name + " is corrupt");
  co_return log_result<>{};
}

// Missing trailing segments make the log end too early, which check_end() detects.
void LogLoader::report_missing_segments() {
  if (!manifest_) return;
  for (const SegmentSummary& summary : *manifest_) {
    const SegmentPtr next = higher_segment(log_.segments, summary.base_offset);
    if (log_.segments.contains(summary.base_offset) || next == nullptr || summary.size_bytes == 0 ||
        next->base_offset() <= log_.options.log_start_offset)
      continue;
    // Consumers must not silently skip the missing offsets, even if this is the only replica.
    const SegmentPtr before = floor_segment(log_.segments, summary.base_offset);
    if (before != nullptr && before->base_offset() < summary.base_offset)
      before->layout().end_offset = next->base_offset();
    report_corruption(fmt::format("{} is missing", file_path(log_.directory(), summary.base_offset, FileKind::log)),
                      {.from = summary.base_offset});
  }
}

// Detects missing leading segments when there is no usable manifest. Offset gaps between segments are detected by
// check_gaps().
void LogLoader::check_without_manifest() {
  // Retention truncates the leader epoch history before deleting segments, so an epoch entry below the first segment
  // indicates lost segments.
  const Offset first = log_.segments.begin()->first;
  if (const auto earliest = log_.epochs.earliest();
      earliest && std::max(earliest->start_offset, log_.options.log_start_offset) < first)
    report_corruption(fmt::format("the segments with offsets {} to {} are missing", earliest->start_offset, first - 1),
                      {.from = earliest->start_offset});
  if (log_.config().is_compacted && log_.options.seal && all_writes_survived() && log_.segments.size() > 1 &&
      !may_be_in_first_roll())
    report_corruption(
        fmt::format("{} is corrupt or missing; cannot verify that this compacted log is complete", manifest_file),
        {.from = first});
}

// After a clean shutdown, checks the active segment and the log end offset against the seal. The log end offset is
// found by scanning batch headers from the last index entry.
task<log_result<>> LogLoader::check_sealed_end() {
  const SegmentSummary& sealed = log_.options.seal->active;
  Segment& last = log_.active();
  if (sealed.layout.end_offset == no_offset) co_return log_result<>{};
  MOLDAU_CO_TRY(found_end_, co_await last.read_next_offset());
  if (last.base_offset() != sealed.base_offset || last.size_bytes() != sealed.size_bytes ||
      found_end_ != sealed.layout.end_offset)
    recover_from(last.base_offset(), fmt::format("{} has changed since the last shutdown", last.path(FileKind::log)));
  co_return log_result<>{};
}

void LogLoader::recover_from(Offset offset, const std::string& reason) {
  report_corruption(fmt::format("{}; recovering the log from offset {}", reason, offset));
  recover_from_ = std::min(offset, recover_from_.value_or(offset));
}

// --- leader epochs ---

task<log_result<>> LogLoader::check_epochs(Offset end) {
  const std::optional<LogSeal>& seal = log_.options.seal;
  if (log_.log_start == end || MOLDAU_MUTANT("epoch-history-believed")) co_return log_result<>{};
  const bool is_sealed = seal && seal->epochs_crc == log_.epochs_crc(end);
  // Compaction removes batches, so the leader epoch history cannot always be rebuilt exactly.
  const bool can_match_seal =
      has_epochs_ || std::ranges::all_of(log_.segments, [](const auto& at) { return at.second->layout().is_dense; });
  // Also compare the epochs with the batches after a forced recovery: a segment may have been replaced by an older copy
  // that holds records that were later truncated.
  if (!is_sealed || (recover_from_ && !MOLDAU_MUTANT("epochs-of-older-segment-believed"))) {
    // The epoch history is truncated as soon as the log start offset advances, but a crash can revert that offset.
    const Offset covered_from = log_.epochs.earliest() ? log_.epochs.earliest()->start_offset : end;
    if (covered_from > log_.log_start && !MOLDAU_MUTANT("trimmed-history-taken-for-damage"))
      MOLDAU_CO_CHECK(co_await rebuild_epochs_below(covered_from));
    MOLDAU_CO_TRY(const std::optional<Offset> mismatch, co_await find_epoch_mismatch(end));
    if (mismatch) {
      // If the leader epoch history matches the seal, the batches are wrong. If the history may have changed after the
      // seal was written, either the history or the batches could be wrong.
      const bool is_in_doubt = is_sealed || (seal && has_epochs_ && !log_.options.had_clean_shutdown);
      report_corruption(fmt::format("{} does not match the record batches starting at offset {}; rebuilding it",
                                    leader_epoch_file, *mismatch),
                        {.from = is_in_doubt ? *mismatch : no_offset});
      MOLDAU_CO_CHECK(co_await rebuild_epochs_below(end));
    }
  }
  // A stale segment and an equally stale epoch history agree with each other, and even the segment size may match. Only
  // the seal reveals this.
  const bool is_seal_final = seal && log_.options.had_clean_shutdown && seal->active.layout.end_offset == end;
  if (is_seal_final && can_match_seal && seal->epochs_crc != log_.epochs_crc(end) &&
      !MOLDAU_MUTANT("rebuilt-epochs-not-compared"))
    report_corruption("the leader epochs of the record batches have changed since the last shutdown",
                      {.from = log_.log_start});
  for (const EpochEntry& entry : log_.epochs.entries())
    if (entry.epoch > log_.options.leader_epoch)
      report_corruption(fmt::format("offset {} has leader epoch {}, but the partition's current leader epoch is {}",
                                    entry.start_offset, entry.epoch, log_.options.leader_epoch),
                        {.from = entry.start_offset});
  co_return log_result<>{};
}

// Leader epochs never decrease, so it suffices to probe both sides of each epoch boundary and both ends of the log.
task<log_result<std::optional<Offset>>> LogLoader::find_epoch_mismatch(Offset end) {
  std::vector<Offset> probes{log_.log_start};
  for (const EpochEntry& entry : log_.epochs.entries())
    if (entry.start_offset > log_.log_start) probes.insert(probes.end(), {entry.start_offset - 1, entry.start_offset});
  probes.push_back(end - 1);
  Offset last_match = log_.log_start;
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
  const LeaderEpochs before = std::exchange(log_.epochs, {});
  log_.epochs_changed = true;
  has_epochs_ = false;
  for (const SegmentPtr& segment : segments_between(log_.segments, log_.log_start, offset)) {
    MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
    BatchScanner headers(std::move(file), 0, segment->size_bytes());
    for (ScanStep step = headers.next(); step == ScanStep::batch || step == ScanStep::need_bytes;
         step = headers.next()) {
      if (step == ScanStep::need_bytes)
        MOLDAU_CO_CHECK(co_await headers.fill());
      else if (segment->can_hold(headers.header().base_offset) && headers.header().base_offset < offset)
        record_epoch(headers.header());
    }
  }
  for (const EpochEntry& entry : before.entries())
    if (entry.start_offset >= offset) (void)log_.epochs.assign(entry.epoch, entry.start_offset);
  (void)log_.epochs.truncate_from_start(log_.log_start);
  co_return log_result<>{};
}

// --- log end offset ---

void LogLoader::check_end(Offset end) {
  const LogSeal& seal = *log_.options.seal;
  if (seal.corruption.is_corrupt())
    report_corruption("corruption detected before the restart has not been repaired yet", seal.corruption);
  if (MOLDAU_MUTANT("short-log-taken-for-clean")) return;
  const LeaderEpoch epoch = log_.epochs.epoch_of(std::min(end, seal.high_watermark) - 1).value_or(no_leader_epoch);
  if (seal.committed_epoch != no_leader_epoch && epoch > seal.committed_epoch) {
    log_.options.high_watermark = Offset(0);  // an unclean leader election has replaced the committed records
  } else if (end < seal.high_watermark || (epoch != no_leader_epoch && epoch < seal.committed_epoch)) {
    report_corruption(
        fmt::format("committed records are missing: the log end offset is {}, and the high watermark was {}", end,
                    seal.high_watermark),
        {.is_incomplete = true});
  }
  if (end < written_end_ && !log_.corruption.is_incomplete)
    report_corruption(
        fmt::format("the log end offset is {}, but records were written up to offset {}", end, written_end_),
        {.is_incomplete = true});
}

// A log with one segment and no aborted transactions needs no manifest until it rolls or an append leaves an offset
// gap.
task<log_result<>> LogLoader::refresh_manifest() {
  log_.listed_aborted = log_.active().summary().aborted;
  // Do not rewrite the manifest yet. Until the seal records the corruption, the old manifest (or its absence) is the
  // only evidence from which the next startup can detect the corruption again.
  if (log_.corruption.needs_truncation() && !MOLDAU_MUTANT("new-manifest-hides-damage")) {
    // The next seal would make this untrusted manifest look trusted. Empty the file so that it cannot make any offset
    // gap appear legitimate.
    if (unsealed_manifest_)
      MOLDAU_CO_CHECK(
          co_await log_.open_file(fmt::format("{}/{}", log_.directory(), manifest_file), runtime::OpenMode::truncate));
    co_return log_result<>{};
  }
  const bool is_needed = manifest_ || unsealed_manifest_ || log_.segments.size() > 1 || log_.listed_aborted.count > 0;
  if (is_needed && (!manifest_ || is_manifest_stale_ || !log_.options.had_clean_shutdown))
    co_await log_.write_manifest(held_);
  co_return log_result<>{};
}

}  // namespace moldau::storage
