#include "replicas/partition.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"
#include "base/events.h"
#include "protocol/batch_validation.h"
#include "replicas/directories/unless_hung.h"
#include "replicas/remote_tier.h"
#include "storage/log/log_integrity.h"
#include "storage/log/log_move.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::Shard;
using runtime::task;

Partition::Partition(Identity identity, std::shared_ptr<storage::Log> log, const LeadershipContext& context)
    : identity_(std::move(identity)),
      log_(std::move(log)),
      context_(context),
      had_power_loss_(storage::LogIntegrity::had_power_loss(*log_)) {
  open_->completed_end_offset = log_->log_end_offset();
  observe_log();
  last_used_ms_ = Shard::current().now_ms();
  events::emit(events::ReplicaOpened{topic(), index()});
}

Partition::Partition(Identity identity, SleepingLog log, const LeadershipContext& context)
    : identity_(std::move(identity)), sleeping_(std::move(log)), context_(context) {
  events::emit(events::ReplicaOpened{topic(), index()});
}

Partition::~Partition() {
  if (log_) log_->set_observer(nullptr);
  fire_watches();
}

// --- role ---

Partition::RoleChange Partition::apply_state(const metadata::Partition& registration) {
  if (registration.partition_epoch < partition_epoch_) return RoleChange::none;
  const bool is_new_epoch = registration.leader_epoch != leader_epoch_;
  // With consecutive epochs there was no other leader in between, so records awaiting acknowledgment cannot have been
  // lost.
  const bool remains_leader =
      leader_state_ && registration.leader == leader_id_ && registration.leader_epoch == leader_epoch_ + 1;
  partition_epoch_ = registration.partition_epoch;
  leader_epoch_ = registration.leader_epoch;
  leader_id_ = registration.leader;
  if (mirror_ && mirror_->state == metadata::MirrorState::stopped && LeaderEpoch(leader_epoch_) >= mirror_->epoch)
    mirror_->is_read_only = false;
  is_in_isr_ = std::ranges::find(registration.isr, context_.options.broker) != registration.isr.end();
  has_directory_ = !registration.directory_of(context_.options.broker).is_reserved_directory();
  // After a crash, a replica may have to lead before it can compare its log with another (unclean_shutdown.h).
  persists_end_offset_ = registration.replicas.size() > 1;
  if (log_) storage::LogIntegrity::set_persist_end_offset(*log_, persists_end_offset_);
  fire_watches();
  if (leader_id_ != context_.options.broker) {
    if (is_new_epoch && log_) log_->begin_leader_epoch(LeaderEpoch(leader_epoch_));
    if (is_new_epoch) end_leadership();
    update_unsettled();
    return is_new_epoch ? RoleChange::became_follower : RoleChange::none;
  }
  std::vector<int32_t> lost_replicas;
  std::ranges::copy_if(registration.replicas, std::back_inserter(lost_replicas),
                       [&](int32_t broker) { return registration.is_lost(broker); });
  const replication::PartitionState state{
      .leader_epoch = LeaderEpoch(registration.leader_epoch),
      .partition_epoch = registration.partition_epoch,
      .replicas = registration.replicas,
      .adding_replicas = registration.adding_replicas,
      .isr = registration.isr,
      .is_recovering = registration.leader_recovery_state == metadata::LeaderRecoveryState::recovering,
      .lost_replicas = lost_replicas,
      .has_eligible_leader_replicas = !registration.eligible_leader_replicas.empty()};
  if (!is_new_epoch) {
    leader_state_->update(state, Shard::current().now_ms());
    check_isr();
    return RoleChange::none;
  }
  if (!remains_leader) end_leadership();
  become_leader(state);
  return RoleChange::became_leader;
}

task<void> Partition::fence_earlier_epochs(const metadata::Partition& registration) {
  const bool begins_epoch = registration.leader == context_.options.broker && registration.leader_epoch > leader_epoch_;
  if (!begins_epoch) co_return;
  const auto self = shared_from_this();
  std::shared_ptr<storage::Log> log;
  while (log_ && log != log_) {  // a replica move may swap the log while we wait
    log = log_;
    log->begin_leader_epoch(LeaderEpoch(registration.leader_epoch));
    const runtime::Mutex::Guard write_lock = co_await storage::LogMove::block_writes(*log);
  }
}

