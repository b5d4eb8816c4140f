// The internal state of a coordinator shard: groups, offsets, deadlines, appends in flight, and the turn that handles
// one event. Private to this folder.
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

#include "groups/classic_group.h"
#include "groups/consumer_group.h"
#include "groups/consumer_topics.h"
#include "groups/coordinator_types.h"
#include "groups/deadlines.h"
#include "groups/offset_store.h"
#include "groups/share_group.h"
#include "groups/streams_group.h"

namespace moldau::groups {

struct Group {
  std::string id;
  using Kind = std::variant<ClassicGroup, ConsumerGroup, ShareGroup, StreamsGroup>;
  Kind kind;
  AppendId created_by = 0;  // the group is hidden from readers until this append is committed; 0: committed
};

// Continuations: work to do when an append succeeds or fails, besides sending its replies.
struct AssignmentStored {  // for the leader's SyncGroup
  std::string group;
  int32_t generation = 0;
  std::map<std::string, Bytes> assignments;
};
struct StaticMemberReplaced {  // a static member rejoined with a new id; holds the state to restore on failure
  std::string group;
  std::string instance_id;
  std::string old_member_id;
  std::string new_member_id;
  std::optional<std::string> old_leader;
  std::vector<MemberProtocol> old_protocols;
  int32_t old_rebalance_timeout_ms = 0;
  int32_t old_session_timeout_ms = 0;
};
using Continuation = std::variant<std::monostate, AssignmentStored, StaticMemberReplaced>;

struct WaitingReply {
  Reply reply;
  int16_t version = 0;
};

// An append that has been passed to the broker and not reported back yet.
struct InFlight {
  AppendId id = 0;
  std::vector<OffsetKey> offsets;      // keys changed by this append
  std::vector<PendingBefore> pending;  // pending offsets changed by it, in order
  std::vector<std::string> created_groups;
  std::vector<std::unique_ptr<Group>> removed_groups;  // groups removed or changed, in their previous state, each once
  std::vector<WaitingReply> replies;
  Continuation then;
  size_t cleanup_bytes = 0;  // see cleanup.h
  bool is_late = false;      // its commit has timed out
};

// Tombstones that are still to be written; see cleanup.h.
struct Cleanup {
  struct Deletion {  // a DeleteGroups request
    Call call;
    protocol::DeleteGroupsResponse response;
    size_t done = 0;  // of its results
  };
  std::deque<Deletion> deletions;
  std::optional<std::string> half_deleted_group;
  std::multimap<std::string, Uuid> deleted_topics;
  std::string deleted_topics_from;         // the next group to search for their offsets
  std::optional<std::string> expiry_from;  // the next group of the current round, if there is one
};

enum class Phase : uint8_t { loading, running, unloaded };

struct ShardState {
  GroupConfig config;
  std::function<uint64_t()> random;
  std::function<metadata::MetadataImagePtr()> image;
  TopicView topics;  // as consumer groups saw them last
  Phase phase = Phase::loading;
  std::map<std::string, std::unique_ptr<Group>, std::less<>> groups;
  OffsetStore offsets;
  Deadlines deadlines;
  Cleanup cleanup;
  std::deque<InFlight> in_flight;
  AppendId last_append = 0;
  // Records that were loaded above the high watermark, until it passes them; 0: none. Clients may have been told by the
  // leader before that they are committed.
  AppendId unconfirmed = 0;
  bool is_confirmation_late = false;
  uint64_t replayed = 0;    // number of records replayed so far; determines their order
  uint64_t rebalances = 0;  // see GroupStats
  uint64_t committed_offsets = 0;
  uint64_t expired_offsets = 0;
  uint64_t unknown_records = 0;
};

// The handling of one event.
struct Turn {
  ShardState& shard;
  int64_t now_ms = 0;
  AlarmLevel memory_alarm = AlarmLevel::none;  // known for requests only
  Output output{};

  // Assignments also grow by plain heartbeats, once topics appear. So during the alarm they wait.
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

void reply(Turn& turn, ReplyToken token, Response response);
// Replies when all appends requested so far are committed; immediately if none is in flight, and with
// COORDINATOR_NOT_AVAILABLE if the last has timed out.
void reply_when_settled(Turn& turn, const Call& call, Response response);

// Requests an append of `records`, which must not be empty, and applies them like replay. It does not apply values of
// classic groups, because the group in memory is newer than its record.
InFlight& append(Turn& turn, std::vector<CoordinatorRecord> records,
                 std::optional<TransactionalProducer> producer = std::nullopt);
// Requests an append of `records` after which the group is `next`, of any kind. They are not applied again.
InFlight& append_group(Turn& turn, const std::string& id, std::vector<CoordinatorRecord> records, Group::Kind next);
// Requests the marker that ends a transaction in this partition, and applies it.
InFlight& append_marker(Turn& turn, const protocol::TransactionMarker& marker);
// Adds an append to those in flight.
InFlight& begin_append(ShardState& shard);

// Applies one record. `append` is null for records that are committed; otherwise it stores what is needed to undo the
// change.
bool apply_record(ShardState& shard, ByteView key, std::optional<ByteView> value, int64_t producer_id,
                  InFlight* append);
// Applies a marker: the pending offsets of the producer take effect, or go.
void apply_marker(ShardState& shard, int64_t producer_id, bool committed, InFlight* append);

// Returns "clientId-uuid" or "instanceId-uuid".
[[nodiscard]] std::string new_member_id(ShardState& shard, std::string_view prefix);
// Returns a Uuid in Kafka's notation, as members of consumer groups have.
[[nodiscard]] std::string new_consumer_member_id(ShardState& shard);

}  // namespace moldau::groups
