#include "quorum/raft/followers.h"

#include <algorithm>
#include <functional>

namespace moldau::raft {

static constexpr int64_t observer_session_timeout_ms = 300'000;

void Followers::on_fetch(const ReplicaKey& replica, Offset offset, Offset log_end, int64_t now_ms, int64_t wall_ms) {
  Progress& progress = progress_[replica.id];
  if (progress.directory_id != replica.directory_id) progress = {.directory_id = replica.directory_id};
  if (offset >= log_end)
    progress.last_caught_up_ms = wall_ms;
  else if (progress.last_fetch_ms >= 0 && offset >= progress.log_end_at_fetch)
    progress.last_caught_up_ms = std::max(progress.last_caught_up_ms, progress.last_fetch_ms);
  progress.offset = offset;
  progress.log_end_at_fetch = log_end;
  progress.last_contact_ms = now_ms;
  progress.last_fetch_ms = wall_ms;
}

const Followers::Progress* Followers::find(const ReplicaKey& replica) const {
  const auto found = progress_.find(replica.id);
  const bool is_same_replica = found != progress_.end() && replica.matches({found->first, found->second.directory_id});
  return is_same_replica ? &found->second : nullptr;
}

// The largest value that a majority has reached.
template <class Value>
static Value majority_value(std::vector<Value> values) {
  std::ranges::sort(values, std::greater{});
  return values.at(values.size() / 2);
}

Offset Followers::majority_end_offset(const std::vector<ReplicaKey>& voters, const ReplicaKey& self,
                                      Offset leader_end) const {
  std::vector<Offset> ends;
  for (const ReplicaKey& voter : voters) ends.push_back(voter.matches(self) ? leader_end : end_offset_of(voter));
  return majority_value(std::move(ends));
}

int64_t Followers::majority_contact_ms(const std::vector<ReplicaKey>& voters, const ReplicaKey& self,
                                       int64_t now_ms) const {
  std::vector<int64_t> times;
  for (const ReplicaKey& voter : voters)
    times.push_back(voter.matches(self) ? now_ms : last_contact_ms(voter).value_or(INT64_MIN));
  return majority_value(std::move(times));
}

std::optional<int64_t> Followers::last_contact_ms(const ReplicaKey& replica) const {
  const Progress* progress = find(replica);
  return progress == nullptr ? std::nullopt : std::optional(progress->last_contact_ms);
}

Offset Followers::end_offset_of(const ReplicaKey& replica) const {
  const Progress* progress = find(replica);
  return progress == nullptr ? Offset(0) : progress->offset;
}

Uuid Followers::directory_id_of(int32_t node) const {
  const auto found = progress_.find(node);
  return found == progress_.end() ? zero_uuid : found->second.directory_id;
}

// --- DescribeQuorum ---

Followers::State Followers::state_of(int32_t id, const Progress& progress) {
  State state;
  state.replica_id = id;
  state.replica_directory_id = progress.directory_id;
  state.log_end_offset = progress.last_fetch_ms < 0 ? -1 : progress.offset.value();
  state.last_fetch_timestamp = progress.last_fetch_ms;
  state.last_caught_up_timestamp = progress.last_caught_up_ms;
  return state;
}

Followers::State Followers::describe(const ReplicaKey& voter) const {
  const Progress* progress = find(voter);
  State state = state_of(voter.id, progress == nullptr ? Progress{} : *progress);
  state.replica_directory_id = voter.directory_id;
  return state;
}

std::vector<Followers::State> Followers::describe_observers(const std::vector<ReplicaKey>& voters, int64_t wall_ms) {
  std::erase_if(progress_,
                [&](const auto& entry) { return wall_ms - entry.second.last_fetch_ms >= observer_session_timeout_ms; });
  std::vector<State> states;
  for (const auto& [id, progress] : progress_) {
    const ReplicaKey key{id, progress.directory_id};
    if (std::ranges::none_of(voters, [&](const ReplicaKey& voter) { return voter.matches(key); }))
      states.push_back(state_of(id, progress));
  }
  return states;
}

}  // namespace moldau::raft
