#include "share/partition/share_partition.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"

namespace moldau::share {

using protocol::ErrorCode;

namespace {

constexpr int64_t write_retry_backoff_ms = 1'000;  // backoff after a failed state write

enum AcknowledgeType : int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4 };

bool is_done(RecordState state) { return is_final(state) && state != RecordState::complete_or_blocked; }

template <class RecordRun>
int64_t length_of(const RecordRun& run) {  // `run` is a (first offset, run) map entry
  return run.second.last_offset - run.first + 1;
}

std::unexpected<ShareError> share_error(ErrorCode error, std::string message) {
  return fail(ShareError{error, std::move(message)});
}

result<void, ShareError> validate_acknowledgements(std::span<const Acknowledgement> batches) {
  int64_t next_allowed = 0;
  for (const Acknowledgement& batch : batches) {
    if (batch.first_offset > batch.last_offset || batch.first_offset < next_allowed)
      return share_error(ErrorCode::invalid_request,
                         "Acknowledgement batches must be in ascending offset order and must not overlap.");
    if (batch.types.size() != 1 &&
        static_cast<uint64_t>(batch.last_offset) - static_cast<uint64_t>(batch.first_offset) + 1 != batch.types.size())
      return share_error(ErrorCode::invalid_request,
                         "An acknowledgement batch must have either one acknowledge type or one per record.");
    if (std::ranges::any_of(batch.types, [](int8_t type) { return type < gap || type > renew; }))
      return share_error(ErrorCode::invalid_request, "Unknown acknowledge type.");
    next_allowed = batch.last_offset + 1;
  }
  return {};
}

}  // namespace

SharePartition::SharePartition(const StoredState& stored)
    : start_offset_(stored.start_offset), end_offset_(stored.start_offset), scanned_end_offset_(stored.start_offset) {
  MOLDAU_ASSERT(stored.start_offset >= 0);
  for (const StateBatch& batch : stored.batches) {
    const int64_t first = std::max(batch.first_offset, end_offset_);
    if (batch.last_offset < first) continue;
    if (first > end_offset_) runs_.emplace(end_offset_, RecordRun{.last_offset = first - 1});
    RecordState state = batch.state == RecordState::acquired ? RecordState::available : batch.state;
    if (state == RecordState::available && batch.delivery_count == complete_or_blocked_sentinel)
      state = RecordState::complete_or_blocked;
    const auto delivery_count = std::max<int16_t>(batch.delivery_count, 0);
    const auto run = runs_.emplace(first, RecordRun{.last_offset = batch.last_offset,
                                                    .state = state,
                                                    .delivery_count = delivery_count,
                                                    .persisted_key_hash = batch.key_hash});
    if (is_final(state)) completed_count_ += length_of(*run.first);
    end_offset_ = batch.last_offset + 1;
  }
  compact_runs();
  // No other write would follow, and the stored state may count these records as lag.
  has_changed_ = runs_.empty() && start_offset_ > stored.start_offset;
}

// Returns the run of records that starts at `offset`, splitting the run that contains `offset` if necessary.
SharePartition::RecordRuns::iterator SharePartition::split(int64_t offset) {
  const auto after = runs_.lower_bound(offset);
  if (after != runs_.end() && after->first == offset) return after;
  if (after == runs_.begin()) return after;
  const auto run = std::prev(after);
  if (run->second.last_offset < offset) return after;
  RecordRun rest = run->second;
  run->second.last_offset = offset - 1;
  return runs_.emplace_hint(after, offset, std::move(rest));
}

// Splits off and returns a run that contains only the record at `offset`.
SharePartition::RecordRuns::iterator SharePartition::isolate(int64_t offset) {
  const auto run = split(offset);
  if (run->second.last_offset > offset) (void)split(offset + 1);
  return run;
}

SharePartition::RecordRuns::const_iterator SharePartition::run_of(int64_t offset) const {
  const auto after = runs_.upper_bound(offset);
  return after == runs_.begin() ? after : std::prev(after);
}

