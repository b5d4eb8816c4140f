// Validates a log at startup against its manifest (segment list) and seal (integrity checkpoint); see seal.h. Data that
// can be derived from the records is rebuilt. Anything that only another replica can restore is recorded as corruption.
// See docs/internals/corruption.md.
#include <algorithm>
#include <span>
#include <utility>

#include "base/log.h"
#include "base/sidecar.h"
#include "runtime/file.h"
#include "storage/batch_scanner.h"
#include "storage/checkpoints.h"
#include "storage/log/recovery/log_loader.h"
#include "storage/sidecar_versions.h"

namespace moldau::storage {

using namespace recovery;  // NOLINT(google-build-using-namespace)
using runtime::FilePtr;
using runtime::task;

// --- segments ---

task<log_result<>> LogLoader::read_manifest() {
  const LogOptions& options = log_.options;
  if (!has_file(manifest_file)) {
    const bool is_first_roll =
        options.seal && !options.had_clean_shutdown && log_.segments.size() == 2 && log_.active().size_bytes() == 0;
    manifest_state_ = is_first_roll ? Manifest::unwritten : Manifest::missing;
    co_return log_result<>{};
  }
  const std::string name = path(manifest_file);
  MOLDAU_CO_TRY(const Bytes text, co_await runtime::read_file(log_.files(), name));
  auto decoded = decode_manifest(as_text(text));
  // At startup, only the files of logs that are awake were checked.
  if (!decoded && is_sidecar_too_new(as_text(text))) co_return fail(newer_sidecar_error(name));
  if (decoded) manifest_ = std::move(*decoded);
  if (manifest_.empty())
    manifest_state_ = decoded ? Manifest::salvaged : Manifest::corrupt;
  else if (options.seal)
    manifest_state_ = Manifest::current;
  else
    manifest_state_ =
        higher_segment(log_.segments, manifest_.back().base_offset) ? Manifest::outdated : Manifest::unsealed;
  if (!decoded && options.had_clean_shutdown) log_warning("{} is corrupt; rebuilding it from the segments", name);
  co_return log_result<>{};
}

task<log_result<>> LogLoader::read_end_offset_file() {
  if (!has_file(end_offset_file)) co_return log_result<>{};
  LogOptions& options = log_.options;
  if (options.seal && !options.had_clean_shutdown) {
    MOLDAU_CO_TRY(const Bytes text, co_await runtime::read_file(log_.files(), path(end_offset_file)));
    log_.recorded = decode_offsets(as_text(text)).value_or(RecordedOffsets{});
    options.log_start_offset = std::max(options.log_start_offset, log_.recorded.log_start);
  }
  if (options.crashed_without_reboot && log_.recorded.end > Offset(0)) co_return log_result<>{};
  co_return co_await log_.clear_recorded_offsets(lock_, options.log_start_offset);
}

task<log_result<>> LogLoader::check_segments() {
  LogOptions& options = log_.options;
  if (options.seal && all_writes_survived()) {
    min_written_end_offset_ =
        options.had_clean_shutdown ? options.seal->active_segment.layout.end_offset : log_.recorded.end;
    if (manifest_state_ == Manifest::current)
      min_written_end_offset_ = std::max(min_written_end_offset_, manifest_.back().layout.end_offset);
  }
  if (log_.segments.empty()) co_return log_result<>{};
  const bool was_clean = options.had_clean_shutdown;
  for (const SegmentPtr& segment : all_segments(log_.segments)) {
    const SegmentPtr next = higher_segment(log_.segments, segment->base_offset());
    // The seal does not describe a salvaged copy, even if a restored marker gives the active segment its old size.
    const bool matches_seal = was_clean && manifest_state_ != Manifest::salvaged && options.seal &&
                              options.seal->active_segment.base_offset == segment->base_offset() &&
                              options.seal->active_segment.size_bytes == segment->size_bytes();
    const auto entry = std::ranges::lower_bound(manifest_, segment->base_offset(), {}, &SegmentSummary::base_offset);
    const bool is_listed = options.seal && entry != manifest_.end() && entry->base_offset == segment->base_offset();
    const SegmentSummary* summary = matches_seal ? &options.seal->active_segment : is_listed ? &*entry : nullptr;
    // After a power loss, recovery reads all unflushed segments and also rebuilds the indexes of the last flushed
    // segment.
    const Offset limit = next == nullptr ? Offset(INT64_MAX) : next->base_offset();
    const bool may_be_torn = !all_writes_survived() && limit > options.recovery_point;
    const bool may_have_grown =
        may_be_torn || (!matches_seal && (summary == nullptr || summary == &manifest_.back() || next == nullptr));
    apply_layout(*segment, summary, may_have_grown);
    if (!may_have_grown && summary->size_bytes != segment->size_bytes())
      judge(evidence_of(Finding::wrong_size, segment->base_offset()), segment->base_offset(),
            fmt::format("{} has {} bytes instead of {}", segment->path(FileKind::log), segment->size_bytes(),
                        summary->size_bytes));
    if (!all_writes_survived() && limit >= options.recovery_point) continue;
    const auto sealed_index = summary != nullptr ? std::optional(summary->transaction_index) : std::nullopt;
    MOLDAU_CO_CHECK(co_await check_transaction_index(segment, sealed_index, may_have_grown));
  }
  if (was_clean && options.seal && options.seal->active_segment.layout.end_offset != no_offset) {
    const SegmentSummary& sealed = options.seal->active_segment;
    Segment& last = log_.active();
    MOLDAU_CO_TRY(cached_end_offset_, co_await last.read_next_offset());
    if (last.base_offset() != sealed.base_offset || last.size_bytes() != sealed.size_bytes ||
        cached_end_offset_ != sealed.layout.end_offset)
      require_recovery_from(last.base_offset(), last.path(FileKind::log) + " has changed since the last shutdown");
  }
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
  const bool has_no_file = manifest_state_ == Manifest::missing || manifest_state_ == Manifest::unwritten;
  if (summary != nullptr)
    segment.layout().is_dense = summary->layout.is_dense;
  else if (has_no_file && segment.base_offset() == sealed_summary.base_offset)
    segment.layout().is_dense = sealed_summary.layout.is_dense;
  else if (segment.base_offset() > sealed_summary.base_offset && (has_no_file || !manifest_.empty()))
    segment.layout().is_dense = !log_.config().is_compacted || (has_no_file && log_.segments.size() == 1);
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
  // that holds records that were later truncated. An empty history may match a seal from before the first record.
  if (!epochs_match_seal || forced_recovery_offset_ || (!log_.epochs.earliest() && !log_.options.had_clean_shutdown)) {
    // The epoch history is truncated as soon as the log start offset advances, but a crash can revert that offset.
    const Offset covered_from = log_.epochs.earliest() ? log_.epochs.earliest()->start_offset : end;
    if (covered_from > log_.local_start) MOLDAU_CO_CHECK(co_await rebuild_epochs_below(covered_from));
    MOLDAU_CO_TRY(const std::optional<Offset> mismatch, co_await find_epoch_mismatch(end));
    if (mismatch) {
      Evidence evidence = evidence_of(Finding::epoch_mismatch, *mismatch);
      if (seal && (epochs_match_seal || has_epoch_checkpoint_))
        evidence.listing = epochs_match_seal ? Listing::same : Listing::changed;
      judge(evidence, *mismatch,
            fmt::format("{} does not match the record batches starting at offset {}; rebuilding it", leader_epoch_file,
                        *mismatch));
      MOLDAU_CO_CHECK(co_await rebuild_epochs_below(end));
      // The rebuilt history omits impossible epochs, so a batch that still contradicts it is itself corrupt.
      MOLDAU_CO_TRY(const std::optional<Offset> remaining, co_await find_epoch_mismatch(end));
      if (seal && remaining)
        judge(evidence_of(Finding::future_epoch, *remaining), *remaining,
              fmt::format("a record batch at or after offset {} has an impossible leader epoch", *remaining));
    }
  }
  // A stale segment and an equally stale epoch history agree with each other, and even the segment size may match. Only
  // the seal reveals this.
  const bool is_seal_final = seal && log_.options.had_clean_shutdown && seal->active_segment.layout.end_offset == end;
  if (is_seal_final && can_match_seal && seal->epochs_crc != log_.epochs_crc(end))
    judge({.finding = Finding::epoch_mismatch, .listing = Listing::same}, log_.local_start,
          "the leader epochs of the record batches have changed since the last shutdown");
  for (const EpochEntry& entry : log_.epochs.entries())
    if (entry.epoch > log_.options.leader_epoch)
      judge(evidence_of(Finding::future_epoch, entry.start_offset), entry.start_offset,
            fmt::format("offset {} has leader epoch {}, but the partition's current leader epoch is {}",
                        entry.start_offset, entry.epoch, log_.options.leader_epoch));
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
    MOLDAU_FOR_EACH_BATCH (headers) {
      if (segment->can_index_offset(headers.header().base_offset) && headers.header().base_offset < offset)
        record_epoch(headers.header());
    }
  }
  for (const EpochEntry& entry : previous.entries())
    if (entry.start_offset >= offset) (void)log_.epochs.assign(entry.epoch, entry.start_offset);
  (void)log_.epochs.truncate_from_start(log_.log_start());
  co_return log_result<>{};
}

