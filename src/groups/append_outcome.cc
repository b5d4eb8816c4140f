// The possible outcomes of an append: committed, never written, or written but not replicated in time.

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/mutant.h"
#include "groups/cleanup.h"
#include "groups/consumer_rebalance.h"
#include "groups/error_replies.h"
#include "groups/operations.h"
#include "groups/rebalance.h"

namespace moldau::groups {
namespace {

void continue_with(Turn& turn, Continuation then, ErrorCode error) {
  if (auto* replaced = std::get_if<StaticMemberReplaced>(&then)) {
    finish_static_replacement(turn, *replaced, error);
  } else if (auto* stored = std::get_if<AssignmentStored>(&then)) {
    ClassicGroup* group = find_classic(turn.shard, stored->group);
    if (group == nullptr || group->state != ClassicState::completing_rebalance) return;
    if (group->generation != stored->generation) return;
    const ClassicRef at{stored->group, *group};
    if (error == ErrorCode::none) {
      hand_out_assignment(turn, at, stored->assignments);
    } else {
      log_warning("group {}: failed to persist the group assignment (error code {})", stored->group,
                  static_cast<int>(error));
      fail_assignment(turn, at, error);
      rebalance_or_complete(turn, at);
    }
  }
}

void fail_replies(Turn& turn, std::vector<WaitingReply> replies, ErrorCode error) {
  for (WaitingReply& waiting : replies) {
    reply(turn, waiting.reply.token, refuse(std::move(waiting.reply.response), waiting.version, error));
  }
}

// Removes a group whose creation could not be persisted, and fails its pending JoinGroup and SyncGroup requests.
void drop_group(Turn& turn, const std::string& id, AppendId made_by, ErrorCode error) {
  Group* found = find_group(turn.shard, id);
  if (found == nullptr || found->created_by != made_by) return;
  if (ClassicGroup* group = as_classic(found)) {
    for (auto& [member_id, member] : group->members) {
      answer_join(turn, {id, *group}, member, join_error("", error));
      answer_sync(turn, member, {.error_code = error});
    }
  }
  turn.shard.deadlines.cancel_group(id);
  turn.shard.groups.erase(id);
}

// Rolls back the changes of one append. All later appends must already have been rolled back.
void undo(Turn& turn, InFlight& failed, ErrorCode error) {
  ShardState& shard = turn.shard;
  for (const OffsetKey& key : failed.offsets)
    if (!MOLDAU_MUTANT("failed-commit-stays")) shard.offsets.revert(key, failed.id);
  for (PendingBefore& before : std::views::reverse(failed.pending))
    if (!MOLDAU_MUTANT("failed-marker-ends-transaction")) shard.offsets.restore(std::move(before));
  for (const std::string& group_id : failed.created_groups) drop_group(turn, group_id, failed.id, error);
  for (auto& removed : failed.removed_groups) {
    auto& place = shard.groups[removed->id];
    place = std::move(removed);
    restart_sessions(turn, *place);
  }
}

std::deque<InFlight>::iterator find_append(ShardState& shard, AppendId id) {
  return std::ranges::find(shard.in_flight, id, &InFlight::id);
}

}  // namespace

void settle_append(Turn& turn, AppendId id) {
  ShardState& shard = turn.shard;
  const auto at = find_append(shard, id);
  if (at == shard.in_flight.end()) return;
  if (id == shard.unconfirmed) shard.unconfirmed = 0;
  InFlight done = std::move(*at);
  shard.in_flight.erase(at);
  for (const OffsetKey& key : done.offsets) shard.offsets.settle(key, id);
  for (const std::string& group_id : done.created_groups) {
    Group* group = find_group(shard, group_id);
    if (group != nullptr && group->created_by == id) group->created_by = 0;
    for (InFlight& later : shard.in_flight)
      for (const auto& kept : later.removed_groups)
        if (kept->id == group_id && kept->created_by == id) kept->created_by = 0;
  }
  continue_with(turn, std::move(done.then), ErrorCode::none);
  for (WaitingReply& waiting : done.replies) turn.output.replies.push_back(std::move(waiting.reply));
  continue_cleanup(turn);
}

void revert_appends(Turn& turn, AppendId first, ErrorCode error) {
  std::deque<InFlight>& in_flight = turn.shard.in_flight;
  const auto at = find_append(turn.shard, first);
  if (at == in_flight.end()) return;
  std::vector<InFlight> failed(std::make_move_iterator(at), std::make_move_iterator(in_flight.end()));
  in_flight.erase(at, in_flight.end());
  // The later appends failed only because the first one did, so their clients get a retriable error.
  const auto told = [&](const InFlight& one) {
    return one.id == first ? storing_failed(error) : ErrorCode::coordinator_not_available;
  };
  for (InFlight& one : std::views::reverse(failed)) undo(turn, one, told(one));
  for (InFlight& one : std::views::reverse(failed)) {
    continue_with(turn, std::move(one.then), told(one));
    fail_replies(turn, std::move(one.replies), told(one));
  }
  interrupt_cleanup(turn, ErrorCode::coordinator_not_available);
}

void time_out_append(Turn& turn, AppendId id) {
  const auto at = find_append(turn.shard, id);
  if (at == turn.shard.in_flight.end()) return;
  if (id == turn.shard.unconfirmed) turn.shard.is_confirmation_late = true;
  at->is_late = true;
  // The records are in the log and may still be committed, so they are not rolled back. Only the pending requests fail.
  auto then = std::exchange(at->then, {});
  auto replies = std::exchange(at->replies, {});
  const ErrorCode told = storing_failed(ErrorCode::request_timed_out);
  continue_with(turn, std::move(then), told);
  fail_replies(turn, std::move(replies), told);
  interrupt_cleanup(turn, told);
}

}  // namespace moldau::groups
