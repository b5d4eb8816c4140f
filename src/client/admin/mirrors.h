// Creates, changes and describes the mirrors of a Moldau cluster (docs/mirroring.md). Call on the shard that owns the
// Cluster.
#pragma once

#include <functional>
#include <set>

#include "client/cluster.h"
#include "protocol/messages/alter_mirror_request.h"
#include "protocol/messages/alter_mirror_response.h"
#include "protocol/messages/describe_mirrors_response.h"
#include "protocol/mirror_action.h"

namespace moldau::client {

using MirrorStatus = protocol::DescribeMirrorsResponse::Mirror;
using MirrorTopic = protocol::DescribeMirrorsResponse::Topic;
using MirrorPartition = protocol::DescribeMirrorsResponse::Partition;

// Repeats the request until all of it is applied.
task<client_result<protocol::AlterMirrorResponse>> alter_mirror(Cluster& cluster, protocol::MirrorAction action,
                                                                protocol::AlterMirrorRequest request);

// Moves all groups back to the truncations of `request`, and returns the ids of those that were beyond them.
task<client_result<std::set<std::string>>> rewind_mirror_groups(Cluster& cluster, protocol::AlterMirrorRequest request);

// Merges what all brokers say. A partition whose leader did not respond is WAITING. Empty on Apache Kafka.
task<client_result<std::vector<MirrorStatus>>> describe_mirrors(Cluster& cluster);
// Fails with RESOURCE_NOT_FOUND if there is no such mirror. With `syncs_first`, the brokers sync before they respond.
task<client_result<MirrorStatus>> describe_mirror(Cluster& cluster, std::string name, bool syncs_first = false);

// Empty if it is not set.
[[nodiscard]] std::string setting_of(const MirrorStatus& mirror, std::string_view key);
[[nodiscard]] std::set<std::string> read_only_topics(const std::vector<MirrorStatus>& mirrors);
// In records, as last seen.
[[nodiscard]] inline int64_t lag_of(const MirrorPartition& partition) {
  return partition.state == "STOPPED" ? 0 : std::max<int64_t>(partition.source_end_offset - partition.end_offset, 0);
}

// Waits until these topics, or all if there are none, can be stopped without loss: the source's end offsets have stood
// still for two seconds, everything up to them is committed here, no transaction is open, and the group offsets are
// synced. Calls `on_wait` with what is missing; fails with that at the deadline, or at once if waiting cannot help.
task<client_result<MirrorStatus>> await_cut_over(Cluster& cluster, std::string name, std::vector<std::string> topics,
                                                 int64_t deadline_us, std::function<void(const std::string&)> on_wait);

}  // namespace moldau::client
