#include "tiers/restore/partition_plan.h"

#include <algorithm>

namespace moldau::tiers {

namespace {

constexpr Offset unbounded_offset{INT64_MAX};

Offset first_tail_after(const std::vector<Tail>& tails, Offset offset) {
  Offset first = unbounded_offset;
  for (const Tail& tail : tails)
    if (tail.from > offset) first = std::min(first, tail.from);
  return first;
}

// Whether the backup had got to `offset`, and no segment had taken over from there.
bool has_tail_at(const std::vector<Tail>& tails, Offset offset) {
  return std::ranges::any_of(tails, [offset](const Tail& tail) { return tail.from <= offset && offset <= tail.to; });
}

// Retention deletes segments without telling the backup, so only leftovers show that the first ones are missed.
void start_at_first_object(const StoredLog& stored, Offset first_intact, PartitionPlan& plan) {
  Offset first = first_intact;
  for (const BrokenSegment& broken : stored.broken)
    if ((broken.has_manifest || !plan.tails.empty()) &&
        (broken.offsets.from >= plan.log_start || broken.offsets.to > plan.log_start))
      first = std::min(first, broken.offsets.from);
  if (first <= plan.log_start || first == unbounded_offset) return;
  plan.vanished = {plan.log_start, first};
  plan.log_start = plan.local_start = first;
}

// A leader uploads four segments at once, so a disaster can leave up to three complete ones after one that is not.
bool is_unfinished_upload(const StoredLog& stored, const PartitionPlan& plan, OffsetRange gap, size_t later_segments) {
  constexpr size_t max_later_segments = 3;
  const bool was_complete = std::ranges::any_of(stored.broken, [gap](const BrokenSegment& broken) {
    return broken.has_manifest && broken.offsets.from < gap.to &&
           (broken.offsets.from >= gap.from || broken.offsets.to > gap.from);
  });
  if (was_complete || later_segments > max_later_segments) return false;
  return has_tail_at(plan.tails, gap.from) ||
         (plan.last_segment != nullptr && first_tail_after(plan.tails, gap.from) == unbounded_offset);
}

void follow_segments(const StoredLog& stored, PartitionPlan& plan) {
  std::vector<RemoteSegmentPtr> whole;
  Offset segments_end = plan.log_start;
  for (const RemoteSegmentPtr& segment : stored.segments) {
    if (segment->end_offset <= plan.log_start || matching_end(*segment, stored.history) < segment->end_offset) continue;
    whole.push_back(segment);
    segments_end = std::max(segments_end, segment->end_offset);
  }
  std::ranges::sort(whole, {}, [](const auto& segment) { return std::pair(segment->base_offset, segment->id); });
  for (size_t i = 0; i < whole.size(); ++i) {
    if (whole[i]->end_offset <= plan.local_start) continue;
    if (const OffsetRange gap{plan.local_start, whole[i]->base_offset}; gap.from < gap.to) {
      const std::vector<Tail> chain = chain_from(gap.from, plan.tails);
      if (!chain.empty() && chain.back().to >= segments_end) return;
      plan.skips_segments = is_unfinished_upload(stored, plan, gap, whole.size() - i);
      if (plan.skips_segments) return;
      if (plan.last_segment == nullptr) start_at_first_object(stored, gap.to, plan);
    }
    plan.last_segment = whole[i];
    plan.local_start = whole[i]->end_offset;
  }
}

// Continues the log after last segments that cannot be used. Their offsets are then not reused, and their objects kept.
void pass_broken_segments(const StoredLog& stored, PartitionPlan& plan) {
  const Offset start = plan.local_start;
  if (!chain_from(start, plan.tails).empty()) return;
  const Offset next_tail = first_tail_after(plan.tails, start);
  for (const BrokenSegment& broken : stored.broken)
    if (broken.offsets.from >= start || broken.offsets.to > start)
      plan.local_start = std::max(plan.local_start, next_tail != unbounded_offset             ? next_tail
                                                    : broken.offsets.from < broken.offsets.to ? broken.offsets.to
                                                                                              : start);
  if (plan.local_start > start) plan.last_segment = nullptr;
}

}  // namespace

PartitionPlan plan_partition(const StoredLog& stored) {
  PartitionPlan plan{.log_start = stored.log_start};
  for (const Tail& tail : stored.tails) {
    if (!is_in_history(tail, stored.history)) continue;
    plan.tails.push_back(tail);
    plan.log_start = std::max(plan.log_start, tail.log_start);
  }
  plan.local_start = plan.log_start;
  follow_segments(stored, plan);
  if (stored.is_tiered && plan.last_segment == nullptr && !has_tail_at(plan.tails, plan.log_start))
    start_at_first_object(stored, first_tail_after(plan.tails, plan.log_start), plan);
  if (!plan.skips_segments) pass_broken_segments(stored, plan);
  RemoteLog remote;
  for (const RemoteSegmentPtr& segment : stored.segments) {
    remote.add(*segment, Offset(0));
    remote.change_state(segment->id, SegmentState::copied);
  }
  plan.gaps = remote.gaps({plan.log_start, plan.local_start}, stored.history);
  return plan;
}

}  // namespace moldau::tiers
