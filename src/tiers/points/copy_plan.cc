#include "tiers/points/copy_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <unordered_map>

namespace moldau::tiers {

namespace {

Offset epoch_start_below(const LeaderEpochs& epochs, Offset offset) {
  Offset start(0);
  for (const EpochEntry& entry : epochs.entries())
    if (entry.start_offset < offset) start = entry.start_offset;
  return start;
}

History history_at(const PartitionCut& cut) {
  History history{.end = Offset(cut.end_offset)};
  for (const auto& entry : cut.epochs)
    if (entry.leader_epoch >= 0 && entry.start_offset >= 0)
      (void)history.epochs.assign(LeaderEpoch(entry.leader_epoch), Offset(entry.start_offset));
  return history;
}

// A restored log continues with the producer state at the end of its last segment, so that one must be whole.
std::vector<SegmentRef> usable_segments(const RemoteLog& remote, Offset start, const History& history,
                                        const CopyRules& rules) {
  std::vector<SegmentRef> segments;
  size_t whole_count = 0;
  for (const Span& span : remote.spans({start, history.end}, history)) {
    const RemoteSegment& segment = *span.segment;
    if (span.from != std::exchange(start, span.to) || rules.missing.contains(segment.id)) break;
    segments.push_back({segment.id, segment.base_offset, span.to, segment.size_bytes});
    if (span.reaches_segment_end()) whole_count = segments.size();
  }
  segments.resize(whole_count);
  return segments;
}

// Keeps the extents of `previous` that continue the segments, up to `limit`.
void keep_extents(const PartitionBackup& previous, Offset limit, const CopyRules& rules, PartitionBackup& kept) {
  kept.extents.clear();
  kept.end = kept.segments_end();
  for (const Extent& extent : previous.extents) {
    if (extent.to <= kept.end) continue;
    if (extent.from > kept.end || extent.to > limit || rules.missing.contains(extent.pack)) break;
    kept.extents.push_back(extent);
    kept.end = extent.to;
  }
}

// The first of the last extents that are merged, or the end. A merge multiplies the size of its first extent by at
// least `merged_extents`, so a record is rarely copied again.
size_t first_merged(const std::vector<Extent>& extents, const CopyRules& rules) {
  size_t first = extents.size();
  uint64_t total_bytes = 0;
  for (size_t i = extents.size(); i > 0 && extents[i - 1].size_bytes < rules.small_bytes; --i) {
    total_bytes += extents[i - 1].size_bytes;
    if (extents.size() - i + 1 >= rules.merged_extents &&
        uint64_t{extents[i - 1].size_bytes} * rules.merged_extents <= total_bytes)
      first = i - 1;
  }
  return first;
}

void plan_rewrites(const PartitionBackup& kept, Offset local_start, const CopyRules& rules, CopyOrder& order) {
  const size_t merged = first_merged(kept.extents, rules);
  for (size_t i = 0; i < kept.extents.size(); ++i) {
    const Extent& extent = kept.extents[i];
    const Offset from = std::max(extent.from, kept.segments_end());
    if (from < local_start || (i < merged && !rules.stale.contains(extent.pack))) continue;
    if (order.rewrites.empty() || order.rewrites.back().to_offset != from.value())
      order.rewrites.push_back({.from_offset = from.value(), .is_old = i < merged});
    order.rewrites.back().to_offset = extent.to.value();
  }
}

// An extent that begins below the log start offset has an unknown number of deleted bytes.
void plan_compaction_check(const PartitionBackup& kept, CopyOrder& order) {
  order.check_from = kept.end.value();
  for (const Extent& extent : kept.extents) {
    if (extent.from < kept.log_start) continue;
    order.check_from = std::min(order.check_from, extent.from.value());
    order.check_bytes += extent.size_bytes;
  }
}

}  // namespace

Offset comparable_start(const History& log, Offset start) {
  const auto earliest = log.epochs.earliest();
  return earliest ? std::max(start, earliest->start_offset) : start;
}

Offset common_end(const History& a, const History& b, Offset start) {
  Offset end = std::min(a.end, b.end);
  while (end > start && a.epochs.epoch_of(end - 1) != b.epochs.epoch_of(end - 1))
    end = std::max(epoch_start_below(a.epochs, end), epoch_start_below(b.epochs, end));
  return std::max(end, start);
}

result<CopyPlan, std::string> plan_copy(const PartitionBackup& previous, const PartitionCut& cut,
                                        const RemoteLog* remote, const CopyRules& rules) {
  const History history = history_at(cut);
  const Offset local_start(cut.local_start_offset);
  if (!cut.is_usable || (!cut.lack.empty() && history.end <= previous.end)) return fail(std::string(cut.lack));
  if (cut.log_start_offset < 0 || cut.log_start_offset > cut.end_offset) return fail(std::string("its cut is invalid"));
  CopyPlan plan;
  PartitionBackup& kept = plan.kept;
  // A crash can revert a log start offset.
  kept.log_start = std::max(Offset(cut.log_start_offset), previous.log_start);
  const Offset compared_start = comparable_start(history, kept.log_start);
  const Offset shared_end = common_end(previous.history(), history, compared_start);
  const bool has_diverged = history.end < previous.end || shared_end < previous.end;
  // The batches of a compacted log do not show where each epoch began, so a new replica's epochs can differ.
  plan.has_diverged = has_diverged && (history.end < previous.end || !cut.is_compacted);
  const bool is_unrelated = has_diverged && shared_end == compared_start;
  if (is_unrelated) kept.log_start = Offset(cut.log_start_offset);
  const Offset limit = is_unrelated ? Offset(0) : shared_end;

  if (remote != nullptr) {
    // Retention may have run since the cut.
    if (kept.log_start < local_start && !remote->find(kept.log_start, history))
      kept.log_start = std::clamp(remote->deleted_end(), kept.log_start, history.end);
    kept.segments = usable_segments(*remote, kept.log_start, history, rules);
  }
  keep_extents(previous, limit, rules, kept);
  if (kept.end < local_start) {  // __remote_log_metadata may be offline, or have lost records
    kept.segments = previous.segments;
    std::erase_if(kept.segments, [&](const SegmentRef& segment) { return segment.end_offset <= kept.log_start; });
    const auto is_unusable = [&](const SegmentRef& segment) {
      return segment.end_offset > limit || rules.missing.contains(segment.id);
    };
    const Offset catalog_end = kept.end;
    if (std::ranges::any_of(kept.segments, is_unusable)) kept.segments.clear();
    keep_extents(previous, limit, rules, kept);
    if (kept.end < local_start)
      return fail(fmt::format("no remote segment in the store is known to hold offset {}", catalog_end));
  }

  kept.epochs.assign(history.epochs.entries().begin(), history.epochs.entries().end());
  kept.compacted_bytes = cut.is_compacted ? cut.size_bytes : 0;
  if (kept.end == previous.end && !has_diverged) kept.last_batch_crc = previous.last_batch_crc;
  CopyOrder order{.topic_id = cut.topic_id,
                  .partition_index = cut.partition_index,
                  .first_offset = kept.segments_end().value(),
                  .new_from = kept.end.value(),
                  .last_batch_crc = cut.is_compacted ? -1 : kept.last_batch_crc};
  // A leader lowers the epochs of records from the store if the metadata was rolled back. Checksums stay the same,
  // so the copy decides.
  if (plan.has_diverged && kept.end < previous.end && previous.end <= history.end &&
      history.epochs.epoch_of(previous.end - 1) < previous.history().epochs.epoch_of(previous.end - 1)) {
    plan.has_diverged = false;
    order.sought_end = previous.end.value();
    order.sought_crc = previous.last_batch_crc;
  }
  plan_rewrites(kept, local_start, rules, order);
  if (cut.is_compacted || previous.compacted_bytes > 0) plan_compaction_check(kept, order);
  if (kept.end < history.end || !order.rewrites.empty() || kept.compacted_bytes != previous.compacted_bytes)
    plan.order = std::move(order);
  return plan;
}

result<PartitionBackup, std::string> apply_copy(PartitionBackup kept, const PartitionCut& cut,
                                                const PartitionCopy& copy, std::span<const Uuid> packs) {
  const auto mismatch = [] { return fail(std::string("its leader has copied other offsets than it should")); };
  std::map<Offset, Extent> extents;  // by end
  for (const Extent& extent : kept.extents) extents[extent.to] = extent;
  for (const auto& added : copy.extents) {
    if (added.pack_index >= std::ssize(packs) || added.from_offset >= added.to_offset) return mismatch();
    const Extent extent{Offset(added.from_offset),
                        Offset(added.to_offset),
                        added.pack_index < 0 ? zero_uuid : packs[static_cast<size_t>(added.pack_index)],
                        added.position,
                        added.size_bytes,
                        added.crc};
    for (auto it = extents.upper_bound(extent.from); it != extents.end() && it->second.from < extent.to;)
      it = extents.erase(it);
    extents[extent.to] = extent;
  }
  if (Offset(copy.end_offset) != kept.end || copy.has_diverged) kept.last_batch_crc = copy.last_batch_crc;
  kept.extents.clear();
  kept.end = kept.segments_end();
  for (const auto& [to, extent] : extents) {
    if (extent.from > kept.end || to <= kept.end) return mismatch();
    kept.extents.push_back(extent);
    kept.end = to;
  }
  if (kept.end.value() != copy.end_offset || copy.end_offset > cut.end_offset) return mismatch();
  if (copy.end_offset == cut.end_offset)
    for (const int64_t id : cut.committing_producer_ids) kept.committing.emplace_back(id);
  return kept;
}

Upkeep upkeep_of(const PartitionBackup& previous, bool is_compacted, const CopyRules& rules) {
  const auto has_extent_in = [&](const std::set<Uuid>& packs) {
    return !packs.empty() &&
           std::ranges::any_of(previous.extents, [&](const Extent& extent) { return packs.contains(extent.pack); });
  };
  const bool has_changed_kind = !previous.segments.empty() || (!is_compacted && previous.compacted_bytes > 0);
  if (has_changed_kind || has_extent_in(rules.missing)) return Upkeep::repair;
  return has_extent_in(rules.stale) ? Upkeep::rewrite : Upkeep::none;
}

static LeaderEpoch last_epoch_of(const PartitionBackup& backup) {
  LeaderEpoch last = no_leader_epoch;
  if (backup.log_start == backup.end) return last;
  for (const EpochEntry& entry : backup.epochs)
    if (entry.start_offset < backup.end) last = entry.epoch;
  return last;
}

ExpectedLog expected_log_of(const PartitionBackup& previous, bool is_compacted) {
  return {.log_start_offset = previous.log_start.value(),
          .end_offset = previous.end.value(),
          .last_epoch = last_epoch_of(previous).value(),
          .compacted_bytes = is_compacted ? previous.compacted_bytes : -1};
}

// A crash can revert a log start offset.
bool is_as_expected(const storage::LogSummary& log, const ExpectedLog& expected) {
  return log.start.value() <= expected.log_start_offset && log.end.value() == expected.end_offset &&
         (expected.log_start_offset == expected.end_offset || log.last_epoch.epoch.value() == expected.last_epoch) &&
         (expected.compacted_bytes < 0 || std::cmp_equal(log.size_bytes, expected.compacted_bytes));
}

bool continues(const storage::LogSummary& log, const PartitionBackup& backup) {
  return backup.end <= log.end &&
         (backup.end <= std::max(log.start, backup.log_start) || last_epoch_of(backup) == log.last_epoch.epoch);
}

std::set<Uuid> find_stale_packs(const Table& table, int64_t before_ms) {
  std::unordered_map<Uuid, uint64_t> needed_bytes;
  for (const auto& [id, backup] : table.partitions)
    for (const Extent& extent : backup->extents)
      if (extent.from >= backup->segments_end()) needed_bytes[extent.pack] += extent.size_bytes;
  std::set<Uuid> stale;
  for (const auto& [id, pack] : table.packs)
    if (pack.written_ms < before_ms && needed_bytes[id] < pack.size_bytes) stale.insert(id);
  return stale;
}

}  // namespace moldau::tiers