void Partition::become_leader(const replication::PartitionState& state) {
  awaits_remote_history_ = may_lack_remote_history(state.is_recovering);
  if (log_) {
    log_->begin_leader_epoch(state.leader_epoch);
    enter_epoch();
    storage::LogIntegrity::accept_lost_tail(*log_);
    if (state.is_recovering)
      storage::LogIntegrity::mark_complete(*log_);         // an unclean leader election has accepted the data loss
    open_->completed_end_offset = log_->recovery_point();  // recently replicated records may not be flushed yet
  }
  leader_state_.emplace(context_.options, state, log_end_offset(), Shard::current().now_ms());
  leader_since_ms_ = Shard::current().now_ms();
  check_isr();
}

bool Partition::may_serve_as_leader() const {
  if (!leader_state_ || serves_nobody()) return false;
  const int64_t contact_cutoff_ms = Shard::current().now_ms() - context_.session_timeout_ms;
  if (context_.metadata_caught_up_us == nullptr || *context_.metadata_caught_up_us >= contact_cutoff_ms * 1000 ||
      leader_since_ms_ >= contact_cutoff_ms)
    return true;
  const auto in_isr = [](const replication::Follower& follower) { return follower.is_in_isr; };
  const auto has_recent_fetch = [&](const replication::Follower& follower) {
    return follower.is_in_isr && follower.leadership_confirmed_time_ms >= contact_cutoff_ms;
  };
  const auto followers = leader_state_->followers();
  // Under min ISR, eligible leader replicas outside the ISR may also be elected (KIP-966).
  const bool is_only_candidate = std::ranges::none_of(followers, in_isr) && !is_under_min_isr();
  return is_only_candidate || std::ranges::any_of(followers, has_recent_fetch);
}

bool Partition::is_high_watermark_current() const {
  return leader_state_ && high_watermark() >= leader_state_->epoch_start();
}

ErrorCode Partition::unavailable_error() const {
  return is_offline() ? ErrorCode::kafka_storage_error : ErrorCode::not_leader_or_follower;
}

void Partition::end_leadership() {
  if (log_ && may_serve_as_leader()) storage::LogIntegrity::mark_caught_up(*log_);
  leader_state_.reset();
  ++resignation_count_;
  has_redirected_consumers_ = false;
  if (open_) open_->waiters.fail_all(ErrorCode::not_leader_or_follower);
}

void Partition::check_isr() {
  if (!leader_state_) return;
  maybe_advance_high_watermark();
  auto proposal = leader_state_->propose(high_watermark(), Shard::current().now_ms(), *context_.brokers);
  if (proposal) context_.propose_isr(*this, std::move(*proposal));
  update_unsettled();
}

void Partition::on_isr_result(const replication::IsrProposal& proposal, const replication::IsrProposalResult& outcome) {
  if (!leader_state_) return;
  (void)leader_state_->on_proposal_result(proposal, outcome);
  check_isr();
}

void Partition::retire() {
  is_retired_ = true;
  if (open_) open_->group_commit_done.notify_all();
  end_leadership();
  update_unsettled();
  fire_watches();
}

void Partition::directory_failed() {
  if (open_) open_->waiters.fail_all(ErrorCode::kafka_storage_error);
  if (open_) open_->group_commit_done.notify_all();
  fire_watches();
}

void Partition::on_append_error(const storage::Error& error) {
  if (error.is_disk_full()) space_refused_ms_ = Shard::current().now_ms();
}

// A disk can refuse writes while it reports free space: it may have a quota, or be out of inodes.
bool Partition::lacks_space() {
  constexpr int64_t quiet_period_ms = 3000;
  if (space_refused_ms_ && health()->has_free_space() &&
      Shard::current().now_ms() - *space_refused_ms_ >= quiet_period_ms)
    space_refused_ms_.reset();
  return space_refused_ms_.has_value();
}

