#include "replicas/partition.h"

#include <algorithm>
#include <iterator>

#include "base/assert.h"
#include "base/mutant.h"
#include "protocol/batch_validation.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::Shard;
using runtime::task;

Partition::Partition(Identity identity, std::shared_ptr<storage::Log> log, PartitionMetrics metrics,
                     const LeadershipContext& context)
    : identity_(std::move(identity)),
      log_(std::move(log)),
      metrics_(std::move(metrics)),
      context_(context),
      released_end_(log_->log_end_offset()) {
  observe_log();
}

Partition::~Partition() {
  log_->set_observer(nullptr);
  fire_watches();
}

// --- role ---

Partition::Change Partition::take_state(const metadata::Partition& described) {
  if (described.partition_epoch < partition_epoch_) return Change::none;
  const bool is_new_epoch = described.leader_epoch != leader_epoch_;
  // With consecutive epochs there was no other leader in between, so records awaiting acknowledgment cannot have been
  // lost.
  const bool leads_on = leading_ && described.leader == leader_id_ && described.leader_epoch == leader_epoch_ + 1;
  partition_epoch_ = described.partition_epoch;
  leader_epoch_ = described.leader_epoch;
  leader_id_ = described.leader;
  has_directory_ = !described.directory_of(context_.options.broker).is_reserved_directory();
  // With three in-sync replicas the log end offset need not be persisted: any two nodes that restart after a crash can
  // compare their logs (unclean_shutdown.h).
  log_->set_records_end(described.replicas.size() > 1 && described.isr.size() < 3);
  if (is_new_epoch) end_stall();
  if (!MOLDAU_MUTANT("new-state-not-announced")) fire_watches();
  if (leader_id_ != context_.options.broker) {
    if (!is_new_epoch) return Change::none;
    log_->begin_leader_epoch(LeaderEpoch(leader_epoch_));
    if (MOLDAU_MUTANT("follower-notes-epoch")) log_->note_epoch_start(LeaderEpoch(leader_epoch_));
    end_leadership();
    return Change::became_follower;
  }
  std::vector<int32_t> lost;
  std::ranges::copy_if(described.replicas, std::back_inserter(lost),
                       [&](int32_t broker) { return described.is_lost(broker); });
  const replication::PartitionState state{
      .leader_epoch = LeaderEpoch(described.leader_epoch),
      .partition_epoch = described.partition_epoch,
      .replicas = described.replicas,
      .adding_replicas = described.adding_replicas,
      .isr = described.isr,
      .is_recovering = described.leader_recovery_state == metadata::LeaderRecoveryState::recovering,
      .lost_replicas = lost};
  if (!is_new_epoch) {
    leading_->update(state, Shard::current().now_ms());
    check_isr();
    return Change::none;
  }
  if (!leads_on) end_leadership();
  lead(state);
  return Change::became_leader;
}

task<void> Partition::end_earlier_terms(const metadata::Partition& described) {
  const bool begins_term = described.leader == context_.options.broker && described.leader_epoch > leader_epoch_;
  if (!begins_term || MOLDAU_MUTANT("term-begins-during-last-write")) co_return;
  const auto self = shared_from_this();
  std::shared_ptr<storage::Log> log;
  while (log != log_) {  // a replica move may swap the log while we wait
    log = log_;
    log->begin_leader_epoch(LeaderEpoch(described.leader_epoch));
    const runtime::Mutex::Held last_change = co_await log->hold_changes();
  }
}

void Partition::lead(const replication::PartitionState& state) {
  log_->begin_leader_epoch(state.leader_epoch);
  log_->note_epoch_start(state.leader_epoch);
  if (state.is_recovering) log_->note_complete();  // an unclean leader election has accepted the data loss
  leading_.emplace(context_.options, state, log_->log_end_offset(), Shard::current().now_ms());
  leading_since_ms_ = Shard::current().now_ms();
  released_end_ = log_->recovery_point();  // recently replicated records may not be flushed yet
  check_isr();
}

