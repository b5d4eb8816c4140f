// Request handlers, each defined in the file of the same name. A handler either adds its response to
// EventContext::output or defers the response. step() calls the handlers only while the shard is running.
#pragma once

#include <span>

#include "groups/shard_state.h"

namespace moldau::groups {

void join_group(Turn& turn, const Call& call, const protocol::JoinGroupRequest& request);
void sync_group(Turn& turn, const Call& call, const protocol::SyncGroupRequest& request);
void heartbeat(Turn& turn, const Call& call, const protocol::HeartbeatRequest& request);
void leave_group(Turn& turn, const Call& call, const protocol::LeaveGroupRequest& request);
void describe_groups(Turn& turn, const Call& call, const protocol::DescribeGroupsRequest& request);
void list_groups(Turn& turn, const Call& call, const GroupPage& request);
void delete_groups(Turn& turn, const Call& call, const protocol::DeleteGroupsRequest& request);
void offset_commit(Turn& turn, const Call& call, const protocol::OffsetCommitRequest& request);
void offset_fetch(Turn& turn, const Call& call, const OffsetFetchGroup& request);
void offset_delete(Turn& turn, const Call& call, const protocol::OffsetDeleteRequest& request);
void txn_offset_commit(Turn& turn, const Call& call, const TransactionalCommit& commit);
void consumer_heartbeat(Turn& turn, const Call& call, const ConsumerHeartbeat& heartbeat);
void describe_consumer_groups(Turn& turn, const Call& call, const protocol::ConsumerGroupDescribeRequest& request);
void share_heartbeat(Turn& turn, const Call& call, const protocol::ShareGroupHeartbeatRequest& request);
void describe_share_groups(Turn& turn, const Call& call, const protocol::ShareGroupDescribeRequest& request);
void streams_heartbeat(Turn& turn, const Call& call, const protocol::StreamsGroupHeartbeatRequest& request);
void describe_streams_groups(Turn& turn, const Call& call, const protocol::StreamsGroupDescribeRequest& request);
void share_group_topics(Turn& turn, const Call& call, const ShareGroupTopicsRequest& request);
void end_transaction(Turn& turn, const Call& call, const protocol::TransactionMarker& marker);

void restart_share_sessions(Turn& turn, const std::string& group_id, const ShareGroup& group);
void share_session_expired(Turn& turn, const std::string& group_id, const std::string& member_id);
void restart_streams_sessions(Turn& turn, const std::string& group_id, const StreamsGroup& group);
// Removes a member whose session expired or that did not revoke its tasks within the rebalance timeout.
void on_streams_timeout(Turn& turn, const DeadlineKey& key);
void on_share_state_initialized(Turn& turn, const std::string& group_id, const Partitions& partitions);

// Deletes expired offsets, and empty groups that have no offsets left (KIP-211).
void expire_offsets(Turn& turn);
void schedule_expiry(Turn& turn);
void delete_topics(Turn& turn, std::span<const DeletedTopic> topics);

// Handlers for the three possible outcomes of an append.
void commit_append(Turn& turn, AppendId id);
void revert_appends(Turn& turn, AppendId first, ErrorCode error);  // `first` and all later appends
void time_out_append(Turn& turn, AppendId id);
// Called when the append that persists a static member's new id commits or fails.
void finish_static_replacement(Turn& turn, StaticMemberReplacement& replaced, ErrorCode error);

// Whether the group's creation is committed, so that readers may see it.
[[nodiscard]] inline bool is_visible(const Group& group) { return group.created_by == 0; }

}  // namespace moldau::groups
