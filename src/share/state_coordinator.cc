#include "share/state_coordinator.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"
#include "base/log.h"
#include "base/mutant.h"

namespace moldau::share {

namespace {

constexpr size_t records_in_batch = 500;
constexpr size_t batch_bytes = 256 << 10;
// The log is rewritten once it has at least this many records, and at least four per state.
constexpr size_t fewest_records_to_rewrite = 10'000;

ErrorCode error_of_append(ErrorCode error) {
  return error == ErrorCode::not_leader_or_follower || error == ErrorCode::kafka_storage_error
             ? ErrorCode::not_coordinator
             : ErrorCode::coordinator_not_available;
}

constexpr int64_t first_look_ms = 1'000;  // after loading
constexpr int64_t look_every_ms = 30'000;

bool has_letters(const std::vector<StateBatch>& batches) {
  return std::ranges::find(batches, RecordState::archiving, &StateBatch::state) != batches.end();
}

// The group coordinator retries initialization after a lost response or a failover. A retry must not reset the group's
// progress.
bool is_repeated(const InitializeState& request, const GroupState& state) {
  if (request.state_epoch != state.state_epoch) return false;
  if (request.start_offset == no_start_offset) return true;
  const bool is_for_added_partition = request.state_epoch == 0 && request.start_offset == 0;
  return is_for_added_partition && state.start_offset != no_start_offset &&
         !MOLDAU_MUTANT("added-share-partition-begins-twice");
}

StateAnswer uninitialized(const StateKey& key) {
  return {.error = ErrorCode::invalid_request,
          .message = fmt::format("The share group {} has no state for partition {} of topic {}.", key.group,
                                 key.partition, key.topic_id)};
}

}  // namespace

struct StateCoordinator::Turn {
  ReplyToken token;
  int64_t now_ms;
  AlarmLevel memory_alarm = AlarmLevel::none;
  Output output{};