ErrorCode Partition::check_leader_epoch(int32_t client_epoch) const {
  if (client_epoch < 0 || client_epoch == leader_epoch_) return ErrorCode::none;
  return client_epoch < leader_epoch_ ? ErrorCode::fenced_leader_epoch : ErrorCode::unknown_leader_epoch;
}

// --- the high watermark ---

void Partition::on_append(const storage::AppendInfo& info, size_t size_bytes) {
  open_->completed_end_offset = std::max(open_->completed_end_offset, info.last_offset + 1);
  if (leader_state_) leader_state_->on_append(log_->log_end_offset(), Shard::current().now_ms());
  maybe_advance_high_watermark();
  if (info.is_duplicate) return;
  received_bytes_ += size_bytes;
  if (info.last_offset >= info.first_offset)
    received_records_ += static_cast<uint64_t>(info.last_offset - info.first_offset) + 1;
}

// The offset up to which the local log counts toward the high watermark.
Offset Partition::local_end_offset() {
  const Offset end = log_->log_end_offset();
  if (group_commit_ != nullptr) {
    if (log_->durable_end_offset() < end) group_commit_->request(shared_from_this());
    return log_->durable_end_offset();
  }
  // With flush.messages, later appends may not be flushed yet. Do not expose records that could vanish in a power loss.
  const bool has_unflushed = end - log_->recovery_point() >= log_->config().flush_messages;
  return has_unflushed ? std::min(open_->completed_end_offset, end) : end;
}

void Partition::maybe_advance_high_watermark() {
  // A removed replica must not expose or acknowledge more records. Group commits also skip the log of a deleted topic,
  // so requesting a group commit here would loop forever.
  if (is_retired_ || is_asleep() || !leader_state_ || serves_nobody()) return;
  const auto to = leader_state_->high_watermark(local_end_offset(), min_insync_replicas_, Shard::current().now_ms(),
                                                *context_.brokers);
  if (to) set_high_watermark(*to);
}

void Partition::record_arrival(Offset high_watermark) {
  // After a restart, the high watermark first passes records that arrived before it.
  const Offset from = std::max(log_->high_watermark(), opened_end_offset_);
  if (from < high_watermark) arrival_times_.record(from, high_watermark, log_->environment().wall_clock_ms());
}

void Partition::set_high_watermark(Offset to) {
  if (to <= log_->high_watermark()) return;
  MOLDAU_ASSERT_MSG(leader_state_.has_value() && to <= log_->log_end_offset(),
                    "only a leader may commit, and only up to its log end offset");
  record_arrival(to);
  const Offset high_watermark = log_->update_high_watermark(to);
  open_->waiters.complete_up_to(high_watermark);
  publish_changes();
}

void Partition::update_follower_high_watermark(Offset high_watermark) {
  MOLDAU_ASSERT(high_watermark <= log_->log_end_offset());
  if (high_watermark <= log_->high_watermark()) return;
  if (is_in_isr_) record_arrival(high_watermark);
  log_->update_high_watermark(high_watermark);
  publish_changes();
}

// --- durability and moves ---

void Partition::set_group_commit(storage::GroupCommit* group_commit) {
  if (group_commit_ == group_commit) return;
  group_commit_ = group_commit;
  maybe_advance_high_watermark();
}

task<runtime::Mutex::Guard> Partition::begin_truncation() {
  runtime::Mutex::Guard lock = co_await open_->truncation_mutex.lock();
  ++open_->truncation_count;
  co_return lock;
}

void Partition::replace_log(std::shared_ptr<storage::Log> log, storage::GroupCommit* group_commit) {
  std::exchange(log_, std::move(log))->set_observer(nullptr);
  observe_log();
  fire_watches();
  log_->begin_leader_epoch(LeaderEpoch(leader_epoch_));
  // The copy has its epochs from the batches, so it lacks the current one if that has no records yet.
  if (leader_state_) enter_epoch();
  group_commit_ = group_commit;
  open_->completed_end_offset = log_->log_end_offset();
  maybe_advance_high_watermark();
}