// --- log end offset ---

void LogLoader::check_log_end_offset(Offset end, Shutdown shutdown) {
  const LogSeal& seal = *log_.options.seal;
  if (seal.corruption.is_corrupt())
    report_corruption("corruption detected before the restart has not been repaired yet", seal.corruption);
  log_.corruption.lost_tail_end = seal.corruption.lost_tail_end;
  log_.corruption.has_lost_journal = seal.corruption.has_lost_journal;
  const LeaderEpoch epoch = log_.epochs.epoch_of(std::min(end, seal.high_watermark) - 1).value_or(no_leader_epoch);
  // A newer epoch means that an unclean leader election has replaced the committed records.
  const bool is_replaced = seal.committed_epoch != no_leader_epoch && epoch > seal.committed_epoch;
  if (is_replaced) log_.options.high_watermark = Offset(0);
  const Offset known_end =
      std::max({is_replaced ? Offset(0) : seal.high_watermark, log_.options.journaled_end, min_written_end_offset_});
  if (end >= known_end && (epoch == no_leader_epoch || epoch >= seal.committed_epoch)) return;
  Evidence evidence = evidence_of(Finding::short_log, end < known_end ? end : no_offset);
  evidence.shutdown = shutdown;
  judge(evidence, known_end, fmt::format("the log ends at offset {}, but had records up to offset {}", end, known_end));
}

// A log with one segment and no aborted transactions needs no manifest until it rolls or an append leaves an offset
// gap.
task<log_result<>> LogLoader::refresh_manifest() {
  log_.manifest_aborted_digest = log_.active().summary().transaction_index;
  // Do not rewrite the manifest yet. Until the seal records the corruption, the old manifest (or its absence) is the
  // only evidence from which the next startup can detect the corruption again.
  const bool is_present = manifest_state_ != Manifest::missing && manifest_state_ != Manifest::unwritten;
  if (log_.corruption.needs_truncation()) {
    // The next seal would make an unsealed manifest look current. Empty the file, so that it explains no offset gap.
    if (is_present && !log_.options.seal)
      MOLDAU_CO_CHECK(co_await log_.open_file(path(manifest_file), runtime::OpenMode::truncate));
    co_return log_result<>{};
  }
  const bool is_needed = is_present || log_.segments.size() > 1 || log_.manifest_aborted_digest.count > 0;
  if (is_needed && (manifest_state_ != Manifest::current || is_manifest_stale_ || !log_.options.had_clean_shutdown))
    co_await log_.write_manifest(lock_);
  co_return log_result<>{};
}

}  // namespace moldau::storage