  void reply(StateAnswer answer) { output.replies.push_back({token, std::move(answer)}); }
};

StateCoordinator::StateCoordinator(int32_t updates_per_snapshot, std::function<int64_t()> log_end)
    : updates_per_snapshot_(updates_per_snapshot), log_end_(std::move(log_end)) {}

std::shared_ptr<const GroupState> StateCoordinator::find(const StateKey& key) const {
  const auto* state = states_.find(key);
  return state == nullptr ? nullptr : *state;
}

// --- loading ---

bool StateCoordinator::replay(ByteView key, std::optional<ByteView> value, int64_t) {
  ++records_;
  auto parsed = parse_state_record(key, value);
  if (!parsed) {
    log_warning("__share_group_state: skipping an invalid record: {}", parsed.error());
    return false;
  }
  if (!*parsed) return true;
  const StateKey& of = (*parsed)->key;
  if (auto* snapshot = std::get_if<GroupState>(&(*parsed)->value)) {
    may_have_letters_ |= has_letters(snapshot->batches);
    states_.insert_or_assign(of, std::make_shared<const GroupState>(std::move(*snapshot)));
  } else if (const auto* change = std::get_if<StateUpdate>(&(*parsed)->value)) {
    may_have_letters_ |= has_letters(change->batches);
    const auto before = find(of);
    GroupState state = before == nullptr ? GroupState{} : *before;
    apply(state, *change);
    states_.insert_or_assign(of, std::make_shared<const GroupState>(std::move(state)));
  } else {
    states_.erase(of);
  }
  return true;
}

AppendId StateCoordinator::begin_uncommitted() {
  in_flight_.push_back({.id = ++last_append_, .before = states_, .replies = {}});
  return last_append_;
}

StateCoordinator::Output StateCoordinator::finish_loading(int64_t now_ms) {
  status_ = Status::running;
  next_look_ms_ = now_ms + first_look_ms;
  Turn turn{0, now_ms};
  rewrite_if_due(turn);
  return std::move(turn.output);
}

StateCoordinator::Output StateCoordinator::unload() {
  status_ = Status::unloaded;
  Output output;
  for (Writing& writing : std::exchange(in_flight_, {}))
    for (Reply& reply : writing.replies)
      output.replies.push_back({reply.token, {.error = ErrorCode::not_coordinator, .message = {}, .state = {}}});
  states_.clear();
  return output;
}

// --- requests ---

StateCoordinator::Output StateCoordinator::step(const Call& call, const StateRequest& request, int64_t now_ms) {
  Turn turn{call.token, now_ms, call.memory_alarm};
  if (status_ == Status::running)
    std::visit([&](const auto& one) { serve(turn, one); }, request);
  else
    turn.reply(
        {.error = status_ == Status::loading ? ErrorCode::coordinator_load_in_progress : ErrorCode::not_coordinator,
         .message = {},
         .state = {}});
  rewrite_if_due(turn);
  return std::move(turn.output);
}

void StateCoordinator::serve(Turn& turn, const InitializeState& request) {
  const auto before = find(request.key);
  if (before == nullptr && turn.memory_alarm >= AlarmLevel::no_new_members)
    return turn.reply(
        {.error = ErrorCode::policy_violation, .message = "The share coordinator has a memory alarm.", .state = {}});
  if (before != nullptr && before->state_epoch > request.state_epoch)
    return turn.reply({.error = ErrorCode::fenced_state_epoch, .message = {}, .state = {}});
  if (before != nullptr && is_repeated(request, *before)) return reply_when_settled(turn, {});
  GroupState state;
  state.state_epoch = request.state_epoch;
  state.start_offset = request.start_offset;
  state.snapshot_epoch = before == nullptr ? 0 : before->snapshot_epoch + 1;
  state.leader_epoch = before == nullptr ? -1 : before->leader_epoch;
  state.created_ms = turn.now_ms;
  put(turn, request.key, std::move(state), {});
}

void StateCoordinator::serve(Turn& turn, const ReadState& request) {
  const auto state = find(request.key);
  if (state == nullptr) return turn.reply(uninitialized(request.key));
  if (request.leader_epoch < state->leader_epoch)
    return turn.reply({.error = ErrorCode::fenced_leader_epoch, .message = {}, .state = {}});
  StateAnswer answer;
  answer.state = *state;
  // Persist a newer leader epoch before responding, so that the old leader cannot change the state that the new leader
  // has read.
  if (request.leader_epoch == state->leader_epoch) return reply_when_settled(turn, std::move(answer));
  update(turn, request.key, *state,
         {.leader_epoch = request.leader_epoch,
          .start_offset = state->start_offset,
          .delivery_complete_count = state->delivery_complete_count,
          .batches = {}},
         std::move(answer));
}

void StateCoordinator::serve(Turn& turn, const WriteState& request) {
  const auto state = find(request.key);
  if (state == nullptr) return turn.reply(uninitialized(request.key));
  if (request.update.leader_epoch < state->leader_epoch && !MOLDAU_MUTANT("old-leader-writes-share-state"))
    return turn.reply({.error = ErrorCode::fenced_leader_epoch, .message = {}, .state = {}});
  if (request.state_epoch < state->state_epoch)
    return turn.reply({.error = ErrorCode::fenced_state_epoch, .message = {}, .state = {}});
  if (!std::ranges::all_of(request.update.batches, is_valid))
    return turn.reply(
        {.error = ErrorCode::invalid_request,
         .message = "State batch offsets must not be negative, and the first offset must not exceed the last.",
         .state = {}});
  if (!may_have_letters_ && has_letters(request.update.batches)) {
    may_have_letters_ = true;
    next_look_ms_ = turn.now_ms + look_every_ms;
  }
  update(turn, request.key, *state, request.update, {});
}

void StateCoordinator::serve(Turn& turn, const DeleteState& request) {
  if (find(request.key) == nullptr) return reply_when_settled(turn, {});
  Writing& writing = append(turn, {tombstone(request.key)});
  states_.erase(request.key);
  writing.replies.push_back({turn.token, {}});
}

void StateCoordinator::serve(Turn& turn, const SummarizeState& request) {
  StateAnswer answer;
  if (const auto state = find(request.key)) answer.state = *state;
  reply_when_settled(turn, std::move(answer));
}

StateCoordinator::Output StateCoordinator::tick(int64_t now_ms) {
  Output output;
  for (const auto& [key, state] : states_)
    if (has_letters(state->batches)) output.with_letters.push_back(key);
  may_have_letters_ = !output.with_letters.empty();
  next_look_ms_ = now_ms + look_every_ms;
  return output;
}

// --- records ---

StateCoordinator::Writing& StateCoordinator::append(Turn& turn, std::vector<StateRecord> records) {
  records_ += records.size();
  in_flight_.push_back({.id = ++last_append_, .before = states_, .replies = {}});
  turn.output.appends.push_back({last_append_, std::move(records)});
  return in_flight_.back();
}

void StateCoordinator::put(Turn& turn, const StateKey& key, GroupState state, StateAnswer answer) {
  state.updates = 0;
  state.written_ms = turn.now_ms;
  Writing& writing = append(turn, {snapshot_record(key, state)});
  states_.insert_or_assign(key, std::make_shared<const GroupState>(std::move(state)));
  writing.replies.push_back({turn.token, std::move(answer)});
}

void StateCoordinator::update(Turn& turn, const StateKey& key, const GroupState& before, const StateUpdate& change,
                              StateAnswer answer) {
  GroupState state = before;
  apply(state, change);
  if (state.updates > updates_per_snapshot_) {
    ++state.snapshot_epoch;
    return put(turn, key, std::move(state), std::move(answer));
  }
  Writing& writing = append(turn, {update_record(key, state.snapshot_epoch, change)});
  states_.insert_or_assign(key, std::make_shared<const GroupState>(std::move(state)));
  writing.replies.push_back({turn.token, std::move(answer)});
}

// The result may reflect in-flight appends, so it must not be exposed until they are committed.
void StateCoordinator::reply_when_settled(Turn& turn, StateAnswer answer) {
  if (in_flight_.empty()) return turn.reply(std::move(answer));
  if (in_flight_.back().is_late) return turn.reply({.error = ErrorCode::coordinator_not_available});
  in_flight_.back().replies.push_back({turn.token, std::move(answer)});
}

// The current log becomes redundant once every state has a newer snapshot.
void StateCoordinator::rewrite_if_due(Turn& turn) {
  if (rewrite_ || status_ != Status::running || !deletion_.topics.empty() || states_.empty()) return;
  if (records_ < std::max(fewest_records_to_rewrite, 4 * states_.size())) return;
  records_ = 0;
  rewrite_ = {.from_offset = log_end_(), .next = states_.begin()->first};
  continue_rewrite(turn);
}

void StateCoordinator::continue_rewrite(Turn& turn) {
  if (!rewrite_->next) {
    turn.output.delete_before = rewrite_->from_offset;
    return rewrite_.reset();
  }
  std::vector<StateRecord> records;
  auto next = states_.lower_bound(*rewrite_->next);
  for (size_t bytes = 0; next != states_.end() && records.size() < records_in_batch; ++next) {
    StateRecord snapshot = snapshot_record(next->first, *next->second);
    bytes += snapshot.key.size() + snapshot.value->size();
    if (!records.empty() && bytes > batch_bytes) break;
    records.push_back(std::move(snapshot));
  }
  // The remaining states were deleted concurrently, but their tombstones may still fail. Leave pruning to the next
  // rewrite.
  if (records.empty()) return rewrite_.reset();
  rewrite_->next = next == states_.end() ? std::nullopt : std::optional(next->first);
  rewrite_->in_flight = append(turn, std::move(records)).id;
}

StateCoordinator::Output StateCoordinator::on_committed(AppendId id, int64_t now_ms) {
  const auto at = std::ranges::find(in_flight_, id, &Writing::id);
  if (at == in_flight_.end()) return {};
  Turn turn{0, now_ms};
  turn.output.replies = std::move(at->replies);
  in_flight_.erase(at);
  if (rewrite_ && rewrite_->in_flight == id) continue_rewrite(turn);
  if (deletion_.in_flight == id) deletion_.in_flight = 0;
  continue_deletion(turn);
  return std::move(turn.output);
}

StateCoordinator::Output StateCoordinator::on_append_failed(AppendId first, ErrorCode error, int64_t) {
  Output output;
  const auto at = std::ranges::find(in_flight_, first, &Writing::id);
  if (at == in_flight_.end()) return output;
  states_ = at->before;
  for (auto failed = at; failed != in_flight_.end(); ++failed)
    for (const Reply& reply : failed->replies)
      output.replies.push_back({reply.token, {.error = error_of_append(error), .message = {}, .state = {}}});
  in_flight_.erase(at, in_flight_.end());
  if (rewrite_ && rewrite_->in_flight >= first) rewrite_.reset();
  if (deletion_.in_flight >= first) deletion_ = {.topics = std::move(deletion_.topics)};
  return output;
}

// The record is in the log and may still be committed.
StateCoordinator::Output StateCoordinator::on_commit_timed_out(AppendId id, int64_t) {
  Output output;
  const auto at = std::ranges::find(in_flight_, id, &Writing::id);
  if (at == in_flight_.end()) return output;
  at->is_late = true;
  for (const Reply& reply : std::exchange(at->replies, {}))
    output.replies.push_back(
        {reply.token, {.error = ErrorCode::coordinator_not_available, .message = {}, .state = {}}});
  return output;
}

StateCoordinator::Output StateCoordinator::on_topics_deleted(const std::set<Uuid>& topics, int64_t now_ms) {
  Turn turn{0, now_ms};
  deletion_.topics.insert(topics.begin(), topics.end());
  deletion_.from.reset();
  continue_deletion(turn);
  return std::move(turn.output);
}

void StateCoordinator::continue_deletion(Turn& turn) {
  if (deletion_.topics.empty() || deletion_.in_flight != 0) return;
  constexpr size_t max_bytes = 64 << 10;
  std::vector<StateKey> keys;
  std::vector<StateRecord> records;
  auto next = deletion_.from ? states_.lower_bound(*deletion_.from) : states_.begin();
  for (size_t bytes = 0; next != states_.end() && bytes < max_bytes; ++next) {
    if (!deletion_.topics.contains(next->first.topic_id)) continue;
    keys.push_back(next->first);
    bytes += sizeof(StateRecord) + records.emplace_back(tombstone(next->first)).key.size();
  }
  if (keys.empty()) return deletion_.topics.clear();
  deletion_.from = keys.back();
  deletion_.in_flight = append(turn, std::move(records)).id;
  for (const StateKey& key : keys) states_.erase(key);
}

}  // namespace moldau::share