void Partition::on_commit(const storage::log_result<>& outcome) {
  open_->group_commit_done.notify_all();
  if (outcome) return maybe_advance_high_watermark();
  open_->waiters.fail_all(ErrorCode::kafka_storage_error);
  fire_watches();
}

task<void> Partition::make_durable() {
  const auto self = shared_from_this();
  const Offset end = log_end_offset();
  while (group_commit_ != nullptr && log_ && !is_retired_ && !log_->is_offline() && log_->durable_end_offset() < end &&
         log_->log_end_offset() >= end) {
    group_commit_->request(self);
    co_await open_->group_commit_done.wait();
  }
}

// --- appending ---

task<storage::log_result<storage::AppendInfo>> Partition::append_to_log(storage::LeaderAppend append) {
  if (log_->health()->is_hung()) co_return fail(log_->health()->hung_error());
  std::optional<runtime::Mutex::Guard> lock;
  if (append_mutex_.is_locked()) lock.emplace(co_await append_mutex_.lock());
  const std::shared_ptr<storage::Log> log = log_;
  auto appended = co_await log->append_as_leader(append);
  if (!appended) on_append_error(appended.error());
  co_return appended;
}

task<storage::log_result<bool>> Partition::delete_records_before(Offset offset) {
  const auto self = shared_from_this();
  while (true) {
    const std::shared_ptr<storage::Log> log = log_;
    if (log->health()->is_hung()) co_return fail(log->health()->hung_error());
    auto deleted = co_await log->delete_records_before(offset);
    if (deleted || log == log_) co_return deleted;
  }
}

task<ErrorCode> Partition::wait_for_low_watermark(Offset offset, int64_t deadline_us) {
  constexpr int64_t poll_interval_ms = 10;  // followers report their log start offset in each fetch
  const auto self = shared_from_this();
  while (leader_state_ && leader_state_->low_watermark(log_->log_start_offset(), *context_.brokers) < offset) {
    if (runtime::Shard::current().now_us() >= deadline_us) co_return ErrorCode::request_timed_out;
    co_await runtime::sleep_ms(poll_interval_ms);
  }
  co_return leader_state_ ? ErrorCode::none : ErrorCode::not_leader_or_follower;
}

task<AppendResult> Partition::append(MutableByteView records, AppendOptions options) {
  const auto self = shared_from_this();
  AppendResult outcome;
  if (!leader_state_ || serves_nobody()) {
    outcome.error = unavailable_error();
    co_return outcome;
  }
  if (is_restoring_) {
    outcome.error = ErrorCode::not_enough_replicas;
    outcome.message = "moldau restore --topic has not finished with this topic; if it was interrupted, run it again";
    co_return outcome;
  }
  if (is_mirrored()) {
    // Producers retry this, so they can be moved here before the mirror stops.
    outcome.error = ErrorCode::not_enough_replicas;
    outcome.message =
        fmt::format("the topic is read-only until its mirror is stopped: moldau mirror stop {}", mirror_->name);
    co_return outcome;
  }
  if (options.acks == -1 && is_under_min_isr()) {
    outcome.error = ErrorCode::not_enough_replicas;
    outcome.message =
        fmt::format("{} of {} replicas are in sync, but min.insync.replicas is {}", leader_state_->isr_size(),
                    leader_state_->followers().size() + 1, min_insync_replicas_);
    co_return outcome;
  }
  const uint32_t resignations_before = resignation_count_;
  auto batch = protocol::extract_single_batch(records, options.produce_version);
  if (!batch) {
    outcome.error = batch.error().code;
    outcome.message = std::move(batch.error().message);
    co_return outcome;
  }
  const protocol::RecordsCheck check = open_->make_records_check ? open_->make_records_check() : nullptr;
  const protocol::RecordsCheck* const records_check = check ? &check : nullptr;
  const LeaderEpoch first_own_epoch = mirror_ ? mirror_->epoch : no_leader_epoch;
  const bool follows_failover = mirror_ && mirror_->is_failover;
  auto appended_info = co_await append_to_log({.records = records.first(batch->size()),
                                               .leader_epoch = LeaderEpoch(leader_epoch_),
                                               .verification_guard = options.verification_guard,
                                               .needs_known_producer = options.needs_known_producer,
                                               .first_own_epoch = first_own_epoch,
                                               .follows_failover = follows_failover,
                                               .records_check = records_check});
  if (!appended_info) {
    outcome.error = appended_info.error().code;
    outcome.message = std::move(appended_info.error().message);
    outcome.record_errors = std::move(appended_info.error().record_errors);
    if (outcome.error == ErrorCode::invalid_record || outcome.error == ErrorCode::invalid_timestamp)
      outcome.log_start_offset = log_->log_start_offset().value();
    co_return outcome;
  }
  on_append(*appended_info, batch->size());
  // Leadership was lost during the write. The new leader may have different records at these offsets, so the high
  // watermark no longer proves that this batch is committed.
  if (options.acks == -1 && resignations_before != resignation_count_) {
    outcome.error = ErrorCode::not_leader_or_follower;
    co_return outcome;
  }
  co_return co_await complete_append(*appended_info, options);
}

