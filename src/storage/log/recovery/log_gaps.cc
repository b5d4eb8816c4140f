// Collects the evidence about offset gaps before and between segments, after recovery. See recovery_table.h.
#include <algorithm>

#include "base/log.h"
#include "storage/log/recovery/log_loader.h"

namespace moldau::storage {

using namespace recovery;  // NOLINT(google-build-using-namespace)
using runtime::task;

// The base offset of the first listed segment in [from, to) that had records, or no_offset.
Offset LogLoader::first_listed_in(Offset from, Offset to) const {
  auto it = std::ranges::lower_bound(manifest_, from, {}, &SegmentSummary::base_offset);
  while (it != manifest_.end() && it->base_offset < to && it->size_bytes == 0) ++it;
  return it != manifest_.end() && it->base_offset < to ? it->base_offset : no_offset;
}

Listing LogLoader::listing_of(const Segment& segment, Offset next_base) const {
  if (first_listed_in(segment.base_offset() + 1, next_base) != no_offset) return Listing::next_is_missing;
  const auto entry = std::ranges::lower_bound(manifest_, segment.base_offset(), {}, &SegmentSummary::base_offset);
  if (entry == manifest_.end()) return Listing::none;
  if (entry->base_offset != segment.base_offset()) return Listing::omitted;
  if (entry->size_bytes > segment.size_bytes()) return Listing::longer;
  // The last listed segment may have grown since, so its size says nothing about a gap where it begins or ends.
  const bool is_closed = manifest_.back().base_offset >= next_base;
  return is_closed && entry->size_bytes == segment.size_bytes() ? Listing::same : Listing::changed;
}

task<log_result<>> LogLoader::check_gaps() {
  const LogOptions& options = log_.options;
  if (options.keeps_manifest && !log_.segments.empty()) check_head();
  for (const SegmentPtr& segment : all_segments(log_.segments)) {
    const auto later = log_.segments.upper_bound(segment->base_offset());
    if (later == log_.segments.end()) break;
    const Offset next_base = later->first;
    Evidence evidence = evidence_of(Finding::gap, segment->base_offset());
    evidence.listing = listing_of(*segment, next_base);
    const bool was_recovered = !all_writes_survived() && next_base >= options.recovery_point;
    // Avoid reading the segment where the answer cannot matter.
    if (evidence.listing == Listing::same || next_base <= options.log_start_offset ||
        !(options.keeps_manifest || was_recovered))
      continue;
    const bool is_missing = evidence.listing == Listing::next_is_missing && manifest_state_ == Manifest::current;
    const Offset end = (co_await segment->read_next_offset()).value_or(next_base);  // quarantined later if unreadable
    if (end >= next_base && !is_missing) continue;
    evidence.is_flushed = end < flushed_end();
    evidence.is_cleaned = next_base <= options.cleaner_offset;
    evidence.is_dense = segment->layout().is_dense;
    evidence.is_last = std::all_of(later, log_.segments.end(), [](auto& at) { return at.second->size_bytes() == 0; });
    const Verdict verdict =
        judge(evidence, is_missing ? first_listed_in(segment->base_offset() + 1, next_base) : segment->base_offset(),
              fmt::format("offsets {} to {} are missing after {}", end, next_base - 1, segment->path(FileKind::log)));
    if (verdict == Verdict::truncate) co_return co_await drop_segments_after(segment->base_offset(), false);
    // Consumers must not silently skip the missing offsets, even if this is the only replica.
    if (verdict == Verdict::corrupt) segment->layout().end_offset = next_base;
  }
  co_return log_result<>{};
}

// Without a manifest, the leader epochs show where the log began: retention truncates them before it deletes segments,
// unless those move to remote storage.
void LogLoader::check_head() {
  const Offset first = log_.segments.begin()->first;
  Offset begin = no_offset;
  if (manifest_state_ == Manifest::current)
    begin = first_listed_in(Offset(0), first);
  else if (manifest_state_ != Manifest::salvaged && !log_.config().is_tiered && log_.epochs.earliest())
    begin = log_.epochs.earliest()->start_offset;
  if (begin != no_offset && std::max(begin, log_.options.log_start_offset) < first)
    judge(evidence_of(Finding::missing_head, begin), begin,
          fmt::format("the segments with offsets {} to {} are missing", begin, first - 1));
}

}  // namespace moldau::storage