bool Partition::may_serve_as_leader() const {
  if (!leading_) return false;
  const int64_t heard_since_ms = Shard::current().now_ms() - context_.session_timeout_ms;
  if (context_.current_since_us == nullptr || *context_.current_since_us >= heard_since_ms * 1000 ||
      leading_since_ms_ >= heard_since_ms)
    return true;
  const auto in_isr = [](const replication::Follower& follower) { return follower.is_in_isr; };
  const auto is_heard = [&](const replication::Follower& follower) {
    return follower.is_in_isr && follower.followed_time_ms >= heard_since_ms;
  };
  const auto followers = leading_->followers();
  // Under min ISR, eligible leader replicas outside the ISR may also be elected (KIP-966).
  const bool is_only_choice = std::ranges::none_of(followers, in_isr) && !is_under_min_isr();
  return is_only_choice || std::ranges::any_of(followers, is_heard);
}

bool Partition::knows_high_watermark() const {
  if (MOLDAU_MUTANT("latest-offset-before-known")) return true;
  return leading_ && log_->high_watermark() >= leading_->epoch_start();
}

ErrorCode Partition::refusal() const {
  return log_->is_offline() ? ErrorCode::kafka_storage_error : ErrorCode::not_leader_or_follower;
}

void Partition::end_leadership() {
  if (leading_ && may_serve_as_leader()) log_->note_caught_up();
  leading_.reset();
  ++ended_leaderships_;
  has_follower_readers_ = false;
  waiters_.end_all(ErrorCode::not_leader_or_follower);
}

void Partition::set_throttled(bool as_leader, bool as_follower) {
  is_throttled_as_leader_ = as_leader;
  if (std::exchange(is_throttled_as_follower_, as_follower) != as_follower) fire(follower_watches_);
}

void Partition::check_isr() {
  if (!leading_) return;
  advance();
  auto proposal = leading_->propose(log_->high_watermark(), Shard::current().now_ms(), *context_.brokers);
  if (proposal) context_.propose_isr(*this, std::move(*proposal));
}

void Partition::isr_answered(const replication::IsrProposal& proposal, const replication::IsrAnswer& answer) {
  if (!leading_) return;
  (void)leading_->answered(proposal, answer);
  check_isr();
}

void Partition::retire() {
  is_retired_ = true;
  committed_.notify_all();
  end_leadership();
  if (!MOLDAU_MUTANT("removal-not-announced")) fire_watches();
}

void Partition::directory_failed() {
  waiters_.end_all(ErrorCode::kafka_storage_error);
  committed_.notify_all();
  fire_watches();
}

ErrorCode Partition::check_leader_epoch(int32_t of_client) const {
  if (of_client < 0 || of_client == leader_epoch_) return ErrorCode::none;
  return of_client < leader_epoch_ ? ErrorCode::fenced_leader_epoch : ErrorCode::unknown_leader_epoch;
}

// --- the high watermark ---

void Partition::appended(const storage::AppendInfo& info, size_t size_bytes) {
  released_end_ = std::max(released_end_, info.last_offset + 1);
  if (leading_) leading_->appended(log_->log_end_offset(), Shard::current().now_ms());
  advance();
  if (info.is_duplicate) return;
  metrics_.bytes_in->add(size_bytes);
  if (info.last_offset >= info.first_offset)
    metrics_.records_in->add(static_cast<uint64_t>(info.last_offset - info.first_offset) + 1);
}

// The offset up to which the local log counts toward the high watermark.
Offset Partition::own_end() {
  const Offset end = log_->log_end_offset();
  if (commits_ != nullptr) {
    if (log_->durable_end_offset() < end) commits_->request(shared_from_this());
    return MOLDAU_MUTANT("durable-ack-before-sync") ? end : log_->durable_end_offset();
  }
  // With flush.messages, later appends may not be flushed yet. Do not expose records that could vanish in a power loss.
  const bool has_unflushed = end - log_->recovery_point() >= log_->config().flush_messages;
  return has_unflushed && !MOLDAU_MUTANT("high-watermark-before-fsync") ? std::min(released_end_, end) : end;
}

void Partition::advance() {
  // A removed replica must not expose or acknowledge more records. Group commits also skip the log of a deleted topic,
  // so requesting one would loop forever.
  if (is_retired_ || !leading_) return;
  const auto to =
      leading_->high_watermark(own_end(), min_insync_replicas_, Shard::current().now_ms(), *context_.brokers);
  if (to) set_high_watermark(MOLDAU_MUTANT("high-watermark-minus-one") ? *to - 1 : *to);
}