task<AppendResult> Partition::append_as_local_producer(Bytes batch, int64_t timeout_ms) {
  const auto append_owned = [](Partition& partition, Bytes owned, int64_t deadline_us) -> task<AppendResult> {
    co_return co_await partition.append(owned, {.produce_version = 12, .deadline_us = deadline_us});
  };
  const auto appended =
      co_await unless_hung(*context_.held_up_work, log_->health(),
                           append_owned(*this, std::move(batch), Shard::current().now_us() + timeout_ms * 1000));
  co_return appended.value_or(AppendResult{.error = ErrorCode::kafka_storage_error});
}

task<AppendResult> Partition::complete_append(const storage::AppendInfo& info, AppendOptions options) {
  AppendResult outcome;
  if (options.acks == -1) {
    const Offset end = info.last_offset + 1;
    while (log_->high_watermark() < end) {
      const int64_t next_check_us =
          Shard::current().now_us() + context_.session_timeout_ms * 250;  // 1/4 of the timeout
      outcome.error = co_await open_->waiters.wait(end, std::min(options.deadline_us, next_check_us));
      if (outcome.error != ErrorCode::request_timed_out || next_check_us >= options.deadline_us) break;
      // If this leader has lost contact with both the controllers and its followers, return NOT_LEADER_OR_FOLLOWER so
      // that the producer looks up the new leader.
      outcome.error = may_serve_as_leader() ? ErrorCode::none : ErrorCode::not_leader_or_follower;
      if (outcome.error != ErrorCode::none) break;
    }
    // The ISR may have shrunk since the append. The records are in the log, but possibly on fewer than
    // min.insync.replicas replicas.
    if (outcome.error == ErrorCode::none && is_under_min_isr())
      outcome.error = ErrorCode::not_enough_replicas_after_append;
    if (outcome.error != ErrorCode::none) co_return outcome;
  }
  outcome.base_offset = info.first_offset.value();
  outcome.log_append_time_ms = info.log_append_time_ms;
  outcome.log_start_offset = info.log_start_offset.value();
  co_return outcome;
}

task<result<Offset, ErrorCode>> Partition::append_internal(MutableByteView batch, LeaderEpoch epoch,
                                                           InternalAppendOptions options) {
  const auto self = shared_from_this();
  if (!is_leader_in(epoch) || serves_nobody()) co_return fail(unavailable_error());
  if (is_mirrored()) co_return fail(ErrorCode::not_enough_replicas);
  const auto info = co_await append_to_log({.records = batch,
                                            .leader_epoch = epoch,
                                            .origin = storage::AppendOrigin::coordinator,
                                            .verification_guard = options.verification_guard,
                                            .transaction_version = options.transaction_version});
  if (!info) co_return fail(info.error().code);
  on_append(*info, batch.size());
  co_return info->last_offset + 1;
}

task<ErrorCode> Partition::wait_committed(Offset end, LeaderEpoch epoch, int64_t deadline_us) {
  const auto self = shared_from_this();
  if (!is_leader_in(epoch) || log_->is_offline()) co_return unavailable_error();
  if (log_->high_watermark() >= end) co_return ErrorCode::none;
  co_return co_await open_->waiters.wait(end, deadline_us);
}

