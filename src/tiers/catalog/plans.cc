#include "tiers/catalog/plans.h"

#include <algorithm>
#include <ranges>
#include <set>

namespace moldau::tiers {

namespace {

// A stretch of the log that retention deletes as a whole.
using Stretch = LocalSegment;

bool has_expired(const ReplicaView& replica, int64_t max_timestamp_ms) {
  return replica.policy.retention_ms >= 0 && max_timestamp_ms < replica.now_ms - replica.policy.retention_ms;
}

// Whether the offsets are below the log start offset or in segments that belong to the replica's history entirely.
bool is_redundant(const ReplicaView& replica, const RemoteLog& remote, OffsetRange offsets) {
  if (offsets.to <= replica.log_start) return true;
  return uploaded_end(remote, std::max(offsets.from, replica.log_start), replica.history) >= offsets.to;
}

bool should_delete(const ReplicaView& replica, const RemoteLog& remote, const RemoteLog::Entry& entry) {
  const RemoteSegment& segment = *entry.segment;
  if (segment.last_epoch() > replica.leader_epoch) return false;  // this leader has been replaced
  if (entry.state == SegmentState::deletion_started) return false;
  if (!replica.policy.is_tiered) return replica.policy.deletes_on_disable;
  if (segment.end_offset <= replica.log_start) return true;
  // The record that finishes an earlier leader's attempt may still arrive, and a replica may then rely on it.
  if (!entry.is_readable() && is_redundant(replica, remote, {segment.base_offset, segment.end_offset})) return true;
  // A segment of a truncated history may hold the only copy of acknowledged records, so it is kept as long as any
  // other.
  const bool is_truncated =
      segment.base_offset >= replica.local_start && matching_end(segment, replica.history) == segment.base_offset;
  return is_truncated && has_expired(replica, segment.max_timestamp_ms);
}

}  // namespace

Offset uploaded_end(const RemoteLog& remote, Offset local_start, const History& history) {
  const std::vector<Span> spans = remote.whole_spans(local_start, history);
  return spans.empty() ? local_start : spans.back().to;
}

std::vector<LocalSegment> plan_uploads(const ReplicaView& replica, const RemoteLog& remote) {
  const TieringPolicy& policy = replica.policy;
  std::vector<LocalSegment> due;
  if (!policy.is_tiered || policy.is_copy_disabled) return due;
  uint64_t newer_bytes = 0;
  for (const LocalSegment& segment : replica.segments) newer_bytes += segment.size_bytes;
  Offset covered = replica.local_start;
  for (size_t i = 0; i + 1 < replica.segments.size(); ++i) {
    const LocalSegment& segment = replica.segments[i];
    newer_bytes -= segment.size_bytes;
    if (segment.offsets.to > covered) covered = uploaded_end(remote, covered, replica.history);
    if (segment.offsets.to <= covered) continue;
    if (segment.offsets.to > replica.last_stable) break;
    const int64_t newest_ms = std::min(segment.max_timestamp_ms, segment.written_ms);
    const bool is_old =
        policy.copy_lag_ms == 0 || (policy.copy_lag_ms > 0 && newest_ms <= replica.now_ms - policy.copy_lag_ms);
    const bool is_far_behind = policy.copy_lag_bytes >= 0 && std::cmp_greater_equal(newer_bytes, policy.copy_lag_bytes);
    const bool has_no_limit = policy.copy_lag_ms < 0 && policy.copy_lag_bytes < 0;
    if (!is_old && !is_far_behind && !has_no_limit) break;
    due.push_back(segment);
    covered = segment.offsets.to;
  }
  return due;
}

Offset plan_log_start(const ReplicaView& replica, const RemoteLog& remote) {
  Offset start = replica.log_start;
  if (!replica.policy.is_tiered) return start;
  const Offset remote_end = replica.local_start;
  std::optional<Span> span = remote.first_span(replica.remote_range(), replica.history);
  // A crash can revert the log start offset, and a follower may not have learned it before it was elected.
  const Offset first_known = span ? span->from : remote_end;
  const auto earliest_epoch = replica.history.epochs.earliest();
  const Offset deleted_end = std::max(remote.deleted_end(), earliest_epoch ? earliest_epoch->start_offset : start);
  start = std::max(start, std::min(first_known, deleted_end));

  auto local = replica.segments |
               std::views::filter([&](const Stretch& segment) { return segment.offsets.to > replica.log_start; });
  int64_t excess_bytes = INT64_MIN / 2;
  if (replica.policy.retention_bytes >= 0) {
    excess_bytes = static_cast<int64_t>(remote.size_bytes(replica.remote_range(), replica.history)) -
                   replica.policy.retention_bytes;
    for (const Stretch& stretch : local) excess_bytes += static_cast<int64_t>(stretch.size_bytes);
  }
  const auto expire = [&](const Stretch& stretch) {
    const bool is_active = stretch.offsets.from == replica.segments.back().offsets.from;
    if (is_active || stretch.offsets.to > replica.retention_limit) return false;
    if (std::cmp_less(excess_bytes, stretch.size_bytes) && !has_expired(replica, stretch.max_timestamp_ms))
      return false;
    excess_bytes -= static_cast<int64_t>(stretch.size_bytes);
    start = std::max(start, stretch.offsets.to);
    return true;
  };
  for (; span; span = remote.first_span({span->to, remote_end}, replica.history))
    if (!expire({{span->from, std::min(span->to, remote_end)},
                 span->size_below(remote_end),
                 span->segment->max_timestamp_ms}))
      return start;
  for (const Stretch& stretch : local)
    if (!expire(stretch)) break;
  return start;
}

std::vector<RemoteSegmentPtr> plan_deletions(const ReplicaView& replica, const RemoteLog& remote) {
  if (!replica.policy.is_tiered && !replica.policy.deletes_on_disable) return {};
  std::vector<RemoteSegmentPtr> segments =
      remote.beginning_outside(replica.policy.is_tiered ? replica.remote_range() : OffsetRange{});
  for (const Uuid& id : remote.unreadable()) segments.push_back(remote.entries().at(id).segment);
  std::erase_if(segments,
                [&](const auto& segment) { return !should_delete(replica, remote, remote.entries().at(segment->id)); });
  std::ranges::sort(segments, {}, [](const auto& segment) { return std::pair(segment->base_offset, segment->id); });
  return segments;
}

std::vector<std::string> unrecorded_manifests(const RemoteLog& remote, const std::vector<objects::ObjectInfo>& listed) {
  std::vector<std::string> keys;
  for (const objects::ObjectInfo& object : listed) {
    const auto name = parse_object_key(object.key);
    if (!name || name->kind != ObjectKind::manifest) continue;
    const auto entry = remote.entries().find(name->segment_id);
    if (entry == remote.entries().end() || entry->second.state == SegmentState::copy_started)
      keys.push_back(object.key);
  }
  return keys;
}

bool has_all_objects(const RemoteSegment& segment, const std::vector<objects::ObjectInfo>& listed) {
  return std::ranges::all_of(std::array{ObjectKind::log, ObjectKind::indexes, ObjectKind::manifest},
                             [&](ObjectKind kind) {
                               const std::string key = object_key(segment, kind);
                               const auto found = std::ranges::lower_bound(listed, key, {}, &objects::ObjectInfo::key);
                               return found != listed.end() && found->key == key &&
                                      (kind != ObjectKind::log || found->size_bytes == segment.size_bytes);
                             });
}

std::vector<std::string> plan_sweep(const ReplicaView& replica, const RemoteLog& remote,
                                    const std::vector<objects::ObjectInfo>& listed,
                                    const std::vector<RemoteSegment>& unrecorded) {
  std::set<Uuid> with_manifest;
  for (const objects::ObjectInfo& object : listed)
    if (const auto name = parse_object_key(object.key); name && name->kind == ObjectKind::manifest)
      with_manifest.insert(name->segment_id);
  std::vector<std::string> keys;
  for (const objects::ObjectInfo& object : listed) {
    const auto name = parse_object_key(object.key);
    const bool is_old = object.modified_ms < replica.now_ms - min_orphan_age_ms;
    if (!name || remote.entries().contains(name->segment_id) || !is_old) continue;
    const auto segment = std::ranges::find(unrecorded, name->segment_id, &RemoteSegment::id);
    if (segment == unrecorded.end() && with_manifest.contains(name->segment_id)) continue;
    // Without a manifest the end offset is unknown, so everything up to the local start offset must be covered.
    const Offset end =
        segment != unrecorded.end() ? segment->end_offset : std::max(name->base_offset + 1, replica.local_start);
    const bool is_needed = end > replica.log_start && !is_redundant(replica, remote, {name->base_offset, end});
    if (!is_needed) keys.push_back(object.key);
  }
  // Manifests go first, so that a segment with a manifest is always complete.
  std::ranges::partition(keys, is_manifest_key);
  return keys;
}

}  // namespace moldau::tiers