void Partition::set_high_watermark(Offset to) {
  if (to <= log_->high_watermark()) return;
  MOLDAU_ASSERT_MSG(leading_.has_value() && to <= log_->log_end_offset(),
                    "only a leader may commit, and only up to its log end offset");
  const Offset high_watermark = log_->update_high_watermark(to);
  waiters_.reached(high_watermark);
  announce_changes();
}

void Partition::followed(Offset high_watermark) {
  MOLDAU_ASSERT(high_watermark <= log_->log_end_offset());
  if (high_watermark <= log_->high_watermark()) return;
  log_->update_high_watermark(high_watermark);
  announce_changes();
}

// --- durability and moves ---

void Partition::set_commits(storage::GroupCommit* commits) {
  if (commits_ == commits) return;
  commits_ = commits;
  advance();
}

task<runtime::Mutex::Held> Partition::begin_truncation() {
  runtime::Mutex::Held held = co_await truncating_.lock();
  if (!MOLDAU_MUTANT("move-misses-truncation")) ++truncations_;
  co_return held;
}

void Partition::take_log(std::shared_ptr<storage::Log> log, storage::GroupCommit* commits) {
  std::exchange(log_, std::move(log))->set_observer(nullptr);
  observe_log();
  fire_watches();
  log_->begin_leader_epoch(LeaderEpoch(leader_epoch_));
  commits_ = commits;
  released_end_ = log_->log_end_offset();
  advance();
}

void Partition::on_commit(const storage::log_result<>& outcome) {
  committed_.notify_all();
  if (outcome) return advance();
  waiters_.end_all(ErrorCode::kafka_storage_error);
  fire_watches();
}

task<void> Partition::make_durable() {
  const auto self = shared_from_this();
  const Offset end = log_->log_end_offset();
  while (commits_ != nullptr && !is_retired_ && !log_->is_offline() && log_->durable_end_offset() < end &&
         log_->log_end_offset() >= end) {
    commits_->request(self);
    co_await committed_.wait();
  }
}

// --- appending ---

task<storage::log_result<storage::AppendInfo>> Partition::append_to_log(storage::LeaderAppend append) {
  std::optional<runtime::Mutex::Held> turn;
  if (entering_.is_locked() && !MOLDAU_MUTANT("appends-not-held-in-a-move")) turn.emplace(co_await entering_.lock());
  const std::shared_ptr<storage::Log> log = log_;
  co_return co_await log->append_as_leader(append);
}

task<storage::log_result<bool>> Partition::delete_records_before(Offset offset) {
  const auto self = shared_from_this();
  while (true) {
    const std::shared_ptr<storage::Log> log = log_;
    auto deleted = co_await log->delete_records_before(offset);
    if (deleted || log == log_) co_return deleted;
  }
}

task<ErrorCode> Partition::wait_deleted(Offset offset, int64_t deadline_us) {
  constexpr int64_t step_ms = 10;  // followers report their log start offset in each fetch
  const auto self = shared_from_this();
  while (leading_ && leading_->low_watermark(log_->log_start_offset(), *context_.brokers) < offset) {
    if (runtime::Shard::current().now_us() >= deadline_us) co_return ErrorCode::request_timed_out;
    co_await runtime::sleep_ms(step_ms);
  }
  co_return leading_ ? ErrorCode::none : ErrorCode::not_leader_or_follower;
}