// --- reading ---

// An in-sync replica is never throttled, or it would drop out of the ISR (KIP-73).
bool Partition::should_throttle(int32_t follower) const {
  if (!is_throttled_as_leader() || !leader_state_ || !context_.throttle->is_exceeded(Shard::current().now_us()))
    return false;
  return std::ranges::none_of(leader_state_->followers(), [follower](const replication::Follower& replica) {
    return replica.broker == follower && replica.is_in_isr;
  });
}

// Under min ISR, eligible leader replicas outside the ISR may also be elected (KIP-966).
bool Partition::is_confirmed_by_isr(int64_t since_ms) const {
  return !is_under_min_isr() &&
         std::ranges::all_of(leader_state_->followers(), [since_ms](const replication::Follower& follower) {
           return !(follower.is_in_isr || follower.is_proposed) || follower.leadership_confirmed_time_ms >= since_ms;
         });
}

bool Partition::awaits_confirmation_from(int32_t follower) const {
  return std::ranges::any_of(leader_state_->followers(), [&](const replication::Follower& replica) {
    return replica.broker == follower && replica.leadership_confirmed_time_ms < confirmation_since_ms_;
  });
}

task<bool> Partition::confirm_leadership(Proof proof) {
  constexpr int64_t poll_interval_us = 20'000;
  if (context_.metadata_caught_up_us == nullptr) co_return true;
  const auto self = shared_from_this();
  const Shard& shard = Shard::current();
  const int64_t start_us = shard.now_us();
  // A fetch that was read earlier in this millisecond may be parked. Reading it again would prove nothing.
  const int64_t since_ms = shard.now_ms() + 1;
  if (proof == Proof::metadata_or_isr) {
    confirmation_since_ms_ = since_ms;
    follower_watches_.fire();
  }
  for (const LeaderEpoch epoch(leader_epoch_); is_leader_in(epoch);) {
    if (*context_.metadata_caught_up_us >= start_us) co_return true;
    if (proof == Proof::metadata_or_isr && is_confirmed_by_isr(since_ms)) co_return true;
    if (shard.now_us() - start_us > context_.session_timeout_ms * 1000) break;
    (void)co_await follower_confirmed_.wait_until(shard.now_us() + poll_interval_us);
  }
  co_return false;
}

