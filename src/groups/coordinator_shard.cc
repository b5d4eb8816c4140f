#include "groups/coordinator_shard.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>

#include "base/assert.h"
#include "base/log.h"
#include "groups/classic/rebalance.h"
#include "groups/cleanup.h"
#include "groups/consumer/consumer_rebalance.h"
#include "groups/error_responses.h"
#include "groups/group_kinds.h"
#include "groups/growth.h"
#include "groups/offsets/added_partitions.h"
#include "groups/offsets/lost_tails.h"
#include "groups/operations.h"
#include "groups/shard_state.h"

namespace moldau::groups {
namespace {

void dispatch(EventContext& context, const Call& call, const Request& request) {
  struct {
    EventContext& context;
    const Call& call;
    void operator()(const protocol::JoinGroupRequest& typed_request) const { join_group(context, call, typed_request); }
    void operator()(const protocol::SyncGroupRequest& typed_request) const { sync_group(context, call, typed_request); }
    void operator()(const protocol::HeartbeatRequest& typed_request) const { heartbeat(context, call, typed_request); }
    void operator()(const protocol::LeaveGroupRequest& typed_request) const {
      leave_group(context, call, typed_request);
    }
    void operator()(const protocol::DescribeGroupsRequest& typed_request) const {
      describe_groups(context, call, typed_request);
    }
    void operator()(const ListGroupsPageRequest& typed_request) const { list_groups(context, call, typed_request); }
    void operator()(const protocol::DeleteGroupsRequest& typed_request) const {
      delete_groups(context, call, typed_request);
    }
    void operator()(const protocol::OffsetCommitRequest& typed_request) const {
      offset_commit(context, call, typed_request);
    }
    void operator()(const OffsetFetchGroup& typed_request) const { offset_fetch(context, call, typed_request); }
    void operator()(const protocol::OffsetDeleteRequest& typed_request) const {
      offset_delete(context, call, typed_request);
    }
    void operator()(const TransactionalCommit& typed_request) const { txn_offset_commit(context, call, typed_request); }
    void operator()(const protocol::TransactionMarker& typed_request) const {
      end_transaction(context, call, typed_request);
    }
    void operator()(const ConsumerHeartbeat& typed_request) const { consumer_heartbeat(context, call, typed_request); }
    void operator()(const protocol::ConsumerGroupDescribeRequest& typed_request) const {
      describe_consumer_groups(context, call, typed_request);
    }
    void operator()(const protocol::ShareGroupHeartbeatRequest& typed_request) const {
      share_heartbeat(context, call, typed_request);
    }
    void operator()(const protocol::ShareGroupDescribeRequest& typed_request) const {
      describe_share_groups(context, call, typed_request);
    }
    void operator()(const MirroredOffsets& typed_request) const { mirror_offsets(context, call, typed_request); }
    void operator()(const ShareGroupTopicsRequest& typed_request) const {
      share_group_topics(context, call, typed_request);
    }
    void operator()(const protocol::StreamsGroupHeartbeatRequest& typed_request) const {
      streams_heartbeat(context, call, typed_request);
    }
    void operator()(const protocol::StreamsGroupDescribeRequest& typed_request) const {
      describe_streams_groups(context, call, typed_request);
    }
  } handler{context, call};
  std::visit(handler, request);
}

void on_deadline(EventContext& context, const DeadlineKey& key) {
  switch (key.kind) {
    case DeadlineKind::session:
      if (const Group* group = find_group(context.shard, key.group);
          group != nullptr && type_of(*group) == GroupType::share)
        return on_share_session_timeout(context, key.group, key.member);
      if (find_streams(context.shard, key.group) != nullptr) return on_streams_timeout(context, key);
      if (find_consumer(context.shard, key.group) != nullptr) return on_consumer_timeout(context, key);
      return on_session_timeout(context, key.group, key.member);
    case DeadlineKind::revocation:
      if (find_streams(context.shard, key.group) != nullptr) return on_streams_timeout(context, key);
      return on_consumer_timeout(context, key);
    case DeadlineKind::rejoin:
    case DeadlineKind::resync:
      return on_consumer_timeout(context, key);
    case DeadlineKind::join:
      return on_join_timeout(context, key.group);
    case DeadlineKind::sync:
      return on_sync_timeout(context, key.group);
    case DeadlineKind::expire_offsets:
      return expire_offsets(context);
    case DeadlineKind::cleanup:
      return continue_cleanup(context);
  }
}

void fail_pending_requests(EventContext& context, ErrorCode error) {
  ShardState& shard = context.shard;
  for (auto& [id, group] : shard.groups) {
    ClassicGroup* classic = as_classic(group.get());
    if (classic == nullptr) continue;
    for (auto& [member_id, member] : classic->members) {
      complete_parked_join(context, {id, *classic}, member, join_error(member_id, error));
      complete_parked_sync(context, member, {.error_code = error});
    }
  }
  for (InFlightAppend& in_flight : shard.in_flight) {
    for (DeferredReply& deferred : in_flight.replies) {
      reply(context, deferred.reply.token,
            make_error_response(std::move(deferred.reply.response), deferred.version, error));
    }
  }
  interrupt_cleanup(context, error);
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
static InFlightAppend* uncommitted_append(ShardState& shard) {
  MOLDAU_ASSERT_MSG(shard.phase == Phase::loading, "while running, a shard applies its own records in step()");
  return shard.in_flight.empty() ? nullptr : &shard.in_flight.back();
}

bool CoordinatorShard::replay(ByteView key, std::optional<ByteView> value, int64_t producer_id) {
  return apply_record(*state_, key, value, producer_id, uncommitted_append(*state_));
}

void CoordinatorShard::replay_transaction_marker(int64_t producer_id, bool committed) {
  apply_marker(*state_, producer_id, committed, uncommitted_append(*state_));
}

AppendId CoordinatorShard::begin_uncommitted() {
  MOLDAU_ASSERT(uncommitted_append(*state_) == nullptr);
  state_->uncommitted_tail = begin_append(*state_).id;
  return state_->uncommitted_tail;
}

Output CoordinatorShard::finish_loading(int64_t now_ms) {
  MOLDAU_ASSERT(state_->phase == Phase::loading);
  state_->phase = Phase::running;
  EventContext context{*state_, now_ms};
  for (auto& [id, group] : state_->groups) {
    restart_sessions(context, *group);
    ClassicGroup* classic = as_classic(group.get());
    if (classic == nullptr) continue;
    const ClassicRef ref{id, *classic};
    if (static_cast<int64_t>(classic->members.size()) > state_->config.max_group_size) {
      log_info("group {}: loaded with more members than group.max.size allows, rebalancing", id);
      prepare_rebalance(context, ref);
    }
  }
  schedule_expiry(context);
  return std::move(context.output);
}

Output CoordinatorShard::unload() {
  EventContext context{*state_, 0};
  fail_pending_requests(context, ErrorCode::not_coordinator);
  state_->phase = Phase::unloaded;
  state_->groups.clear();
  state_->offsets = {};
  state_->deadlines.clear();
  state_->in_flight.clear();
  return std::move(context.output);
}

Output CoordinatorShard::step(const Call& call, const Request& request, int64_t now_ms) {
  EventContext context{*state_, now_ms, call.memory_alarm};
  if (state_->phase == Phase::running && state_->in_flight.empty())
    continue_cleanup(context);  // retry failed tombstones
  if (state_->phase == Phase::unloaded)
    reply(context, call.token, make_error_response(request, call.version, ErrorCode::not_coordinator));
  else if (state_->phase == Phase::loading || is_blocked_by_alarm(*state_, call, request) ||
           conflicts_with_cleanup(*state_, request))
    reply(context, call.token, make_error_response(request, call.version, ErrorCode::coordinator_load_in_progress));
  else
    dispatch(context, call, request);
  return std::move(context.output);
}

Output CoordinatorShard::on_committed(AppendId id, int64_t now_ms) {
  EventContext context{*state_, now_ms};
  commit_append(context, id);
  return std::move(context.output);
}

Output CoordinatorShard::on_append_failed(AppendId id, ErrorCode error, int64_t now_ms) {
  MOLDAU_ASSERT(error != ErrorCode::none);
  EventContext context{*state_, now_ms};
  revert_appends(context, id, error);
  return std::move(context.output);
}

Output CoordinatorShard::on_commit_timed_out(AppendId id, int64_t now_ms) {
  EventContext context{*state_, now_ms};
  time_out_append(context, id);
  return std::move(context.output);
}

Output CoordinatorShard::on_initialized(const std::string& group, const Partitions& partitions, int64_t now_ms) {
  EventContext context{*state_, now_ms};
  if (state_->phase == Phase::running) on_share_state_initialized(context, group, partitions);
  return std::move(context.output);
}

Output CoordinatorShard::on_topics_deleted(std::span<const DeletedTopic> topics, int64_t now_ms) {
  EventContext context{*state_, now_ms};
  if (state_->phase == Phase::running) delete_topics(context, topics);
  return std::move(context.output);
}

void CoordinatorShard::suspect_offsets(int64_t withheld_until_ms) {
  state_->suspects = {.last_sequence = state_->applied_records, .withheld_until_ms = withheld_until_ms, .ends = {}};
}

std::optional<SurvivingEnds> CoordinatorShard::suspect_partitions() const {
  if (state_->phase == Phase::loading) return std::nullopt;
  return find_suspect_partitions(*state_);
}

Output CoordinatorShard::on_surviving_ends(const SurvivingEnds& ends, int64_t now_ms) {
  EventContext context{*state_, now_ms};
  if (state_->phase == Phase::running) rewind_offsets(context, ends);
  return std::move(context.output);
}

std::optional<int64_t> CoordinatorShard::next_deadline() const { return state_->deadlines.next(); }

Output CoordinatorShard::tick(int64_t now_ms) {
  EventContext context{*state_, now_ms};
  while (const auto due = state_->deadlines.pop_due(now_ms)) on_deadline(context, *due);
  return std::move(context.output);
}

static size_t member_count(Group& group) {
  if (const auto* streams = std::get_if<StreamsGroup>(&group.kind)) return streams->members.size();
  if (const auto* share = std::get_if<ShareGroup>(&group.kind)) return share->members.size();
  if (const ClassicGroup* classic = as_classic(&group)) return classic->members.size();
  if (const ConsumerGroup* consumer = as_consumer(&group)) return consumer->members().size();
  return 0;
}

static auto within(const auto& by_group, const GroupRange& range) {
  return std::ranges::subrange(by_group.lower_bound(range.first),
                               range.end ? by_group.lower_bound(*range.end) : by_group.end());
}

GroupRange CoordinatorShard::slice_from(std::string first) const {
  GroupRange range{std::move(first), std::nullopt};
  const auto shorten = [&range](const auto& by_group) {
    const auto groups = within(by_group, range);
    const auto end = std::ranges::next(groups.begin(), groups_per_slice, groups.end());
    if (end != groups.end()) range.end = end->first;
  };
  shorten(state_->groups);
  shorten(state_->offsets.all());
  return range;
}

GroupStats CoordinatorShard::stats(const GroupRange& range) const {
  GroupStats stats;
  for (const auto& [id, group] : within(state_->groups, range)) {
    ++stats.groups[{type_name(type_of(*group)), state_name(*group)}];
    stats.members += member_count(*group);
  }
  if (!range.first.empty()) return stats;
  stats.offsets = state_->offsets.size();
  stats.rebalances = state_->rebalances;
  stats.committed_offsets = state_->committed_offsets;
  stats.expired_offsets = state_->expired_offsets;
  stats.unknown_records = state_->unknown_records;
  return stats;
}

void CoordinatorShard::for_each_group(const std::function<void(const std::string&, size_t)>& visit,
                                      const GroupRange& range) const {
  for (const auto& [id, group] : within(state_->groups, range)) visit(id, member_count(*group));
}

void CoordinatorShard::for_each_offset(
    const std::function<void(const std::string&, const std::string&, int32_t, const CommittedOffset&)>& visit,
    const GroupRange& range) const {
  for (const auto& [group, topics] : within(state_->offsets.all(), range)) {
    for (const auto& [topic, partitions] : topics) {
      const TopicOffsetFilter filter(*state_, topic);
      for (const auto& [partition, entry] : partitions) {
        if (const auto& offset = entry.committed();
            partition != partition_count_index && offset && filter.includes(*offset))
          visit(group, topic, partition, *offset);
      }
      for (const int32_t partition : uncommitted_added_partitions(*state_, group, topic, partitions))
        visit(group, topic, partition, start_of_added_partition());
    }
  }
}

}  // namespace moldau::groups
