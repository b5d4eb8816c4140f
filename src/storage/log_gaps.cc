// Offsets that are missing between two segments, after recovery. Compaction leaves such gaps, and the manifest then
// lists the segment as it is. Any other gap is a torn tail that a power cut has left, or damage.
// docs/internals/damage.md.
#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/mutant.h"
#include "storage/batch_scanner.h"
#include "storage/log_loader.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

task<log_result<>> LogLoader::check_gaps() {
  const LogOptions& options = log_.options;
  for (const SegmentPtr& segment : all_segments(log_.segments)) {
    const SegmentPtr next = higher_segment(log_.segments, segment->base_offset());
    if (next == nullptr) break;
    const SegmentFacts* facts = listed(segment->base_offset());
    bool is_as_listed = facts != nullptr && facts != &manifest_->back() && facts->size_bytes == segment->size_bytes();
    // The last listed segment may have grown since. So if it is missing, only the gap shows whether records are.
    if (is_as_listed && facts + 1 == &manifest_->back() && !MOLDAU_MUTANT("last-listed-segment-taken-for-empty"))
      is_as_listed = facts[1].size_bytes > 0 || log_.segments.contains(facts[1].base_offset);
    const bool was_recovered = !has_kept_writes() && next->base_offset() >= options.recovery_point;
    if (is_as_listed || next->base_offset() <= options.log_start_offset || !(options.keeps_manifest || was_recovered))
      continue;
    const auto end = co_await segment->read_next_offset();
    if (!end || *end >= next->base_offset()) continue;  // what cannot be read is quarantined later
    const std::string what = fmt::format("offsets {} to {} are missing behind {}", *end, next->base_offset() - 1,
                                         segment->path(FileKind::log));
    if (is_torn_at(*segment, *end)) {
      log_warning("{}; they were never flushed", what);
      co_return co_await drop_segments_after(segment->base_offset(), false);
    }
    MOLDAU_CO_TRY(const bool is_damage, co_await is_gap_damage(segment, next->base_offset()));
    if (!is_damage) continue;
    damaged(what, {.from = segment->base_offset()});
    // Readers must not pass over the offsets either, if this replica is the only one.
    if (segment->layout().is_dense) segment->layout().end_offset = next->base_offset();
  }
  co_return log_result<>{};
}

// A power cut may take whole batches from the end of a closed segment, and leave the segments that follow.
bool LogLoader::is_torn_at(Segment& segment, Offset end) const {
  if (has_kept_writes() || end < std::max(log_.options.recovery_point, written_end_)) return false;
  if (MOLDAU_MUTANT("lost-end-of-segment-skipped")) return false;
  const SegmentFacts* facts = listed(segment.base_offset());
  if (facts != nullptr && facts->size_bytes > segment.size_bytes()) return true;
  const bool is_compacted = log_.config().is_compacted;
  if (segment.layout().is_dense && !is_compacted) return true;
  // The roll itself may be unfinished. Where batches follow, the gap may be older, and they stay.
  const bool is_last_with_records = std::all_of(log_.segments.upper_bound(segment.base_offset()), log_.segments.end(),
                                                [](const auto& later) { return later.second->size_bytes() == 0; });
  return is_last_with_records && (!is_compacted || facts != nullptr || may_be_in_first_roll());
}

bool LogLoader::may_be_in_first_roll() const {
  return log_.options.seal && !log_.options.had_clean_shutdown && !manifest_ && log_.segments.size() == 2 &&
         log_.segments.rbegin()->second->size_bytes() == 0;
}

static task<log_result<bool>> is_dense(SegmentPtr segment) {
  MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
  SegmentLayout layout = SegmentLayout::of_empty(segment->base_offset());
  BatchScanner headers(std::move(file), 0, segment->size_bytes());
  for (ScanStep step = headers.next(); layout.is_dense && (step == ScanStep::batch || step == ScanStep::need_bytes);
       step = headers.next()) {
    if (step == ScanStep::need_bytes)
      MOLDAU_CO_CHECK(co_await headers.fill());
    else
      layout.add(headers.header());
  }
  co_return layout.is_dense;
}

task<log_result<bool>> LogLoader::is_gap_damage(SegmentPtr segment, Offset next_base) {
  if (MOLDAU_MUTANT("gap-between-segments-believed")) co_return false;
  const bool is_compacted = log_.config().is_compacted;
  if (!log_.options.keeps_manifest) co_return segment->layout().is_dense && !is_compacted;
  if (is_manifest_damaged_) co_return true;
  if (manifest_ && manifest_->empty()) co_return false;  // `moldau log salvage` has left the gaps
  if (!is_compacted) co_return true;                     // needlessly, if it was compacted once
  const auto& manifest = manifest_ ? manifest_ : void_manifest_;
  if (!manifest || manifest->empty()) co_return log_.options.seal.has_value();  // else it is Apache Kafka's log
  const auto facts = std::ranges::find(*manifest, segment->base_offset(), &SegmentFacts::base_offset);
  // A segment before the last listed one is unlisted while it is being replaced.
  if (facts == manifest->end()) co_return manifest_ && segment->base_offset() > manifest->back().base_offset;
  if (manifest_) co_return true;
  // A void manifest counts unless the log has been rolled since: then Apache Kafka may have compacted it.
  const bool has_its_size = facts + 1 != manifest->end() && facts->size_bytes == segment->size_bytes();
  if (log_.active().base_offset() <= manifest->back().base_offset && !MOLDAU_MUTANT("void-manifest-ignored"))
    co_return !has_its_size || facts[1].base_offset < next_base;
  // But a backup that was copied over the log brings its manifest too, and leaves the newer segments behind a gap.
  // Compaction hardly ever removes nothing but the end of a segment.
  if (has_its_size || MOLDAU_MUTANT("older-manifest-believed")) co_return false;
  co_return co_await is_dense(std::move(segment));
}

}  // namespace moldau::storage
