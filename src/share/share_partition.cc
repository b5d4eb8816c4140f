#include "share/share_partition.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/mutant.h"

namespace moldau::share {

using protocol::ErrorCode;

namespace {

constexpr int64_t retry_ms = 1'000;  // backoff after a failed state write

enum AcknowledgeType : int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4 };

bool is_done(RecordState state) { return is_final(state) && state != RecordState::by_key; }

template <class Run>
int64_t length_of(const Run& run) {  // `run` is a (first offset, run) map entry
  return run.second.last - run.first + 1;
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
    : start_(stored.start_offset), end_(stored.start_offset), scanned_end_(stored.start_offset) {
  MOLDAU_ASSERT(stored.start_offset >= 0);
  for (const StateBatch& batch : stored.batches) {
    const int64_t first = std::max(batch.first_offset, end_);
    if (batch.last_offset < first) continue;
    if (first > end_) runs_.emplace(end_, Run{.last = first - 1});
    RecordState state = batch.state == RecordState::acquired ? RecordState::available : batch.state;
    if (state == RecordState::available && batch.delivery_count == known_by_key) state = RecordState::by_key;
    const auto deliveries = std::max<int16_t>(batch.delivery_count, 0);
    const auto run = runs_.emplace(
        first, Run{.last = batch.last_offset, .state = state, .deliveries = deliveries, .stored_key = batch.key});
    if (is_final(state)) completed_ += length_of(*run.first);
    end_ = batch.last_offset + 1;
  }
  compact_runs();
}

// Returns the run of records that starts at `offset`, splitting the run that contains `offset` if necessary.
SharePartition::Runs::iterator SharePartition::split(int64_t offset) {
  const auto after = runs_.lower_bound(offset);
  if (after != runs_.end() && after->first == offset) return after;
  if (after == runs_.begin()) return after;
  const auto run = std::prev(after);
  if (run->second.last < offset) return after;
  Run rest = run->second;
  run->second.last = offset - 1;
  return runs_.emplace_hint(after, offset, std::move(rest));
}

// Splits off and returns a run that contains only the record at `offset`.
SharePartition::Runs::iterator SharePartition::isolate(int64_t offset) {
  const auto run = split(offset);
  if (run->second.last > offset) (void)split(offset + 1);
  return run;
}

SharePartition::Runs::const_iterator SharePartition::run_of(int64_t offset) const {
  const auto after = runs_.upper_bound(offset);
  return after == runs_.begin() ? after : std::prev(after);
}

// Advances the start offset past complete records, and merges adjacent runs of records in equivalent states.
void SharePartition::compact_runs() {
  for (auto run = runs_.begin(); run != runs_.end() && run->second.write == 0 && is_final(run->second.state);
       run = runs_.erase(run)) {
    completed_ -= length_of(*run);
    start_ = run->second.last + 1;
  }
  for (auto run = runs_.begin(); run != runs_.end();) {
    const auto next = std::next(run);
    if (next == runs_.end()) break;
    const Run& a = run->second;
    const Run& b = next->second;
    const bool is_same = a.write == 0 && b.write == 0 && a.key == 0 && b.key == 0 &&
                         ((is_done(a.state) && is_done(b.state)) ||
                          (a.state == b.state && a.state != RecordState::acquired && a.deliveries == b.deliveries &&
                           a.locked_until_ms == b.locked_until_ms && a.stored_key == b.stored_key));
    if (!is_same) {
      run = next;
      continue;
    }
    run->second.last = b.last;
    runs_.erase(next);
  }
  recount_backoffs();
}

// How many more records the group may acquire. Blocked records and records in backoff do not count toward the limit, up
// to bounds on memory and persisted state size.
int64_t SharePartition::remaining_capacity(const Limits& limits) const {
  constexpr int64_t max_in_backoff = 10'000;  // up to 20 bytes each in the persisted state
  constexpr int64_t max_blocked = 1'000'000;  // blocked by their key; 8 bytes each
  if (keys_.blocked_count() >= max_blocked) return 0;
  return limits.max_record_locks - incomplete_count() + (in_backoff_ < max_in_backoff ? in_backoff_ : 0);
}

void SharePartition::recount_backoffs() {
  in_backoff_ = 0;
  for (const auto& entry : runs_)
    if (entry.second.state == RecordState::available && entry.second.locked_until_ms != 0)
      in_backoff_ += length_of(entry);
}

bool SharePartition::is_ready(const Runs::value_type& entry) const {
  const auto& [first, run] = entry;
  return run.state == RecordState::available && run.write == 0 && run.locked_until_ms == 0 &&
         (run.key == 0 || keys_.is_first(run.key, first));
}

std::optional<int64_t> SharePartition::next_offset(const Limits& limits, int64_t min_offset) const {
  if (key_recovery_end() > 0) return std::max(scanned_end_, start_);
  const bool in_order = needs_keys(limits);
  for (const auto& run : runs_) {
    if (in_order && run.first >= scanned_end_) break;
    if (run.second.last >= min_offset && is_ready(run)) return std::max(run.first, min_offset);
  }
  // Never skip an unscanned offset, even if there was no capacity for it when `min_offset` was computed.
  const int64_t next = in_order && scanned_end_ < end_ ? std::max(scanned_end_, start_) : end_;
  return min_offset <= next && (next < end_ || remaining_capacity(limits) > 0) ? std::optional(next) : std::nullopt;
}

void SharePartition::lock(Run& run, const HolderPtr& holder, const Limits& limits, int64_t now_ms) {
  run.state = RecordState::acquired;
  run.holder = holder;
  run.locked_until_ms = now_ms + limits.lock_duration_ms;
  ++run.deliveries;
  next_deadline_ms_ = std::min(next_deadline_ms_.value_or(run.locked_until_ms), run.locked_until_ms);
}

std::vector<AcquiredRange> SharePartition::acquire(const HolderPtr& holder, std::span<const ReadBatch> batches,
                                                   const AcquireOptions& options, const Limits& limits,
                                                   int64_t now_ms) {
  std::vector<AcquiredRange> acquired;
  if (batches.empty()) return acquired;
  for (const ReadBatch& batch : batches)
    if (batch.is_unreadable) skip(batch.first_offset, batch.last_offset);
  const int64_t last = batches.back().last_offset;
  int64_t remaining = options.max_records;

  // First, acquire available records within the in-flight range: released records, and records that were never
  // delivered.
  for (auto run = split(std::max(start_, batches.front().first_offset));
       run != runs_.end() && run->first <= last && remaining > 0; ++run) {
    if (!is_ready(*run)) continue;
    if (run->second.last > last) (void)split(last + 1);
    const bool must_isolate = is_poison_suspect(run->second.deliveries, limits.max_delivery_count);
    if (must_isolate && !acquired.empty()) return acquired;
    const int64_t first_length = std::max(run->second.first_length, length_of(*run));
    const int64_t count =
        std::min({remaining, length_of(*run),
                  max_redelivery_size(first_length, run->second.deliveries, limits.max_delivery_count)});
    if (count < length_of(*run)) (void)split(run->first + count);
    lock(run->second, holder, limits, now_ms);
    add(acquired, {run->first, run->second.last, run->second.deliveries});
    remaining -= count;
    if (must_isolate) return acquired;
  }

  // Then acquire new records. Except in strict mode, a record batch is not split, because it is sent whole anyway.
  const int64_t max_new_records = std::min(remaining, remaining_capacity(limits));
  if (max_new_records <= 0 || last < end_) return acquired;
  const int64_t first = end_;
  int64_t to = std::min(last, first + max_new_records - 1);
  if (!options.is_strict)
    for (const ReadBatch& batch : batches)
      if (batch.first_offset <= to && to < batch.last_offset) to = batch.last_offset;
  Run& run = runs_.emplace(first, Run{.last = to, .first_length = to - first + 1}).first->second;
  lock(run, holder, limits, now_ms);
  end_ = to + 1;
  int64_t from = first;
  if (!options.is_strict) {
    for (const ReadBatch& batch : batches) {
      if (batch.first_offset > to) break;
      if (batch.first_offset - from < options.batch_size) continue;
      acquired.push_back({from, batch.first_offset - 1, run.deliveries});
      from = batch.first_offset;
    }
  }
  acquired.push_back({from, to, run.deliveries});
  return acquired;
}

void SharePartition::skip_missing(int64_t from, std::span<const ReadBatch> batches) {
  for (const ReadBatch& batch : batches) {
    const int64_t last = std::min(batch.first_offset, end_) - 1;
    if (from <= last) skip(from, last);
    from = batch.last_offset + 1;
  }
}

// Archives these records without delivering them.
void SharePartition::skip(int64_t first, int64_t last) {
  if (last < start_) return;
  if (last >= end_) {
    runs_.emplace(end_, Run{.last = last});
    end_ = last + 1;
  }
  for (auto run = split(std::max(first, start_)); run != runs_.end() && run->first <= last; ++run) {
    if (run->second.state != RecordState::available || run->second.write != 0) continue;
    if (run->second.last > last) (void)split(last + 1);
    transition(run, RecordState::archived);
  }
}

// --- state transitions, which must be persisted ---

void SharePartition::transition(Runs::iterator run, RecordState next) {
  MOLDAU_ASSERT(run->second.write == 0);
  run->second.write = next_write_;
  run->second.next = next;
  completed_ += length_of(*run) * (int{is_final(next)} - int{is_final(run->second.state)});
  has_changed_ = true;
}

// Completes the delivery of the records in `run`, with the final state `next`.
void SharePartition::finish(Runs::iterator run, RecordState next) {
  const bool is_known =
      run->first < scanned_end_ && (run->second.key == 0 || keys_.is_first(run->second.key, run->first));
  transition(run, is_known ? RecordState::by_key : next);
}

// Makes unprocessed records available for redelivery, unless they have reached the delivery count limit.
void SharePartition::release_run(Runs::iterator run, const Limits& limits) {
  if (run->second.deliveries >= limits.max_delivery_count && !MOLDAU_MUTANT("delivery-limit-ignored"))
    return archive_run(run, limits);
  run->second.backoff_ms = limits.backoff_ms(run->second.deliveries);
  transition(run, RecordState::available);
}

void SharePartition::archive_run(Runs::iterator run, const Limits& limits) {
  if (limits.has_dead_letters)
    transition(run, RecordState::archiving);
  else
    finish(run, RecordState::archived);
}

result<WriteId, ShareError> SharePartition::acknowledge(std::string_view member,
                                                        std::span<const Acknowledgement> batches, const Limits& limits,
                                                        int64_t now_ms) {
  MOLDAU_CHECK(validate_acknowledgements(batches));
  for (const Acknowledgement& batch : batches) {
    if (batch.last_offset < start_) continue;  // already complete, or deleted from the log
    if (batch.last_offset >= end_)
      return share_error(ErrorCode::invalid_request,
                         fmt::format("The record at offset {} was not delivered.", batch.last_offset));
    if (!limits.may_renew && std::ranges::find(batch.types, renew) != batch.types.end())
      return share_error(ErrorCode::invalid_record_state,
                         "The group does not allow renewing acquisition locks (share.renew.acknowledge.enable).");
    for (auto run = run_of(std::max(batch.first_offset, start_)); run != runs_.end() && run->first <= batch.last_offset;
         ++run) {
      const bool is_locked = run->second.state == RecordState::acquired && run->second.write == 0;
      if (!is_locked || (run->second.holder->member != member && !MOLDAU_MUTANT("strangers-acknowledge")))
        return share_error(
            ErrorCode::invalid_record_state,
            fmt::format("The acquisition lock on the record at offset {} has expired or belongs to another "
                        "member. Locks last {} ms (share.record.lock.duration.ms).",
                        std::max(run->first, batch.first_offset), limits.lock_duration_ms));
    }
  }
  bool must_store = false;
  const auto apply_type = [&](int64_t first, int64_t last, int8_t type) {
    for (auto run = split(std::max(first, start_)); run != runs_.end() && run->first <= last; ++run) {
      if (run->second.last > last) (void)split(last + 1);
      must_store |= type != renew;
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
    if (batch.last_offset < start_) continue;
    if (batch.types.size() == 1) {
      apply_type(batch.first_offset, batch.last_offset, batch.types.front());
      continue;
    }
    for (size_t at = 0; at < batch.types.size();) {
      size_t range_end = at + 1;
      while (range_end < batch.types.size() && batch.types[range_end] == batch.types[at]) ++range_end;
      const int64_t last = batch.first_offset + static_cast<int64_t>(range_end) - 1;
      if (last >= start_) apply_type(batch.first_offset + static_cast<int64_t>(at), last, batch.types[at]);
      at = range_end;
    }
  }
  return must_store ? next_write_ : 0;
}

template <class Predicate>
void SharePartition::release_runs_if(const Limits& limits, Predicate predicate) {
  for (auto run = runs_.begin(); run != runs_.end(); ++run)
    if (run->second.state == RecordState::acquired && run->second.write == 0 && predicate(run->second))
      release_run(run, limits);
}

void SharePartition::release_member(std::string_view member, const Limits& limits) {
  release_runs_if(limits, [&](const Run& run) { return run.holder->member == member; });
}

void SharePartition::release_connection(uint64_t connection, const Limits& limits, bool was_sent) {
  release_runs_if(limits, [&](Run& run) {
    if (run.holder->connection != connection) return false;
    if (!was_sent) --run.deliveries;
    return true;
  });
}

void SharePartition::tick(const Limits& limits, int64_t now_ms) {
  next_deadline_ms_.reset();
  has_changed_ |= std::exchange(must_retry_, false);
  release_runs_if(limits, [&](const Run& run) {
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

void SharePartition::restore_backoffs(const Limits& limits, int64_t now_ms, const SharePartition* previous) {
  for (auto run = runs_.begin(); run != runs_.end(); ++run) {
    if (run->second.state != RecordState::available || run->second.deliveries == 0) continue;
    const int64_t backoff_ms = limits.backoff_ms(run->second.deliveries);
    run->second.locked_until_ms = backoff_ms == 0 ? 0 : now_ms + backoff_ms;
    if (previous != nullptr && !previous->runs_.empty()) {
      const auto& [first, previous_run] = *previous->run_of(run->first);
      if (first <= run->first && run->first <= previous_run.last && previous_run.state == RecordState::available &&
          previous_run.deliveries == run->second.deliveries) {
        if (run->second.last > previous_run.last) (void)split(previous_run.last + 1);
        run->second.locked_until_ms = previous_run.locked_until_ms;
      }
    }
    if (const int64_t until_ms = run->second.locked_until_ms; until_ms != 0)
      next_deadline_ms_ = std::min(next_deadline_ms_.value_or(until_ms), until_ms);
  }
  recount_backoffs();
}

bool SharePartition::advance_log_start(int64_t log_start_offset) {
  if (log_start_offset <= start_) return false;
  if (key_recovery_end() > 0) skip_undeliverable(std::max(scanned_end_, start_), log_start_offset - 1);
  // Wait until the record keys have been recovered. The state write that advances the start offset must also unblock
  // the successors of the deleted records; otherwise the next leader would consider those successors complete.
  if (key_recovery_end() > 0 && !MOLDAU_MUTANT("share-start-moves-before-keys-are-learned")) return false;
  const auto first_retained = split(log_start_offset);
  std::set<uint64_t> keys;
  for (auto run = runs_.begin(); run != first_retained; run = runs_.erase(run)) {
    if (is_final(run->second.write == 0 ? run->second.state : run->second.next)) completed_ -= length_of(*run);
    if (run->second.key != 0) keys.insert(run->second.key);
  }
  start_ = log_start_offset;
  end_ = std::max(end_, start_);
  scanned_end_ = std::max(scanned_end_, start_);
  for (const uint64_t key : keys) {
    while (!keys_.offsets_of(key).empty() && keys_.offsets_of(key).front() < start_)
      keys_.remove(key, keys_.offsets_of(key).front());
    promote_next(key);
  }
  recount_backoffs();
  has_changed_ = true;
  return true;
}

// --- persistence ---

// Whether the next write completes the record, or a failed write may have done so.
bool SharePartition::may_be_complete(const Run& run) {
  return run.is_in_doubt || (run.write != 0 && run.state != RecordState::by_key && run.next != RecordState::available);
}

std::optional<SharePartition::Write> SharePartition::take_write() {
  if (in_flight_write_ != 0 || !has_changed_) return std::nullopt;
  std::vector<uint64_t> advancing;  // keys whose first record this write may complete
  for (const auto& [first, run] : runs_)
    if (run.key != 0 && may_be_complete(run)) advancing.push_back(run.key);
  for (const uint64_t key : advancing) promote_next(key);
  has_changed_ = false;
  const bool stores_all = std::exchange(must_store_all_, false);
  must_repeat_write_ = stores_all;
  in_flight_write_ = next_write_++;
  Write write{.id = in_flight_write_, .start_offset = start_, .delivery_complete_count = 0, .batches = {}};
  int64_t complete = 0;
  bool is_prefix = true;
  for (auto& entry : runs_) {
    auto& [first, run] = entry;
    const RecordState state = run.write == 0 ? run.state : run.next;
    if (is_prefix && is_final(state)) {
      write.start_offset = run.last + 1;
      continue;
    }
    is_prefix = false;
    if (is_final(state)) complete += length_of(entry);
    const bool is_open = state == RecordState::available || state == RecordState::acquired;
    const uint64_t key = is_open ? key_to_store(run) : unknown_key;
    const bool has_new_key = std::exchange(run.stored_key, key) != key && is_open;
    if (has_new_key && !MOLDAU_MUTANT("share-keys-not-stored-again")) must_repeat_write_ = true;
    if (run.write == 0 && !has_new_key && !stores_all) continue;
    // Acknowledged and archived records are persisted alike so that their ranges merge. The state then stays small
    // however many records follow an incomplete record.
    StateBatch changed{first, run.last, state, run.deliveries, key};
    if (state == RecordState::acquired)  // the persisted delivery count excludes a delivery in progress
      changed = {first, run.last, RecordState::available, static_cast<int16_t>(run.deliveries - 1), key};
    else if (state == RecordState::by_key)
      changed = {first, run.last, RecordState::available, known_by_key};
    else if (is_final(state))
      changed = {first, run.last, RecordState::archived, 0};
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
    Run& run = entry.second;
    if (run.write != in_flight_write_) continue;
    run.write = 0;
    if (is_persisted) {
      run.state = run.next;
      run.holder.reset();
      const int64_t backoff_ms = run.state == RecordState::available ? run.backoff_ms : 0;
      run.locked_until_ms = backoff_ms == 0 ? 0 : now_ms + backoff_ms;
      if (backoff_ms > 0)
        next_deadline_ms_ = std::min(next_deadline_ms_.value_or(run.locked_until_ms), run.locked_until_ms);
      if (run.state == RecordState::by_key) run.deliveries = 0;
      if (run.key == 0 || run.state == RecordState::available) continue;
      done.emplace_back(std::exchange(run.key, 0), entry.first);
      run.is_in_doubt = false;
    } else if (run.state == RecordState::by_key) {
      run.write = next_write_;
    } else {
      completed_ -= length_of(entry) * int{is_final(run.next)};
      run.is_in_doubt |= run.key != 0 && run.next != RecordState::available;
    }
  }
  in_flight_write_ = 0;
  for (const auto& [key, offset] : done) {
    keys_.remove(key, offset);
    promote_next(key);
  }
  if (!is_persisted) {
    must_store_all_ |= must_repeat_write_;
    must_retry_ = true;
    next_deadline_ms_ = std::min(next_deadline_ms_.value_or(INT64_MAX), now_ms + retry_ms);
  }
  compact_runs();
}

// --- dead letters ---

std::vector<StateBatch> SharePartition::dead_letters() const {
  std::vector<StateBatch> pending;
  for (const auto& [first, run] : runs_)
    if (run.state == RecordState::archiving && run.write == 0)
      pending.push_back({first, run.last, run.state, run.deliveries});
  return pending;
}

void SharePartition::mark_dead_lettered(int64_t first_offset, int64_t last_offset) {
  if (last_offset < start_) return;
  for (auto run = split(std::max(first_offset, start_)); run != runs_.end() && run->first <= last_offset; ++run) {
    if (run->second.state != RecordState::archiving || run->second.write != 0) continue;
    if (run->second.last > last_offset) (void)split(last_offset + 1);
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
    if (is_final(run.write == 0 ? run.state : run.next)) continue;
    const bool is_locked = run.state == RecordState::acquired;
    ranges.push_back({{first, run.last, run.state, run.deliveries},
                      is_locked ? run.holder->member : "",
                      run.state == RecordState::archiving ? 0 : run.locked_until_ms});
  }
  return ranges;
}

std::vector<StateBatch> SharePartition::runs() const {
  std::vector<StateBatch> all;
  for (const auto& [first, run] : runs_) all.push_back({first, run.last, run.state, run.deliveries});
  return all;
}

}  // namespace moldau::share