// Advances the start offset past complete records, and merges adjacent runs of records in equivalent states.
void SharePartition::compact_runs() {
  for (auto run = runs_.begin(); run != runs_.end() && run->second.pending_write == 0 && is_final(run->second.state);
       run = runs_.erase(run)) {
    completed_count_ -= length_of(*run);
    start_offset_ = run->second.last_offset + 1;
  }
  for (auto run = runs_.begin(); run != runs_.end();) {
    const auto next = std::next(run);
    if (next == runs_.end()) break;
    const RecordRun& a = run->second;
    const RecordRun& b = next->second;
    const bool is_same =
        a.pending_write == 0 && b.pending_write == 0 && a.key == 0 && b.key == 0 &&
        ((is_done(a.state) && is_done(b.state)) ||
         (a.state == b.state && a.state != RecordState::acquired && a.delivery_count == b.delivery_count &&
          a.locked_until_ms == b.locked_until_ms && a.persisted_key_hash == b.persisted_key_hash));
    if (!is_same) {
      run = next;
      continue;
    }
    run->second.last_offset = b.last_offset;
    runs_.erase(next);
  }
  recount_backoffs();
}

// How many more records the group may acquire. Blocked records and records in backoff do not count toward the limit, up
// to bounds on memory and persisted state size.
int64_t SharePartition::remaining_capacity(const DeliveryLimits& limits) const {
  constexpr int64_t max_in_backoff = 10'000;  // up to 20 bytes each in the persisted state
  constexpr int64_t max_blocked = 1'000'000;  // blocked by their key; 8 bytes each
  if (keys_.blocked_count() >= max_blocked) return 0;
  return limits.max_record_locks - incomplete_count() + (in_backoff_count_ < max_in_backoff ? in_backoff_count_ : 0);
}

void SharePartition::recount_backoffs() {
  in_backoff_count_ = 0;
  for (const auto& entry : runs_)
    if (entry.second.state == RecordState::available && entry.second.locked_until_ms != 0)
      in_backoff_count_ += length_of(entry);
}

bool SharePartition::is_acquirable(const RecordRuns::value_type& entry) const {
  const auto& [first, run] = entry;
  return run.state == RecordState::available && run.pending_write == 0 && run.locked_until_ms == 0 &&
         (run.key == 0 || keys_.is_first(run.key, first));
}

std::optional<int64_t> SharePartition::next_offset(const DeliveryLimits& limits, int64_t min_offset) const {
  if (key_recovery_end() > 0) return std::max(scanned_end_offset_, start_offset_);
  const bool in_order = needs_keys(limits);
  for (const auto& run : runs_) {
    if (in_order && run.first >= scanned_end_offset_) break;
    if (run.second.last_offset >= min_offset && is_acquirable(run)) return std::max(run.first, min_offset);
  }
  // Never skip an unscanned offset, even if there was no capacity for it when `min_offset` was computed.
  const int64_t next =
      in_order && scanned_end_offset_ < end_offset_ ? std::max(scanned_end_offset_, start_offset_) : end_offset_;
  return min_offset <= next && (next < end_offset_ || remaining_capacity(limits) > 0) ? std::optional(next)
                                                                                      : std::nullopt;
}

void SharePartition::lock(RecordRun& run, const LockHolderPtr& holder, const DeliveryLimits& limits, int64_t now_ms) {
  run.state = RecordState::acquired;
  run.holder = holder;
  run.locked_until_ms = now_ms + limits.lock_duration_ms;
  ++run.delivery_count;
  next_deadline_ms_ = std::min(next_deadline_ms_.value_or(run.locked_until_ms), run.locked_until_ms);
}