task<ReadResult> Partition::read(Offset offset, ReadOptions options) {
  const auto self = shared_from_this();
  if (leader_state_ && serves_nobody()) co_return ReadResult{.error = unavailable_error()};
  // A read that waits for a hung disk would hold up the client's other partitions. Followers may still copy what they
  // can.
  if (!options.follower && health()->is_hung()) co_return ReadResult{.error = ErrorCode::kafka_storage_error};
  // A consumer that comes from a mirror's source may be ahead of the copy. It waits for the records.
  if (!options.follower && is_mirrored() && options.last_fetched_epoch < 0 && offset > log_end_offset())
    co_return ReadResult{.high_watermark = high_watermark().value(),
                         .last_stable_offset = last_stable_offset().value(),
                         .log_start_offset = log_start_offset().value(),
                         .is_idle = true};
  // A consumer that is ahead of this log may have read from a new leader that this broker does not know about yet.
  // OFFSET_OUT_OF_RANGE would make the consumer reset its position, so confirm leadership first.
  if (!options.follower && leader_state_ && offset > log_end_offset() && !co_await confirm_leadership())
    co_return ReadResult{.error = unavailable_error()};
  const std::shared_ptr<storage::Log> log = log_;
  // During log comparison after an unclean shutdown (unclean_shutdown.h), a corrupt replica may supply records that the
  // other broker lacks, but must never cause that broker to truncate.
  const bool is_corrupt = log && !leader_state_ && log->corruption().needs_truncation();
  // A replica that has lost records may have been elected without knowing yet, so that consumers would believe it.
  const bool lacks_offset = log && !leader_state_ && log->corruption().is_incomplete && offset > log_end_offset();
  if ((is_corrupt || lacks_offset) && !options.follower) co_return ReadResult{.error = unavailable_error()};
  ReadResult outcome{.high_watermark = high_watermark().value(),
                     .last_stable_offset = last_stable_offset().value(),
                     .log_start_offset = log_start_offset().value()};
  if (options.last_fetched_epoch >= 0) {
    const auto end = end_offset_for_epoch(LeaderEpoch(options.last_fetched_epoch));
    // The fetcher's epoch is newer than any epoch in this log. OFFSET_OUT_OF_RANGE makes the fetcher look up this
    // replica's log end offset.
    if (!end) co_return ReadResult{.error = ErrorCode::offset_out_of_range};
    // KIP-101, KIP-279: the logs have diverged if this log lacks the fetcher's last epoch or ends it before the fetch
    // offset. Offsets alone cannot show this, because different leaders may write different records at the same offset.
    if (end->epoch.value() < options.last_fetched_epoch || end->end_offset < offset) {
      if (is_corrupt) co_return ReadResult{.error = unavailable_error()};
      outcome.diverging_epoch = DivergingEpoch{end->epoch.value(), end->end_offset.value()};
      co_return outcome;
    }
  } else if (mirror_ && leader_state_ && options.follower) {
    outcome.diverging_epoch = divergence_without_epoch(offset, options.follower->log_start);
    if (outcome.diverging_epoch) co_return outcome;
  }
  const auto isolation = options.follower         ? storage::ReadIsolation::log_end
                         : options.read_committed ? storage::ReadIsolation::committed
                                                  : storage::ReadIsolation::high_watermark;
  if (options.follower && should_throttle(options.follower->broker)) {
    options.max_bytes = 0;
    options.min_one_batch = false;
  }
  const auto limit = static_cast<uint32_t>(std::min<uint64_t>(options.max_bytes, INT32_MAX));
  const int32_t epoch = leader_epoch_;
  // A replica fetches from a leaderless partition to recover records after an unclean shutdown. Serve it from the log
  // start offset at the earliest; the fetching replica truncates fully if its own log ends before that offset.
  const bool is_leaderless = options.follower && leader_id_ == metadata::no_leader;
  if (is_leaderless) offset = std::max(offset, log_start_offset());
  if (log == nullptr) {
    if (is_offline()) co_return ReadResult{.error = ErrorCode::kafka_storage_error};
    if (offset < log_start_offset() || offset > log_end_offset())
      co_return ReadResult{.error = ErrorCode::offset_out_of_range};
  } else if (auto tail = log->read_tail(offset, std::min(options.max_bytes, options.max_copied_bytes), isolation)) {
    outcome.size_bytes = tail->size();
    outcome.bytes = std::move(*tail);
  } else {
    auto read = co_await log->read(offset, limit, options.min_one_batch, isolation);
    // Checking only now also covers a segment that local retention deleted during the read.
    outcome.is_remote = !read && read.error().code == ErrorCode::offset_out_of_range && is_remote(offset);
    if (outcome.is_remote && options.follower) {
      outcome.error = ErrorCode::offset_moved_to_tiered_storage;
      co_return outcome;
    }
    if (outcome.is_remote) read = co_await read_remote(offset, options);
    if (!read) co_return ReadResult{.error = read.error().code, .is_remote = outcome.is_remote};
    outcome.aborted = std::move(read->aborted);
    if (read->file && read->size_bytes > 0 && !read->is_first_batch_incomplete) {
      outcome.file = std::move(read->file);
      outcome.position = read->position;
      outcome.size_bytes = read->size_bytes;
    }
  }
  if (options.follower && !is_leaderless) {
    // The fetch offset was validated in `epoch`. The log may have been truncated since, so the offset must not count
    // toward the high watermark in a later epoch.
    if (!is_leader_in(LeaderEpoch(epoch))) co_return ReadResult{.error = ErrorCode::not_leader_or_follower};
    if (const ErrorCode error = update_follower_fetch_state(*options.follower, offset); error != ErrorCode::none)
      co_return ReadResult{.error = error};
    outcome.completes_fetch = awaits_confirmation_from(options.follower->broker);
  }
  if (outcome.size_bytes > 0) last_used_ms_ = Shard::current().now_ms();
  outcome.is_idle = outcome.size_bytes == 0 && !outcome.completes_fetch && is_idle_at(offset, options);
  outcome.high_watermark = high_watermark().value();
  outcome.last_stable_offset = last_stable_offset().value();
  outcome.log_start_offset = log_start_offset().value();
  // Followers delete what is below this offset, and may be the only evidence that this log has lost its first segment.
  if (options.follower && !is_leaderless && log && log->corruption().is_suspected)
    outcome.log_start_offset = std::min(log_start_offset(), log->corruption().truncation_offset).value();
  if (options.follower && is_throttled_as_leader() && outcome.size_bytes > 0)
    context_.throttle->record(outcome.size_bytes, Shard::current().now_us());
  co_return outcome;
}

