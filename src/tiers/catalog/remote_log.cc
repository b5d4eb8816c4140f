#include "tiers/catalog/remote_log.h"

#include <algorithm>

namespace moldau::tiers {

void RemoteLog::add(RemoteSegment segment, Offset record_offset) {
  const auto [found, is_new] = entries_.try_emplace(segment.id);
  Entry& entry = found->second;
  if (topic_.empty()) topic_ = segment.topic;
  if (is_new) entry.segment = std::make_shared<const RemoteSegment>(std::move(segment));
  (entry.state == SegmentState::copy_started ? entry.record_offset : entry.repeated_at) = record_offset;
  ++version_;
}

void RemoteLog::change_state(const Uuid& segment_id, SegmentState state) {
  const auto found = entries_.find(segment_id);
  if (found == entries_.end() || state < found->second.state) return;
  Entry& entry = found->second;
  if (entry.is_readable() && state > SegmentState::copied)
    deleted_end_ = std::max(deleted_end_, entry.segment->end_offset);
  entry.state = state;
  if (entry.repeated_at != no_offset) entry.record_offset = std::exchange(entry.repeated_at, no_offset);
  if (state == SegmentState::deleted) entries_.erase(found);
  ++version_;
}

void RemoteLog::mark_missing(const Uuid& segment_id) {
  if (const auto found = entries_.find(segment_id); found != entries_.end()) found->second.is_missing = true;
  ++version_;
}

void RemoteLog::unmark_missing() {
  for (auto& [id, entry] : entries_)
    if (std::exchange(entry.is_missing, false)) ++version_;
}

const std::vector<RemoteLog::Ordered>& RemoteLog::ordered() const {
  if (std::exchange(ordered_version_, version_) == version_) return ordered_;
  ordered_.clear();
  for (const auto& [id, entry] : entries_)
    if (entry.is_readable()) ordered_.push_back({entry.segment, entry.segment->end_offset});
  std::ranges::sort(ordered_, {},
                    [](const Ordered& entry) { return std::pair(entry.segment->base_offset, entry.segment->id); });
  for (size_t i = 1; i < ordered_.size(); ++i)
    ordered_[i].max_end = std::max(ordered_[i].max_end, ordered_[i - 1].max_end);
  return ordered_;
}

std::vector<RemoteSegmentPtr> RemoteLog::containing(Offset offset) const {
  std::vector<RemoteSegmentPtr> found;
  for (auto it = std::ranges::upper_bound(ordered(), offset, {}, &Ordered::max_end);
       it != ordered_.end() && it->segment->base_offset <= offset; ++it)
    if (it->segment->end_offset > offset) found.push_back(it->segment);
  return found;
}

std::optional<Span> RemoteLog::find(Offset offset, const History& history) const {
  std::optional<Span> best;
  const auto rank = [](const Span& span) {
    return std::tuple(span.to, span.reaches_segment_end(), span.segment->event_timestamp_ms);
  };
  for (const RemoteSegmentPtr& segment : containing(offset)) {
    const Span span{segment, offset, matching_end(*segment, history)};
    if (span.to > offset && (!best || rank(span) > rank(*best))) best = span;
  }
  return best;
}

std::vector<Span> RemoteLog::spans(OffsetRange range, const History& history) const {
  std::vector<Span> found;
  for (Offset next = range.from; next < range.to;) {
    if (std::optional<Span> span = find(next, history)) {
      next = span->to;
      found.push_back(std::move(*span));
      continue;
    }
    const auto later =
        std::ranges::upper_bound(ordered(), next, {}, [](const Ordered& entry) { return entry.segment->base_offset; });
    next = later == ordered_.end() ? range.to : later->segment->base_offset;
  }
  return found;
}

std::vector<OffsetRange> RemoteLog::gaps(OffsetRange range, const History& history) const {
  std::vector<OffsetRange> found;
  for (const Span& span : spans(range, history)) {
    if (span.from > range.from) found.push_back({range.from, span.from});
    range.from = span.to;
  }
  if (range.from < range.to) found.push_back(range);
  return found;
}

std::vector<Span> RemoteLog::whole_spans(Offset from, const History& history) const {
  std::vector<Span> found;
  while (true) {
    Span best{nullptr, from, from};
    for (const RemoteSegmentPtr& segment : containing(from))
      if (segment->end_offset > best.to && matching_end(*segment, history) == segment->end_offset)
        best = {segment, from, segment->end_offset};
    if (best.segment == nullptr) return found;
    from = best.to;
    found.push_back(std::move(best));
  }
}

std::vector<RemoteSegmentPtr> RemoteLog::ending_from(Offset offset) const {
  std::vector<RemoteSegmentPtr> found;
  for (auto it = std::ranges::lower_bound(ordered(), offset, {}, &Ordered::max_end); it != ordered_.end(); ++it)
    if (it->segment->end_offset >= offset) found.push_back(it->segment);
  std::ranges::sort(found, {}, [](const auto& segment) {
    return std::tuple(segment->end_offset, segment->event_timestamp_ms, segment->id);
  });
  return found;
}

LeaderEpochs RemoteLog::infer_epochs(OffsetRange range, LeaderEpoch last_epoch) const {
  std::vector<EpochEntry> backward;
  while (range.to > range.from) {
    const Offset last = range.to - 1;
    const auto epoch_in = [&](const RemoteSegmentPtr& segment) {
      const LeaderEpoch epoch = segment->epochs.epoch_of(last).value_or(no_leader_epoch);
      return epoch <= last_epoch ? epoch : no_leader_epoch;
    };
    const std::vector<RemoteSegmentPtr> candidates = containing(last);
    const auto newest = std::ranges::max_element(candidates, {}, epoch_in);
    if (newest == candidates.end() || epoch_in(*newest) == no_leader_epoch) {
      // Continue below the gap.
      const auto after = std::ranges::lower_bound(ordered(), last, {},
                                                  [](const Ordered& entry) { return entry.segment->base_offset; });
      range.to = after == ordered_.begin() ? range.from : std::min(std::prev(after)->max_end, last);
      if (!candidates.empty()) range.to = std::min(range.to, candidates.back()->base_offset);
      continue;
    }
    const auto entries = (*newest)->epochs.entries();
    for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry)
      if (entry->start_offset <= last) backward.push_back(*entry);
    range.to = entries.front().start_offset;
    last_epoch = entries.front().epoch;
  }
  LeaderEpochs epochs;
  for (auto entry = backward.rbegin(); entry != backward.rend(); ++entry)
    (void)epochs.assign(entry->epoch, entry->start_offset);
  return epochs;
}

}  // namespace moldau::tiers
