// Verifies segment data the first time it is read after the log is opened, and quarantines corrupt ranges so that they
// are never served. This code may rebuild indexes, but never modifies records. See docs/internals/scrubbing.md.
#include <algorithm>
#include <cerrno>

#include "base/log.h"
#include "storage/batch_verifier.h"
#include "storage/log/log.h"
#include "storage/log/log_integrity.h"
#include "storage/segment/segment_verification.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::FilePtr;
using runtime::task;

namespace {

constexpr uint32_t verification_block_bytes = 512 * 1024;
// Verifying this many bytes takes a few microseconds, which is less than a handoff to a worker thread.
constexpr uint32_t max_inline_verification_bytes = 64 * 1024;

}  // namespace

Offset Log::segment_end_offset(const Segment& segment) const {
  const SegmentPtr next = higher_segment(state_.segments, segment.base_offset());
  // An append in progress may have written records that the log end offset does not include yet.
  return next == nullptr ? std::max(log_end_.offset, segment.appended_end()) : next->base_offset();
}

void Log::reverify_if_needed(const SegmentPtr& segment) {
  if (!segment->invalidate_stale_verification(now_ms())) background_tasks_.spawn(verify_in_background(segment));
}

// If another process writes to a segment file between two of our appends, the file's size and modification time do not
// reveal it. Verifying on every read would double the cost of reads, so reads of all but the newest records are
// reverified only up to a rate limit. Returns true if the range being read was marked unverified.
bool Log::maybe_mark_unverified(Segment& segment, const BatchLocation& first, uint32_t max_bytes) {
  if (!segment.was_appended_to()) return false;
  const int64_t now = now_ms();
  if (segment.was_recently_appended(first.position, now) || first.position >= segment.size_bytes()) return false;
  const uint32_t end =
      first.position + std::min(std::max(max_bytes, first.size_bytes), segment.size_bytes() - first.position);
  if (!state_.options.health->try_spend_verification_budget(end - first.scan_start, now)) return false;
  segment.integrity().clear_verified(first.scan_start, end);
  return true;
}

task<> Log::verify_in_background(SegmentPtr segment) {
  if (const auto checked = co_await ensure_verified(segment, 0, segment->size_bytes()); !checked)
    log_error("cannot verify {}: {}", segment->path(FileKind::log), checked.error().message);
}

// Verifies the batches that recovery replayed from their headers alone. If they exceed `max_bytes`, they are verified
// on first read instead, like all other batches.
task<log_result<>> Log::verify_replayed_batches() {
  constexpr uint32_t max_bytes = 8 << 20;
  if (state_.unverified_replay_start >= state_.unverified_replay_end) co_return log_result<>{};
  const SegmentPtr last = state_.segments.rbegin()->second;
  MOLDAU_CO_TRY(const uint32_t begin,
                co_await last->scan_start_position(std::max(state_.unverified_replay_start, last->base_offset())));
  if (last->size_bytes() - begin > max_bytes) co_return log_result<>{};
  reverify_if_needed(last);
  MOLDAU_CO_CHECK(co_await ensure_verified(last, begin, last->size_bytes()));
  // Corruption that appears in this segment from now on cannot have affected the recovered producer state, so it can be
  // repaired in place instead of by truncation.
  state_.unverified_replay_end = std::min(state_.unverified_replay_end, last->base_offset());
  co_return log_result<>{};
}

task<log_result<bool>> Log::collect_aborted_in_segment(SegmentPtr segment, Offset from, Offset upper_bound,
                                                       std::vector<AbortedTransaction>& into) {
  auto collected = co_await segment->collect_aborted(from, upper_bound, into);
  if (!collected && collected.error().code == ErrorCode::corrupt_message && !is_removed(segment) &&
      !state_.options.health->is_of_deleted_log())
    record_corruption({.truncation_offset = segment->base_offset()}, collected.error().message);
  co_return collected;
}

// Verifies a byte range of a segment, so that each byte in it is known to be either valid or corrupt.
task<log_result<>> Log::ensure_verified(SegmentPtr segment, uint32_t begin, uint32_t end) {
  const auto lock = co_await verification_mutex_.lock();
  if (segment->integrity().is_checked(begin, end)) co_return log_result<>{};
  const uint32_t unverified_begin = std::max(segment->integrity().verified_end(begin), begin);
  // If the segment has offset gaps or its file was replaced, a wrong base offset can look plausible. Only the checksum
  // over all batch headers detects that, which requires verifying the whole segment.
  const SegmentLayout& layout = segment->layout();
  bool is_valid = (layout.is_dense && !segment->may_have_been_replaced()) || layout.header_crc == 0 ||
                  segment->integrity().is_fully_scanned();
  if (is_valid) {
    MOLDAU_CO_TRY(is_valid, co_await verify_range(segment, unverified_begin, end));
  }
  // A corrupt range is delimited by the valid batches around it, so verify the whole segment.
  if (!is_valid) MOLDAU_CO_CHECK(co_await LogIntegrity::verify_segment(*this, segment, SegmentVerificationOptions{}));
  co_return log_result<>{};
}

