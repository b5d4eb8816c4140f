// The rebalance steps of a streams group (KIP-1071). A change in membership, topology or topic metadata bumps the group
// epoch, which triggers a new target assignment, toward which each member is then reconciled. Each step adds its
// records to a StreamsGroupChange.
#pragma once

#include <optional>
#include <string>

#include "groups/consumer/consumer_rebalance.h"
#include "groups/shard_state.h"
#include "groups/streams/streams_group.h"

namespace moldau::groups {

// Returns the group config `streams.<name>`, falling back to the broker default.
[[nodiscard]] int32_t streams_setting(const EventContext& context, const std::string& group_id, const std::string& name,
                                      const metadata::BoundedSetting& broker_default);
// The configs that affect task assignment. Changing any of them triggers a new assignment.
[[nodiscard]] AssignmentConfigs assignment_configs(const EventContext& context, const std::string& group_id);

// Resolves the topology against the topic metadata if either has changed. Returns the metadata hash. Fails with
// STREAMS_INVALID_TOPOLOGY.
[[nodiscard]] result<int64_t, GroupError> update_configured_topology(EventContext& context, StreamsGroupChange& change);
// Bumps the group epoch if the members (`force_bump`), metadata hash, validated topology epoch or assignment configs
// have changed.
void update_streams_epoch(EventContext& context, StreamsGroupChange& change, bool force_bump, int64_t metadata_hash);
// Computes a new target assignment if the group epoch has advanced. Returns the reason if the assignment is delayed,
// otherwise null.
std::optional<std::string> update_streams_target(EventContext& context, StreamsGroupChange& change);
// Reconciles the member toward its target assignment. `owned` holds the tasks that the member reported in its
// heartbeat. Fails with FENCED_MEMBER_EPOCH if the member is in an unknown state and may still own tasks.
[[nodiscard]] result<void, GroupError> reconcile_streams_member(EventContext& context, StreamsGroupChange& change,
                                                                const std::string& member_id,
                                                                const std::optional<Tasks>& owned);

// Requests an append of the change's records. If there are none, updates only the transient state and returns null.
InFlightAppend* append_streams_change(EventContext& context, StreamsGroupChange change);
InFlightAppend* remove_streams_member(EventContext& context, const std::string& group_id, const StreamsGroup& group,
                                      const std::string& member_id);
void restart_streams_session(EventContext& context, const std::string& group_id, const std::string& member_id);

}  // namespace moldau::groups
