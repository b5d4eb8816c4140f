// Handles the three possible outcomes of an append to __consumer_offsets: committed, never written, or written but not
// replicated in time.

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "groups/classic/rebalance.h"
#include "groups/cleanup.h"
#include "groups/consumer/consumer_rebalance.h"
#include "groups/error_responses.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

void run_continuation(EventContext& context, Continuation continuation, ErrorCode error) {
  if (auto* replacement = std::get_if<StaticMemberReplacement>(&continuation)) {
    finish_static_replacement(context, *replacement, error);
  } else if (auto* assignment = std::get_if<PendingAssignment>(&continuation)) {
    ClassicGroup* group = find_classic(context.shard, assignment->group);
    if (group == nullptr || group->state != ClassicState::completing_rebalance) return;
    if (group->generation != assignment->generation) return;
    const ClassicRef ref{assignment->group, *group};
    if (error == ErrorCode::none) {
      propagate_assignment(context, ref, assignment->assignments);
    } else {
      log_warning("group {}: failed to persist the group assignment (error code {})", assignment->group,
                  static_cast<int>(error));
      fail_assignment(context, ref, error);
      rebalance_or_complete(context, ref);
    }
  }
}

// Only the writer gets `error`. It may concern that client alone, and be fatal, such as INVALID_PRODUCER_EPOCH.
void fail_responses(EventContext& context, std::vector<DeferredReply> replies, ErrorCode error) {
  for (DeferredReply& deferred : replies) {
    const ErrorCode client_error = deferred.is_writer ? error : ErrorCode::coordinator_not_available;
    reply(context, deferred.reply.token,
          make_error_response(std::move(deferred.reply.response), deferred.version, client_error));
  }
}

// Removes a group whose creation could not be persisted, and fails its pending JoinGroup and SyncGroup requests.
// Another client may have created it, so they get a retriable error.
void drop_group(EventContext& context, const std::string& id, AppendId creating_append_id) {
  constexpr ErrorCode error = ErrorCode::coordinator_not_available;
  Group* found = find_group(context.shard, id);
  if (found == nullptr || found->creating_append_id != creating_append_id) return;
  if (ClassicGroup* group = as_classic(found)) {
    for (auto& [member_id, member] : group->members) {
      complete_parked_join(context, {id, *group}, member, join_error("", error));
      complete_parked_sync(context, member, {.error_code = error});
    }
  }
  context.shard.deadlines.cancel_group(id);
  context.shard.groups.erase(id);
}

// Rolls back the changes of one append. All later appends must already have been rolled back.
void undo(EventContext& context, InFlightAppend& failed) {
  ShardState& shard = context.shard;
  for (const OffsetKey& key : failed.offsets) shard.offsets.revert(key, failed.id);
  for (PendingOffsetUndo& undo_entry : std::views::reverse(failed.pending_offset_undos))
    shard.offsets.restore(std::move(undo_entry));
  for (const std::string& group_id : failed.created_groups) drop_group(context, group_id, failed.id);
  for (auto& previous : failed.previous_groups) {
    auto& slot = shard.groups[previous->id];
    slot = std::move(previous);
    restart_sessions(context, *slot);
  }
}

std::deque<InFlightAppend>::iterator find_append(ShardState& shard, AppendId id) {
  return std::ranges::find(shard.in_flight, id, &InFlightAppend::id);
}

}  // namespace

void commit_append(EventContext& context, AppendId id) {
  ShardState& shard = context.shard;
  const auto it = find_append(shard, id);
  if (it == shard.in_flight.end()) return;
  if (id == shard.uncommitted_tail) shard.uncommitted_tail = 0;
  InFlightAppend committed_append = std::move(*it);
  shard.in_flight.erase(it);
  for (const OffsetKey& key : committed_append.offsets) shard.offsets.confirm(key, id);
  for (const std::string& group_id : committed_append.created_groups) {
    Group* group = find_group(shard, group_id);
    if (group != nullptr && group->creating_append_id == id) group->creating_append_id = 0;
    for (InFlightAppend& later : shard.in_flight)
      for (const auto& previous : later.previous_groups)
        if (previous->id == group_id && previous->creating_append_id == id) previous->creating_append_id = 0;
  }
  run_continuation(context, std::move(committed_append.continuation), ErrorCode::none);
  for (DeferredReply& deferred : committed_append.replies) context.output.replies.push_back(std::move(deferred.reply));
  continue_cleanup(context);
}

void revert_appends(EventContext& context, AppendId first, ErrorCode error) {
  std::deque<InFlightAppend>& in_flight = context.shard.in_flight;
  const auto it = find_append(context.shard, first);
  if (it == in_flight.end()) return;
  std::vector<InFlightAppend> failed(std::make_move_iterator(it), std::make_move_iterator(in_flight.end()));
  in_flight.erase(it, in_flight.end());
  // The later appends failed only because the first one did, so their clients get a retriable error.
  const auto client_error = [&](const InFlightAppend& entry) {
    return entry.id == first ? to_coordinator_error(error) : ErrorCode::coordinator_not_available;
  };
  for (InFlightAppend& entry : std::views::reverse(failed)) undo(context, entry);
  for (InFlightAppend& entry : std::views::reverse(failed)) {
    run_continuation(context, std::move(entry.continuation), client_error(entry));
    fail_responses(context, std::move(entry.replies), client_error(entry));
  }
  interrupt_cleanup(context, ErrorCode::coordinator_not_available);
}

void time_out_append(EventContext& context, AppendId id) {
  const auto it = find_append(context.shard, id);
  if (it == context.shard.in_flight.end()) return;
  if (id == context.shard.uncommitted_tail) context.shard.is_tail_timed_out = true;
  it->is_timed_out = true;
  // The records are in the log and may still be committed, so they are not rolled back. Only the pending requests fail.
  auto continuation = std::exchange(it->continuation, {});
  auto replies = std::exchange(it->replies, {});
  const ErrorCode client_error = to_coordinator_error(ErrorCode::request_timed_out);
  run_continuation(context, std::move(continuation), client_error);
  fail_responses(context, std::move(replies), client_error);
  interrupt_cleanup(context, client_error);
}

}  // namespace moldau::groups