ErrorCode Partition::update_follower_fetch_state(const FollowerIdentity& follower, Offset offset) {
  const replication::FollowerFetch fetch{.broker = follower.broker,
                                         .broker_epoch = follower.broker_epoch,
                                         .offset = offset,
                                         .log_start = follower.log_start};
  // A fetch offset that moves backward may come from a stale request. Wake the follower's current fetch session so that
  // the session reports the actual offset again.
  if (leader_state_->is_fetch_regression(fetch)) follower_watches_.fire(follower.watch);
  const ErrorCode error = leader_state_->on_fetch(fetch, Shard::current().now_ms(), *context_.brokers);
  if (error == ErrorCode::none) check_isr();
  follower_confirmed_.notify_all();
  return error;
}

bool Partition::is_idle_at(Offset offset, const ReadOptions& options) const {
  if (!options.follower) return offset >= (options.read_committed ? last_stable_offset() : high_watermark());
  const Offset end = log_end_offset();
  // Until all records are committed, the follower still needs a high watermark update, and its fetches trigger ISR
  // checks.
  return leader_state_ && offset >= end && high_watermark() >= end && leader_state_->is_isr_at_log_end();
}

ErrorCode Partition::error_for_consumer(ErrorCode read_error) const {
  const bool has_other_replica = !leader_state_ || leader_state_->isr_size() > 1;
  const bool is_transient = read_error == ErrorCode::corrupt_message && has_other_replica && !is_beyond_repair_;
  return is_transient ? ErrorCode::not_leader_or_follower : read_error;
}

// --- watches ---

void Partition::observe_log() {
  log_->set_tail_cache(context_.tail_cache);
  log_->set_observer([this] { publish_changes(); });
  publish_changes();
}

// Fires the watches if the visible log state has changed. Compares with the last published state instead of relying on
// callers, so that no code path that changes the log can miss a wakeup.
void Partition::publish_changes() {
  const VisibleLog now{.start = log_->log_start_offset(),
                       .last_stable = log_->last_stable_offset(),
                       .high_watermark = log_->high_watermark(),
                       .end = log_->log_end_offset(),
                       .needs_truncation = log_->corruption().needs_truncation()};
  const VisibleLog before = std::exchange(open_->published, now);
  if (now.end != before.end) last_used_ms_ = Shard::current().now_ms();
  const bool has_log_start_changed = now.start != before.start;
  if (has_log_start_changed || now.end < before.end || now.needs_truncation != before.needs_truncation)
    return fire_watches();
  const bool has_committed = now.high_watermark != before.high_watermark || now.last_stable != before.last_stable;
  const bool has_grown = now.end != before.end;
  if (has_grown || (has_committed && has_redirected_consumers_)) follower_watches_.fire();
  if (has_committed) consumer_watches_.fire();
}

void Partition::add_watch(std::shared_ptr<PartitionWatch> watch, bool is_follower) {
  (is_follower ? follower_watches_ : consumer_watches_).add(std::move(watch));
}

void Partition::fire_watches() {
  consumer_watches_.fire();
  follower_watches_.fire();
}

}  // namespace moldau::replicas
