#include "coordinators/share_state/state_coordinator.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"
#include "base/log.h"

namespace moldau::share {

namespace {

constexpr size_t max_snapshots_per_batch = 500;
constexpr size_t batch_bytes = 256 << 10;
// The log is rewritten once it has at least this many records, and at least four records per share-partition.
constexpr size_t min_records_to_rewrite = 10'000;

ErrorCode map_append_error(ErrorCode error) {
  return error == ErrorCode::not_leader_or_follower || error == ErrorCode::kafka_storage_error
             ? ErrorCode::not_coordinator
             : ErrorCode::coordinator_not_available;
}

constexpr int64_t dead_letter_check_delay_ms = 1'000;  // delay of the first check after loading
constexpr int64_t dead_letter_check_interval_ms = 30'000;

bool has_archiving_batch(const std::vector<StateBatch>& batches) {
  return std::ranges::find(batches, RecordState::archiving, &StateBatch::state) != batches.end();
}

// The group coordinator retries initialization after a lost response or a failover. A retry must not reset the group's
// progress.
bool is_retry(const InitializeState& request, const SharePartitionState& state) {
  if (request.state_epoch != state.state_epoch) return false;
  if (request.start_offset == no_start_offset) return true;
  const bool is_for_added_partition = request.state_epoch == 0 && request.start_offset == 0;
  return is_for_added_partition && state.start_offset != no_start_offset;
}

StateResult uninitialized_error(const SharePartitionKey& key) {
  return {.error = ErrorCode::invalid_request,
          .message = fmt::format("The share group {} has no state for partition {} of topic {}.", key.group,
                                 key.partition, key.topic_id)};
}

}  // namespace

struct StateCoordinator::StepContext {
  ReplyToken token;
  int64_t now_ms;
  AlarmLevel memory_alarm = AlarmLevel::none;
  Output output{};

