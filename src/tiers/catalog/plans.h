// What a replica of a tiered partition should do next: upload, advance its log start offset, and delete segments and
// objects. Pure functions of the replica's state and the remote log. See docs/internals/tiered-storage.md.
#pragma once

#include <vector>

#include "objects/object_store.h"
#include "tiers/catalog/remote_log.h"

namespace moldau::tiers {

struct LocalSegment {
  OffsetRange offsets;
  uint64_t size_bytes = 0;  // committed bytes only
  int64_t max_timestamp_ms = -1;
  int64_t written_ms = INT64_MAX;  // the time of the last write, if remote.copy.lag.ms needs it
};

// A topic's settings, with defaults resolved. -1 means no limit.
struct TieringPolicy {
  bool is_tiered = false;  // remote.storage.enable
  bool deletes_on_disable = false;
  bool is_copy_disabled = false;
  int64_t retention_ms = -1;
  int64_t retention_bytes = -1;
  int64_t copy_lag_ms = 0;  // remote.copy.lag.ms; 0 uploads at once
  int64_t copy_lag_bytes = -1;
};

// A snapshot of a replica.
struct ReplicaView {
  std::string topic;
  PartitionId partition;
  TieringPolicy policy;
  bool is_leader = false;
  LeaderEpoch leader_epoch;
  History history;
  Offset log_start;
  Offset local_start;
  Offset last_stable;
  Offset retention_limit;              // nothing at or above it may expire
  std::vector<LocalSegment> segments;  // the last one is active
  int64_t now_ms = 0;                  // the clock for retention

  [[nodiscard]] OffsetRange remote_range() const { return {log_start, local_start}; }
};

// The offset up to which the local records are also in remote storage; at least the local start offset.
[[nodiscard]] Offset uploaded_end(const RemoteLog& remote, Offset local_start, const History& history);

// The local segments that are due for an upload, oldest first.
[[nodiscard]] std::vector<LocalSegment> plan_uploads(const ReplicaView& replica, const RemoteLog& remote);

// The log start offset that retention.ms and retention.bytes yield, with each record counted once. It also passes a gap
// at the start of the log if the records there were evidently deleted on purpose, but never merely because no segment
// is known for them.
[[nodiscard]] Offset plan_log_start(const ReplicaView& replica, const RemoteLog& remote);

// The segments that the leader should mark as deleted. It must have no upload in progress.
[[nodiscard]] std::vector<RemoteSegmentPtr> plan_deletions(const ReplicaView& replica, const RemoteLog& remote);

// The keys of the manifests among a partition's `listed` objects whose segments are not recorded as copied or beyond.
[[nodiscard]] std::vector<std::string> unrecorded_manifests(const RemoteLog& remote,
                                                            const std::vector<objects::ObjectInfo>& listed);
// `listed` must be sorted by key. Also checks the size of the records.
[[nodiscard]] bool has_all_objects(const RemoteSegment& segment, const std::vector<objects::ObjectInfo>& listed);

// An object without a metadata record may be a running upload whose record has not been seen yet.
inline constexpr int64_t min_orphan_age_ms = 86'400'000;

// The keys among the partition's `listed` objects that have no metadata record, are old, and hold nothing that is
// needed. `unrecorded` has the manifests among them that could be read.
[[nodiscard]] std::vector<std::string> plan_sweep(const ReplicaView& replica, const RemoteLog& remote,
                                                  const std::vector<objects::ObjectInfo>& listed,
                                                  const std::vector<RemoteSegment>& unrecorded);

}  // namespace moldau::tiers
