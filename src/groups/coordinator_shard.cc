#include "groups/coordinator_shard.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/assert.h"
#include "base/log.h"
#include "groups/classic/rebalance.h"
#include "groups/cleanup.h"
#include "groups/consumer/consumer_rebalance.h"
#include "groups/error_responses.h"
#include "groups/group_kinds.h"
#include "groups/growth.h"
#include "groups/operations.h"
#include "groups/shard_state.h"

namespace moldau::groups {
namespace {

void dispatch(Turn& turn, const Call& call, const Request& request) {
  struct {
    Turn& turn;
    const Call& call;
    void operator()(const protocol::JoinGroupRequest& typed_request) const { join_group(turn, call, typed_request); }
    void operator()(const protocol::SyncGroupRequest& typed_request) const { sync_group(turn, call, typed_request); }
    void operator()(const protocol::HeartbeatRequest& typed_request) const { heartbeat(turn, call, typed_request); }
    void operator()(const protocol::LeaveGroupRequest& typed_request) const { leave_group(turn, call, typed_request); }
    void operator()(const protocol::DescribeGroupsRequest& typed_request) const {
      describe_groups(turn, call, typed_request);
    }
    void operator()(const GroupPage& typed_request) const { list_groups(turn, call, typed_request); }
    void operator()(const protocol::DeleteGroupsRequest& typed_request) const {
      delete_groups(turn, call, typed_request);
    }
    void operator()(const protocol::OffsetCommitRequest& typed_request) const {
      offset_commit(turn, call, typed_request);
    }
    void operator()(const OffsetFetchGroup& typed_request) const { offset_fetch(turn, call, typed_request); }
    void operator()(const protocol::OffsetDeleteRequest& typed_request) const {
      offset_delete(turn, call, typed_request);
    }
    void operator()(const TransactionalCommit& typed_request) const { txn_offset_commit(turn, call, typed_request); }
    void operator()(const protocol::TransactionMarker& typed_request) const {
      end_transaction(turn, call, typed_request);
    }
    void operator()(const ConsumerHeartbeat& typed_request) const { consumer_heartbeat(turn, call, typed_request); }
    void operator()(const protocol::ConsumerGroupDescribeRequest& typed_request) const {
      describe_consumer_groups(turn, call, typed_request);
    }
    void operator()(const protocol::ShareGroupHeartbeatRequest& typed_request) const {
      share_heartbeat(turn, call, typed_request);
    }
    void operator()(const protocol::ShareGroupDescribeRequest& typed_request) const {
      describe_share_groups(turn, call, typed_request);
    }
    void operator()(const ShareGroupTopicsRequest& typed_request) const {
      share_group_topics(turn, call, typed_request);
    }
    void operator()(const protocol::StreamsGroupHeartbeatRequest& typed_request) const {
      streams_heartbeat(turn, call, typed_request);
    }
    void operator()(const protocol::StreamsGroupDescribeRequest& typed_request) const {
      describe_streams_groups(turn, call, typed_request);
    }
  } handler{turn, call};
  std::visit(handler, request);
}

void on_deadline(Turn& turn, const DeadlineKey& key) {
  switch (key.kind) {
    case DeadlineKind::session:
      if (const Group* group = find_group(turn.shard, key.group);
          group != nullptr && type_of(*group) == GroupType::share)
        return share_session_expired(turn, key.group, key.member);
      if (find_streams(turn.shard, key.group) != nullptr) return on_streams_timeout(turn, key);
      if (find_consumer(turn.shard, key.group) != nullptr) return on_consumer_timeout(turn, key);
      return session_expired(turn, key.group, key.member);
    case DeadlineKind::revocation:
      if (find_streams(turn.shard, key.group) != nullptr) return on_streams_timeout(turn, key);
      return on_consumer_timeout(turn, key);
    case DeadlineKind::rejoin:
    case DeadlineKind::resync:
      return on_consumer_timeout(turn, key);
    case DeadlineKind::join:
      return on_join_timeout(turn, key.group);
    case DeadlineKind::sync:
      return on_sync_timeout(turn, key.group);
    case DeadlineKind::expire_offsets:
      return expire_offsets(turn);
  }
}

void fail_pending_requests(Turn& turn, ErrorCode error) {
  ShardState& shard = turn.shard;
  for (auto& [id, group] : shard.groups) {
    ClassicGroup* classic = as_classic(group.get());
    if (classic == nullptr) continue;
    for (auto& [member_id, member] : classic->members) {
      complete_parked_join(turn, {id, *classic}, member, join_error(member_id, error));
      complete_parked_sync(turn, member, {.error_code = error});
    }
  }
  for (InFlightAppend& in_flight : shard.in_flight) {
    for (DeferredReply& waiting : in_flight.replies) {
      reply(turn, waiting.reply.token, make_error_response(std::move(waiting.reply.response), waiting.version, error));
    }
  }
  interrupt_cleanup(turn, error);
}

}  // namespace

CoordinatorShard::CoordinatorShard(GroupConfig config, std::function<uint64_t()> random,
                                   std::function<metadata::MetadataImagePtr()> image)
    : state_(std::make_unique<ShardState>()) {
  MOLDAU_ASSERT(!config.consumer.assignors.empty());
  state_->config = std::move(config);
  state_->random = std::move(random);
  state_->image = std::move(image);
}

CoordinatorShard::~CoordinatorShard() = default;
CoordinatorShard::CoordinatorShard(CoordinatorShard&&) noexcept = default;
CoordinatorShard& CoordinatorShard::operator=(CoordinatorShard&&) noexcept = default;

// During loading, the only possible in-flight append is the one created by begin_uncommitted().
static InFlightAppend* uncommitted(ShardState& shard) {
  MOLDAU_ASSERT_MSG(shard.phase == Phase::loading, "while running, a shard applies its own records in step()");
  return shard.in_flight.empty() ? nullptr : &shard.in_flight.back();
}

bool CoordinatorShard::replay(ByteView key, std::optional<ByteView> value, int64_t producer_id) {
  return apply_record(*state_, key, value, producer_id, uncommitted(*state_));
}

void CoordinatorShard::replay_transaction_marker(int64_t producer_id, bool committed) {
  apply_marker(*state_, producer_id, committed, uncommitted(*state_));
}

AppendId CoordinatorShard::begin_uncommitted() {
  MOLDAU_ASSERT(uncommitted(*state_) == nullptr);
  state_->uncommitted_tail = begin_append(*state_).id;
  return state_->uncommitted_tail;
}

Output CoordinatorShard::finish_loading(int64_t now_ms) {
  MOLDAU_ASSERT(state_->phase == Phase::loading);
  state_->phase = Phase::running;
  Turn turn{*state_, now_ms};
  for (auto& [id, group] : state_->groups) {
    restart_sessions(turn, *group);
    ClassicGroup* classic = as_classic(group.get());
    if (classic == nullptr) continue;
    const ClassicRef ref{id, *classic};
    if (static_cast<int64_t>(classic->members.size()) > state_->config.max_group_size) {
      log_info("group {}: loaded with more members than group.max.size allows, rebalancing", id);
      prepare_rebalance(turn, ref);
    }
  }
  schedule_expiry(turn);
  return std::move(turn.output);
}

Output CoordinatorShard::unload() {
  Turn turn{*state_, 0};
  fail_pending_requests(turn, ErrorCode::not_coordinator);
  state_->phase = Phase::unloaded;
  state_->groups.clear();
  state_->offsets = {};
  state_->deadlines.clear();
  state_->in_flight.clear();
  return std::move(turn.output);
}

Output CoordinatorShard::step(const Call& call, const Request& request, int64_t now_ms) {
  Turn turn{*state_, now_ms, call.memory_alarm};
  if (state_->phase == Phase::running && state_->in_flight.empty()) continue_cleanup(turn);  // retry failed tombstones
  if (state_->phase == Phase::unloaded)
    reply(turn, call.token, make_error_response(request, call.version, ErrorCode::not_coordinator));
  else if (state_->phase == Phase::loading || is_blocked_by_alarm(*state_, call, request) ||
           conflicts_with_cleanup(*state_, request))
    reply(turn, call.token, make_error_response(request, call.version, ErrorCode::coordinator_load_in_progress));
  else
    dispatch(turn, call, request);
  return std::move(turn.output);
}

Output CoordinatorShard::on_committed(AppendId id, int64_t now_ms) {
  Turn turn{*state_, now_ms};
  commit_append(turn, id);
  return std::move(turn.output);
}

Output CoordinatorShard::on_append_failed(AppendId id, ErrorCode error, int64_t now_ms) {
  MOLDAU_ASSERT(error != ErrorCode::none);
  Turn turn{*state_, now_ms};
  revert_appends(turn, id, error);
  return std::move(turn.output);
}

Output CoordinatorShard::on_commit_timed_out(AppendId id, int64_t now_ms) {
  Turn turn{*state_, now_ms};
  time_out_append(turn, id);
  return std::move(turn.output);
}

Output CoordinatorShard::on_initialized(const std::string& group, const Partitions& partitions, int64_t now_ms) {
  Turn turn{*state_, now_ms};
  if (state_->phase == Phase::running) on_share_state_initialized(turn, group, partitions);
  return std::move(turn.output);
}

Output CoordinatorShard::on_topics_deleted(std::span<const DeletedTopic> topics, int64_t now_ms) {
  Turn turn{*state_, now_ms};
  if (state_->phase == Phase::running) delete_topics(turn, topics);
  return std::move(turn.output);
}

std::optional<int64_t> CoordinatorShard::next_deadline() const { return state_->deadlines.next(); }

Output CoordinatorShard::tick(int64_t now_ms) {
  Turn turn{*state_, now_ms};
  while (const auto due = state_->deadlines.pop_due(now_ms)) on_deadline(turn, *due);
  return std::move(turn.output);
}

static size_t member_count(Group& group) {
  if (const auto* streams = std::get_if<StreamsGroup>(&group.kind)) return streams->members.size();
  if (const auto* share = std::get_if<ShareGroup>(&group.kind)) return share->members.size();
  if (const ClassicGroup* classic = as_classic(&group)) return classic->members.size();
  if (const ConsumerGroup* consumer = as_consumer(&group)) return consumer->members().size();
  return 0;
}

GroupStats CoordinatorShard::stats() const {
  GroupStats stats;
  for (const auto& [id, group] : state_->groups) {
    ++stats.groups[{type_name(type_of(*group)), state_name(*group)}];
    stats.members += member_count(*group);
  }
  stats.offsets = state_->offsets.size();
  stats.rebalances = state_->rebalances;
  stats.committed_offsets = state_->committed_offsets;
  stats.expired_offsets = state_->expired_offsets;
  stats.unknown_records = state_->unknown_records;
  return stats;
}

void CoordinatorShard::for_each_group(const std::function<void(const std::string&, size_t)>& visit) const {
  for (const auto& [id, group] : state_->groups) visit(id, member_count(*group));
}

void CoordinatorShard::for_each_offset(
    const std::function<void(const std::string&, const std::string&, int32_t, const CommittedOffset&)>& visit) const {
  for (const auto& [group, topics] : state_->offsets.all()) {
    for (const auto& [topic, partitions] : topics) {
      const TopicOffsetFilter filter(*state_, topic);
      for (const auto& [partition, entry] : partitions) {
        if (const auto& offset = entry.committed(); offset && filter.includes(*offset))
          visit(group, topic, partition, *offset);
      }
    }
  }
}

}  // namespace moldau::groups
