// The share coordinator for one partition of __share_group_state. It persists share-partition state (KIP-932).
//
// A state machine without I/O, driven by coordinators::CoordinatorHost; groups/coordinator_shard.h documents the
// interface. The topic is not compacted. Instead, when most of the log is redundant, the coordinator snapshots every
// share-partition and then reports the offset below which the log can be pruned (Output::delete_before).
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/alarm_level.h"
#include "base/persistent_map.h"
#include "coordinators/share_state/share_partition_state.h"
#include "protocol/error_code.h"

namespace moldau::share {

using protocol::ErrorCode;
using ReplyToken = uint64_t;
using AppendId = uint64_t;  // sequential; 0 means none

// --- requests, each for one share-partition ---

// Sets the start offset. With no_start_offset, share.auto.offset.reset applies.
struct InitializeState {
  SharePartitionKey key;
  int32_t state_epoch = 0;
  int64_t start_offset = no_start_offset;
};
// Sent by the partition leader, which then owns the state. Fences leaders of earlier epochs.
struct ReadState {
  SharePartitionKey key;
  int32_t leader_epoch = 0;
};
struct WriteState {
  SharePartitionKey key;
  int32_t state_epoch = 0;
  StateUpdate update;
};
struct DeleteState {
  SharePartitionKey key;
};
// A read-only query, without fencing.
struct ReadStateSummary {
  SharePartitionKey key;
};
using StateRequest = std::variant<InitializeState, ReadState, WriteState, DeleteState, ReadStateSummary>;

struct StateResult {
  ErrorCode error = ErrorCode::none;
  std::string message;
  SharePartitionState state;  // set for ReadState and ReadStateSummary
};

class StateCoordinator {
 public:
  struct Call {
    ReplyToken token = 0;
    AlarmLevel memory_alarm = AlarmLevel::none;
  };
  using Request = StateRequest;
  using Response = StateResult;
  struct Reply {
    ReplyToken token = 0;
    StateResult response;
  };
  struct Append {
    AppendId id = 0;
    std::vector<StateRecord> records;
  };
  struct Output {
    std::vector<Append> appends;
    std::vector<Reply> replies;
    std::optional<int64_t> delete_before;  // the log below this offset is redundant
    // Share-partitions with pending dead letters, whose leaders may not have loaded the state yet.
    std::vector<SharePartitionKey> pending_dead_letter_keys;
  };

  // `updates_per_snapshot`: share.coordinator.snapshot.update.records.per.snapshot. `log_end` returns the end offset of
  // the partition's log.
  StateCoordinator(int32_t updates_per_snapshot, std::function<int64_t()> log_end);

  bool replay(ByteView key, std::optional<ByteView> value, int64_t producer_id = -1);
  void replay_transaction_marker(int64_t, bool) {}  // this topic has no transaction markers
  AppendId begin_uncommitted();
  Output finish_loading(int64_t now_ms);
  Output unload();

  Output step(const Call& call, const StateRequest& request, int64_t now_ms);
  Output on_committed(AppendId id, int64_t now_ms);
  Output on_append_failed(AppendId id, ErrorCode error, int64_t now_ms);
  Output on_commit_timed_out(AppendId id, int64_t now_ms);
  Output on_topics_deleted(const std::set<Uuid>& topics, int64_t now_ms);

  [[nodiscard]] std::optional<int64_t> next_deadline() const {
    return may_have_dead_letters_ && status_ == Status::running ? std::optional(next_dead_letter_check_ms_)
                                                                : std::nullopt;
  }
  // Checks for pending dead letters.
  [[nodiscard]] Output tick(int64_t now_ms);

  // Returns the share-partition's state, or null if it is uninitialized.
  [[nodiscard]] std::shared_ptr<const SharePartitionState> find(const SharePartitionKey& key) const;
  [[nodiscard]] size_t size() const { return states_.size(); }

 private:
  using States = PersistentMap<SharePartitionKey, std::shared_ptr<const SharePartitionState>>;
  enum class Status : uint8_t { loading, running, unloaded };
  struct PendingAppend {
    AppendId id = 0;
    States previous;
    std::vector<Reply> replies;
    bool has_timed_out = false;  // the append was not committed within the timeout
  };
  struct StepContext;

  void handle(StepContext& context, const InitializeState& request);
  void handle(StepContext& context, const ReadState& request);
  void handle(StepContext& context, const WriteState& request);
  void handle(StepContext& context, const DeleteState& request);
  void handle(StepContext& context, const ReadStateSummary& request);

  PendingAppend& append(StepContext& context, std::vector<StateRecord> records);
  void update(StepContext& context, const SharePartitionKey& key, const SharePartitionState& previous,
              const StateUpdate& change, StateResult response);
  void append_snapshot(StepContext& context, const SharePartitionKey& key, SharePartitionState state,
                       StateResult response);
  void respond_when_committed(StepContext& context, StateResult response);
  void rewrite_if_due(StepContext& context);
  void continue_rewrite(StepContext& context);
  void continue_deletion(StepContext& context);

  int32_t updates_per_snapshot_;
  std::function<int64_t()> log_end_;
  Status status_ = Status::loading;
  States states_;  // including the effects of in-flight appends
  std::deque<PendingAppend> in_flight_;
  AppendId last_append_id_ = 0;
  size_t record_count_ = 0;  // records in the log since the last rewrite
  struct Rewrite {
    int64_t from_offset = 0;
    std::optional<SharePartitionKey>
        next;  // the next share-partition to snapshot; null once all snapshots have been appended
    AppendId in_flight = 0;
  };
  std::optional<Rewrite> rewrite_;
  // The share-partitions of deleted topics are removed one batch at a time, because a tombstone uses more memory than
  // the state that it deletes.
  struct Deletion {
    std::set<Uuid> topics;
    std::optional<SharePartitionKey> from;
    AppendId in_flight = 0;
  } deletion_;
  bool may_have_dead_letters_ = false;
  int64_t next_dead_letter_check_ms_ = 0;
};

}  // namespace moldau::share
