#include "tiers/catalog/remote_log.h"

#include <algorithm>

#include "base/work_meter.h"

namespace moldau::tiers {

uint64_t Span::size_below(Offset end) const {
  const auto offsets = static_cast<double>(segment->end_offset - segment->base_offset);
  return static_cast<uint64_t>(static_cast<double>(std::min(to, end) - from) / offsets * segment->size_bytes);
}

template <class Change>
void RemoteLog::update(Entry& entry, Change change) {
  const Entry before = entry;
  change();
  const RemoteSegment& segment = *entry.segment;
  const int copied = (entry.state == SegmentState::copied) - (before.state == SegmentState::copied);
  copied_count_ += static_cast<uint64_t>(copied);
  copied_bytes_ += static_cast<uint64_t>(copied) * segment.size_bytes;
  if (entry.is_readable() != before.is_readable()) set_readable(entry.segment, entry.is_readable());
  const bool exists = entry.state != SegmentState::deleted;
  if (exists && !entry.is_readable())
    unreadable_.insert(segment.id);
  else
    unreadable_.erase(segment.id);
  by_record_offset_.erase({before.record_offset, segment.id});
  if (exists) by_record_offset_.emplace(entry.record_offset, segment.id);
  ++version_;
}

void RemoteLog::set_readable(const RemoteSegmentPtr& segment, bool is_readable) {
  auto next = std::ranges::lower_bound(
      ordered_, std::pair(segment->base_offset, segment->id), {},
      [](const Ordered& entry) { return std::pair(entry.segment->base_offset, entry.segment->id); });
  next = is_readable ? ordered_.insert(next, {segment, no_offset}) : ordered_.erase(next);
  for (; next != ordered_.end(); ++next) {
    const Offset max_end = std::max(next->segment->end_offset, next == ordered_.begin() ? no_offset : next[-1].max_end);
    if (std::exchange(next->max_end, max_end) == max_end) break;
  }
  coverage_.reset();
}

void RemoteLog::add(RemoteSegment segment, Offset record_offset) {
  const auto [found, is_new] = entries_.try_emplace(segment.id);
  Entry& entry = found->second;
  if (topic_.empty()) topic_ = segment.topic;
  if (is_new) entry.segment = std::make_shared<const RemoteSegment>(std::move(segment));
  update(entry, [&] {
    (entry.state == SegmentState::copy_started ? entry.record_offset : entry.repeated_at) = record_offset;
  });
}

void RemoteLog::change_state(const Uuid& segment_id, SegmentState state) {
  const auto found = entries_.find(segment_id);
  if (found == entries_.end() || state < found->second.state) return;
  Entry& entry = found->second;
  if (entry.is_readable() && state > SegmentState::copied)
    deleted_end_ = std::max(deleted_end_, entry.segment->end_offset);
  update(entry, [&] {
    entry.state = state;
    if (entry.repeated_at != no_offset) entry.record_offset = std::exchange(entry.repeated_at, no_offset);
  });
  if (state == SegmentState::deleted) entries_.erase(found);
}

void RemoteLog::mark_missing(const Uuid& segment_id) {
  if (const auto found = entries_.find(segment_id); found != entries_.end())
    update(found->second, [&] { found->second.is_missing = true; });
}

void RemoteLog::unmark_missing() {
  for (const Uuid& id : std::set(unreadable_))
    if (Entry& entry = entries_.at(id); entry.is_missing) update(entry, [&] { entry.is_missing = false; });
}

std::vector<RemoteSegmentPtr> RemoteLog::containing(Offset offset) const {
  std::vector<RemoteSegmentPtr> found;
  for (auto it = std::ranges::upper_bound(ordered_, offset, {}, &Ordered::max_end);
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

std::optional<Span> RemoteLog::first_span(OffsetRange range, const History& history) const {
  while (range.from < range.to) {
    ++work_steps;
    if (std::optional<Span> span = find(range.from, history)) return span;
    const auto later = std::ranges::upper_bound(ordered_, range.from, {},
                                                [](const Ordered& entry) { return entry.segment->base_offset; });
    range.from = later == ordered_.end() ? range.to : later->segment->base_offset;
  }
  return std::nullopt;
}

std::vector<Span> RemoteLog::spans(OffsetRange range, const History& history) const {
  std::vector<Span> found;
  while (std::optional<Span> span = first_span(range, history)) {
    range.from = span->to;
    found.push_back(std::move(*span));
  }
  return found;
}

const RemoteLog::Coverage& RemoteLog::coverage(OffsetRange range, const History& history) const {
  if (coverage_ && coverage_->range == range &&
      std::min(coverage_->history.end, range.to) == std::min(history.end, range.to) &&
      std::ranges::equal(coverage_->history.epochs.entries(), history.epochs.entries()))
    return *coverage_;
  coverage_ = Coverage{range, history};
  while (const std::optional<Span> span = first_span(range, history)) {
    if (span->from > range.from) coverage_->gaps.push_back({range.from, span->from});
    coverage_->size_bytes += span->size_below(range.to);
    range.from = span->to;
  }
  if (range.from < range.to) coverage_->gaps.push_back(range);
  return *coverage_;
}

std::vector<OffsetRange> RemoteLog::gaps(OffsetRange range, const History& history) const {
  return coverage(range, history).gaps;
}

uint64_t RemoteLog::size_bytes(OffsetRange range, const History& history) const {
  return coverage(range, history).size_bytes;
}

std::vector<RemoteSegmentPtr> RemoteLog::beginning_outside(OffsetRange range) const {
  std::vector<RemoteSegmentPtr> found;
  auto first = ordered_.begin();
  for (; first != ordered_.end() && first->segment->base_offset < range.from; ++first) found.push_back(first->segment);
  for (auto last = ordered_.end(); last != first && last[-1].segment->base_offset >= range.to; --last)
    found.push_back(last[-1].segment);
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
  for (auto it = std::ranges::lower_bound(ordered_, offset, {}, &Ordered::max_end); it != ordered_.end(); ++it)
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
      const auto after =
          std::ranges::lower_bound(ordered_, last, {}, [](const Ordered& entry) { return entry.segment->base_offset; });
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
