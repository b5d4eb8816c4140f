#include "doctor/detectors/consumer_stall.h"

#include <algorithm>

#include "doctor/rebalances.h"

namespace moldau::doctor {

namespace {

constexpr size_t min_crash_loop_rejoins = 3;
constexpr int64_t min_crash_loop_ms = 20'000;  // shorter stalls may be due to frequent rebalancing alone
// A member that stays in the group for longer than this without making progress must still be polling, so it is running
// a long task or retrying the same record.
constexpr int64_t default_max_poll_interval_ms = 300'000;

// Returns when the current offset was first committed, or the start of the lookback window if the window has no
// commits.
int64_t committed_since(const ClusterSnapshot& snapshot, const ConsumerPosition& position) {
  if (position.commits.empty()) return snapshot.now_ms - snapshot.window_ms;
  int64_t since_ms = snapshot.now_ms;
  for (size_t i = position.commits.size(); i-- > 0 && position.commits[i].offset == position.committed;)
    since_ms = position.commits[i].time_ms;
  return since_ms;
}

// Counts how often the same client id and host rejoined with a new member id.
size_t rejoins_since(const GroupSnapshot& group, int64_t since_ms) {
  size_t rejoins = 0;
  for (const auto& [client, churn] : member_churn_since(group, since_ms))
    rejoins += churn.members.size() - churn.max_concurrent;
  return rejoins;
}

// The max.poll.interval.ms that made members leave, if that was the cause of most rebalances; otherwise 0.
int64_t exceeded_poll_interval_since(const GroupSnapshot& group, int64_t since_ms) {
  size_t timeouts = 0;
  size_t other_rebalances = 0;
  int64_t interval_ms = 0;
  for (const Rebalance& rebalance : rebalances_of(group)) {
    if (rebalance.time_ms < since_ms) continue;
    if (rebalance.cause != RebalanceCause::poll_timeout) {
      ++other_rebalances;
      continue;
    }
    ++timeouts;
    interval_ms = rebalance.member.max_poll_interval_ms;
  }
  return timeouts > other_rebalances ? interval_ms : 0;
}

}  // namespace

bool is_assigned(const GroupSnapshot& group, const client::TopicPartition& partition) {
  return std::ranges::any_of(group.description.members, [&partition](const client::GroupMember& member) {
    return std::ranges::find(member.assignment, partition) != member.assignment.end();
  });
}

bool is_faust_at_gap(const GroupSnapshot& group, const ConsumerPosition& position) {
  return position.next_record && position.next_record->offset > position.committed + 1 &&
         std::ranges::any_of(group.description.members,
                             [](const client::GroupMember& member) { return member.client_id.starts_with("faust-"); });
}

std::optional<ConsumerStall> find_consumer_stall(const ClusterSnapshot& snapshot, const GroupSnapshot& group,
                                                 const client::TopicPartition& partition,
                                                 const ConsumerPosition& position) {
  if (group.is_share_group()) return std::nullopt;  // share groups archive a poison record, so it cannot block them
  if (!snapshot.has_group_history || !position.next_record || position.next_record->is_blocked || position.is_assumed ||
      position.committed != position.first_pass_committed)
    return std::nullopt;

  const int64_t since_ms = std::max(committed_since(snapshot, position), position.next_record->arrival_ms);
  const ConsumerStall found{.since_ms = since_ms,
                            .rejoins = rejoins_since(group, since_ms),
                            .exceeded_poll_interval_ms = exceeded_poll_interval_since(group, since_ms)};
  if (found.rejoins >= min_crash_loop_rejoins && snapshot.now_ms - since_ms > min_crash_loop_ms)
    return found;  // a crash loop counts even if the group is currently empty

  int64_t max_poll_interval_ms = default_max_poll_interval_ms;
  if (!group.generations.empty())
    for (const GenerationMember& member : group.generations.back().members)
      max_poll_interval_ms = std::max(max_poll_interval_ms, member.max_poll_interval_ms);
  const bool exceeds_poll_interval = snapshot.now_ms - since_ms > max_poll_interval_ms;
  return exceeds_poll_interval && is_assigned(group, partition) ? std::optional(found) : std::nullopt;
}

}  // namespace moldau::doctor
