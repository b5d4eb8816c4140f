// Request handlers, each defined in the file of the same name. A handler either adds its response to
// EventContext::output or defers the response. step() calls the handlers only while the shard is running.
#pragma once

#include <span>

#include "groups/shard_state.h"

namespace moldau::groups {

void join_group(EventContext& context, const Call& call, const protocol::JoinGroupRequest& request);
void sync_group(EventContext& context, const Call& call, const protocol::SyncGroupRequest& request);
void heartbeat(EventContext& context, const Call& call, const protocol::HeartbeatRequest& request);
void leave_group(EventContext& context, const Call& call, const protocol::LeaveGroupRequest& request);
void describe_groups(EventContext& context, const Call& call, const protocol::DescribeGroupsRequest& request);
void list_groups(EventContext& context, const Call& call, const ListGroupsPageRequest& request);
void delete_groups(EventContext& context, const Call& call, const protocol::DeleteGroupsRequest& request);
void offset_commit(EventContext& context, const Call& call, const protocol::OffsetCommitRequest& request);
void offset_fetch(EventContext& context, const Call& call, const OffsetFetchGroup& request);
void offset_delete(EventContext& context, const Call& call, const protocol::OffsetDeleteRequest& request);
void txn_offset_commit(EventContext& context, const Call& call, const TransactionalCommit& commit);
void consumer_heartbeat(EventContext& context, const Call& call, const ConsumerHeartbeat& heartbeat);
void describe_consumer_groups(EventContext& context, const Call& call,
                              const protocol::ConsumerGroupDescribeRequest& request);
void share_heartbeat(EventContext& context, const Call& call, const protocol::ShareGroupHeartbeatRequest& request);
void describe_share_groups(EventContext& context, const Call& call, const protocol::ShareGroupDescribeRequest& request);
void streams_heartbeat(EventContext& context, const Call& call, const protocol::StreamsGroupHeartbeatRequest& request);
void describe_streams_groups(EventContext& context, const Call& call,
                             const protocol::StreamsGroupDescribeRequest& request);
void share_group_topics(EventContext& context, const Call& call, const ShareGroupTopicsRequest& request);
void mirror_offsets(EventContext& context, const Call& call, const MirroredOffsets& request);
void end_transaction(EventContext& context, const Call& call, const protocol::TransactionMarker& marker);

void restart_share_sessions(EventContext& context, const std::string& group_id, const ShareGroup& group);
void on_share_session_timeout(EventContext& context, const std::string& group_id, const std::string& member_id);
void restart_streams_sessions(EventContext& context, const std::string& group_id, const StreamsGroup& group);
// Removes a member whose session expired or that did not revoke its tasks within the rebalance timeout.
void on_streams_timeout(EventContext& context, const DeadlineKey& key);
void on_share_state_initialized(EventContext& context, const std::string& group_id, const Partitions& partitions);

// Deletes expired offsets, and empty groups that have no offsets left (KIP-211).
void expire_offsets(EventContext& context);
void schedule_expiry(EventContext& context);
void delete_topics(EventContext& context, std::span<const DeletedTopic> topics);

// Handlers for the three possible outcomes of an append.
void commit_append(EventContext& context, AppendId id);
void revert_appends(EventContext& context, AppendId first, ErrorCode error);  // `first` and all later appends
void time_out_append(EventContext& context, AppendId id);
// Called when the append that persists a static member's new id commits or fails.
void finish_static_replacement(EventContext& context, StaticMemberReplacement& replacement, ErrorCode error);

// Whether a member that has not joined here may come from a mirror's source, where its group is. It gets
// UNKNOWN_MEMBER_ID and joins again; Kafka's GROUP_ID_NOT_FOUND would end Java's and librdkafka's consumers. `group`
// may be null.
[[nodiscard]] bool may_have_moved_here(const ShardState& shard, const Group* group);

// Whether the group's creation is committed, so that readers may see it.
[[nodiscard]] inline bool is_visible(const Group& group) { return group.creating_append_id == 0; }

}  // namespace moldau::groups