std::vector<AcquiredRange> SharePartition::acquire(const LockHolderPtr& holder, std::span<const ReadBatch> batches,
                                                   const AcquireOptions& options, const DeliveryLimits& limits,
                                                   int64_t now_ms) {
  std::vector<AcquiredRange> acquired;
  if (batches.empty()) return acquired;
  for (const ReadBatch& batch : batches)
    if (batch.is_undeliverable) skip(batch.first_offset, batch.last_offset);
  const int64_t last = batches.back().last_offset;
  int64_t remaining = options.max_records;

  // First, acquire available records within the in-flight range: released records, and records that were never
  // delivered.
  for (auto run = split(std::max(start_offset_, batches.front().first_offset));
       run != runs_.end() && run->first <= last && remaining > 0; ++run) {
    if (!is_acquirable(*run)) continue;
    if (run->second.last_offset > last) (void)split(last + 1);
    const bool must_isolate = is_poison_suspect(run->second.delivery_count, limits.max_delivery_count);
    if (must_isolate && !acquired.empty()) return acquired;
    const int64_t first_delivery_size = std::max(run->second.first_delivery_size, length_of(*run));
    const int64_t count =
        std::min({remaining, length_of(*run),
                  max_redelivery_size(first_delivery_size, run->second.delivery_count, limits.max_delivery_count)});
    if (count < length_of(*run)) (void)split(run->first + count);
    lock(run->second, holder, limits, now_ms);
    add(acquired, {run->first, run->second.last_offset, run->second.delivery_count});
    remaining -= count;
    if (must_isolate) return acquired;
  }

  // Then acquire new records. Except in strict mode, a record batch is not split, because it is sent whole anyway.
  const int64_t max_new_records = std::min(remaining, remaining_capacity(limits));
  if (max_new_records <= 0 || last < end_offset_) return acquired;
  const int64_t first = end_offset_;
  int64_t to = std::min(last, first + max_new_records - 1);
  if (!options.is_strict)
    for (const ReadBatch& batch : batches)
      if (batch.first_offset <= to && to < batch.last_offset) to = batch.last_offset;
  RecordRun& run =
      runs_.emplace(first, RecordRun{.last_offset = to, .first_delivery_size = to - first + 1}).first->second;
  lock(run, holder, limits, now_ms);
  end_offset_ = to + 1;
  int64_t from = first;
  if (!options.is_strict) {
    for (const ReadBatch& batch : batches) {
      if (batch.first_offset > to) break;
      if (batch.first_offset - from < options.batch_size) continue;
      acquired.push_back({from, batch.first_offset - 1, run.delivery_count});
      from = batch.first_offset;
    }
  }
  acquired.push_back({from, to, run.delivery_count});
  return acquired;
}

void SharePartition::skip_missing(int64_t from, std::span<const ReadBatch> batches) {
  for (const ReadBatch& batch : batches) {
    const int64_t last = std::min(batch.first_offset, end_offset_) - 1;
    if (from <= last) skip(from, last);
    from = batch.last_offset + 1;
  }
}

// Archives these records without delivering them.
void SharePartition::skip(int64_t first, int64_t last) {
  if (last < start_offset_) return;
  if (last >= end_offset_) {
    runs_.emplace(end_offset_, RecordRun{.last_offset = last});
    end_offset_ = last + 1;
  }
  for (auto run = split(std::max(first, start_offset_)); run != runs_.end() && run->first <= last; ++run) {
    if (run->second.state != RecordState::available || run->second.pending_write != 0) continue;
    if (run->second.last_offset > last) (void)split(last + 1);
    transition(run, RecordState::archived);
  }
}

// --- state transitions, which must be persisted ---

void SharePartition::transition(RecordRuns::iterator run, RecordState next) {
  MOLDAU_ASSERT(run->second.pending_write == 0);
  run->second.pending_write = next_write_id_;
  run->second.next_state = next;
  completed_count_ += length_of(*run) * (int{is_final(next)} - int{is_final(run->second.state)});
  has_changed_ = true;
}

// Completes the delivery of the records in `run`, with the final state `next`.
void SharePartition::finish(RecordRuns::iterator run, RecordState next) {
  const bool is_known =
      run->first < scanned_end_offset_ && (run->second.key == 0 || keys_.is_first(run->second.key, run->first));
  transition(run, is_known ? RecordState::complete_or_blocked : next);
}

// Makes unprocessed records available for redelivery, unless they have reached the delivery count limit.
void SharePartition::release_run(RecordRuns::iterator run, const DeliveryLimits& limits) {
  if (run->second.delivery_count >= limits.max_delivery_count) return archive_run(run, limits);
  run->second.backoff_ms = limits.backoff_ms(run->second.delivery_count);
  transition(run, RecordState::available);
}

void SharePartition::archive_run(RecordRuns::iterator run, const DeliveryLimits& limits) {
  if (limits.has_dead_letter_topic)
    transition(run, RecordState::archiving);
  else
    finish(run, RecordState::archived);
}

