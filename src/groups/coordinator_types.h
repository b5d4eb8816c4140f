// The inputs and outputs of the group coordinator: requests, responses, records to append, and configuration. Plain
// data.
//
// A Reply pairs a response with the token by which the broker identifies the pending request. Responses match the
// version of their request and are ready to be encoded (throttle time is zero).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/alarm_level.h"
#include "base/bytes.h"
#include "base/persistent_map.h"
#include "base/uuid.h"
#include "groups/assignors/assignor.h"
#include "metadata/config/consumer_groups_config.h"
#include "metadata/config/share_groups_config.h"
#include "metadata/config/streams_groups_config.h"
#include "protocol/error_code.h"
#include "protocol/messages/consumer_group_describe_request.h"
#include "protocol/messages/consumer_group_describe_response.h"
#include "protocol/messages/consumer_group_heartbeat_request.h"
#include "protocol/messages/consumer_group_heartbeat_response.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/delete_groups_request.h"
#include "protocol/messages/delete_groups_response.h"
#include "protocol/messages/describe_groups_request.h"
#include "protocol/messages/describe_groups_response.h"
#include "protocol/messages/heartbeat_request.h"
#include "protocol/messages/heartbeat_response.h"
#include "protocol/messages/join_group_request.h"
#include "protocol/messages/join_group_response.h"
#include "protocol/messages/leave_group_request.h"
#include "protocol/messages/leave_group_response.h"
#include "protocol/messages/list_groups_response.h"
#include "protocol/messages/offset_commit_request.h"
#include "protocol/messages/offset_commit_response.h"
#include "protocol/messages/offset_delete_request.h"
#include "protocol/messages/offset_delete_response.h"
#include "protocol/messages/offset_fetch_request.h"
#include "protocol/messages/offset_fetch_response.h"
#include "protocol/messages/share_group_describe_request.h"
#include "protocol/messages/share_group_describe_response.h"
#include "protocol/messages/share_group_heartbeat_request.h"
#include "protocol/messages/share_group_heartbeat_response.h"
#include "protocol/messages/streams_group_describe_request.h"
#include "protocol/messages/streams_group_describe_response.h"
#include "protocol/messages/streams_group_heartbeat_request.h"
#include "protocol/messages/streams_group_heartbeat_response.h"
#include "protocol/messages/sync_group_request.h"
#include "protocol/messages/sync_group_response.h"
#include "protocol/messages/txn_offset_commit_request.h"
#include "protocol/messages/txn_offset_commit_response.h"
#include "protocol/response_budget.h"
#include "protocol/transaction_marker.h"

