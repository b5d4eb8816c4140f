// Checks for offset gaps between segments after recovery. Compaction leaves legitimate gaps, in which case the segment
// matches its manifest entry. Any other gap is either a torn tail from a power loss or corruption. See
// docs/internals/corruption.md.
#include <algorithm>
#include <utility>

#include "base/log.h"
#include "storage/batch_scanner.h"
#include "storage/log/recovery/log_loader.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

task<log_result<>> LogLoader::check_gaps() {
  const LogOptions& options = log_.options;
  for (const SegmentPtr& segment : all_segments(log_.segments)) {
    const SegmentPtr next = higher_segment(log_.segments, segment->base_offset());
    if (next == nullptr) break;
    const SegmentSummary* summary = manifest_entry(segment->base_offset());
    bool matches_manifest =
        summary != nullptr && summary != &manifest_->back() && summary->size_bytes == segment->size_bytes();
    // The last segment in the manifest may have grown since the manifest was written. If that segment's file is
    // missing, an offset gap is the only evidence of data loss.
    if (matches_manifest && summary + 1 == &manifest_->back())
      matches_manifest = summary[1].size_bytes > 0 || log_.segments.contains(summary[1].base_offset);
    const bool was_recovered = !all_writes_survived() && next->base_offset() >= options.recovery_point;
    if (matches_manifest || next->base_offset() <= options.log_start_offset ||
        !(options.keeps_manifest || was_recovered))
      continue;
    const auto end = co_await segment->read_next_offset();
    if (!end || *end >= next->base_offset()) continue;  // unreadable data is quarantined later
    const std::string message = fmt::format("offsets {} to {} are missing after {}", *end, next->base_offset() - 1,
                                            segment->path(FileKind::log));
    if (has_torn_tail(*segment, *end)) {
      log_warning("{}; they were never flushed", message);
      co_return co_await drop_segments_after(segment->base_offset(), false);
    }
    MOLDAU_CO_TRY(const bool is_corruption, co_await is_gap_corruption(segment, next->base_offset()));
    if (!is_corruption) continue;
    report_corruption(message, {.truncation_offset = segment->base_offset()});
    // Consumers must not silently skip the missing offsets, even if this is the only replica.
    if (segment->layout().is_dense) segment->layout().end_offset = next->base_offset();
  }
  co_return log_result<>{};
}

// A power loss can drop whole batches from the end of a closed segment while later segments survive.
bool LogLoader::has_torn_tail(Segment& segment, Offset end) const {
  if (all_writes_survived() || end < std::max(log_.options.recovery_point, min_written_end_offset_)) return false;
  const SegmentSummary* summary = manifest_entry(segment.base_offset());
  if (summary != nullptr && summary->size_bytes > segment.size_bytes()) return true;
  const bool is_compacted = log_.config().is_compacted;
  if (segment.layout().is_dense && !is_compacted) return true;
  // The crash may have interrupted a roll, leaving only empty segments after the offset gap. If later segments contain
  // batches, the gap may predate the crash, so those segments are kept.
  const bool is_last_with_records = std::all_of(log_.segments.upper_bound(segment.base_offset()), log_.segments.end(),
                                                [](const auto& later) { return later.second->size_bytes() == 0; });
  return is_last_with_records && (!is_compacted || summary != nullptr || may_have_crashed_in_first_roll());
}

bool LogLoader::may_have_crashed_in_first_roll() const {
  return log_.options.seal && !log_.options.had_clean_shutdown && !manifest_ && log_.segments.size() == 2 &&
         log_.segments.rbegin()->second->size_bytes() == 0;
}

static task<log_result<bool>> is_dense(SegmentPtr segment) {
  MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
  SegmentLayout layout = SegmentLayout::for_empty_segment(segment->base_offset());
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

task<log_result<bool>> LogLoader::is_gap_corruption(SegmentPtr segment, Offset next_base) {
  const bool is_compacted = log_.config().is_compacted;
  if (!log_.options.keeps_manifest) co_return segment->layout().is_dense && !is_compacted;
  if (is_manifest_corrupt_) co_return true;
  // An empty manifest means that `moldau log salvage` left the offset gaps.
  if (manifest_ && manifest_->empty()) co_return false;
  if (!is_compacted) co_return true;  // a false positive if the log used to be compacted
  const auto& manifest = manifest_ ? manifest_ : untrusted_manifest_;
  // Without a manifest, an offset gap is legitimate only if there is no seal either, which means that Apache Kafka
  // wrote this log.
  if (!manifest || manifest->empty()) co_return log_.options.seal.has_value();
  const auto summary = std::ranges::find(*manifest, segment->base_offset(), &SegmentSummary::base_offset);
  // Compaction removes a segment from the manifest while replacing it, so an unlisted segment indicates corruption only
  // if it follows the last listed segment.
  if (summary == manifest->end()) co_return manifest_ && segment->base_offset() > manifest->back().base_offset;
  if (manifest_) co_return true;
  // Even without a valid seal, the manifest still applies unless the log has rolled since the manifest was written.
  // After a roll, Apache Kafka may have compacted the log.
  const bool has_listed_size = summary + 1 != manifest->end() && summary->size_bytes == segment->size_bytes();
  if (log_.active().base_offset() <= manifest->back().base_offset)
    co_return !has_listed_size || summary[1].base_offset < next_base;
  // The log has rolled since the manifest was written. Either Apache Kafka compacted the segment, or a backup was
  // copied over the log, restoring an old manifest and leaving an offset gap before the newer segments. Compaction
  // rarely removes only the end of a segment, so a segment without internal gaps indicates a backup.
  if (has_listed_size) co_return false;
  co_return co_await is_dense(std::move(segment));
}

}  // namespace moldau::storage