task<log_result<bool>> Log::verify_range(SegmentPtr segment, uint32_t begin, uint32_t end) {
  const uint64_t truncation_count = truncation_count_;
  MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
  const uint32_t size = segment->size_bytes();
  const LeaderEpochs epochs = state_.epochs;  // copied because verification may run on another thread
  // Assume that a segment of unknown layout is dense (has no offset gaps). If that is wrong, this check fails and the
  // caller verifies the whole segment.
  const SegmentLayout& layout = segment->layout();
  const bool is_strict = layout.is_dense || (layout.header_crc == 0 && !segment->integrity().is_fully_scanned());
  BatchVerifier verifier({.start_position = begin,
                          .stop_position = end,
                          .file_size = size,
                          .min_offset = segment->base_offset(),
                          .offset_limit = segment_end_offset(*segment),
                          .is_min_offset_exact = begin == 0,
                          .epochs = is_strict ? &epochs : nullptr,
                          .end_offset = layout.end_offset});
  Bytes block;
  bool needs_more = true;
  while (needs_more) {
    const uint64_t position = verifier.consumed_end();
    // Also read the next batch header after the range, which is the only way to validate the last batch's offsets.
    const uint64_t read_end = std::max<uint64_t>(end, verifier.batch_end()) + protocol::record_batch_header_bytes;
    const uint64_t block_bytes = std::min<uint64_t>({verification_block_bytes, size - position, read_end - position});
    if (block_bytes == 0) break;
    block.resize(block_bytes);
    const auto read = co_await file->read_at(position, block);
    if (!read && read.error().error_number == EIO) co_return false;
    if (!read) co_return fail(Error(read.error()));
    const size_t bytes_read = *read;
    if (bytes_read == 0) break;
    const auto consume_block = [&] { needs_more = verifier.consume(ByteView(block).first(bytes_read)); };
    if (bytes_read <= max_inline_verification_bytes)
      consume_block();
    else
      co_await state_.options.environment->run_off_shard(consume_block);
  }
  verifier.finish();
  if (verifier.is_corrupt()) co_return false;
  if (truncation_count == truncation_count_)
    segment->integrity().mark_verified(begin, static_cast<uint32_t>(verifier.valid_end()));
  co_return true;
}

task<log_result<std::optional<BatchLocation>>> Log::find_verified_batch(SegmentPtr segment, Offset offset) {
  auto found = co_await segment->find_strict(offset);
  if (found && *found) MOLDAU_CO_CHECK(co_await segment->log_file());  // reverify_if_needed() needs an open file
  // Skip the active segment during a mutation, because our own write could be mistaken for an external modification.
  if (!mutex_.is_locked() || segment.get() != &active()) reverify_if_needed(segment);
  if (found && *found) {
    const uint32_t begin = (*found)->scan_start;
    const uint32_t end = (*found)->position + (*found)->size_bytes;
    if (segment->integrity().is_checked(begin, end)) co_return found;
    MOLDAU_CO_CHECK(co_await ensure_verified(segment, begin, end));
    co_return co_await segment->find_strict(offset);
  }
  // Either the lookup failed because of a corrupt index or a disk error, or the offset is missing from the segment that
  // should contain it. A missing offset was either compacted away or lost with the tail of the file.
  const bool is_unreadable = !found && found.error().io_error_number == EIO;
  const bool has_lookup_failed = is_unreadable || (!found && found.error().code == ErrorCode::corrupt_message &&
                                                   segment->integrity().corrupt_range_at(offset) == nullptr);
  const bool is_missing =
      found && offset >= segment->base_offset() && !segment->integrity().is_fully_scanned() &&
      (higher_segment(state_.segments, segment->base_offset()) != nullptr || offset < segment->layout().end_offset);
  if (!has_lookup_failed && !is_missing) co_return found;
  const auto lock = co_await verification_mutex_.lock();
  if (has_lookup_failed || !segment->integrity().is_fully_scanned())
    MOLDAU_CO_CHECK(co_await LogIntegrity::verify_segment(*this, segment, SegmentVerificationOptions{}));
  found = co_await segment->find_strict(offset);
  if (found || segment.get() != &active() || segment->integrity().corrupt_range_at(offset) != nullptr) co_return found;
  // The records are valid, so an index must be corrupt. Verification skips the active segment's indexes.
  MOLDAU_CO_CHECK(co_await rebuild_indexes(segment));
  co_return co_await segment->find_strict(offset);
}