task<AppendAnswer> Partition::append(MutableByteView records, AppendTerms terms) {
  const auto self = shared_from_this();
  AppendAnswer answer;
  if (!leading_) {
    answer.error = refusal();
    co_return answer;
  }
  if (terms.acks == -1 && is_under_min_isr()) {
    answer.error = ErrorCode::not_enough_replicas;
    answer.message = fmt::format("{} of {} replicas are in sync, but min.insync.replicas is {}", leading_->isr_size(),
                                 leading_->followers().size() + 1, min_insync_replicas_);
    co_return answer;
  }
  const int64_t leadership = ended_leaderships_;
  auto batch = protocol::single_produced_batch(records, terms.produce_version);
  if (!batch) {
    answer.error = batch.error().code;
    answer.message = std::move(batch.error().message);
    co_return answer;
  }
  auto appended_info = co_await append_to_log({.records = records.first(batch->size()),
                                               .leader_epoch = LeaderEpoch(leader_epoch_),
                                               .verification_guard = terms.verification_guard,
                                               .needs_known_producer = terms.needs_known_producer,
                                               .records_check = terms.records_check});
  if (!appended_info) {
    answer.error = appended_info.error().code;
    answer.message = std::move(appended_info.error().message);
    answer.record_errors = std::move(appended_info.error().record_errors);
    if (answer.error == ErrorCode::invalid_record || answer.error == ErrorCode::invalid_timestamp)
      answer.log_start_offset = log_->log_start_offset().value();
    co_return answer;
  }
  appended(*appended_info, batch->size());
  // Leadership was lost during the write. The new leader may have different records at these offsets, so the high
  // watermark no longer proves that this batch is committed.
  if (terms.acks == -1 && leadership != ended_leaderships_ && !MOLDAU_MUTANT("deposed-leader-acknowledges")) {
    answer.error = ErrorCode::not_leader_or_follower;
    co_return answer;
  }
  co_return co_await answer_appended(*appended_info, terms);
}

task<AppendAnswer> Partition::answer_appended(const storage::AppendInfo& info, AppendTerms terms) {
  AppendAnswer answer;
  if (terms.acks == -1) {
    const Offset end = info.last_offset + 1;
    while (log_->high_watermark() < end) {
      const int64_t look_us = Shard::current().now_us() + context_.session_timeout_ms * 250;  // 1/4 of the timeout
      answer.error = co_await waiters_.wait(end, std::min(terms.deadline_us, look_us));
      if (answer.error != ErrorCode::request_timed_out || look_us >= terms.deadline_us) break;
      // If this leader has lost contact with both controllers and followers, send the producer to find the new leader.
      answer.error = may_serve_as_leader() ? ErrorCode::none : ErrorCode::not_leader_or_follower;
      if (answer.error != ErrorCode::none) break;
    }
    // The ISR may have shrunk since the append. The records are in the log, but possibly on fewer than
    // min.insync.replicas replicas.
    if (answer.error == ErrorCode::none && is_under_min_isr())
      answer.error = ErrorCode::not_enough_replicas_after_append;
    if (answer.error != ErrorCode::none) co_return answer;
  }
  answer.base_offset = info.first_offset.value();
  answer.log_append_time_ms = info.log_append_time_ms;
  answer.log_start_offset = info.log_start_offset.value();
  co_return answer;
}

task<result<Offset, ErrorCode>> Partition::append_own(MutableByteView batch, LeaderEpoch epoch, OwnAppendTerms terms) {
  const auto self = shared_from_this();
  if (!leads(epoch)) co_return fail(refusal());
  const auto info = co_await append_to_log({.records = batch,
                                            .leader_epoch = epoch,
                                            .origin = storage::AppendOrigin::coordinator,
                                            .verification_guard = terms.verification_guard,
                                            .transaction_version = terms.transaction_version});
  if (!info) co_return fail(info.error().code);
  appended(*info, batch.size());
  co_return info->last_offset + 1;
}

task<ErrorCode> Partition::wait_committed(Offset end, LeaderEpoch epoch, int64_t deadline_us) {
  const auto self = shared_from_this();
  if (!leads(epoch) || log_->is_offline()) co_return refusal();
  if (log_->high_watermark() >= end) co_return ErrorCode::none;
  co_return co_await waiters_.wait(end, deadline_us);
}

// --- reading ---

// An in-sync replica is never throttled, or it would drop out of the ISR (KIP-73).
bool Partition::holds_back(int32_t follower) const {
  if (!is_throttled_as_leader_ || !leading_ || !context_.throttle->is_exceeded(Shard::current().now_us())) return false;
  return std::ranges::none_of(leading_->followers(), [follower](const replication::Follower& known) {
    return known.broker == follower && known.is_in_isr;
  });
}

