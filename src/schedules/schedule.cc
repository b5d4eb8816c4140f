#include "schedules/schedule.h"

#include <fmt/format.h>

#include "base/log.h"
#include "protocol/topic_name.h"
#include "replicas/topic_settings.h"
#include "storage/log/log_integrity.h"

namespace moldau::schedules {

using delivery::OffsetRange;
using delivery::OffsetSet;
using protocol::ErrorCode;
using runtime::task;

namespace {

// The delay between delivery rounds, so that records that trickle in are batched.
constexpr int64_t linger_us = 10'000;
// How long to delay the journal commit of a delivery, because the next intent record would commit it at no extra cost.
constexpr int64_t commit_linger_us = 100'000;
constexpr int64_t max_sleep_us = 1'000'000;        // the clock or the metadata may change while we sleep
constexpr int64_t stall_threshold_us = 3'000'000;  // do not report routine leader elections as stalls
constexpr int64_t retention_update_interval_us = 2'000'000;
constexpr int64_t retry_interval_us = 300'000'000;

}  // namespace

task<void> Schedule::run() {
  while (!source_.is_stopped()) {
    watch_ = std::make_shared<replicas::FetchWatch>(context_.shard.shard);
    source_.partition().add_watch(watch_, false);
    const int64_t start_us = now_us();
    const auto outcome = co_await run_delivery_round();
    if (source_.is_stopped()) break;
    update_stall_status(outcome);
    if (!outcome) {
      (void)co_await wakeup_.wait_until(now_us() + std::clamp(now_us() - *failing_since_us_, linger_us, max_sleep_us));
    } else if (backlog_->has_due() && next_step_us() <= now_us()) {
      co_await runtime::yield();
    } else {
      const int64_t next_us = next_step_us();
      (void)co_await wakeup_.wait_until(start_us + linger_us);
      if (next_us > now_us()) co_await watch_->wait_until(next_us);
    }
    watch_->cancel();
  }
}

int64_t Schedule::next_step_us() const {
  int64_t next_us = now_us() + max_sleep_us;
  if (journal_.has_changes()) next_us = std::min(next_us, next_commit_us_);
  if (const auto due_ms = backlog_->pending_records().next_due_ms()) {
    const int64_t poll_us = pacer_ && pacer_->is_full() ? pacer_->next_poll_us() : 0;
    next_us = std::min(next_us, std::max(poll_us, now_us() + (*due_ms - source_.now_ms()) * 1000));
  }
  return next_us;
}

void Schedule::wake() {
  wakeup_.notify_all();
  if (watch_) watch_->fire();
}

task<void> Schedule::stop() {
  source_.partition().set_records_check(nullptr);
  wake();
  return source_.stop();
}

// --- settings ---

const Schedule::Settings& Schedule::latest_settings() {
  const metadata::MetadataImage& image = *context_.shard.image;
  if (std::exchange(latest_settings_offset_, image.offset) == image.offset) return latest_settings_;
  const std::string& topic = partition().topic();
  Settings& next = latest_settings_ = {.config = replicas::topic_config(context_.shard, image, topic).schedule};
  next.options = {.delay_ms = next.config.delay_ms,
                  .priorities = next.config.priorities,
                  .batch_memory_bytes = context_.shard.replicas.environment.memory_plan().max_batch_bytes};
  const metadata::Topic* target = image.find_topic(next.config.target);
  if (next.config.target.empty() || protocol::is_internal_topic(next.config.target)) {
    next.target_error = fmt::format(
        "the schedule topic has no moldau.schedule.target: it was removed, or Apache Kafka has dropped it. "
        "Set it again, in one command with its other moldau.schedule.* settings: moldau topic alter {} --deliver-to "
        "TARGET",
        topic);
  } else if (target == nullptr) {
    next.target_error = fmt::format(
        "the target {} does not exist. Create it, or choose another: moldau topic alter {} --deliver-to TARGET",
        next.config.target, topic);
  } else if (target->find(source_.index()) == nullptr) {
    next.target_error =
        fmt::format("the target {} has no partition {}. Add partitions to it", target->name, source_.index());
  } else {
    next.target.emplace(context_, source_.producer(), *target, source_.index());
    next.target_leader_epoch = target->find(source_.index())->leader_epoch;
    next.target_config = replicas::topic_config(context_.shard, image, target->name);
    next.options.max_batch_bytes = static_cast<size_t>(
        std::min(next.target_config.max_message_bytes, next.target_config.effective_segment_bytes()));
    next.options.needs_keys = next.target_config.cleanup_compact;
    next.options.codec = next.target_config.compression_type;
  }
  return next;
}

void Schedule::apply_settings() {
  const Settings& next = latest_settings();
  const auto target_id = [](const Settings& value) { return value.target ? value.target->topic_id() : Uuid(); };
  const bool target_changed = target_id(next) != target_id(settings_);
  const auto backlog_options = [](const delivery::DeliveryOptions& value) {
    return std::tuple(value.delay_ms, value.priorities, value.needs_keys);
  };
  if (backlog_options(next.options) != backlog_options(settings_.options)) backlog_.reset();
  if (target_changed || next.config != settings_.config) pacer_.reset();
  if (target_changed || next.target_config != settings_.target_config) next_retry_us_ = 0;
  if (target_changed || next.target_leader_epoch != settings_.target_leader_epoch) next_recovery_us_ = 0;
  settings_ = next;
}

protocol::RecordsCheck Schedule::records_check() {
  if (context_.pending_bytes >= context_.shard.replicas.environment.memory_limit_bytes() / 8)
    return [](ByteView) -> result<void, protocol::BatchRejection> {
      return fail(protocol::BatchRejection{ErrorCode::not_enough_replicas,  // retriable in all clients
                                           "this broker's memory budget for pending scheduled records is exhausted"});
    };
  delivery::DeliveryOptions options = latest_settings().options;
  // Use the minimum memory limit, so that any future leader can decompress the batch.
  options.batch_memory_bytes = runtime::MemoryPlan::min_batch_bytes;
  return [options](ByteView batch) { return delivery::check_deliverable(batch, options); };
}

// --- delivery ---

AsyncResult<> Schedule::run_delivery_round() {
  const runtime::Mutex::Guard guard = co_await step_mutex_.lock();
  MOLDAU_CO_CHECK(co_await load());
  // Catch up even if recovery fails, so that pending records are still counted.
  const auto recovered = co_await recover();
  MOLDAU_CO_CHECK(co_await catch_up());
  if (!recovered) co_return recovered;
  MOLDAU_CO_CHECK(co_await deliver_due());
  if (now_us() >= next_commit_us_) MOLDAU_CO_CHECK(co_await journal_.commit());
  if (now_us() >= next_retention_update_us_ && !source_.is_stopped()) {
    source_.log().allow_retention_before(first_needed_offset());
    next_retention_update_us_ = now_us() + retention_update_interval_us;
  }
  co_return result<void, ScheduleError>();
}

AsyncResult<> Schedule::load() {
  if (!journal_.is_loaded()) {
    // The previous leader may have delivered everything up to its high watermark, so wait until our high watermark has
    // caught up.
    if (!partition().is_high_watermark_current())
      co_return fail(ScheduleError{"the high watermark is not known yet, because too few replicas are in sync"});
    MOLDAU_CO_CHECK(co_await journal_.load());
  }
  apply_settings();
  co_return result<void, ScheduleError>();
}

AsyncResult<> Schedule::catch_up() {
  if (!backlog_) backlog_.emplace(context_, source_, journal_, settings_.options);
  const size_t corrupt_ranges = !source_.is_stopped() && source_.log().has_corruption()
                                    ? storage::LogIntegrity::quarantined_ranges(source_.log()).size()
                                    : 0;
  if (std::exchange(corrupt_range_count_, corrupt_ranges) > corrupt_ranges || now_us() >= next_retry_us_) {
    backlog_->retry_undeliverable();
    next_retry_us_ = now_us() + retry_interval_us;
  }
  return backlog_->catch_up();
}

AsyncResult<> Schedule::deliver_due() {
  result<void, ScheduleError> outcome;
  if (!backlog_->has_due()) co_return outcome;
  int64_t capacity = INT64_MAX;
  if (!settings_.config.group.empty()) {
    if (!pacer_)
      pacer_.emplace(context_, settings_.config, source_.index(), journal_.target_progress().delivered_end_offset);
    MOLDAU_CO_TRY(capacity, co_await pacer_->capacity(*settings_.target));
    if (capacity == 0) co_return outcome;
  }
  MOLDAU_CO_TRY(Backlog::DueBatches batches, co_await backlog_->take_due(std::min(capacity, max_records_per_round_)));
  expired_count_ += batches.expired;
  max_records_per_round_ = std::min<int64_t>(2 * max_records_per_round_, INT32_MAX);
  for (const delivery::DueBatch& batch : batches.all) taken_count_ += batch.offsets.count();
  for (delivery::DueBatch& batch : batches.all) {
    taken_count_ -= batch.offsets.count();
    if (outcome)
      outcome = co_await deliver(batch);
    else
      backlog_->requeue(batch.offsets);
  }
  if (outcome) co_return outcome;
  // Release our transfer budget first. The holder of the read mutex may be waiting for that budget, in which case
  // catch_up() would deadlock.
  (void)Backlog::DueBatches(std::move(batches));
  MOLDAU_CO_CHECK(co_await backlog_->catch_up());
  co_return is_record_error(outcome.error().code) ? result<void, ScheduleError>() : outcome;
}

AsyncResult<> Schedule::deliver(delivery::DueBatch& batch) {
  MOLDAU_ASSERT(journal_.target_progress().intent_offsets.empty() &&
                journal_.target_progress().topic_id == settings_.target->topic_id());
  // Commit an intent record, which lists the batch's offsets, before sending the batch. After a failover, the next
  // leader can then resend the same records with the same producer epoch and sequence, and the target deduplicates them
  // (KIP-98).
  journal_.mutable_target_progress().intent_offsets = batch.offsets;
  journal_.mutable_target_progress().intent_leader_epoch = source_.leader_epoch();
  if (const auto committed = co_await journal_.commit(); !committed) {
    drop_intent_record();
    co_return fail(ScheduleError{committed.error().message});
  }
  next_commit_us_ = now_us() + commit_linger_us;
  auto offset = co_await settings_.target->append(std::move(batch.bytes), journal_.target_progress().intent_position());
  if (offset) {
    complete_intent_record(*offset);
  } else if (offset.error().is_outcome_unknown) {
    next_recovery_us_ = 0;
    co_return fail(std::move(offset.error()));
  } else if (const bool is_rejected = is_record_error(offset.error().code); is_rejected && batch.offsets.count() == 1) {
    journal_.mutable_target_progress().intent_offsets = {};
    backlog_->mark_undeliverable(*batch.offsets.ranges(), offset.error().message);
  } else {
    if (is_rejected) max_records_per_round_ = std::max<int64_t>(batch.offsets.count() / 4, 1);
    drop_intent_record();
    co_return fail(std::move(offset.error()));
  }
  co_return result<void, ScheduleError>();
}

// Marks the batch in the intent record as delivered. `base_offset` is the batch's base offset in the target, or -1 if
// unknown.
void Schedule::complete_intent_record(int64_t base_offset) {
  delivery::TargetProgress& progress = journal_.mutable_target_progress();
  const int64_t count = progress.intent_offsets.count();
  delivered_count_ += count;
  progress.position = progress.position_after_intent();
  journal_.add_done(
      source_.untruncated_offsets(std::exchange(progress.intent_offsets, {}), progress.intent_leader_epoch));
  if (base_offset < 0) return;
  progress.scan_start_offset = progress.delivered_end_offset = base_offset + count;
  if (pacer_) pacer_->add_delivered({base_offset, base_offset + count});
}

// Clears the intent record and returns its offsets to the backlog. Call only if the batch is not in the target and can
// no longer be appended; otherwise its records would be delivered twice.
void Schedule::drop_intent_record() {
  delivery::TargetProgress& progress = journal_.mutable_target_progress();
  if (backlog_) backlog_->requeue(source_.untruncated_offsets(progress.intent_offsets, progress.intent_leader_epoch));
  progress.intent_offsets = {};
}

// --- for clients and operators ---

AsyncResult<int64_t> Schedule::cancel(OffsetRange offsets) {
  const runtime::Mutex::Guard guard = co_await step_mutex_.lock();
  MOLDAU_CO_CHECK(co_await load());
  (void)co_await catch_up();  // unreadable records can still be canceled
  const int64_t count = backlog_->cancel(offsets);
  if (count > 0) log_info("{}: canceling {} pending records", source_.name(), count);
  wake();
  MOLDAU_CO_CHECK(co_await journal_.commit());
  co_return count;
}

Offset Schedule::first_needed_offset() const {
  const OffsetSet::Cursor done = journal_.done_offsets().ranges();
  return Offset(done && done->first == 0 ? done->end : 0);
}

void Schedule::update_stall_status(const result<void, ScheduleError>& outcome) {
  if (const std::string reason = backlog_ ? backlog_->undeliverable().first_reason : "";
      !reason.empty() && std::exchange(logged_undeliverable_, reason) != reason)
    log_warning("{}: keeping an undeliverable record at {}", source_.name(), reason);
  if (outcome) {
    failing_since_us_.reset();
    if (!std::exchange(stall_reason_, "").empty()) log_info("{}: scheduled delivery has resumed", source_.name());
    return;
  }
  if (!failing_since_us_) failing_since_us_ = now_us();
  const std::string& target_error = latest_settings().target_error;
  if (target_error.empty() && now_us() - *failing_since_us_ < stall_threshold_us) return;
  if (std::exchange(stall_reason_, target_error.empty() ? outcome.error().message : target_error).empty())
    log_warning("{}: scheduled delivery is stalled; pending records are retained: {}", source_.name(), stall_reason_);
}

ScheduleStatus Schedule::status() const {
  ScheduleStatus status{
      .delivered_count = delivered_count_, .expired_count = expired_count_, .is_known = true, .stall = stall_reason_};
  if (!backlog_ || !backlog_->is_loaded()) return status;
  const int64_t in_flight = taken_count_ + journal_.target_progress().intent_offsets.count();
  status.waiting_count = backlog_->count() + in_flight;
  status.due_count = backlog_->count_due() + in_flight;
  status.next_due_timestamp = backlog_->pending_records().next_due_ms().value_or(-1);
  status.awaits_group = status.due_count > 0 && pacer_ && pacer_->is_full();
  status.undeliverable_count = backlog_->undeliverable().offsets.count();
  status.first_undeliverable = backlog_->undeliverable().first_reason;
  return status;
}

}  // namespace moldau::schedules