// --- full segment verification ---

task<log_result<bool>> LogIntegrity::verify_segment(Log& log, SegmentPtr segment,
                                                    const SegmentVerificationOptions& options) {
  const uint64_t truncation_count = log.truncation_count_;
  const bool is_active = segment.get() == &log.active();
  const Offset limit = log.segment_end_offset(*segment);
  SegmentVerificationOptions options_with_epochs = options;
  options_with_epochs.epochs = log.state_.epochs;
  MOLDAU_CO_TRY(
      const SegmentVerificationResult verification,
      co_await verify_full_segment(*log.state_.options.environment, segment, limit, is_active, options_with_epochs));
  // A truncation that began earlier may have shortened the file, and is counted again only when it ends.
  if (!verification.corrupt_ranges.empty()) (void)co_await log.mutex_.lock();
  if (!verification.is_finished || truncation_count != log.truncation_count_ || log.is_removed(segment))
    co_return false;
  log.apply_verification_result(segment, verification);
  if (!is_active) MOLDAU_CO_CHECK(co_await log.repair_indexes(segment, verification));
  co_return true;
}

void Log::apply_verification_result(SegmentPtr segment, const SegmentVerificationResult& verification) {
  SegmentIntegrity& trust = segment->integrity();
  const std::vector<CorruptRange> previous_ranges = trust.corrupt_ranges();
  trust.record_full_scan(verification.size_bytes, verification.corrupt_ranges);
  has_corruption_ =
      !verification.corrupt_ranges.empty() || (has_corruption_ && !LogIntegrity::quarantined_ranges(*this).empty());
  const std::string file = segment->path(FileKind::log);
  // A segment written by Apache Kafka has no recorded layout. Store the layout just computed, so that from now on the
  // segment is checked like those written by Moldau.
  if (verification.corrupt_ranges.empty() && verification.size_bytes == segment->size_bytes() &&
      segment->layout().header_crc == 0)
    segment->layout() = verification.layout;
  // The file has lost its tail. Remember the expected end offset, because the index that revealed the loss may be
  // rebuilt.
  if (!verification.corrupt_ranges.empty() && verification.corrupt_ranges.back().begin == verification.size_bytes)
    segment->layout().end_offset =
        std::max(segment->layout().end_offset, verification.corrupt_ranges.back().end_offset);
  for (const CorruptRange& range : verification.corrupt_ranges)
    if (range.first_offset < state_.unverified_replay_end && range.end_offset > state_.unverified_replay_start)
      record_corruption({.truncation_offset = range.first_offset},
                        "the producer state was loaded from corrupt batches");
  for (const CorruptRange& range : verification.corrupt_ranges)
    if (std::ranges::find(previous_ranges, range) == previous_ranges.end())
      log_error("{}-{}: offsets {} to {} are quarantined: {} bytes at position {} of {} are corrupt ({})", topic(),
                partition(), range.first_offset, range.end_offset - 1, range.end - range.begin, range.begin, file,
                range.reason);
  for (const CorruptRange& range : previous_ranges)
    if (std::ranges::find(verification.corrupt_ranges, range) == verification.corrupt_ranges.end())
      log_warning(
          "{}-{}: offsets {} to {} at position {} of {} are no longer quarantined: the file contents have changed",
          topic(), partition(), range.first_offset, range.end_offset - 1, range.begin, file);
  // The file positions of the high watermark and first unstable offset may have been derived from corrupt bytes.
  if (previous_ranges != verification.corrupt_ranges) invalidate_positions_in({segment});
}

task<log_result<>> Log::repair_indexes(SegmentPtr segment, const SegmentVerificationResult& verification) {
  if (!verification.transaction_index_error.empty())
    log_error(
        "{} is corrupt ({}): read_committed consumers may receive aborted records; stop the node and rebuild the "
        "transaction index with `moldau log repair-index`",
        segment->path(FileKind::transaction_index), verification.transaction_index_error);
  if (verification.offset_index_error.empty() && verification.time_index_error.empty()) co_return log_result<>{};
  for (const auto& [kind, error] : {std::pair(FileKind::offset_index, &verification.offset_index_error),
                                    std::pair(FileKind::time_index, &verification.time_index_error)})
    if (!error->empty()) log_error("{} is corrupt: {}", segment->path(kind), *error);
  co_return co_await rebuild_indexes(std::move(segment));
}

