#include "tiers/verify/findings.h"

#include <algorithm>

namespace moldau::tiers {

using Kind = Finding::Kind;

namespace {

void check_objects(const RemoteSegmentPtr& segment, const StoredPartition& stored, PartitionCheck& check) {
  const size_t known = check.findings.size();
  for (const ObjectKind kind : {ObjectKind::log, ObjectKind::indexes, ObjectKind::manifest}) {
    const std::string key = object_key(*segment, kind);
    const auto found = std::ranges::lower_bound(stored.objects, key, {}, &objects::ObjectInfo::key);
    if (found == stored.objects.end() || found->key != key)
      check.findings.push_back(
          {Kind::missing_object, key,
           fmt::format("it is missing; offsets {} to {} need it", segment->base_offset, segment->end_offset - 1)});
    else if (kind == ObjectKind::log && found->size_bytes != segment->size_bytes)
      check.findings.push_back({Kind::damaged_object, key,
                                fmt::format("it has {} bytes instead of {}", found->size_bytes, segment->size_bytes)});
  }
  if (check.findings.size() == known) check.segments.push_back(segment);
}

void check_unrecorded(const StoredPartition& stored, const std::set<Uuid>& announced, PartitionCheck& check) {
  std::map<Uuid, std::string> unrecorded;  // the last key, which is the manifest if there is one
  for (const objects::ObjectInfo& object : stored.objects)
    if (const Uuid id = parse_object_key(object.key)->segment_id; !announced.contains(id)) unrecorded[id] = object.key;
  for (const auto& [id, key] : unrecorded)
    check.findings.push_back(
        is_manifest_key(key) ? Finding{Kind::unrecorded_segment, key, "no metadata record has it; --repair writes them"}
                             : Finding{Kind::orphan, key, "it has no manifest and no metadata record"});
}

}  // namespace

std::string_view Finding::kind_name() const {
  constexpr std::array<std::string_view, 11> names{
      "gap",           "missing-object",     "damaged-object", "no-point",      "outdated-point", "incomplete-point",
      "foreign-owner", "unrecorded-segment", "orphan",         "unknown-topic", "no-backup"};
  return names[static_cast<size_t>(kind)];
}

PartitionCheck check_partition(const PartitionState& partition, const StoredPartition& stored, const RemoteLog& before,
                               const RemoteLog& after, const std::set<Uuid>& announced) {
  PartitionCheck check;
  const OffsetRange remote{partition.log_start, std::max(partition.log_start, partition.local_start)};
  for (const OffsetRange& gap : after.gaps(remote, {after.infer_epochs(remote, partition.leader_epoch), remote.to}))
    check.findings.push_back({Kind::gap, fmt::format("{}-{}", partition.topic, partition.id.index),
                              fmt::format("no remote segment is recorded for offsets {} to {}", gap.from, gap.to - 1)});
  for (const RemoteSegmentPtr& segment : before.ending_from(partition.log_start + 1))
    if (const auto still = after.entries().find(segment->id);
        still != after.entries().end() && still->second.is_readable())
      check_objects(segment, stored, check);
  check_unrecorded(stored, announced, check);
  return check;
}

}  // namespace moldau::tiers