task<bool> Partition::is_leader_beyond_doubt() {
  constexpr int64_t step_ms = 20;
  if (context_.current_since_us == nullptr || MOLDAU_MUTANT("cut-off-leader-resets-readers")) co_return true;
  const int64_t came_us = Shard::current().now_us();
  while (leading_ && *context_.current_since_us < came_us) {
    if (Shard::current().now_us() - came_us > context_.session_timeout_ms * 1000) co_return false;
    co_await runtime::sleep_ms(step_ms);
  }
  co_return leading_.has_value();
}

task<ReadAnswer> Partition::read(Offset offset, ReadTerms terms) {
  const auto self = shared_from_this();
  // A consumer that is ahead of this log may have read from a new leader that this broker does not know about yet.
  // OFFSET_OUT_OF_RANGE would make it reset its position.
  if (!terms.follower && leading_ && offset > log_->log_end_offset() && !co_await is_leader_beyond_doubt())
    co_return ReadAnswer{.error = refusal()};
  const std::shared_ptr<storage::Log> log = log_;
  // During log comparison (unclean_shutdown.h), a corrupt log may extend the other broker's log, but must never make it
  // truncate.
  const bool is_in_doubt = !leading_ && log->damage().needs_truncation();
  if (is_in_doubt && !terms.follower) co_return ReadAnswer{.error = refusal()};
  ReadAnswer answer{.high_watermark = log->high_watermark().value(),
                    .last_stable_offset = log->last_stable_offset().value(),
                    .log_start_offset = log->log_start_offset().value()};
  if (terms.last_fetched_epoch >= 0) {
    const auto end = log->end_offset_for_epoch(LeaderEpoch(terms.last_fetched_epoch));
    // The fetcher's epoch is newer than any in this log, so it has to look up this log's end offset.
    if (!end) co_return ReadAnswer{.error = ErrorCode::offset_out_of_range};
    // KIP-101, KIP-279: the logs have diverged if this log lacks the fetcher's last epoch or ends it before the fetch
    // offset. Offsets alone cannot show this, because different leaders may write different records at the same offset.
    if (end->epoch.value() < terms.last_fetched_epoch || end->end_offset < offset) {
      if (is_in_doubt) co_return ReadAnswer{.error = refusal()};
      answer.divergence = Divergence{end->epoch.value(), end->end_offset.value()};
      co_return answer;
    }
  }
  const bool reads_all = terms.follower || MOLDAU_MUTANT("uncommitted-records-read");
  const auto isolation = reads_all              ? storage::ReadIsolation::log_end
                         : terms.read_committed ? storage::ReadIsolation::committed
                                                : storage::ReadIsolation::high_watermark;
  if (terms.follower && holds_back(terms.follower->broker)) {
    terms.max_bytes = 0;
    terms.at_least_one = false;
  }
  const auto limit = static_cast<uint32_t>(std::min<uint64_t>(terms.max_bytes, INT32_MAX));
  const int32_t epoch = leader_epoch_;
  // Another replica is fetching its missing records. It truncates fully if this log starts after its log end offset.
  const bool is_leaderless = terms.follower && leader_id_ == metadata::no_leader;
  if (is_leaderless) offset = std::max(offset, log->log_start_offset());
  if (auto tail = log->read_tail(offset, std::min(terms.max_bytes, terms.max_copied_bytes), isolation)) {
    answer.size_bytes = tail->size();
    answer.bytes = std::move(*tail);
  } else {
    auto read = co_await log->read(offset, limit, terms.at_least_one, isolation);
    if (!read) co_return ReadAnswer{.error = read.error().code};
    answer.aborted = std::move(read->aborted);
    if (read->file && read->size_bytes > 0 && !read->is_first_batch_incomplete) {
      answer.file = std::move(read->file);
      answer.position = read->position;
      answer.size_bytes = read->size_bytes;
    }
  }
  if (terms.follower && !is_leaderless) {
    // The fetch offset was validated in `epoch`. The log may have been truncated since, so the offset must not count
    // toward the high watermark in a later epoch.
    if (!leads(LeaderEpoch(epoch))) co_return ReadAnswer{.error = ErrorCode::not_leader_or_follower};
    if (const ErrorCode error = note_fetch(*terms.follower, offset); error != ErrorCode::none)
      co_return ReadAnswer{.error = error};
  }
  answer.is_idle = answer.size_bytes == 0 && is_idle_at(offset, terms);
  answer.high_watermark = log->high_watermark().value();
  answer.last_stable_offset = log->last_stable_offset().value();
  answer.log_start_offset = log->log_start_offset().value();
  if (terms.follower && is_throttled_as_leader_ && answer.size_bytes > 0)
    context_.throttle->record(answer.size_bytes, Shard::current().now_us());
  co_return answer;
}

