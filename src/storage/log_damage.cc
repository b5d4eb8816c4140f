// Verifies bytes on their first read after the log is opened, and quarantines corrupt ranges so that they are never
// served. This code writes only indexes. See docs/internals/scrubbing.md.
#include <algorithm>
#include <cerrno>

#include "base/log.h"
#include "base/mutant.h"
#include "storage/batch_check.h"
#include "storage/log.h"
#include "storage/segment_examination.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::FilePtr;
using runtime::task;

namespace {

constexpr uint32_t check_block_bytes = 512 * 1024;
constexpr uint32_t checked_inline_bytes = 64 * 1024;  // takes a few microseconds, less than a thread handoff

}  // namespace

Offset Log::limit_of(const Segment& segment) const {
  const SegmentPtr next = higher_segment(state_.segments, segment.base_offset());
  // An append in progress may have written records that the log end offset does not include yet.
  return next == nullptr ? std::max(end_.offset, segment.appended_end()) : next->base_offset();
}

void Log::review_trust(const SegmentPtr& segment) {
  if (!segment->review_trust(now_ms())) background_.spawn(check_in_background(segment));
}

// A write by another process between two appends leaves no trace in the file's metadata. Verifying every read would
// double its cost, so reads of all but the newest records are reverified within a budget. Returns true if this read's
// bytes must be verified again.
bool Log::distrust_for_read(Segment& segment, const BatchPlace& first, uint32_t max_bytes) {
  if (!segment.was_appended_to() || MOLDAU_MUTANT("appends-hide-a-foreign-write")) return false;
  const int64_t now = now_ms();
  if (segment.is_recent(first.position, now) || first.position >= segment.size_bytes()) return false;
  const uint32_t end =
      first.position + std::min(std::max(max_bytes, first.size_bytes), segment.size_bytes() - first.position);
  if (!state_.options.health->take_verification_budget(end - first.sought_from, now)) return false;
  segment.trust().forget_verified(first.sought_from, end);
  return true;
}

task<> Log::check_in_background(SegmentPtr segment) {
  if (const auto checked = co_await make_known(segment, 0, segment->size_bytes()); !checked)
    log_error("cannot verify {}: {}", segment->path(FileKind::log), checked.error().message);
}

// Verifies the batches of which recovery read only the headers. If there are too many bytes, they are verified on first
// read instead, like all other batches.
task<log_result<>> Log::check_skimmed_batches() {
  constexpr uint32_t most_bytes = 8 << 20;
  if (state_.skimmed_from >= state_.skimmed_end) co_return log_result<>{};
  const SegmentPtr last = state_.segments.rbegin()->second;
  MOLDAU_CO_TRY(const uint32_t begin, co_await last->position_near(std::max(state_.skimmed_from, last->base_offset())));
  if (last->size_bytes() - begin > most_bytes) co_return log_result<>{};
  review_trust(last);
  MOLDAU_CO_CHECK(co_await make_known(last, begin, last->size_bytes()));
  // Any later corruption cannot have affected recovery, so it is repaired in place.
  state_.skimmed_end = std::min(state_.skimmed_end, last->base_offset());
  co_return log_result<>{};
}

task<log_result<bool>> Log::collect_aborted_of(SegmentPtr segment, Offset from, Offset upper_bound,
                                               std::vector<AbortedTransaction>& into) {
  auto collected = co_await segment->collect_aborted(from, upper_bound, into);
  if (!collected && collected.error().code == ErrorCode::corrupt_message && !is_gone(segment))
    note_damage({.from = segment->base_offset()}, collected.error().message);
  co_return collected;
}

// Verifies a byte range of a segment, so that each byte in it is known to be either valid or corrupt.
task<log_result<>> Log::make_known(SegmentPtr segment, uint32_t begin, uint32_t end) {
  const auto held = co_await checking_.lock();
  if (segment->trust().is_known(begin, end)) co_return log_result<>{};
  const uint32_t unknown = std::max(segment->trust().reach_of(begin), begin);
  // Only the checksum over all batch headers can detect a wrong offset between gaps, or a replaced file.
  const SegmentLayout& layout = segment->layout();
  bool is_sound =
      (layout.is_dense && !segment->was_replaced()) || layout.header_crc == 0 || segment->trust().is_judged();
  if (is_sound) {
    MOLDAU_CO_TRY(is_sound, co_await check_part(segment, unknown, end));
  }
  // A corrupt range is delimited by the valid batches around it, so verify the whole segment.
  if (!is_sound) MOLDAU_CO_CHECK(co_await examine(segment, ExaminationTerms{}));
  co_return log_result<>{};
}

