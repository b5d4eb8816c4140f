#include "share/share_reader.h"

#include <algorithm>

#include "base/log.h"
#include "metadata/config/iso_duration.h"
#include "runtime/backoff.h"
#include "share/dead_letters.h"
#include "storage/log/log_integrity.h"

namespace moldau::share {

using protocol::ErrorCode;
using runtime::task;

// With key-ordered delivery, the number of log bytes scanned between two checks for deliverable records.
static constexpr uint64_t key_scan_bytes = 128 << 10;
// After this many consecutive scans acquire nothing, a fetch returns the records acquired so far.
static constexpr int max_empty_scans = 8;

static int64_t shard_now_ms() { return runtime::Shard::current().now_us() / 1000; }

ShareReader::ShareReader(std::string group, std::shared_ptr<replicas::Partition> partition,
                         coordinators::ShareCoordinators& coordinators, std::function<Settings()> settings)
    : group_(std::move(group)),
      partition_(std::move(partition)),
      leader_epoch_(partition_->leader_epoch()),
      coordinators_(coordinators),
      settings_(std::move(settings)) {}

ShareReader::~ShareReader() { MOLDAU_ASSERT(waiters_.empty() && timer_ == runtime::no_timer); }

// --- state ---

// The initial share-partition start offset, according to share.auto.offset.reset.
task<result<int64_t, ErrorCode>> ShareReader::initial_start_offset(const std::string& auto_offset_reset) {
  const std::shared_ptr<storage::Log> log = partition_->shared_log();
  if (auto_offset_reset == "earliest") co_return log->log_start_offset().value();
  if (!partition_->is_high_watermark_current()) co_return fail(ErrorCode::offset_not_available);
  constexpr std::string_view by_duration = "by_duration:";
  if (!auto_offset_reset.starts_with(by_duration)) co_return log->high_watermark().value();
  const int64_t duration_ms = metadata::parse_iso_duration_ms(auto_offset_reset.substr(by_duration.size())).value_or(0);
  const auto found =
      co_await partition_->offset_for_timestamp(std::max<int64_t>(log->environment().wall_clock_ms() - duration_ms, 0));
  if (!found) co_return fail(found.error().code);
  co_return *found ? std::min((*found)->offset, log->high_watermark()).value() : log->high_watermark().value();
}

// A power loss or an unclean leader election can take records that the state remembers. New records reuse their
// offsets, and must not count as complete. Resets the state as an operator would, because a state write cannot lower
// the start offset, and then restores the part that is still true.
task<StateResult> ShareReader::forget_lost_records(StateResult stored, int64_t end) {
  StoredState& state = stored.state;
  const int64_t state_end =
      std::max(state.start_offset, state.batches.empty() ? 0 : state.batches.back().last_offset + 1);
  if (state_end <= end || background_.is_stopping()) co_return stored;
  if (!partition_->may_serve_as_leader()) co_return StateResult{.error = ErrorCode::fenced_leader_epoch};

  ++state.state_epoch;
  state.start_offset = std::min(state.start_offset, end);
  std::erase_if(state.batches, [end](const StateBatch& batch) { return batch.first_offset >= end; });
  if (!state.batches.empty()) state.batches.back().last_offset = std::min(state.batches.back().last_offset, end - 1);
  int64_t complete_count = 0;
  for (const StateBatch& batch : state.batches)
    if (is_final(batch.state)) complete_count += batch.last_offset - batch.first_offset + 1;
  StateResult response = co_await coordinators_.send(InitializeState{key(), state.state_epoch, state.start_offset});
  if (response.error != ErrorCode::none) co_return response;
  log_warning(
      "share group {}: its state for {}-{} reaches offset {}, beyond the records it had, as after a power loss or "
      "an unclean leader election. Delivering the records from offset {} on as new ones",
      group_, partition_->topic(), partition_->index(), state_end, end);
  response = co_await coordinators_.send(WriteState{
      .key = key(),
      .state_epoch = state.state_epoch,
      .update = {.leader_epoch = leader_epoch_,
                 .start_offset = state.start_offset,
                 .delivery_complete_count = static_cast<int32_t>(std::min<int64_t>(complete_count, INT32_MAX)),
                 .batches = state.batches}});
  if (response.error != ErrorCode::none) co_return response;
  co_return stored;
}

// A state cannot reach beyond the end of the leader epoch in which it was written, however far the log has grown since.
// This must precede our own ReadState, which replaces that epoch.
task<StateResult> ShareReader::check_earlier_state() {
  const StateResult summary = co_await coordinators_.send(ReadStateSummary{key()});
  const SharePartitionState& state = summary.state;
  const auto end = partition_->log().end_offset_for_epoch(LeaderEpoch(state.leader_epoch));
  // An operator's reset belongs to no epoch. Here it leaves the count unset.
  if (summary.error != ErrorCode::none || !end || state.leader_epoch >= leader_epoch_ ||
      state.delivery_complete_count < 0)
    co_return summary;
  // Apache Kafka's coordinator instead sets both to 0.
  const bool may_be_reset = state.leader_epoch == 0 && state.delivery_complete_count == 0 && state.state_epoch > 0;
  if (may_be_reset && !partition_->had_power_loss()) co_return summary;
  StateResult stored = co_await coordinators_.send(ReadState{key(), state.leader_epoch});
  if (stored.error != ErrorCode::none || stored.state.state_epoch != state.state_epoch) co_return stored;
  co_return co_await forget_lost_records(std::move(stored), end->end_offset.value());
}

task<ShareError> ShareReader::load() {
  const runtime::Mutex::Guard lock = co_await load_mutex_.lock();
  if (background_.is_stopping()) co_return ShareError{ErrorCode::not_leader_or_follower, {}};
  if (state_) co_return ShareError{};
  const AlarmLevel alarm = partition_->log().environment().memory_alarm();
  if (alarm == AlarmLevel::no_growth && load_count_ == 0)
    co_return ShareError{ErrorCode::coordinator_not_available, {}};
  StateResult response;
  if (leader_epoch_ > 0 && load_count_ == 0) response = co_await check_earlier_state();
  if (response.error == ErrorCode::none) response = co_await coordinators_.send(ReadState{key(), leader_epoch_});
  if (response.error == ErrorCode::invalid_request) {
    // The state is uninitialized. The group coordinator should have initialized it before assigning the partition, so
    // do that here instead.
    if (alarm >= AlarmLevel::no_new_ids) co_return ShareError{ErrorCode::coordinator_not_available, {}};
    response = co_await coordinators_.send(InitializeState{key(), 0, no_start_offset});
    if (response.error == ErrorCode::none) response = co_await coordinators_.send(ReadState{key(), leader_epoch_});
  }
  if (response.error == ErrorCode::none)
    response = co_await forget_lost_records(std::move(response), partition_->log().log_end_offset().value());
  StoredState state = std::move(response.state);
  if (response.error == ErrorCode::none && state.start_offset < 0) {
    const auto first = co_await initial_start_offset(settings_().auto_offset_reset);
    if (!first) co_return ShareError{first.error(), {}};
    // Persist the start offset before delivering any record. Otherwise share.auto.offset.reset could select a different
    // start offset after a crash.
    state.start_offset = *first;
    response = co_await coordinators_.send(WriteState{
        .key = key(),
        .state_epoch = state.state_epoch,
        .update = {
            .leader_epoch = leader_epoch_, .start_offset = *first, .delivery_complete_count = 0, .batches = {}}});
  }
  if (background_.is_stopping()) co_return ShareError{ErrorCode::not_leader_or_follower, {}};
  if (response.error != ErrorCode::none) {
    log_warning("share group {}: cannot load share-partition state for {}-{}: {} {}", group_, partition_->topic(),
                partition_->index(), protocol::error_name(response.error), response.message);
    // A newer leader has read the state, so make clients refresh their metadata.
    const bool is_fenced = response.error == ErrorCode::fenced_leader_epoch;
    co_return ShareError{is_fenced ? ErrorCode::not_leader_or_follower : ErrorCode::coordinator_not_available,
                         std::move(response.message)};
  }
  state_epoch_ = state.state_epoch;
  state_.emplace(state);
  state_->restore_backoffs(settings_().limits, shard_now_ms(), previous_state_ ? &*previous_state_ : nullptr);
  previous_state_.reset();
  ++load_count_;
  schedule_persist();
  if (!is_sending_dead_letters_ && !state_->dead_letters().empty()) background_.spawn(send_dead_letters());
  co_return ShareError{};
}

// The offsets were reset or another leader took over, which invalidates all locks and pending acknowledgements.
void ShareReader::discard_state() {
  state_.reset();
  for (const auto& [id, waiter] : std::exchange(waiters_, {})) {
    waiter->outcome = ErrorCode::invalid_record_state;
    waiter->completed.notify_all();
  }
  fire_watches();
}

void ShareReader::complete_waiters(WriteId id, ErrorCode outcome) {
  const auto [first, last] = waiters_.equal_range(id);
  for (auto it = first; it != last; ++it) {
    it->second->outcome = outcome;
    it->second->completed.notify_all();
  }
  waiters_.erase(first, last);
}

void ShareReader::schedule_persist() {
  arm_timer();
  if (!is_persisting_ && !background_.is_stopping()) background_.spawn(persist_changes());
}

task<void> ShareReader::persist_changes() {
  is_persisting_ = true;
  while (state_ && !background_.is_stopping()) {
    const auto write = state_->take_write();
    if (!write) break;
    const StateResult response =
        co_await coordinators_.send(WriteState{.key = key(),
                                               .state_epoch = state_epoch_,
                                               .update = {.leader_epoch = leader_epoch_,
                                                          .start_offset = write->start_offset,
                                                          .delivery_complete_count = write->delivery_complete_count,
                                                          .batches = write->batches}});
    if (!state_) break;
    const bool is_persisted = response.error == ErrorCode::none;
    if (!is_persisted)
      log_warning("share group {}: cannot persist share-partition state for {}-{}: {} {}", group_, partition_->topic(),
                  partition_->index(), protocol::error_name(response.error), response.message);
    if (response.error == ErrorCode::fenced_state_epoch || response.error == ErrorCode::fenced_leader_epoch ||
        response.error == ErrorCode::invalid_request) {
      discard_state();
      break;
    }
    state_->complete_write(is_persisted, shard_now_ms());
    complete_waiters(write->id, is_persisted ? ErrorCode::none : ErrorCode::coordinator_not_available);
    fire_watches();
    arm_timer();
    if (!is_sending_dead_letters_ && !state_->dead_letters().empty()) background_.spawn(send_dead_letters());
  }
  is_persisting_ = false;
}

// Records in the archiving state stay in flight until their dead letters are written, so that no record is lost if the
// dead-letter topic is unavailable.
task<void> ShareReader::send_dead_letters() {
  runtime::Backoff backoff({.initial_ms = 100, .max_ms = 30'000}, &background_);
  is_sending_dead_letters_ = true;
  while (state_ && !background_.is_stopping()) {
    const std::vector<StateBatch> pending = state_->dead_letters();
    if (pending.empty()) break;
    const StateBatch next = pending.front();
    if (!settings_().limits.has_dead_letter_topic) {  // the dead-letter queue has since been disabled
      state_->mark_dead_lettered(next.first_offset, next.last_offset);
      schedule_persist();
      continue;
    }
    const bool was_rejected = next.delivery_count < settings_().limits.max_delivery_count;
    const auto written =
        co_await write_dead_letters(coordinators_.local_replicas(), coordinators_.peers(),
                                    coordinators_.topic_creator(), group_, partition_, next, was_rejected);
    if (!state_ || background_.is_stopping()) break;
    if (written) {
      state_->mark_dead_lettered(next.first_offset, *written - 1);
      schedule_persist();
      backoff.reset();
      continue;
    }
    log_warning("share group {}: dead-letter writes are blocked at offset {} of {}-{}: {}", group_, next.first_offset,
                partition_->topic(), partition_->index(), written.error());
    co_await backoff.wait();
  }
  is_sending_dead_letters_ = false;
}

// --- members ---

void ShareReader::fire_watches() {
  for (const auto& watch : std::exchange(watches_, {})) watch->fire();
}

task<ShareReadResult> ShareReader::read(LockHolderPtr holder, AcquireOptions options, uint64_t max_bytes,
                                        std::shared_ptr<replicas::FetchWatch> watch) {
  if (ShareError status = co_await load(); status.error != ErrorCode::none) {
    // COORDINATOR_NOT_AVAILABLE is fatal for the Java consumer, so return an empty response, which makes the consumer
    // fetch again.
    if (status.error == ErrorCode::coordinator_not_available) co_return ShareReadResult{};
    co_return ShareReadResult{.error = status.error, .message = std::move(status.message)};
  }
  if (watch) {
    partition_->add_watch(watch, false);
    std::erase_if(watches_, [](const auto& existing) { return existing->is_done(); });
    watches_.push_back(std::move(watch));
  }
  const runtime::Mutex::Guard lock = co_await fetch_mutex_.lock();
  ShareReadResult result;
  int64_t min_offset = 0;
  int empty_scans = 0;
  while (state_ && !background_.is_stopping()) {
    const Settings settings = settings_();
    const int64_t load = load_count_;
    if (state_->advance_log_start(partition_->log().log_start_offset().value())) {
      // Records that the deleted records were blocking become available once the new start offset is persisted.
      schedule_persist();
      continue;
    }
    const bool needs_keys = state_->needs_keys(settings.limits);
    const std::optional<int64_t> from = state_->next_offset(settings.limits, min_offset);
    if (!from) co_return result;
    const ShareReadOptions read{.from = *from,
                                .max_bytes = needs_keys ? std::min(max_bytes, key_scan_bytes) : max_bytes,
                                .max_records = needs_keys ? INT64_MAX : options.max_records,
                                .read_committed = settings.read_committed,
                                .needs_keys = needs_keys};
    const ShareLogSlice slice = co_await read_share_log(*partition_, read);
    if (!state_ || background_.is_stopping()) break;
    if (load != load_count_) {  // the state was reloaded during the read, which invalidates the acquired locks
      result = {};
      min_offset = 0;
      continue;
    }
    if (slice.error == ErrorCode::offset_out_of_range && *from < partition_->log().log_start_offset().value()) continue;
    // Not an error if the group's offset is past the log end offset: wait for the log to grow.
    if (slice.error != ErrorCode::none && slice.error != ErrorCode::offset_out_of_range && result.acquired.empty())
      result.error = slice.error;
    if (slice.error != ErrorCode::none || slice.batches.empty()) co_return result;
    const size_t previous_count = result.acquired.size();
    if (!needs_keys) {
      state_->skip_missing(*from, slice.batches);
      result.acquired = state_->acquire(holder, slice.batches, options, settings.limits, shard_now_ms());
      schedule_persist();  // persist any skipped offsets
      result.batches.add(slice, result.acquired);
      if (!result.acquired.empty() || state_->next_offset(settings.limits) == from) co_return result;
      continue;
    }
    // With key-ordered delivery, deliverable records can be far apart, so one fetch may need several scans.
    const bool may_have_more = state_->acquire_in_order(holder, *from, slice.batches, options, settings.limits,
                                                        shard_now_ms(), result.acquired);
    schedule_persist();
    result.batches.add(slice, result.acquired);
    empty_scans = result.acquired.size() > previous_count ? 0 : empty_scans + 1;
    const bool is_scan_exhausted = !result.acquired.empty() && empty_scans == max_empty_scans;
    if (!may_have_more || is_scan_exhausted || result.batches.size_bytes() >= max_bytes) co_return result;
    min_offset = result.acquired.empty() ? 0 : slice.batches.back().last_offset + 1;
  }
  co_return ShareReadResult{.error = background_.is_stopping() ? ErrorCode::not_leader_or_follower : ErrorCode::none};
}

task<ShareError> ShareReader::acknowledge(LockHolderPtr holder, std::vector<Acknowledgement> batches) {
  if (ShareError status = co_await load(); status.error != ErrorCode::none) co_return status;
  if (!state_) co_return ShareError{ErrorCode::invalid_record_state, {}};
  const auto write = state_->acknowledge(holder->member, batches, settings_().limits, shard_now_ms());
  if (!write) co_return write.error();
  if (*write == 0) co_return ShareError{};
  Waiter waiter;
  waiters_.emplace(*write, &waiter);
  schedule_persist();
  while (!waiter.outcome) co_await waiter.completed.wait();
  co_return ShareError{*waiter.outcome, {}};
}

void ShareReader::on_member_start() {
  if (!state_ || !state_->is_quiescent()) return;
  previous_state_ = std::move(state_);
  state_.reset();
}

void ShareReader::release_member(const std::string& member) {
  if (!state_) return;
  state_->release_member(member, settings_().limits);
  schedule_persist();
}

void ShareReader::release_connection(uint64_t connection, bool was_sent) {
  if (!state_) return;
  state_->release_connection(connection, settings_().limits, was_sent);
  schedule_persist();
}

// --- timers ---

void ShareReader::arm_timer() {
  runtime::Shard& shard = runtime::Shard::current();
  const std::optional<int64_t> deadline_ms =
      background_.is_stopping() || !state_ ? std::nullopt : state_->next_deadline();
  // Keep a timer that fires no later than the new deadline; on_timer() then re-arms it.
  if (timer_ != runtime::no_timer && deadline_ms && *deadline_ms >= timer_deadline_ms_) return;
  if (timer_ != runtime::no_timer) shard.cancel(std::exchange(timer_, runtime::no_timer));
  if (!deadline_ms) return;
  timer_deadline_ms_ = *deadline_ms;
  timer_ = shard.call_at(*deadline_ms * 1000, [this] { on_timer(); });
}

void ShareReader::on_timer() {
  timer_ = runtime::no_timer;
  if (state_) state_->tick(settings_().limits, shard_now_ms());
  fire_watches();  // a record's retry backoff may have elapsed
  schedule_persist();
}

task<void> ShareReader::stop() {
  background_.request_stop();
  for (const auto& [id, waiter] : std::exchange(waiters_, {})) {
    waiter->outcome = ErrorCode::not_leader_or_follower;
    waiter->completed.notify_all();
  }
  fire_watches();
  arm_timer();
  co_await background_.join();
}

}  // namespace moldau::share
