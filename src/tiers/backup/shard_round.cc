#include "tiers/backup/shard_round.h"

#include "protocol/topic_name.h"
#include "replicas/directories/unless_hung.h"
#include "replicas/replicas.h"
#include "replicas/sleep.h"
#include "runtime/slices.h"

namespace moldau::tiers {

using replicas::Partition;
using runtime::task;

static bool is_position_topic(std::string_view topic) {
  return topic == protocol::offsets_topic || topic == protocol::share_group_state_topic ||
         topic == protocol::schedule_state_topic;
}

void ShardRound::begin() {
  takes_snapshots_ = true;
  for (const auto& [key, partition] : shard_.awake_partitions) on_woken(*partition);
}

void ShardRound::cut(bool is_for_positions, std::span<const int64_t> committing) {
  for (const auto& [key, partition] : shard_.awake_partitions) {
    if (!partition->is_leader() || !partition->is_backed_up() ||
        is_position_topic(partition->topic()) != is_for_positions)
      continue;
    std::shared_ptr<LogSnapshot>& snapshot = snapshots_[{key.topic_id, key.partition}];
    if (snapshot == nullptr || !snapshot->is_current()) snapshot = std::make_shared<LogSnapshot>(*partition);
    snapshot->cut(committing);
  }
  if (!is_for_positions) cut_ms_ = shard_.shard.now_ms();
}

bool ShardRound::has_led_since_cut(const Partition& partition) const {
  return partition.is_leader() && partition.leader_since_ms() < *cut_ms_;
}

// A log that has slept through the cut is still as it was then, and has no open transaction. Its snapshot keeps it
// awake, so a leader that is asleep and has none has not changed since the round began.
void ShardRound::on_woken(Partition& partition) {
  if (!takes_snapshots_ || !partition.is_leader() || !partition.is_backed_up()) return;
  if (cut_ms_ && !has_led_since_cut(partition)) return;
  std::shared_ptr<LogSnapshot>& snapshot = snapshots_[{partition.topic_id(), partition.index()}];
  if (snapshot != nullptr) return;
  snapshot = std::make_shared<LogSnapshot>(partition);
  if (cut_ms_) snapshot->cut({});
}

void ShardRound::on_resigned(const Partition& partition) {
  if (cut_ms_ && partition.is_asleep() && partition.is_leader() && !partition.is_offline())
    resigned_.try_emplace({partition.topic_id(), partition.index()}, partition.leader_epoch(), partition.summary());
}

std::shared_ptr<LogSnapshot> ShardRound::find_cut(const PartitionId& id) const {
  const auto found = snapshots_.find(id);
  return found != snapshots_.end() && found->second->description() ? found->second : nullptr;
}

task<std::vector<PartitionCut>> ShardRound::describe_cuts() {
  constexpr int64_t commit_timeout_us = 3'000'000;
  const int64_t deadline_us = shard_.shard.now_us() + commit_timeout_us;
  std::vector<PartitionCut> cuts;
  for (const auto& [id, snapshot] : snapshots_) {
    if (!snapshot->description()) continue;
    co_await snapshot->wait_until_committed(deadline_us);
    cuts.push_back(*snapshot->description());
  }
  co_return cuts;
}

// A leader has all committed records. If those are the same after the cut as in the previous point, they were the same
// at the cut. And a partition was empty before its first leader began.
bool ShardRound::was_as_expected(const ExpectedLog& expected) const {
  if (const auto found = resigned_.find({expected.topic_id, expected.partition_index});
      found != resigned_.end() && found->second.first == expected.leader_epoch)
    return is_as_expected(found->second.second, expected);
  const Partition* partition = shard_.find(expected.topic_id, expected.partition_index);
  if (partition == nullptr || !partition->is_leader_in(LeaderEpoch(expected.leader_epoch)) || partition->is_offline() ||
      partition->awaits_remote_history())
    return false;
  if (expected.leader_epoch == 0 && expected.end_offset == 0 && partition->leader_since_ms() > *cut_ms_) return true;
  return partition->is_asleep() && is_as_expected(partition->summary(), expected);
}

task<void> ShardRound::wake_logs(std::span<const ExpectedLog> logs, std::vector<int32_t>& positions,
                                 int64_t deadline_us) {
  while (!positions.empty() && shard_.shard.now_us() < deadline_us && replicas::has_room_for_maintenance(shard_)) {
    const ExpectedLog& log = logs[static_cast<size_t>(positions.back())];
    positions.pop_back();
    if (Partition* partition = shard_.find(log.topic_id, log.partition_index))
      (void)co_await replicas::unless_hung(
          shard_.held_up_work, partition->health(),
          replicas::wake(shard_, partition->shared_from_this(), replicas::WakeReason::maintenance));
  }
}

task<protocol::BackupRoundResponse> ShardRound::compare(std::span<const ExpectedLog> logs) {
  constexpr int max_concurrent_wakes = 4;  // leaves the other ReplicaShard::wake_slots to clients
  constexpr int64_t max_waking_us = 2'000'000;
  const int64_t deadline_us = shard_.shard.now_us() + max_waking_us;
  protocol::BackupRoundResponse response;
  std::vector<PartitionId> wanted;
  runtime::Slices slices(256);
  for (int32_t i = 0; const ExpectedLog& log : logs) {
    const int32_t position = i++;
    co_await slices.next();
    if (&shard_.replicas.shard_of(log.topic_id, log.partition_index) != &shard_) continue;
    const bool has_changed = !was_as_expected(log);
    if (has_changed) response.changed_logs.push_back(position);
    if (!has_changed && !log.needs_cut) continue;
    wanted.push_back({log.topic_id, log.partition_index});
    if (const Partition* partition = shard_.find(log.topic_id, log.partition_index);
        partition != nullptr && partition->is_asleep() && has_led_since_cut(*partition))
      response.deferred_logs.push_back(position);
  }
  runtime::Scope wakers;
  for (int i = 0; i < max_concurrent_wakes; ++i) wakers.spawn(wake_logs(logs, response.deferred_logs, deadline_us));
  co_await wakers.join();
  for (const PartitionId& id : wanted)
    if (const std::shared_ptr<LogSnapshot> snapshot = find_cut(id)) response.cuts.push_back(*snapshot->description());
  co_return response;
}

void ShardRound::begin_copy() {
  takes_snapshots_ = false;
  cut_ms_.reset();
  resigned_.clear();
}

void ShardRound::end() {
  begin_copy();
  snapshots_.clear();
}

}  // namespace moldau::tiers