result<WriteId, ShareError> SharePartition::acknowledge(std::string_view member,
                                                        std::span<const Acknowledgement> batches,
                                                        const DeliveryLimits& limits, int64_t now_ms) {
  MOLDAU_CHECK(validate_acknowledgements(batches));
  for (const Acknowledgement& batch : batches) {
    if (batch.last_offset < start_offset_) continue;  // already complete, or deleted from the log
    if (batch.last_offset >= end_offset_)
      return share_error(ErrorCode::invalid_request,
                         fmt::format("The record at offset {} was not delivered.", batch.last_offset));
    if (!limits.may_renew && std::ranges::find(batch.types, renew) != batch.types.end())
      return share_error(ErrorCode::invalid_record_state,
                         "The group does not allow renewing acquisition locks (share.renew.acknowledge.enable).");
    for (auto run = run_of(std::max(batch.first_offset, start_offset_));
         run != runs_.end() && run->first <= batch.last_offset; ++run) {
      const bool is_locked = run->second.state == RecordState::acquired && run->second.pending_write == 0;
      if (!is_locked || run->second.holder->member != member)
        return share_error(
            ErrorCode::invalid_record_state,
            fmt::format("The acquisition lock on the record at offset {} has expired or belongs to another "
                        "member. Locks last {} ms (share.record.lock.duration.ms).",
                        std::max(run->first, batch.first_offset), limits.lock_duration_ms));
    }
  }
  bool must_persist = false;
  const auto apply_type = [&](int64_t first, int64_t last, int8_t type) {
    for (auto run = split(std::max(first, start_offset_)); run != runs_.end() && run->first <= last; ++run) {
      if (run->second.last_offset > last) (void)split(last + 1);
      must_persist |= type != renew;
      switch (type) {
        case accept:
          finish(run, RecordState::acknowledged);
          break;
        case release:
          release_run(run, limits);
          break;
        case reject:
          archive_run(run, limits);
          break;
        case renew:
          run->second.locked_until_ms = now_ms + limits.lock_duration_ms;
          break;
        default:  // a gap: the record was compacted away or is a transaction marker
          finish(run, RecordState::archived);
      }
    }
  };
  for (const Acknowledgement& batch : batches) {
    // A power loss can undo a deletion by retention, so only a persisted start offset completes deleted records.
    if (batch.first_offset < start_offset_) must_persist = has_changed_ = true;
    if (batch.last_offset < start_offset_) continue;
    if (batch.types.size() == 1) {
      apply_type(batch.first_offset, batch.last_offset, batch.types.front());
      continue;
    }
    for (size_t index = 0; index < batch.types.size();) {
      size_t range_end = index + 1;
      while (range_end < batch.types.size() && batch.types[range_end] == batch.types[index]) ++range_end;
      const int64_t last = batch.first_offset + static_cast<int64_t>(range_end) - 1;
      if (last >= start_offset_) apply_type(batch.first_offset + static_cast<int64_t>(index), last, batch.types[index]);
      index = range_end;
    }
  }
  return must_persist ? next_write_id_ : 0;
}

template <class Predicate>
void SharePartition::release_runs_if(const DeliveryLimits& limits, Predicate predicate) {
  for (auto run = runs_.begin(); run != runs_.end(); ++run)
    if (run->second.state == RecordState::acquired && run->second.pending_write == 0 && predicate(run->second))
      release_run(run, limits);
}

void SharePartition::release_member(std::string_view member, const DeliveryLimits& limits) {
  release_runs_if(limits, [&](const RecordRun& run) { return run.holder->member == member; });
}

void SharePartition::release_connection(uint64_t connection, const DeliveryLimits& limits, bool was_sent) {
  release_runs_if(limits, [&](RecordRun& run) {
    if (run.holder->connection != connection) return false;
    if (!was_sent && run.delivery_count > 0) --run.delivery_count;
    return true;
  });
}

void SharePartition::tick(const DeliveryLimits& limits, int64_t now_ms) {
  next_deadline_ms_.reset();
  has_changed_ |= std::exchange(must_retry_, false);
  release_runs_if(limits, [&](const RecordRun& run) {
    if (run.locked_until_ms <= now_ms) return true;
    next_deadline_ms_ = std::min(next_deadline_ms_.value_or(run.locked_until_ms), run.locked_until_ms);
    return false;
  });
  for (auto& [first, run] : runs_) {
    if (run.state != RecordState::available || run.locked_until_ms == 0) continue;
    if (run.locked_until_ms <= now_ms)
      run.locked_until_ms = 0;
    else
      next_deadline_ms_ = std::min(next_deadline_ms_.value_or(run.locked_until_ms), run.locked_until_ms);
  }
  recount_backoffs();
}