  void respond(StateResult response) { output.replies.push_back({token, std::move(response)}); }
};

StateCoordinator::StateCoordinator(int32_t updates_per_snapshot, std::function<int64_t()> log_end)
    : updates_per_snapshot_(updates_per_snapshot), log_end_(std::move(log_end)) {}

std::shared_ptr<const SharePartitionState> StateCoordinator::find(const SharePartitionKey& key) const {
  const auto* state = states_.find(key);
  return state == nullptr ? nullptr : *state;
}

// --- loading ---

bool StateCoordinator::replay(ByteView key, std::optional<ByteView> value, int64_t) {
  ++record_count_;
  auto parsed = parse_state_record(key, value);
  if (!parsed) {
    log_warning("__share_group_state: skipping an invalid record: {}", parsed.error());
    return false;
  }
  if (!*parsed) return true;
  const SharePartitionKey& state_key = (*parsed)->key;
  if (auto* snapshot = std::get_if<SharePartitionState>(&(*parsed)->value)) {
    may_have_dead_letters_ |= has_archiving_batch(snapshot->batches);
    states_.insert_or_assign(state_key, std::make_shared<const SharePartitionState>(std::move(*snapshot)));
  } else if (const auto* change = std::get_if<StateUpdate>(&(*parsed)->value)) {
    may_have_dead_letters_ |= has_archiving_batch(change->batches);
    const auto previous = find(state_key);
    SharePartitionState state = previous == nullptr ? SharePartitionState{} : *previous;
    apply(state, *change);
    states_.insert_or_assign(state_key, std::make_shared<const SharePartitionState>(std::move(state)));
  } else {
    states_.erase(state_key);
  }
  return true;
}

AppendId StateCoordinator::begin_uncommitted() {
  in_flight_.push_back({.id = ++last_append_id_, .previous = states_, .replies = {}});
  return last_append_id_;
}

StateCoordinator::Output StateCoordinator::finish_loading(int64_t now_ms) {
  status_ = Status::running;
  next_dead_letter_check_ms_ = now_ms + dead_letter_check_delay_ms;
  StepContext context{0, now_ms};
  rewrite_if_due(context);
  return std::move(context.output);
}

StateCoordinator::Output StateCoordinator::unload() {
  status_ = Status::unloaded;
  Output output;
  for (PendingAppend& pending : std::exchange(in_flight_, {}))
    for (Reply& reply : pending.replies)
      output.replies.push_back({reply.token, {.error = ErrorCode::not_coordinator, .message = {}, .state = {}}});
  states_.clear();
  return output;
}

// --- requests ---

StateCoordinator::Output StateCoordinator::step(const Call& call, const StateRequest& request, int64_t now_ms) {
  StepContext context{call.token, now_ms, call.memory_alarm};
  if (status_ == Status::running)
    std::visit([&](const auto& typed) { handle(context, typed); }, request);
  else
    context.respond(
        {.error = status_ == Status::loading ? ErrorCode::coordinator_load_in_progress : ErrorCode::not_coordinator,
         .message = {},
         .state = {}});
  rewrite_if_due(context);
  return std::move(context.output);
}

void StateCoordinator::handle(StepContext& context, const InitializeState& request) {
  const auto previous = find(request.key);
  if (previous == nullptr && context.memory_alarm >= AlarmLevel::no_new_members)
    return context.respond({.error = ErrorCode::policy_violation,
                            .message = "The share coordinator rejects new share-partitions during a memory alarm.",
                            .state = {}});
  if (previous != nullptr && previous->state_epoch > request.state_epoch)
    return context.respond({.error = ErrorCode::fenced_state_epoch, .message = {}, .state = {}});
  if (previous != nullptr && is_retry(request, *previous)) return respond_when_committed(context, {});
  SharePartitionState state;
  state.state_epoch = request.state_epoch;
  state.start_offset = request.start_offset;
  state.snapshot_epoch = previous == nullptr ? 0 : previous->snapshot_epoch + 1;
  state.leader_epoch = previous == nullptr ? -1 : previous->leader_epoch;
  state.created_ms = context.now_ms;
  append_snapshot(context, request.key, std::move(state), {});
}

void StateCoordinator::handle(StepContext& context, const ReadState& request) {
  const auto state = find(request.key);
  if (state == nullptr) return context.respond(uninitialized_error(request.key));
  if (request.leader_epoch < state->leader_epoch)
    return context.respond({.error = ErrorCode::fenced_leader_epoch, .message = {}, .state = {}});
  StateResult response;
  response.state = *state;
  // Persist a newer leader epoch before responding, so that the old leader cannot change the state that the new leader
  // has read.
  if (request.leader_epoch == state->leader_epoch) return respond_when_committed(context, std::move(response));
  update(context, request.key, *state,
         {.leader_epoch = request.leader_epoch,
          .start_offset = state->start_offset,
          .delivery_complete_count = state->delivery_complete_count,
          .batches = {}},
         std::move(response));
}

void StateCoordinator::handle(StepContext& context, const WriteState& request) {
  const auto state = find(request.key);
  if (state == nullptr) return context.respond(uninitialized_error(request.key));
  if (request.update.leader_epoch < state->leader_epoch)
    return context.respond({.error = ErrorCode::fenced_leader_epoch, .message = {}, .state = {}});
  if (request.state_epoch < state->state_epoch)
    return context.respond({.error = ErrorCode::fenced_state_epoch, .message = {}, .state = {}});
  if (!std::ranges::all_of(request.update.batches, is_valid))
    return context.respond(
        {.error = ErrorCode::invalid_request,
         .message = "State batch offsets must not be negative, and the first offset must not exceed the last.",
         .state = {}});
  if (!may_have_dead_letters_ && has_archiving_batch(request.update.batches)) {
    may_have_dead_letters_ = true;
    next_dead_letter_check_ms_ = context.now_ms + dead_letter_check_interval_ms;
  }
  update(context, request.key, *state, request.update, {});
}

void StateCoordinator::handle(StepContext& context, const DeleteState& request) {
  if (find(request.key) == nullptr) return respond_when_committed(context, {});
  PendingAppend& pending = append(context, {tombstone(request.key)});
  states_.erase(request.key);
  pending.replies.push_back({context.token, {}});
}

void StateCoordinator::handle(StepContext& context, const ReadStateSummary& request) {
  StateResult response;
  if (const auto state = find(request.key)) response.state = *state;
  respond_when_committed(context, std::move(response));
}

StateCoordinator::Output StateCoordinator::tick(int64_t now_ms) {
  Output output;
  for (const auto& [key, state] : states_)
    if (has_archiving_batch(state->batches)) output.pending_dead_letter_keys.push_back(key);
  may_have_dead_letters_ = !output.pending_dead_letter_keys.empty();
  next_dead_letter_check_ms_ = now_ms + dead_letter_check_interval_ms;
  return output;
}

// --- records ---

StateCoordinator::PendingAppend& StateCoordinator::append(StepContext& context, std::vector<StateRecord> records) {
  record_count_ += records.size();
  in_flight_.push_back({.id = ++last_append_id_, .previous = states_, .replies = {}});
  context.output.appends.push_back({last_append_id_, std::move(records)});
  return in_flight_.back();
}

void StateCoordinator::append_snapshot(StepContext& context, const SharePartitionKey& key, SharePartitionState state,
                                       StateResult response) {
  state.updates_since_snapshot = 0;
  state.written_ms = context.now_ms;
  PendingAppend& pending = append(context, {snapshot_record(key, state)});
  states_.insert_or_assign(key, std::make_shared<const SharePartitionState>(std::move(state)));
  pending.replies.push_back({context.token, std::move(response)});
}

void StateCoordinator::update(StepContext& context, const SharePartitionKey& key, const SharePartitionState& previous,
                              const StateUpdate& change, StateResult response) {
  SharePartitionState state = previous;
  apply(state, change);
  if (state.updates_since_snapshot > updates_per_snapshot_) {
    ++state.snapshot_epoch;
    return append_snapshot(context, key, std::move(state), std::move(response));
  }
  PendingAppend& pending = append(context, {update_record(key, state.snapshot_epoch, change)});
  states_.insert_or_assign(key, std::make_shared<const SharePartitionState>(std::move(state)));
  pending.replies.push_back({context.token, std::move(response)});
}

// The response may reflect in-flight appends, so it must not be sent until those appends are committed.
void StateCoordinator::respond_when_committed(StepContext& context, StateResult response) {
  if (in_flight_.empty()) return context.respond(std::move(response));
  if (in_flight_.back().has_timed_out) return context.respond({.error = ErrorCode::coordinator_not_available});
  in_flight_.back().replies.push_back({context.token, std::move(response)});
}

// Starts snapshotting every share-partition if most of the log is redundant. Once all the snapshots are committed, the
// older records can be pruned.
void StateCoordinator::rewrite_if_due(StepContext& context) {
  if (rewrite_ || status_ != Status::running || !deletion_.topics.empty() || states_.empty()) return;
  if (record_count_ < std::max(min_records_to_rewrite, 4 * states_.size())) return;
  record_count_ = 0;
  rewrite_ = {.from_offset = log_end_(), .next = states_.begin()->first};
  continue_rewrite(context);
}

void StateCoordinator::continue_rewrite(StepContext& context) {
  if (!rewrite_->next) {
    context.output.delete_before = rewrite_->from_offset;
    return rewrite_.reset();
  }
  std::vector<StateRecord> records;
  auto next = states_.lower_bound(*rewrite_->next);
  for (size_t bytes = 0; next != states_.end() && records.size() < max_snapshots_per_batch; ++next) {
    StateRecord snapshot = snapshot_record(next->first, *next->second);
    bytes += snapshot.key.size() + snapshot.value->size();
    if (!records.empty() && bytes > batch_bytes) break;
    records.push_back(std::move(snapshot));
  }
  // The remaining share-partitions were deleted concurrently, but appending their tombstones may still fail. Leave
  // pruning to the next rewrite.
  if (records.empty()) return rewrite_.reset();
  rewrite_->next = next == states_.end() ? std::nullopt : std::optional(next->first);
  rewrite_->in_flight = append(context, std::move(records)).id;
}

StateCoordinator::Output StateCoordinator::on_committed(AppendId id, int64_t now_ms) {
  const auto it = std::ranges::find(in_flight_, id, &PendingAppend::id);
  if (it == in_flight_.end()) return {};
  StepContext context{0, now_ms};
  context.output.replies = std::move(it->replies);
  in_flight_.erase(it);
  if (rewrite_ && rewrite_->in_flight == id) continue_rewrite(context);
  if (deletion_.in_flight == id) deletion_.in_flight = 0;
  continue_deletion(context);
  return std::move(context.output);
}

StateCoordinator::Output StateCoordinator::on_append_failed(AppendId first, ErrorCode error, int64_t) {
  Output output;
  const auto it = std::ranges::find(in_flight_, first, &PendingAppend::id);
  if (it == in_flight_.end()) return output;
  states_ = it->previous;
  for (auto failed = it; failed != in_flight_.end(); ++failed)
    for (const Reply& reply : failed->replies)
      output.replies.push_back({reply.token, {.error = map_append_error(error), .message = {}, .state = {}}});
  in_flight_.erase(it, in_flight_.end());
  if (rewrite_ && rewrite_->in_flight >= first) rewrite_.reset();
  if (deletion_.in_flight >= first) deletion_ = {.topics = std::move(deletion_.topics)};
  return output;
}

// Fails the waiting requests but does not roll back the state, because the record is in the log and may still be
// committed.
StateCoordinator::Output StateCoordinator::on_commit_timed_out(AppendId id, int64_t) {
  Output output;
  const auto it = std::ranges::find(in_flight_, id, &PendingAppend::id);
  if (it == in_flight_.end()) return output;
  it->has_timed_out = true;
  for (const Reply& reply : std::exchange(it->replies, {}))
    output.replies.push_back(
        {reply.token, {.error = ErrorCode::coordinator_not_available, .message = {}, .state = {}}});
  return output;
}

StateCoordinator::Output StateCoordinator::on_topics_deleted(const std::set<Uuid>& topics, int64_t now_ms) {
  StepContext context{0, now_ms};
  deletion_.topics.insert(topics.begin(), topics.end());
  deletion_.from.reset();
  continue_deletion(context);
  return std::move(context.output);
}

void StateCoordinator::continue_deletion(StepContext& context) {
  if (deletion_.topics.empty() || deletion_.in_flight != 0) return;
  constexpr size_t max_bytes = 64 << 10;
  std::vector<SharePartitionKey> keys;
  std::vector<StateRecord> records;
  auto next = deletion_.from ? states_.lower_bound(*deletion_.from) : states_.begin();
  for (size_t bytes = 0; next != states_.end() && bytes < max_bytes; ++next) {
    if (!deletion_.topics.contains(next->first.topic_id)) continue;
    keys.push_back(next->first);
    bytes += sizeof(StateRecord) + records.emplace_back(tombstone(next->first)).key.size();
  }
  if (keys.empty()) return deletion_.topics.clear();
  deletion_.from = keys.back();
  deletion_.in_flight = append(context, std::move(records)).id;
  for (const SharePartitionKey& key : keys) states_.erase(key);
}

}  // namespace moldau::share
