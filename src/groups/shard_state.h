// The internal state of a coordinator shard (groups, offsets, deadlines and in-flight appends), and the EventContext
// that is passed to every handler. Private to this directory.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "groups/classic/classic_group.h"
#include "groups/consumer/consumer_group.h"
#include "groups/consumer/consumer_topics.h"
#include "groups/coordinator_types.h"
#include "groups/deadlines.h"
#include "groups/offsets/offset_store.h"
#include "groups/share/share_group.h"
#include "groups/streams/streams_group.h"

namespace moldau::groups {

struct Group {
  std::string id;
  using Kind = std::variant<ClassicGroup, ConsumerGroup, ShareGroup, StreamsGroup>;
  Kind kind;
  AppendId creating_append_id = 0;  // the group is hidden from readers until this append is committed; 0: committed
};

// Continuations: work to do when an append commits or fails, in addition to sending its responses.
struct PendingAssignment {  // the assignment from the leader's SyncGroup request, while it is being persisted
  std::string group;
  int32_t generation = 0;
  std::map<std::string, Bytes> assignments;
};
struct StaticMemberReplacement {  // a static member rejoined with a new id; holds the state to restore on failure
  std::string group;
  std::string instance_id;
  std::string old_member_id;
  std::string new_member_id;
  std::optional<std::string> old_leader;
  std::vector<MemberProtocol> old_protocols;
  int32_t old_rebalance_timeout_ms = 0;
  int32_t old_session_timeout_ms = 0;
};
using Continuation = std::variant<std::monostate, PendingAssignment, StaticMemberReplacement>;

struct DeferredReply {
  Reply reply;
  int16_t version = 0;
  bool is_writer = true;  // false if the request only waits for the records of another
};

// An append that has been submitted to the broker and has not yet committed or failed.
struct InFlightAppend {
  AppendId id = 0;
  std::vector<OffsetKey> offsets;                       // keys changed by this append
  std::vector<PendingOffsetUndo> pending_offset_undos;  // undo entries for pending offsets, in order
  std::vector<std::string> created_groups;
  std::vector<std::unique_ptr<Group>> previous_groups;  // previous state of each removed or changed group
  std::vector<DeferredReply> replies;
  Continuation continuation;
  size_t cleanup_bytes = 0;   // size of the cleanup tombstones in this append; see cleanup.h
  bool is_timed_out = false;  // the append was not committed in time
};

// How many groups a scan of all of them visits in one event loop iteration.
inline constexpr int groups_per_slice = 64;

// Pending tombstone writes; see cleanup.h.
struct Cleanup {
  struct Deletion {  // a DeleteGroups request
    Call call;
    protocol::DeleteGroupsResponse response;
    size_t processed_groups = 0;  // number of groups already processed
  };
  std::deque<Deletion> deletions;
  std::optional<std::string> partially_deleted_group;
  std::multimap<std::string, Uuid> deleted_topics;
  std::string deleted_topics_cursor;                     // next group to scan for offsets of deleted topics
  std::multimap<std::string, Uuid> next_deleted_topics;  // those that came during a scan, and need another
  std::optional<std::string> expiry_cursor;              // next group to scan, if an expiration pass is in progress
};

// The offsets that were loaded after a power loss, which may point into a lost tail; see offsets/lost_tails.h.
struct SuspectOffsets {
  uint64_t last_sequence = 0;
  int64_t withheld_until_ms = INT64_MIN;
  SurvivingEnds ends;  // of the partitions checked so far
};

enum class Phase : uint8_t { loading, running, unloaded };

struct ShardState {
  GroupConfig config;
  std::function<uint64_t()> random;
  std::function<metadata::MetadataImagePtr()> image;
  TopicView topics;  // the topic metadata last seen by the groups
  Phase phase = Phase::loading;
  std::map<std::string, std::unique_ptr<Group>, std::less<>> groups;
  OffsetStore offsets;
  Deadlines deadlines;
  Cleanup cleanup;
  SuspectOffsets suspects;
  std::deque<InFlightAppend> in_flight;
  AppendId last_append_id = 0;
  // The append id that represents the records loaded above the high watermark, or 0 once they are committed. The
  // previous leader may already have acknowledged those records to clients.
  AppendId uncommitted_tail = 0;
  bool is_tail_timed_out = false;
  uint64_t applied_records = 0;  // number of records applied so far; see CommittedOffset::sequence
  uint64_t rebalances = 0;       // see GroupStats
  uint64_t committed_offsets = 0;
  uint64_t expired_offsets = 0;
  uint64_t unknown_records = 0;
};

// The context for handling one event: a request, a timer tick or the result of an append. Handlers add their appends
// and responses to `output`.
struct EventContext {
  ShardState& shard;
  int64_t now_ms = 0;
  AlarmLevel memory_alarm = AlarmLevel::none;  // set only for requests
  Output output{};

  // Whether a new target assignment may be computed. When new topics appear, even an unchanged heartbeat can enlarge
  // the assignment, so assignment is deferred at the highest memory alarm level.
  [[nodiscard]] bool may_assign() const { return memory_alarm < AlarmLevel::no_growth; }
};

[[nodiscard]] Group* find_group(ShardState& shard, std::string_view id);
[[nodiscard]] ClassicGroup* find_classic(ShardState& shard, std::string_view id);
[[nodiscard]] ClassicGroup* as_classic(Group* group);
[[nodiscard]] ConsumerGroup* as_consumer(Group* group);
[[nodiscard]] ConsumerGroup* find_consumer(ShardState& shard, std::string_view id);
[[nodiscard]] StreamsGroup* find_streams(ShardState& shard, std::string_view id);
// Creates an empty classic group. The id must be unused.
Group& create_classic(ShardState& shard, const std::string& id, std::optional<int64_t> now_ms);

void reply(EventContext& context, ReplyToken token, Response response);
// Responds once all appends requested so far are committed, or immediately if none is in flight. Responds with
// COORDINATOR_NOT_AVAILABLE if the last append has timed out. Waiting keeps clients from observing state that a leader
// change could roll back.
void reply_after_commit(EventContext& context, const Call& call, Response response);

// Requests an append of `records`, which must not be empty, and applies them as replay would. Classic group metadata
// values are skipped, because the in-memory group is newer than its record.
InFlightAppend& append(EventContext& context, std::vector<CoordinatorRecord> records,
                       std::optional<TransactionalProducer> producer = std::nullopt);
// Requests an append of `records` and replaces the group with `next`, which may be of any type and must already reflect
// the records.
InFlightAppend& append_group(EventContext& context, const std::string& id, std::vector<CoordinatorRecord> records,
                             Group::Kind next);
// Requests an append of a transaction marker to this partition, and applies the marker.
InFlightAppend& append_marker(EventContext& context, const protocol::TransactionMarker& marker);
// Registers a new in-flight append.
InFlightAppend& begin_append(ShardState& shard);

// Applies one record. `append` is null if the record is committed; otherwise the undo information is saved in `append`.
// Returns false if the record cannot be parsed.
bool apply_record(ShardState& shard, ByteView key, std::optional<ByteView> value, int64_t producer_id,
                  InFlightAppend* append);
// Applies a transaction marker, which commits or discards the producer's pending offsets.
void apply_marker(ShardState& shard, int64_t producer_id, bool committed, InFlightAppend* append);

// Returns "clientId-uuid" or "instanceId-uuid".
[[nodiscard]] std::string new_member_id(ShardState& shard, std::string_view prefix);
// Returns a consumer group member id: a random UUID in Kafka's base64 format.
[[nodiscard]] std::string new_consumer_member_id(ShardState& shard);

}  // namespace moldau::groups