task<log_result<bool>> Log::check_part(SegmentPtr segment, uint32_t begin, uint32_t end) {
  const uint64_t truncations = truncations_;
  MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
  const uint32_t size = segment->size_bytes();
  const LeaderEpochs epochs = state_.epochs;  // the check may run off the shard
  // Assume that a segment of unknown layout is dense. If it is not, the full verification decides.
  const SegmentLayout& layout = segment->layout();
  const bool is_strict = layout.is_dense || (layout.header_crc == 0 && !segment->trust().is_judged());
  BatchCheck check({.begin = begin,
                    .stop = end,
                    .size = size,
                    .least = segment->base_offset(),
                    .limit = limit_of(*segment),
                    .is_least_exact = begin == 0,
                    .epochs = is_strict ? &epochs : nullptr,
                    .end = layout.end_offset});
  Bytes block;
  bool wants_more = true;
  while (wants_more) {
    const uint64_t at = check.taken_end();
    // Also read the next batch header after the range, which is the only way to validate the last batch's offsets.
    const uint64_t enough = std::max<uint64_t>(end, check.batch_end()) + protocol::record_batch_header_bytes;
    const uint64_t wanted = std::min<uint64_t>({check_block_bytes, size - at, enough - at});
    if (wanted == 0) break;
    block.resize(wanted);
    const auto read = co_await file->read_at(at, block);
    if (!read && read.error().error_number == EIO) co_return false;
    if (!read) co_return fail(Error(read.error()));
    const size_t got = *read;
    if (got == 0) break;
    const auto take = [&] { wants_more = check.take(ByteView(block).first(got)); };
    if (got <= checked_inline_bytes)
      take();
    else
      co_await state_.options.environment->run_off_shard(take);
  }
  check.finish();
  if (check.is_damaged()) co_return false;
  if (truncations == truncations_) segment->trust().note_verified(begin, static_cast<uint32_t>(check.sound_end()));
  co_return true;
}

task<log_result<std::optional<BatchPlace>>> Log::find_for_reader(SegmentPtr segment, Offset offset) {
  auto found = co_await segment->find_strictly(offset);
  if (MOLDAU_MUTANT("served-without-check")) co_return found;
  if (found && *found) MOLDAU_CO_CHECK(co_await segment->log_file());            // review_trust() needs an open file
  if (!mutex_.is_locked() || segment.get() != &active()) review_trust(segment);  // otherwise the log itself is writing
  if (found && *found) {
    const uint32_t begin = (*found)->sought_from;
    const uint32_t end = (*found)->position + (*found)->size_bytes;
    if (segment->trust().is_known(begin, end)) co_return found;
    MOLDAU_CO_CHECK(co_await make_known(segment, begin, end));
    co_return co_await segment->find_strictly(offset);
  }
  // Either a bad index or a disk error derailed the lookup, or the offset is missing from the segment that should
  // contain it: it was compacted away, or the file lost its tail.
  const bool is_unreadable = !found && found.error().io_error_number == EIO;
  const bool is_misled = is_unreadable || (!found && found.error().code == ErrorCode::corrupt_message &&
                                           segment->trust().damage_at_offset(offset) == nullptr);
  const bool is_missing =
      found && offset >= segment->base_offset() && !segment->trust().is_judged() &&
      (higher_segment(state_.segments, segment->base_offset()) != nullptr || offset < segment->layout().end_offset);
  if (!is_misled && !is_missing) co_return found;
  const auto held = co_await checking_.lock();
  if (is_misled || !segment->trust().is_judged()) MOLDAU_CO_CHECK(co_await examine(segment, ExaminationTerms{}));
  found = co_await segment->find_strictly(offset);
  if (found || segment.get() != &active() || segment->trust().damage_at_offset(offset) != nullptr) co_return found;
  // The records are valid, so an index must be corrupt. Verification skips the active segment's indexes.
  MOLDAU_CO_CHECK(co_await rebuild_indexes(segment));
  co_return co_await segment->find_strictly(offset);
}

// --- full segment verification ---