void SharePartition::restore_backoffs(const DeliveryLimits& limits, int64_t now_ms, const SharePartition* previous) {
  for (auto run = runs_.begin(); run != runs_.end(); ++run) {
    if (run->second.state != RecordState::available || run->second.delivery_count == 0) continue;
    const int64_t backoff_ms = limits.backoff_ms(run->second.delivery_count);
    run->second.locked_until_ms = backoff_ms == 0 ? 0 : now_ms + backoff_ms;
    if (previous != nullptr && !previous->runs_.empty()) {
      const auto& [first, previous_run] = *previous->run_of(run->first);
      if (first <= run->first && run->first <= previous_run.last_offset &&
          previous_run.state == RecordState::available && previous_run.delivery_count == run->second.delivery_count) {
        if (run->second.last_offset > previous_run.last_offset) (void)split(previous_run.last_offset + 1);
        run->second.locked_until_ms = previous_run.locked_until_ms;
      }
    }
    if (const int64_t until_ms = run->second.locked_until_ms; until_ms != 0)
      next_deadline_ms_ = std::min(next_deadline_ms_.value_or(until_ms), until_ms);
  }
  recount_backoffs();
}

bool SharePartition::advance_log_start(int64_t log_start_offset) {
  if (log_start_offset <= start_offset_) return false;
  if (key_recovery_end() > 0) skip_undeliverable(std::max(scanned_end_offset_, start_offset_), log_start_offset - 1);
  // Wait until the record keys have been recovered. The state write that advances the start offset must also unblock
  // the successors of the deleted records; otherwise the next leader would consider those successors complete.
  if (key_recovery_end() > 0) return false;
  const auto first_retained = split(log_start_offset);
  std::set<uint64_t> keys;
  for (auto run = runs_.begin(); run != first_retained; run = runs_.erase(run)) {
    if (is_final(run->second.pending_write == 0 ? run->second.state : run->second.next_state))
      completed_count_ -= length_of(*run);
    if (run->second.key != 0) keys.insert(run->second.key);
  }
  start_offset_ = log_start_offset;
  end_offset_ = std::max(end_offset_, start_offset_);
  scanned_end_offset_ = std::max(scanned_end_offset_, start_offset_);
  for (const uint64_t key : keys) {
    while (!keys_.offsets_of(key).empty() && keys_.offsets_of(key).front() < start_offset_)
      keys_.remove(key, keys_.offsets_of(key).front());
    unblock_next(key);
  }
  recount_backoffs();
  has_changed_ = true;
  return true;
}

// --- persistence ---

// Whether the next write completes the record, or a failed write may have done so.
bool SharePartition::may_be_complete(const RecordRun& run) {
  return run.maybe_persisted_complete || (run.pending_write != 0 && run.state != RecordState::complete_or_blocked &&
                                          run.next_state != RecordState::available);
}

std::optional<SharePartition::StateWrite> SharePartition::take_write() {
  if (in_flight_write_ != 0 || !has_changed_) return std::nullopt;
  std::vector<uint64_t> advancing_keys;  // keys whose first record this write may complete
  for (const auto& [first, run] : runs_)
    if (run.key != 0 && may_be_complete(run)) advancing_keys.push_back(run.key);
  for (const uint64_t key : advancing_keys) unblock_next(key);
  has_changed_ = false;
  const bool persists_all = std::exchange(must_persist_all_, false);
  must_repeat_write_ = persists_all;
  in_flight_write_ = next_write_id_++;
  StateWrite write{.id = in_flight_write_, .start_offset = start_offset_, .delivery_complete_count = 0, .batches = {}};
  int64_t complete = 0;
  bool is_prefix = true;
  for (auto& entry : runs_) {
    auto& [first, run] = entry;
    const RecordState state = run.pending_write == 0 ? run.state : run.next_state;
    if (is_prefix && is_final(state)) {
      write.start_offset = run.last_offset + 1;
      continue;
    }
    is_prefix = false;
    if (is_final(state)) complete += length_of(entry);
    const bool is_open = state == RecordState::available || state == RecordState::acquired;
    const uint64_t key = is_open ? key_hash_to_persist(run) : unknown_key;
    const bool has_new_key = std::exchange(run.persisted_key_hash, key) != key && is_open;
    if (has_new_key) must_repeat_write_ = true;
    if (run.pending_write == 0 && !has_new_key && !persists_all) continue;
    // Acknowledged and archived records are persisted alike so that their ranges merge. The state then stays small
    // however many records follow an incomplete record.
    StateBatch changed{first, run.last_offset, state, run.delivery_count, key};
    // The persisted count excludes a delivery in progress, unless a release whose write failed has already done that.
    if (state == RecordState::acquired)
      changed = {first, run.last_offset, RecordState::available,
                 static_cast<int16_t>(std::max(run.delivery_count - 1, 0)), key};
    else if (state == RecordState::complete_or_blocked)
      changed = {first, run.last_offset, RecordState::available, complete_or_blocked_sentinel};
    else if (is_final(state))
      changed = {first, run.last_offset, RecordState::archived, 0};
    append_batch(write.batches, changed);
  }
  complete = std::max<int64_t>(complete - keys_.blocked_count(), 0);
  write.delivery_complete_count = static_cast<int32_t>(std::min<int64_t>(complete, INT32_MAX));
  return write;
}

