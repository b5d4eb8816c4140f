// Handles the three possible outcomes of an append to __consumer_offsets: committed, never written, or written but not
// replicated in time.

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/mutant.h"
#include "groups/classic/rebalance.h"
#include "groups/cleanup.h"
#include "groups/consumer/consumer_rebalance.h"
#include "groups/error_responses.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

void run_continuation(Turn& turn, Continuation then, ErrorCode error) {
  if (auto* replaced = std::get_if<StaticMemberReplacement>(&then)) {
    finish_static_replacement(turn, *replaced, error);
  } else if (auto* stored = std::get_if<PendingAssignment>(&then)) {
    ClassicGroup* group = find_classic(turn.shard, stored->group);
    if (group == nullptr || group->state != ClassicState::completing_rebalance) return;
    if (group->generation != stored->generation) return;
    const ClassicRef ref{stored->group, *group};
    if (error == ErrorCode::none) {
      propagate_assignment(turn, ref, stored->assignments);
    } else {
      log_warning("group {}: failed to persist the group assignment (error code {})", stored->group,
                  static_cast<int>(error));
      fail_assignment(turn, ref, error);
      rebalance_or_complete(turn, ref);
    }
  }
}

void fail_responses(Turn& turn, std::vector<DeferredReply> replies, ErrorCode error) {
  for (DeferredReply& waiting : replies) {
    reply(turn, waiting.reply.token, make_error_response(std::move(waiting.reply.response), waiting.version, error));
  }
}

// Removes a group whose creation could not be persisted, and fails its pending JoinGroup and SyncGroup requests.
void drop_group(Turn& turn, const std::string& id, AppendId created_by, ErrorCode error) {
  Group* found = find_group(turn.shard, id);
  if (found == nullptr || found->created_by != created_by) return;
  if (ClassicGroup* group = as_classic(found)) {
    for (auto& [member_id, member] : group->members) {
      complete_parked_join(turn, {id, *group}, member, join_error("", error));
      complete_parked_sync(turn, member, {.error_code = error});
    }
  }
  turn.shard.deadlines.cancel_group(id);
  turn.shard.groups.erase(id);
}

// Rolls back the changes of one append. All later appends must already have been rolled back.
void undo(Turn& turn, InFlightAppend& failed, ErrorCode error) {
  ShardState& shard = turn.shard;
  for (const OffsetKey& key : failed.offsets)
    if (!MOLDAU_MUTANT("failed-commit-stays")) shard.offsets.revert(key, failed.id);
  for (PendingOffsetUndo& before : std::views::reverse(failed.pending))
    if (!MOLDAU_MUTANT("failed-marker-ends-transaction")) shard.offsets.restore(std::move(before));
  for (const std::string& group_id : failed.created_groups) drop_group(turn, group_id, failed.id, error);
  for (auto& removed : failed.removed_groups) {
    auto& slot = shard.groups[removed->id];
    slot = std::move(removed);
    restart_sessions(turn, *slot);
  }
}

std::deque<InFlightAppend>::iterator find_append(ShardState& shard, AppendId id) {
  return std::ranges::find(shard.in_flight, id, &InFlightAppend::id);
}

}  // namespace

void commit_append(Turn& turn, AppendId id) {
  ShardState& shard = turn.shard;
  const auto it = find_append(shard, id);
  if (it == shard.in_flight.end()) return;
  if (id == shard.uncommitted_tail) shard.uncommitted_tail = 0;
  InFlightAppend done = std::move(*it);
  shard.in_flight.erase(it);
  for (const OffsetKey& key : done.offsets) shard.offsets.confirm(key, id);
  for (const std::string& group_id : done.created_groups) {
    Group* group = find_group(shard, group_id);
    if (group != nullptr && group->created_by == id) group->created_by = 0;
    for (InFlightAppend& later : shard.in_flight)
      for (const auto& removed : later.removed_groups)
        if (removed->id == group_id && removed->created_by == id) removed->created_by = 0;
  }
  run_continuation(turn, std::move(done.then), ErrorCode::none);
  for (DeferredReply& waiting : done.replies) turn.output.replies.push_back(std::move(waiting.reply));
  continue_cleanup(turn);
}

void revert_appends(Turn& turn, AppendId first, ErrorCode error) {
  std::deque<InFlightAppend>& in_flight = turn.shard.in_flight;
  const auto it = find_append(turn.shard, first);
  if (it == in_flight.end()) return;
  std::vector<InFlightAppend> failed(std::make_move_iterator(it), std::make_move_iterator(in_flight.end()));
  in_flight.erase(it, in_flight.end());
  // The later appends failed only because the first one did, so their clients get a retriable error.
  const auto client_error = [&](const InFlightAppend& entry) {
    return entry.id == first ? to_coordinator_error(error) : ErrorCode::coordinator_not_available;
  };
  for (InFlightAppend& entry : std::views::reverse(failed)) undo(turn, entry, client_error(entry));
  for (InFlightAppend& entry : std::views::reverse(failed)) {
    run_continuation(turn, std::move(entry.then), client_error(entry));
    fail_responses(turn, std::move(entry.replies), client_error(entry));
  }
  interrupt_cleanup(turn, ErrorCode::coordinator_not_available);
}

void time_out_append(Turn& turn, AppendId id) {
  const auto it = find_append(turn.shard, id);
  if (it == turn.shard.in_flight.end()) return;
  if (id == turn.shard.uncommitted_tail) turn.shard.is_tail_timed_out = true;
  it->is_timed_out = true;
  // The records are in the log and may still be committed, so they are not rolled back. Only the pending requests fail.
  auto then = std::exchange(it->then, {});
  auto replies = std::exchange(it->replies, {});
  const ErrorCode client_error = to_coordinator_error(ErrorCode::request_timed_out);
  run_continuation(turn, std::move(then), client_error);
  fail_responses(turn, std::move(replies), client_error);
  interrupt_cleanup(turn, client_error);
}

}  // namespace moldau::groups