ErrorCode Partition::note_fetch(const FollowerIdentity& follower, Offset offset) {
  const replication::FollowerFetch fetch{.broker = follower.broker,
                                         .broker_epoch = follower.broker_epoch,
                                         .offset = offset,
                                         .log_start = follower.log_start};
  // If this fetch is stale, wake the follower's current fetch session so that it reports its offset again.
  if (leading_->is_regression(fetch) && !MOLDAU_MUTANT("outdated-fetch-not-corrected"))
    fire(follower_watches_, follower.watch);
  const ErrorCode error = leading_->fetched(fetch, Shard::current().now_ms(), *context_.brokers);
  if (error == ErrorCode::none) check_isr();
  return error;
}

bool Partition::is_idle_at(Offset offset, const ReadTerms& terms) const {
  if (MOLDAU_MUTANT("unread-records-count-as-idle")) return true;
  if (!terms.follower) return offset >= (terms.read_committed ? log_->last_stable_offset() : log_->high_watermark());
  const Offset end = log_->log_end_offset();
  if (MOLDAU_MUTANT("follower-idle-before-commit")) return offset >= end;
  // Until all records are committed, the follower still needs a high watermark update, and its fetches trigger ISR
  // checks.
  return leading_ && offset >= end && log_->high_watermark() >= end && leading_->is_isr_at_log_end();
}

ErrorCode Partition::error_for_consumer(ErrorCode of_read) const {
  const bool has_other_replica = !leading_ || leading_->isr_size() > 1;
  const bool will_pass = of_read == ErrorCode::corrupt_message && has_other_replica && !is_beyond_repair_;
  return will_pass ? ErrorCode::not_leader_or_follower : of_read;
}

// --- watches ---

void Partition::observe_log() {
  log_->set_tail_cache(context_.tail_cache);
  log_->set_observer([this] { announce_changes(); });
  announce_changes();
}

// Compares snapshots instead of relying on callers, so that no code path that changes the log can miss a wakeup.
void Partition::announce_changes() {
  const VisibleLog now{.start = log_->log_start_offset(),
                       .last_stable = log_->last_stable_offset(),
                       .high_watermark = log_->high_watermark(),
                       .end = log_->log_end_offset(),
                       .needs_truncation = log_->damage().needs_truncation()};
  const VisibleLog before = std::exchange(announced_, now);
  const bool has_new_start = now.start != before.start && !MOLDAU_MUTANT("log-start-not-announced");
  if (has_new_start || now.end < before.end || now.needs_truncation != before.needs_truncation) return fire_watches();
  const bool has_committed = now.high_watermark != before.high_watermark || now.last_stable != before.last_stable;
  const bool has_grown = now.end != before.end && !MOLDAU_MUTANT("append-not-announced");
  if (has_grown || (has_committed && has_follower_readers_)) fire(follower_watches_);
  if (has_committed && !MOLDAU_MUTANT("commit-not-announced")) fire(watches_);
}

void Partition::add_watch(std::shared_ptr<PartitionWatch> watch, bool of_follower) {
  Watches& watches = of_follower ? follower_watches_ : watches_;
  // Completed fetches do not unregister their watches. Purge them before the vector reallocates.
  if (watches.size() == watches.capacity()) std::erase_if(watches, [](const auto& held) { return held->is_over(); });
  watches.push_back(std::move(watch));
}

void Partition::fire(Watches& watches, const PartitionWatch* except) {
  for (const auto& watch : watches)
    if (watch.get() != except && !watch->is_over()) watch->fire();
  std::erase_if(watches, [except](const auto& watch) { return watch.get() != except; });
}

void Partition::fire_watches() {
  fire(watches_);
  fire(follower_watches_);
}

}  // namespace moldau::replicas