task<log_result<bool>> Log::examine(SegmentPtr segment, const ExaminationTerms& terms) {
  const uint64_t truncations = truncations_;
  const bool is_active = segment.get() == &active();
  const Offset limit = limit_of(*segment);
  ExaminationTerms with_epochs = terms;
  with_epochs.epochs = state_.epochs;
  MOLDAU_CO_TRY(const Examination found,
                co_await examine_segment(*state_.options.environment, segment, limit, is_active, with_epochs));
  if (!found.is_finished || truncations != truncations_ || is_gone(segment)) co_return false;
  take_verdict(segment, found);
  if (!is_active) MOLDAU_CO_CHECK(co_await mend_indexes(segment, found));
  co_return true;
}

void Log::take_verdict(SegmentPtr segment, const Examination& found) {
  SegmentTrust& trust = segment->trust();
  const std::vector<DamagedRange> before = trust.damage();
  trust.judge(found.size_bytes, found.damage);
  has_damage_ = !found.damage.empty() || (has_damage_ && !quarantined().empty());
  const std::string file = segment->path(FileKind::log);
  // Adopt the layout of a segment written by Apache Kafka, so that it is checked like Moldau's own from now on.
  if (found.damage.empty() && found.size_bytes == segment->size_bytes() && segment->layout().header_crc == 0)
    segment->layout() = found.layout;
  // Remember the lost tail, because the index that revealed it may be rebuilt.
  if (!found.damage.empty() && found.damage.back().begin == found.size_bytes)
    segment->layout().end_offset = std::max(segment->layout().end_offset, found.damage.back().end_offset);
  for (const DamagedRange& range : found.damage)
    if (range.first_offset < state_.skimmed_end && range.end_offset > state_.skimmed_from)
      note_damage({.from = range.first_offset}, "its producer state was loaded from corrupt batches");
  for (const DamagedRange& range : found.damage)
    if (std::ranges::find(before, range) == before.end())
      log_error("{}-{}: offsets {} to {} are quarantined: {} bytes at position {} of {} are corrupt ({})", topic(),
                partition(), range.first_offset, range.end_offset - 1, range.end - range.begin, range.begin, file,
                range.reason);
  for (const DamagedRange& range : before)
    if (std::ranges::find(found.damage, range) == found.damage.end())
      log_warning("{}-{}: offsets {} to {} at position {} of {} are no longer quarantined: the bytes changed", topic(),
                  partition(), range.first_offset, range.end_offset - 1, range.begin, file);
  // The file positions of the high watermark and first unstable offset may have been derived from corrupt bytes.
  if (before != found.damage) forget_places_in({segment});
}

task<log_result<>> Log::mend_indexes(SegmentPtr segment, const Examination& found) {
  if (!found.transaction_index_fault.empty())
    log_error(
        "{} is corrupt ({}): read_committed consumers may receive aborted records; stop the node and rebuild the "
        "transaction index with `moldau log repair-index`",
        segment->path(FileKind::transaction_index), found.transaction_index_fault);
  if (found.offset_index_fault.empty() && found.time_index_fault.empty()) co_return log_result<>{};
  for (const auto& [kind, fault] : {std::pair(FileKind::offset_index, &found.offset_index_fault),
                                    std::pair(FileKind::time_index, &found.time_index_fault)})
    if (!fault->empty()) log_error("{} is corrupt: {}", segment->path(kind), *fault);
  co_return co_await rebuild_indexes(std::move(segment));
}

task<log_result<>> Log::rebuild_indexes(SegmentPtr segment) {
  const Locked held(*this, co_await mutex_.lock());
  if (is_closed_ || !holds(state_.segments, segment)) co_return log_result<>{};
  if (auto built = co_await segment->rebuild_indexes(config()); !built) co_return fail(noted(std::move(built.error())));
  MOLDAU_CO_TRY(const std::vector<FilePtr> unsynced, co_await segment->settle(config()));
  for (const FilePtr& file : unsynced) {
    if (auto synced = co_await file->sync(); !synced) co_return fail(noted(Error(synced.error())));
  }
  co_return log_result<>{};
}

std::vector<QuarantinedRange> Log::quarantined() const {
  std::vector<QuarantinedRange> all;
  for (const auto& [base, segment] : state_.segments)
    for (const DamagedRange& range : segment->trust().damage())
      all.push_back({range.first_offset, range.end_offset, segment->path(FileKind::log), range.begin,
                     range.end - range.begin, range.reason});
  return all;
}

}  // namespace moldau::storage
