// Reconciles the journal with the target: after a leader election on either side, after an append with an unknown
// outcome, and periodically. docs/internals/schedules.md lists the cases.
#include <fmt/format.h>

#include "base/log.h"
#include "schedules/schedule.h"

namespace moldau::schedules {

using delivery::OffsetSet;
using delivery::TargetProgress;

static constexpr int64_t recovery_interval_us = 60'000'000;

static delivery::ProducerPosition position_after(ByteView batch, int32_t leader_epoch) {
  return {leader_epoch, protocol::advance_sequence(std::max(protocol::read_batch_header(batch).last_sequence(), 0), 1)};
}

// On success, no intent record is outstanding and the journal refers to the configured target.
AsyncResult<> Schedule::recover() {
  if (now_us() < next_recovery_us_) co_return result<void, ScheduleError>();
  next_recovery_us_ = 0;
  const TargetProgress& progress = journal_.target_progress();
  const bool is_same_target = settings_.target && settings_.target->topic_id() == progress.topic_id;
  if (!is_same_target && !progress.intent_offsets.empty()) {
    if (const metadata::Topic* previous_target = context_.shard.image->find_topic(progress.topic_id))
      MOLDAU_CO_CHECK(
          co_await reconcile(ScheduleClient(context_, source_.producer(), *previous_target, source_.index())));
    else
      drop_intent_record();
  }
  if (!settings_.target) co_return fail(ScheduleError{settings_.target_error});
  // An empty journal means either a new schedule topic or a lost journal, so the target may have to be scanned from
  // offset 0. If the target has merely changed, there is nothing to scan.
  if (!is_same_target)
    journal_.mutable_target_progress() = {.topic_id = settings_.target->topic_id(),
                                          .scan_start_offset = progress.topic_id.is_zero() ? 0 : INT64_MAX};
  MOLDAU_CO_CHECK(co_await reconcile(*settings_.target));
  has_recovered_ = true;
  next_recovery_us_ = now_us() + recovery_interval_us;
  co_return result<void, ScheduleError>();
}

AsyncResult<> Schedule::reconcile(const ScheduleClient& target) {
  // Update the journal once other producers have appended this many records to the target, because the next leader may
  // have to scan them.
  constexpr int64_t max_unjournaled_records = 10'000;
  const TargetProgress& progress = journal_.target_progress();
  MOLDAU_CO_TRY(const auto position, co_await target.position());
  MOLDAU_CO_TRY(const int64_t end, co_await target.high_watermark());
  if (position && position->leader_epoch > source_.leader_epoch())
    co_return fail(ScheduleError{fmt::format("{} contains records from a newer leader epoch", target.name())});

  // Track the lowest high watermark seen, because other producers may refill a truncated target and hide the loss.
  min_target_end_offset_ = target_behind_since_us_ ? std::min(min_target_end_offset_, end) : end;
  const auto is_lost = [&](const TargetProgress& after) {
    return position ? position->is_before(after.position) : min_target_end_offset_ < after.delivered_end_offset;
  };
  if (is_lost(progress)) MOLDAU_CO_CHECK(co_await redeliver_lost(target, is_lost));
  target_behind_since_us_.reset();

  const bool is_ahead = position && progress.position_after_intent().is_before(*position);
  const bool may_be_ahead =
      !position && (!progress.intent_offsets.empty() || (!has_recovered_ && has_pending_from_previous_leader()));
  if ((is_ahead || may_be_ahead)) MOLDAU_CO_CHECK(co_await scan_target(target, end, position));
  target_ahead_since_us_.reset();
  if (is_ahead) {
    drop_intent_record();
    journal_.mutable_target_progress().position = *position;
  }
  if (!progress.intent_offsets.empty()) {
    const auto retried = co_await resend_intent_batch(target, position == progress.position_after_intent());
    // The batch in the intent record was superseded by other batches, whose journal entries were lost. Drop the intent
    // record, so that the next attempt finds that the target is ahead of the journal.
    if (!retried && retried.error().code == protocol::ErrorCode::out_of_order_sequence_number && position &&
        progress.position.is_before(*position))
      drop_intent_record();
    co_return retried;
  }
  if (progress.scan_start_offset > end || end - progress.scan_start_offset > max_unjournaled_records)
    journal_.mutable_target_progress().scan_start_offset = end;
  co_return result<void, ScheduleError>();
}

AsyncResult<> Schedule::redeliver_lost(const ScheduleClient& target,
                                       std::function<bool(const TargetProgress&)> is_lost) {
  // Wait before redelivering, because a stale leader of the target also appears to have lost records until our metadata
  // catches up.
  constexpr int64_t grace_period_us = 5'000'000;
  if (!target_behind_since_us_) target_behind_since_us_ = now_us();
  if (now_us() - *target_behind_since_us_ < grace_period_us)
    co_return fail(ScheduleError{fmt::format("{} is missing acknowledged records", target.name())});
  if (!source_.is_stopped()) source_.log().allow_retention_before(Offset(0));
  MOLDAU_CO_TRY(const int64_t count, co_await journal_.roll_back(std::move(is_lost)));
  backlog_.reset();
  pacer_.reset();
  log_error(
      "{}: {} has lost acknowledged records because of an unclean leader election, a power loss or corruption. "
      "Delivering the last {} records again; earlier records may be missing",
      source_.name(), target.name(), count);
  co_return result<void, ScheduleError>();
}

// Scans the target for deliveries made since the last journal entry. `position` is the producer's position in the
// target.
AsyncResult<> Schedule::scan_target(const ScheduleClient& target, int64_t end,
                                    std::optional<delivery::ProducerPosition> position) {
  const int64_t from = journal_.target_progress().scan_start_offset;
  bool is_complete = !position || from == INT64_MAX;
  const auto on_batch = [&](ByteView batch) {
    const protocol::RecordBatchHeader header = protocol::read_batch_header(batch);
    const int32_t leader_epoch = source_.producer().leader_epoch(header.producer_id, header.producer_epoch);
    is_complete = is_complete || (leader_epoch >= 0 && position == position_after(batch, leader_epoch));
    return record_delivery(batch, leader_epoch);
  };
  MOLDAU_CO_CHECK(co_await target.scan(from, end, source_.stop_token(), context_.transfer_bytes, on_batch));
  // If the scan did not find the producer's last batch, that batch was either deleted or is not committed yet. A slow
  // follower drops out of the ISR within twice replica.lag.time.max.ms, so wait that long.
  const int64_t grace_period_us = int64_t{2'000} * context_.shard.replicas.config.replication.lag_time_max_ms;
  const metadata::Topic* topic = context_.shard.image->find_topic(target.topic_id());
  const metadata::Partition* target_partition = topic == nullptr ? nullptr : topic->find(source_.index());
  if (!target_ahead_since_us_) target_ahead_since_us_ = now_us();
  if (!is_complete && target_partition != nullptr && target_partition->replicas.size() > 1 &&
      now_us() - *target_ahead_since_us_ < grace_period_us)
    co_return fail(ScheduleError{fmt::format("the last delivery to {} may not be committed yet", target.name())});
  co_return result<void, ScheduleError>();
}

// Whether a previous leader may have delivered a record that is not marked as done.
bool Schedule::has_pending_from_previous_leader() const {
  const OffsetSet all({source_.log().log_start_offset().value(), source_.log().log_end_offset().value()});
  return source_.leader_epoch() > 0 &&
         !source_.untruncated_offsets(all, source_.leader_epoch() - 1).without(journal_.done_offsets()).empty();
}

runtime::task<void> Schedule::record_delivery(ByteView batch, int32_t leader_epoch) {
  if (leader_epoch < 0) co_return;
  const protocol::RecordBatchHeader header = protocol::read_batch_header(batch);
  OffsetSet offsets;
  co_await context_.run_maybe_off_shard(header.codec() != protocol::Codec::none, [&] {
    offsets = delivery::source_offsets(batch, settings_.options.batch_memory_bytes);
  });
  backlog_.reset();
  // Match the batch to the intent record by sequence range, which compaction preserves even if it has removed some of
  // the batch's records.
  const TargetProgress& progress = journal_.target_progress();
  if (!progress.intent_offsets.empty() && position_after(batch, leader_epoch) == progress.position_after_intent() &&
      offsets.without(progress.intent_offsets).empty())
    complete_intent_record(-1);
  else if (progress.intent_offsets.without(offsets).count() < progress.intent_offsets.count())
    drop_intent_record();  // the intended batch was rejected, and its records were sent in other batches
  journal_.add_done(source_.untruncated_offsets(offsets, leader_epoch).below(source_.log().high_watermark().value()));
  journal_.mutable_target_progress().delivered_end_offset = header.next_offset().value();
}

// Resends the batch in the intent record with its original producer epoch and sequence, so that the target deduplicates
// it. The batch is resent even if `was_appended`, because the response confirms that the batch is committed.
AsyncResult<> Schedule::resend_intent_batch(const ScheduleClient& target, bool was_appended) {
  const TargetProgress& progress = journal_.target_progress();
  if (!backlog_) backlog_.emplace(context_, source_, journal_, settings_.options);
  const OffsetSet offsets = source_.untruncated_offsets(progress.intent_offsets, progress.intent_leader_epoch);
  MOLDAU_CO_TRY(Backlog::DueBatches batches, co_await backlog_->rebuild(offsets));
  if (batches.all.size() == 1 && batches.all[0].offsets.count() == progress.intent_offsets.count()) {
    auto offset = co_await target.append(std::move(batches.all[0].bytes), progress.intent_position());
    if (offset) {
      complete_intent_record(*offset);
      co_return result<void, ScheduleError>();
    }
    if (!is_record_error(offset.error().code)) co_return fail(std::move(offset.error()));
  }
  if (was_appended)
    complete_intent_record(-1);
  else
    drop_intent_record();
  co_return result<void, ScheduleError>();
}

}  // namespace moldau::schedules