task<log_result<>> Log::rebuild_indexes(SegmentPtr segment) {
  const CheckedLockGuard lock(*this, co_await mutex_.lock());
  if (is_closed_ || !contains_segment(state_.segments, segment)) co_return log_result<>{};
  if (auto built = co_await segment->rebuild_indexes(config()); !built)
    co_return fail(handle_error(std::move(built.error())));
  MOLDAU_CO_TRY(const std::vector<FilePtr> unsynced, co_await segment->prepare_flush(config()));
  for (const FilePtr& file : unsynced) {
    if (auto synced = co_await file->sync(); !synced) co_return fail(handle_error(Error(synced.error())));
  }
  co_return log_result<>{};
}

std::vector<QuarantinedRange> LogIntegrity::quarantined_ranges(const Log& log) {
  std::vector<QuarantinedRange> ranges;
  for (const auto& [base, segment] : log.state_.segments)
    for (const CorruptRange& range : segment->integrity().corrupt_ranges())
      ranges.push_back({range.first_offset, range.end_offset, segment->path(FileKind::log), range.begin,
                        range.end - range.begin, range.reason});
  return ranges;
}

// --- findings of recovery that other replicas settle ---

task<log_result<std::vector<std::pair<Offset, Offset>>>> LogIntegrity::find_suspected_gaps(Log& log) {
  std::vector<std::pair<Offset, Offset>> gaps;
  Offset end = log.corruption().truncation_offset;
  for (const SegmentPtr& segment : log.segments_between(end, Offset(INT64_MAX))) {
    if (end < segment->base_offset()) gaps.emplace_back(end, segment->base_offset());
    MOLDAU_CO_TRY(end, co_await segment->read_next_offset());
  }
  co_return gaps;
}

task<> LogIntegrity::dismiss_suspicion(Log& log) {
  const Log::CheckedLockGuard lock(log, co_await log.mutex_.lock());
  if (log.is_closed_ || !log.corruption().is_suspected) co_return;
  log.state_.corruption.truncation_offset = no_offset;
  log.state_.corruption.is_suspected = false;
  co_await log.state_.write_manifest(lock);
}

std::string LogIntegrity::describe_loss(const Log& log, bool is_durable) {
  const LogCorruption& found = log.corruption();
  if (!found.is_incomplete && !(found.needs_truncation() && !found.is_suspected && !log.has_corruption()) &&
      !found.has_lost_journal && !(is_durable && log.log_end_.offset < found.lost_tail_end))
    return {};
  return fmt::format(
      "{}-{} continues at offset {}: {}", log.topic(), log.partition(), log.log_end_.offset,
      log.corruption_reason().empty() ? "later records may be missing since a power loss" : log.corruption_reason());
}

void LogIntegrity::mark_complete(Log& log) {
  LogCorruption& found = log.state_.corruption;
  const bool was_incomplete = std::exchange(found.is_incomplete, false);
  found.lost_tail_end = no_offset;
  found.has_lost_journal = false;
  // Otherwise the next process crash would find the same records missing.
  if (was_incomplete && log.state_.recorded.end > log.log_end_.offset && !log.is_closed_)
    log.background_tasks_.spawn(log.persist_end_offset_in_background());
}

void LogIntegrity::accept_lost_tail(Log& log) {
  const Offset committed_end = std::exchange(log.state_.corruption.lost_tail_end, no_offset);
  log.state_.corruption.has_lost_journal = false;
  if (committed_end == no_offset) return;
  // Not the last stable offset: the high watermark is still behind, so that also counts transactions that have ended.
  Offset first_open(INT64_MAX);
  for (const auto& [id, producer] : log.state_.producers.producers())
    if (producer.transaction_first_offset != no_offset)
      first_open = std::min(first_open, producer.transaction_first_offset);
  if (first_open < log.log_end_.offset)
    log_warning(
        "{}-{}: the transaction at offset {} is open after a power loss. If its end was lost, read_committed consumers "
        "wait there until you abort it: see moldau transaction find-hanging",
        log.topic(), log.partition(), first_open);
  if (committed_end <= log.log_end_.offset) return;
  log_error(
      "{}-{}: a power loss has taken offsets {} to {} ({} committed records), and any later ones, from every replica "
      "that could be asked. New records will reuse these offsets. To prevent this, set moldau.durable.acks=true",
      log.topic(), log.partition(), log.log_end_.offset, committed_end - 1, committed_end - log.log_end_.offset);
}

}  // namespace moldau::storage