namespace moldau::groups {

using protocol::ErrorCode;
using ReplyToken = uint64_t;
using AppendId = uint64_t;  // assigned sequentially; 0 means no append

// The broker's settings, with Kafka's names and defaults.
struct GroupConfig {
  int32_t min_session_timeout_ms = 6'000;      // group.min.session.timeout.ms
  int32_t max_session_timeout_ms = 1'800'000;  // group.max.session.timeout.ms
  int32_t initial_rebalance_delay_ms = 3'000;  // group.initial.rebalance.delay.ms
  int32_t max_group_size = 2'147'483'647;      // group.max.size
  int32_t new_member_join_timeout_ms =
      300'000;  // session timeout of a new member until its first rebalance completes; not configurable in Kafka
  int32_t offset_metadata_max_length = 4'096;             // offset.metadata.max.bytes; Kafka counts UTF-16 code units
  int64_t offsets_retention_ms = 10'080LL * 60'000;       // offsets.retention.minutes
  int64_t offsets_retention_check_interval_ms = 600'000;  // offsets.retention.check.interval.ms
  bool reads_added_partitions_from_start = false;         // moldau.group.added.partitions.from.start
  size_t max_classic_group_bytes = 16 << 20;  // limits total member metadata, sent in one JoinGroup response
  metadata::ConsumerGroupsConfig consumer;
  metadata::ShareGroupsConfig share;
  metadata::StreamsGroupsConfig streams;
};

// The context of a request. `client_host` uses Java's format: "/127.0.0.1".
struct Call {
  ReplyToken token = 0;
  int16_t version = 0;
  std::string client_id;
  std::string client_host;
  AlarmLevel memory_alarm = AlarmLevel::none;  // this node's alarm level; see groups/growth.h
  protocol::ResponseBudget* budget = nullptr;  // limits describe and OffsetFetch responses; null: unlimited
};

// Requests the next page of groups, ordered by group id. An empty page marks the end.
struct ListGroupsPageRequest {
  std::optional<std::string> after{};
};

// One group of an OffsetFetch request (see offset_fetch_versions.h). Topics are identified by name. If a topic also has
// an id, that id must match the topic id stored with the offset. A null topic list requests all of the group's offsets.
struct OffsetFetchGroup {
  protocol::OffsetFetchRequest::OffsetFetchRequestGroup group;
  bool require_stable = false;
};

// A TxnOffsetCommit request and its verification guard (KIP-890), or 0 if there is no guard. The broker obtains the
// guard from the log before verifying the transaction, so that the append is rejected if the transaction ends in the
// meantime.
struct TransactionalCommit {
  protocol::TxnOffsetCommitRequest request;
  uint64_t verification_guard = 0;
};

// The topics that match a member's regular expression and that the member is authorized to describe.
struct MatchedTopics {
  std::string regex;
  std::vector<std::string> topics;  // sorted
  int64_t metadata_offset = 0;
};
// A ConsumerGroupHeartbeat request. Regex resolution can be slow, so it runs outside the coordinator. If the member's
// regular expression is unresolved or stale, the coordinator changes nothing and responds with UnresolvedRegex. The
// broker then resubmits the heartbeat with `matched` set.
struct ConsumerHeartbeat {
  protocol::ConsumerGroupHeartbeatRequest request;
  std::optional<MatchedTopics> matched{};
};
struct UnresolvedRegex {
  std::string regex;
};

// The partitions of one topic for which a share group's state has been initialized.
struct ShareGroupTopic {
  std::string name;
  std::vector<int32_t> partitions;  // sorted
  friend bool operator==(const ShareGroupTopic&, const ShareGroupTopic&) = default;
};
using ShareGroupTopicMap = PersistentMap<Uuid, ShareGroupTopic>;

// Optionally adds to or removes from a share group's initialized partitions (those with state in the share
// coordinator), and returns the resulting set. Changes are rejected with NON_EMPTY_GROUP while the group has members.
// Additions create the group if it does not exist.
struct ShareGroupTopicsRequest {
  std::string group;
  std::map<Uuid, ShareGroupTopic> add;
  std::vector<Uuid> remove;
};
struct ShareGroupTopicsResponse {
  ErrorCode error_code = ErrorCode::none;  // GROUP_ID_NOT_FOUND if there is no such share group
  ShareGroupTopicMap topics;
};

// A group's offsets at the source of a mirror.
struct MirroredOffsets {
  struct Entry {
    std::string topic;
    Uuid topic_id;
    int32_t partition = 0;
    int64_t offset = 0;
    std::string metadata;
    int64_t since_ms = 0;  // when mirroring of the topic began; what the group has committed here since then is kept
  };
  std::string group;
  std::vector<Entry> offsets;
  bool is_rewind = false;  // only lowers the group's offsets to these, whoever has committed them
};
struct MirroredOffsetsResult {
  ErrorCode error_code = ErrorCode::none;
  bool has_own_commits = false;
};

// The broker validates requests and forwards only the valid parts to the coordinator. DescribeGroups and DeleteGroups
// contain only groups of this __consumer_offsets partition. OffsetCommit (with topic names and, if known, ids),
// TransactionalCommit and OffsetDelete contain only existing partitions. A TransactionMarker ends a transaction in this
// __consumer_offsets partition.
using Request =
    std::variant<protocol::JoinGroupRequest, protocol::SyncGroupRequest, protocol::HeartbeatRequest,
                 protocol::LeaveGroupRequest, protocol::DescribeGroupsRequest, ListGroupsPageRequest,
                 protocol::DeleteGroupsRequest, protocol::OffsetCommitRequest, OffsetFetchGroup,
                 protocol::OffsetDeleteRequest, TransactionalCommit, protocol::TransactionMarker, ConsumerHeartbeat,
                 protocol::ConsumerGroupDescribeRequest, protocol::ShareGroupHeartbeatRequest,
                 protocol::ShareGroupDescribeRequest, ShareGroupTopicsRequest, protocol::StreamsGroupHeartbeatRequest,
                 protocol::StreamsGroupDescribeRequest, MirroredOffsets>;
struct WriteMarkerResult {
  ErrorCode error_code = ErrorCode::none;
};
// A heartbeat response and the streams application's missing internal topics, which the broker creates.
struct StreamsHeartbeatResult {
  protocol::StreamsGroupHeartbeatResponse response;
  std::vector<protocol::CreateTopicsRequest::CreatableTopic> missing_topics;
};
// The response types, in the same order as the alternatives of Request, followed by UnresolvedRegex.
using Response =
    std::variant<protocol::JoinGroupResponse, protocol::SyncGroupResponse, protocol::HeartbeatResponse,
                 protocol::LeaveGroupResponse, protocol::DescribeGroupsResponse, protocol::ListGroupsResponse,
                 protocol::DeleteGroupsResponse, protocol::OffsetCommitResponse,
                 protocol::OffsetFetchResponse::OffsetFetchResponseGroup, protocol::OffsetDeleteResponse,
                 protocol::TxnOffsetCommitResponse, WriteMarkerResult, protocol::ConsumerGroupHeartbeatResponse,
                 protocol::ConsumerGroupDescribeResponse, protocol::ShareGroupHeartbeatResponse,
                 protocol::ShareGroupDescribeResponse, ShareGroupTopicsResponse, StreamsHeartbeatResult,
                 protocol::StreamsGroupDescribeResponse, MirroredOffsetsResult, UnresolvedRegex>;

struct Reply {
  ReplyToken token = 0;
  Response response;
};

// A record of __consumer_offsets in Kafka's encoding. A null value makes it a tombstone.
struct CoordinatorRecord {
  Bytes key;
  std::optional<Bytes> value;
  friend bool operator==(const CoordinatorRecord&, const CoordinatorRecord&) = default;
};

// The producer of a transactional batch.
struct TransactionalProducer {
  ProducerId id;
  ProducerEpoch epoch;
  uint64_t verification_guard = 0;
};

// Records that must be written atomically, in one batch.
struct Append {
  AppendId id = 0;
  std::vector<CoordinatorRecord> records;
  std::optional<TransactionalProducer> producer;
  std::optional<protocol::TransactionMarker> marker;  // if set, this marker is written instead of records
};

// Partitions that a share group is about to consume for the first time. The caller has the share coordinator initialize
// their state, then calls CoordinatorShard::on_initialized().
struct InitializeShareState {
  std::string group;
  Partitions partitions;
  // Topics for which the group already has state. New partitions of these topics start at offset 0 (KAFKA-20742);
  // partitions of other topics follow share.auto.offset.reset.
  std::set<Uuid> known_topics;
};
// Tells the caller to delete the share coordinator's state for these partitions, because the share group was deleted.
struct DeleteShareState {
  std::string group;
  Partitions partitions;
};

// The result of a call: batches to append, in order, and responses to send now. Responses that depend on an append are
// returned by on_committed(), on_append_failed() or on_commit_timed_out().
struct Output {
  std::vector<Append> appends;
  std::vector<Reply> replies;
  std::vector<InitializeShareState> share_states_to_initialize;
  std::vector<DeleteShareState> share_states_to_delete;
};

struct DeletedTopic {
  std::string name;
  Uuid topic_id;
};

// A committed offset.
struct CommittedOffset {
  int64_t offset = -1;
  int32_t leader_epoch = -1;  // -1: none
  std::string metadata;
  int64_t commit_timestamp_ms = -1;
  int64_t expire_timestamp_ms = -1;  // -1: none; set by clients in OffsetCommit v2 to v4
  Uuid topic_id;                     // zero: committed before topic ids existed
  bool is_mirrored = false;          // taken over from the source of a mirror
  uint64_t sequence = 0;             // orders commits: the number of records replayed up to this commit
  friend bool operator==(const CommittedOffset&, const CommittedOffset&) = default;
};

// For each topic name and partition, the offset after the last record that has survived a power loss.
using SurvivingEnds = std::map<std::pair<std::string, int32_t>, int64_t>;

enum class GroupType : uint8_t { classic, consumer, share, streams };
enum class ClassicState : uint8_t { empty, preparing_rebalance, completing_rebalance, stable, dead };

// The groups whose ids are from `first` up to, and without, `end`.
struct GroupRange {
  std::string first;
  std::optional<std::string> end;
};

struct GroupStats {
  // Number of groups by type and state, using the names that ListGroups reports.
  std::map<std::pair<std::string_view, std::string_view>, uint64_t> groups;
  uint64_t offsets = 0;
  uint64_t members = 0;
  // The number of completed classic rebalances plus group epoch bumps. This counter and those below start at 0 when the
  // shard is loaded.
  uint64_t rebalances = 0;
  uint64_t committed_offsets = 0;
  uint64_t expired_offsets = 0;
  uint64_t unknown_records = 0;  // records of unknown types; ignored, but kept in the log
};

}  // namespace moldau::groups