void SharePartition::complete_write(bool is_persisted, int64_t now_ms) {
  MOLDAU_ASSERT(in_flight_write_ != 0);
  std::vector<std::pair<uint64_t, int64_t>> done;  // key hash and offset of each completed record
  for (auto& entry : runs_) {
    RecordRun& run = entry.second;
    if (run.pending_write != in_flight_write_) continue;
    run.pending_write = 0;
    if (is_persisted) {
      run.state = run.next_state;
      run.holder.reset();
      const int64_t backoff_ms = run.state == RecordState::available ? run.backoff_ms : 0;
      run.locked_until_ms = backoff_ms == 0 ? 0 : now_ms + backoff_ms;
      if (backoff_ms > 0)
        next_deadline_ms_ = std::min(next_deadline_ms_.value_or(run.locked_until_ms), run.locked_until_ms);
      if (run.state == RecordState::complete_or_blocked) run.delivery_count = 0;
      if (run.key == 0 || run.state == RecordState::available) continue;
      done.emplace_back(std::exchange(run.key, 0), entry.first);
      run.maybe_persisted_complete = false;
    } else if (run.state == RecordState::complete_or_blocked) {
      run.pending_write = next_write_id_;
    } else {
      completed_count_ -= length_of(entry) * int{is_final(run.next_state)};
      run.maybe_persisted_complete |= run.key != 0 && run.next_state != RecordState::available;
    }
  }
  in_flight_write_ = 0;
  for (const auto& [key, offset] : done) {
    keys_.remove(key, offset);
    unblock_next(key);
  }
  if (!is_persisted) {
    must_persist_all_ |= must_repeat_write_;
    must_retry_ = true;
    next_deadline_ms_ = std::min(next_deadline_ms_.value_or(INT64_MAX), now_ms + write_retry_backoff_ms);
  }
  compact_runs();
}

// --- dead letters ---

std::vector<StateBatch> SharePartition::dead_letters() const {
  std::vector<StateBatch> pending;
  for (const auto& [first, run] : runs_)
    if (run.state == RecordState::archiving && run.pending_write == 0)
      pending.push_back({first, run.last_offset, run.state, run.delivery_count});
  return pending;
}

void SharePartition::mark_dead_lettered(int64_t first_offset, int64_t last_offset) {
  if (last_offset < start_offset_) return;
  for (auto run = split(std::max(first_offset, start_offset_)); run != runs_.end() && run->first <= last_offset;
       ++run) {
    if (run->second.state != RecordState::archiving || run->second.pending_write != 0) continue;
    if (run->second.last_offset > last_offset) (void)split(last_offset + 1);
    transition(run, RecordState::archived);
  }
}

bool SharePartition::is_quiescent() const {
  return in_flight_write_ == 0 && !has_changed_ &&
         std::ranges::none_of(runs_, [](const auto& entry) { return entry.second.state == RecordState::acquired; });
}

std::vector<InFlightRange> SharePartition::in_flight_ranges(size_t max_ranges) const {
  std::vector<InFlightRange> ranges;
  for (const auto& [first, run] : runs_) {
    if (ranges.size() == max_ranges) break;
    if (is_final(run.pending_write == 0 ? run.state : run.next_state)) continue;
    const bool is_locked = run.state == RecordState::acquired;
    ranges.push_back({{first, run.last_offset, run.state, run.delivery_count},
                      is_locked ? run.holder->member : "",
                      run.state == RecordState::archiving ? 0 : run.locked_until_ms});
  }
  return ranges;
}

std::vector<StateBatch> SharePartition::runs() const {
  std::vector<StateBatch> all;
  for (const auto& [first, run] : runs_) all.push_back({first, run.last_offset, run.state, run.delivery_count});
  return all;
}

}  // namespace moldau::share
