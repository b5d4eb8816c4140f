// The steps by which a streams group reacts to its members (KIP-1071). Who they are, the topology and the topics raise
// the group epoch, that leads to a new target assignment, and each member is brought closer to it. Each step adds its
// records to a StreamsGroupChange.
#pragma once

#include <optional>
#include <string>

#include "groups/consumer_rebalance.h"
#include "groups/shard_state.h"
#include "groups/streams_group.h"

namespace moldau::groups {

// Settings of one group: its own, else the broker's.
[[nodiscard]] int32_t streams_setting(const Turn& turn, const std::string& group_id, const std::string& name,
                                      const metadata::LimitedSetting& broker);
// Those by which tasks are assigned. Members get a new assignment when they change.
[[nodiscard]] AssignmentConfigs assignment_configs(const Turn& turn, const std::string& group_id);

// Fits the topology to the cluster's topics, if either has changed. Returns the hash of the topics. Fails with
// STREAMS_INVALID_TOPOLOGY.
[[nodiscard]] result<int64_t, Refusal> update_plan(Turn& turn, StreamsGroupChange& change);
// Raises the group epoch if the members have changed (`must_rise`), or anything else that matters.
void update_streams_epoch(Turn& turn, StreamsGroupChange& change, bool must_rise, int64_t metadata_hash);
// Computes a new target assignment for a new epoch. Returns why it has to wait; null: it need not.
std::optional<std::string> update_streams_target(Turn& turn, StreamsGroupChange& change);
// `owned`: the tasks that the member has, as it says.
[[nodiscard]] result<void, Refusal> reconcile_streams_member(Turn& turn, StreamsGroupChange& change,
                                                             const std::string& member_id,
                                                             const std::optional<Tasks>& owned);

// Requests the append of a change. If there is nothing to write, returns null and only keeps what is not stored.
InFlight* commit_streams(Turn& turn, StreamsGroupChange change);
InFlight* remove_streams_member(Turn& turn, const std::string& group_id, const StreamsGroup& group,
                                const std::string& member_id);
void restart_streams_session(Turn& turn, const std::string& group_id, const std::string& member_id);

}  // namespace moldau::groups
