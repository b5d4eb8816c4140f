#include "replicas/arrival_times.h"

#include <algorithm>

namespace moldau::replicas {

void ArrivalTimes::record(Offset from, Offset to, int64_t now_ms) {
  constexpr int64_t resolution_ms = 500;
  if (spans_.empty() || spans_.back().end != from) {
    start_ = from;
    spans_.clear();
  } else {
    now_ms = std::max(now_ms, spans_.back().last_ms);  // the clock may have been set back
    if (now_ms - spans_.back().first_ms < resolution_ms) {
      spans_.back() = {to, spans_.back().first_ms, now_ms};
      return;
    }
  }
  if (spans_.size() == max_spans) {
    // Merges the two neighbors that span the least time for their age.
    const auto error_of = [&](size_t i) {
      return static_cast<double>(spans_[i].last_ms - spans_[i - 1].first_ms) /
             static_cast<double>(now_ms - spans_[i].last_ms + resolution_ms);
    };
    size_t best = 1;
    for (size_t i = 2; i < spans_.size(); ++i)
      if (error_of(i) < error_of(best)) best = i;
    spans_[best].first_ms = spans_[best - 1].first_ms;
    spans_.erase(spans_.begin() + static_cast<ptrdiff_t>(best) - 1);
  }
  spans_.push_back({to, now_ms, now_ms});
}

std::optional<std::pair<Offset, int64_t>> ArrivalTimes::earliest() const {
  return spans_.empty() ? std::nullopt : std::optional(std::pair(start_, spans_.front().first_ms));
}

std::optional<int64_t> ArrivalTimes::time_of(Offset offset, int64_t timestamp_ms) const {
  const auto span = std::ranges::upper_bound(spans_, offset, {}, &Span::end);
  if (offset < start_ || span == spans_.end()) return std::nullopt;
  if (timestamp_ms >= span->first_ms && timestamp_ms <= span->last_ms) return timestamp_ms;
  const Offset begin = span == spans_.begin() ? start_ : std::prev(span)->end;
  const double share = static_cast<double>(offset - begin) / static_cast<double>(span->end - begin);
  return span->first_ms + static_cast<int64_t>(share * static_cast<double>(span->last_ms - span->first_ms));
}

std::optional<Offset> ArrivalTimes::offset_at(int64_t time_ms) const {
  if (spans_.empty() || time_ms < spans_.front().first_ms) return std::nullopt;
  const auto span = std::ranges::lower_bound(spans_, time_ms, {}, &Span::last_ms);
  if (span == spans_.end()) return spans_.back().end;
  const Offset begin = span == spans_.begin() ? start_ : std::prev(span)->end;
  if (time_ms <= span->first_ms) return begin;
  const double share =
      static_cast<double>(time_ms - span->first_ms) / static_cast<double>(span->last_ms - span->first_ms);
  return begin + static_cast<int64_t>(share * static_cast<double>(span->end - begin - 1));
}

}  // namespace moldau::replicas
