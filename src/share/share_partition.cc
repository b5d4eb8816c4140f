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

constexpr int64_t retry_ms = 1'000;  // after a failed state write

enum AcknowledgeType : int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4 };

bool is_done(RecordState state) { return is_final(state) && state != RecordState::by_key; }

template <class Run>
int64_t length_of(const Run& run) {  // takes a map entry
  return run.second.last - run.first + 1;
}

std::unexpected<Refusal> refuse(ErrorCode error, std::string message) {
  return fail(Refusal{error, std::move(message)});
}

result<void, Refusal> check_shape(std::span<const Acknowledgement> batches) {
  int64_t behind = 0;
  for (const Acknowledgement& batch : batches) {
    if (batch.first_offset > batch.last_offset || batch.first_offset < behind)
      return refuse(ErrorCode::invalid_request,
                    "Acknowledgement batches must be in ascending offset order and must not overlap.");
    if (batch.types.size() != 1 &&
        static_cast<uint64_t>(batch.last_offset) - static_cast<uint64_t>(batch.first_offset) + 1 != batch.types.size())
      return refuse(ErrorCode::invalid_request,
                    "An acknowledgement batch must have either one acknowledge type or one per record.");
    if (std::ranges::any_of(batch.types, [](int8_t type) { return type < gap || type > renew; }))
      return refuse(ErrorCode::invalid_request, "Unknown acknowledge type.");
    behind = batch.last_offset + 1;
  }
  return {};
}

}  // namespace

SharePartition::SharePartition(const StoredState& stored)
    : start_(stored.start_offset), end_(stored.start_offset), examined_(stored.start_offset) {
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
    if (is_final(state)) done_ += length_of(*run.first);
    end_ = batch.last_offset + 1;
  }
  settle();
}

// Returns the run that starts at `offset`, splitting the containing run if necessary.
SharePartition::Runs::iterator SharePartition::split(int64_t offset) {
  const auto behind = runs_.lower_bound(offset);
  if (behind != runs_.end() && behind->first == offset) return behind;
  if (behind == runs_.begin()) return behind;
  const auto run = std::prev(behind);
  if (run->second.last < offset) return behind;
  Run rest = run->second;
  run->second.last = offset - 1;
  return runs_.emplace_hint(behind, offset, std::move(rest));
}

// Splits off and returns a run that contains only `offset`.
SharePartition::Runs::iterator SharePartition::isolate(int64_t offset) {
  const auto run = split(offset);
  if (run->second.last > offset) (void)split(offset + 1);
  return run;
}

SharePartition::Runs::const_iterator SharePartition::run_of(int64_t offset) const {
  const auto behind = runs_.upper_bound(offset);
  return behind == runs_.begin() ? behind : std::prev(behind);
}

// Advances the start offset past complete records and merges equivalent adjacent runs.
void SharePartition::settle() {
  for (auto run = runs_.begin(); run != runs_.end() && run->second.write == 0 && is_final(run->second.state);
       run = runs_.erase(run)) {
    done_ -= length_of(*run);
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
  count_pausing();
}

// How many more records the group may acquire. Blocked records and records in backoff do not count toward the limit, up
// to bounds on memory and persisted state size.
int64_t SharePartition::room(const Limits& limits) const {
  constexpr int64_t most_pausing = 10'000;     // up to 20 bytes each in the persisted state
  constexpr int64_t most_waiting = 1'000'000;  // blocked by their key; 8 bytes each
  if (keys_.waiting() >= most_waiting) return 0;
  return limits.locks - held() + (pausing_ < most_pausing ? pausing_ : 0);
}

void SharePartition::count_pausing() {
  pausing_ = 0;
  for (const auto& entry : runs_)
    if (entry.second.state == RecordState::available && entry.second.locked_until_ms != 0) pausing_ += length_of(entry);
}

bool SharePartition::is_ready(const Runs::value_type& entry) const {
  const auto& [first, run] = entry;
  return run.state == RecordState::available && run.write == 0 && run.locked_until_ms == 0 &&
         (run.key == 0 || keys_.is_first(run.key, first));
}

std::optional<int64_t> SharePartition::next_offset(const Limits& limits, int64_t least) const {
  if (learning_end() > 0) return std::max(examined_, start_);
  const bool in_order = needs_keys(limits);
  for (const auto& run : runs_) {
    if (in_order && run.first >= examined_) break;
    if (run.second.last >= least && is_ready(run)) return std::max(run.first, least);
  }
  // Never skip an unscanned offset, even if there was no capacity for it when `min_offset` was computed.
  const int64_t next = in_order && examined_ < end_ ? std::max(examined_, start_) : end_;
  return least <= next && (next < end_ || room(limits) > 0) ? std::optional(next) : std::nullopt;
}

void SharePartition::lock(Run& run, const HolderPtr& holder, const Limits& limits, int64_t now_ms) {
  run.state = RecordState::acquired;
  run.holder = holder;
  run.locked_until_ms = now_ms + limits.lock_ms;
  ++run.deliveries;
  next_lock_end_ms_ = std::min(next_lock_end_ms_.value_or(run.locked_until_ms), run.locked_until_ms);
}

std::vector<AcquiredRange> SharePartition::acquire(const HolderPtr& holder, std::span<const ReadBatch> batches,
                                                   const Wish& wish, const Limits& limits, int64_t now_ms) {
  std::vector<AcquiredRange> acquired;
  if (batches.empty()) return acquired;
  for (const ReadBatch& batch : batches)
    if (batch.is_unreadable) skip(batch.first_offset, batch.last_offset);
  const int64_t last = batches.back().last_offset;
  int64_t left = wish.max_records;

  // First, available records within the in-flight range: redeliveries, and gaps between other runs.
  for (auto run = split(std::max(start_, batches.front().first_offset));
       run != runs_.end() && run->first <= last && left > 0; ++run) {
    if (!is_ready(*run)) continue;
    if (run->second.last > last) (void)split(last + 1);
    const bool goes_apart = is_suspect(run->second.deliveries, limits.delivery_count);
    if (goes_apart && !acquired.empty()) return acquired;
    const int64_t first_length = std::max(run->second.first_length, length_of(*run));
    const int64_t taken =
        std::min({left, length_of(*run), max_together(first_length, run->second.deliveries, limits.delivery_count)});
    if (taken < length_of(*run)) (void)split(run->first + taken);
    lock(run->second, holder, limits, now_ms);
    add(acquired, {run->first, run->second.last, run->second.deliveries});
    left -= taken;
    if (goes_apart) return acquired;
  }

  // Then new records. Except in strict mode, a record batch is not split, because it is sent whole anyway.
  const int64_t most = std::min(left, room(limits));
  if (most <= 0 || last < end_) return acquired;
  const int64_t first = end_;
  int64_t to = std::min(last, first + most - 1);
  if (!wish.is_strict)
    for (const ReadBatch& batch : batches)
      if (batch.first_offset <= to && to < batch.last_offset) to = batch.last_offset;
  Run& run = runs_.emplace(first, Run{.last = to, .first_length = to - first + 1}).first->second;
  lock(run, holder, limits, now_ms);
  end_ = to + 1;
  int64_t from = first;
  if (!wish.is_strict) {
    for (const ReadBatch& batch : batches) {
      if (batch.first_offset > to) break;
      if (batch.first_offset - from < wish.batch_size) continue;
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
    change(run, RecordState::archived);
  }
}

// --- state transitions, which must be persisted ---

void SharePartition::change(Runs::iterator run, RecordState next) {
  MOLDAU_ASSERT(run->second.write == 0);
  run->second.write = next_write_;
  run->second.next = next;
  done_ += length_of(*run) * (int{is_final(next)} - int{is_final(run->second.state)});
  has_changed_ = true;
}

// Completes the run's delivery with the final state `next`.
void SharePartition::finish(Runs::iterator run, RecordState next) {
  const bool is_known = run->first < examined_ && (run->second.key == 0 || keys_.is_first(run->second.key, run->first));
  change(run, is_known ? RecordState::by_key : next);
}

// Makes unprocessed records available for redelivery, unless they have reached the delivery count limit.
void SharePartition::give_back(Runs::iterator run, const Limits& limits) {
  if (run->second.deliveries >= limits.delivery_count && !MOLDAU_MUTANT("delivery-limit-ignored"))
    return give_up(run, limits);
  run->second.pause_ms = limits.pause_ms(run->second.deliveries);
  change(run, RecordState::available);
}

void SharePartition::give_up(Runs::iterator run, const Limits& limits) {
  if (limits.has_dead_letters)
    change(run, RecordState::archiving);
  else
    finish(run, RecordState::archived);
}

result<WriteId, Refusal> SharePartition::acknowledge(std::string_view member, std::span<const Acknowledgement> batches,
                                                     const Limits& limits, int64_t now_ms) {
  MOLDAU_CHECK(check_shape(batches));
  for (const Acknowledgement& batch : batches) {
    if (batch.last_offset < start_) continue;  // already complete, or deleted from the log
    if (batch.last_offset >= end_)
      return refuse(ErrorCode::invalid_request,
                    fmt::format("The record at offset {} was not delivered.", batch.last_offset));
    if (!limits.may_renew && std::ranges::find(batch.types, renew) != batch.types.end())
      return refuse(ErrorCode::invalid_record_state,
                    "The group does not allow renewing acquisition locks (share.renew.acknowledge.enable).");
    for (auto run = run_of(std::max(batch.first_offset, start_)); run != runs_.end() && run->first <= batch.last_offset;
         ++run) {
      const bool is_locked = run->second.state == RecordState::acquired && run->second.write == 0;
      if (!is_locked || (run->second.holder->member != member && !MOLDAU_MUTANT("strangers-acknowledge")))
        return refuse(ErrorCode::invalid_record_state,
                      fmt::format("The acquisition lock on the record at offset {} has expired or belongs to another "
                                  "member. Locks last {} ms (share.record.lock.duration.ms).",
                                  std::max(run->first, batch.first_offset), limits.lock_ms));
    }
  }
  bool must_store = false;
  const auto settle_as = [&](int64_t first, int64_t last, int8_t type) {
    for (auto run = split(std::max(first, start_)); run != runs_.end() && run->first <= last; ++run) {
      if (run->second.last > last) (void)split(last + 1);
      must_store |= type != renew;
      switch (type) {
        case accept:
          finish(run, RecordState::acknowledged);
          break;
        case release:
          give_back(run, limits);
          break;
        case reject:
          give_up(run, limits);
          break;
        case renew:
          run->second.locked_until_ms = now_ms + limits.lock_ms;
          break;
        default:  // a gap: the record was compacted away or is a transaction marker
          finish(run, RecordState::archived);
      }
    }
  };
  for (const Acknowledgement& batch : batches) {
    if (batch.last_offset < start_) continue;
    if (batch.types.size() == 1) {
      settle_as(batch.first_offset, batch.last_offset, batch.types.front());
      continue;
    }
    for (size_t at = 0; at < batch.types.size();) {
      size_t behind = at + 1;
      while (behind < batch.types.size() && batch.types[behind] == batch.types[at]) ++behind;
      const int64_t last = batch.first_offset + static_cast<int64_t>(behind) - 1;
      if (last >= start_) settle_as(batch.first_offset + static_cast<int64_t>(at), last, batch.types[at]);
      at = behind;
    }
  }
  return must_store ? next_write_ : 0;
}

template <class Predicate>
void SharePartition::give_back_if(const Limits& limits, Predicate predicate) {
  for (auto run = runs_.begin(); run != runs_.end(); ++run)
    if (run->second.state == RecordState::acquired && run->second.write == 0 && predicate(run->second))
      give_back(run, limits);
}

void SharePartition::release_member(std::string_view member, const Limits& limits) {
  give_back_if(limits, [&](const Run& run) { return run.holder->member == member; });
}

void SharePartition::release_connection(uint64_t connection, const Limits& limits, bool was_sent) {
  give_back_if(limits, [&](Run& run) {
    if (run.holder->connection != connection) return false;
    if (!was_sent) --run.deliveries;
    return true;
  });
}

void SharePartition::tick(const Limits& limits, int64_t now_ms) {
  next_lock_end_ms_.reset();
  has_changed_ |= std::exchange(must_try_again_, false);
  give_back_if(limits, [&](const Run& run) {
    if (run.locked_until_ms <= now_ms) return true;
    next_lock_end_ms_ = std::min(next_lock_end_ms_.value_or(run.locked_until_ms), run.locked_until_ms);
    return false;
  });
  for (auto& [first, run] : runs_) {
    if (run.state != RecordState::available || run.locked_until_ms == 0) continue;
    if (run.locked_until_ms <= now_ms)
      run.locked_until_ms = 0;
    else
      next_lock_end_ms_ = std::min(next_lock_end_ms_.value_or(run.locked_until_ms), run.locked_until_ms);
  }
  count_pausing();
}

void SharePartition::pause(const Limits& limits, int64_t now_ms, const SharePartition* before) {
  for (auto run = runs_.begin(); run != runs_.end(); ++run) {
    if (run->second.state != RecordState::available || run->second.deliveries == 0) continue;
    const int64_t pause_ms = limits.pause_ms(run->second.deliveries);
    run->second.locked_until_ms = pause_ms == 0 ? 0 : now_ms + pause_ms;
    if (before != nullptr && !before->runs_.empty()) {
      const auto& [first, known] = *before->run_of(run->first);
      if (first <= run->first && run->first <= known.last && known.state == RecordState::available &&
          known.deliveries == run->second.deliveries) {
        if (run->second.last > known.last) (void)split(known.last + 1);
        run->second.locked_until_ms = known.locked_until_ms;
      }
    }
    if (const int64_t until_ms = run->second.locked_until_ms; until_ms != 0)
      next_lock_end_ms_ = std::min(next_lock_end_ms_.value_or(until_ms), until_ms);
  }
  count_pausing();
}

bool SharePartition::forget_before(int64_t log_start_offset) {
  if (log_start_offset <= start_) return false;
  if (learning_end() > 0) leave_out(std::max(examined_, start_), log_start_offset - 1);
  // The write that advances the start offset must include the records that the deleted records were blocking, or they
  // would be considered complete.
  if (learning_end() > 0 && !MOLDAU_MUTANT("share-start-moves-before-keys-are-learned")) return false;
  const auto behind = split(log_start_offset);
  std::set<uint64_t> keys;
  for (auto run = runs_.begin(); run != behind; run = runs_.erase(run)) {
    if (is_final(run->second.write == 0 ? run->second.state : run->second.next)) done_ -= length_of(*run);
    if (run->second.key != 0) keys.insert(run->second.key);
  }
  start_ = log_start_offset;
  end_ = std::max(end_, start_);
  examined_ = std::max(examined_, start_);
  for (const uint64_t key : keys) {
    while (!keys_.of(key).empty() && keys_.of(key).front() < start_) keys_.leave(key, keys_.of(key).front());
    bring_next_forward(key);
  }
  count_pausing();
  has_changed_ = true;
  return true;
}

// --- persistence ---

// Whether the next write completes the record, or a failed write may have done so.
bool SharePartition::may_end(const Run& run) {
  return run.is_unsure || (run.write != 0 && run.state != RecordState::by_key && run.next != RecordState::available);
}

std::optional<SharePartition::Write> SharePartition::take_write() {
  if (writing_ != 0 || !has_changed_) return std::nullopt;
  std::vector<uint64_t> advancing;  // keys
  for (const auto& [first, run] : runs_)
    if (run.key != 0 && may_end(run)) advancing.push_back(run.key);
  for (const uint64_t key : advancing) bring_next_forward(key);
  has_changed_ = false;
  const bool stores_all = std::exchange(must_store_all_, false);
  must_repeat_write_ = stores_all;
  writing_ = next_write_++;
  Write write{.id = writing_, .start_offset = start_, .delivery_complete_count = 0, .batches = {}};
  int64_t complete = 0;
  bool is_front = true;
  for (auto& entry : runs_) {
    auto& [first, run] = entry;
    const RecordState state = run.write == 0 ? run.state : run.next;
    if (is_front && is_final(state)) {
      write.start_offset = run.last + 1;
      continue;
    }
    is_front = false;
    if (is_final(state)) complete += length_of(entry);
    const bool is_open = state == RecordState::available || state == RecordState::acquired;
    const uint64_t key = is_open ? key_to_store(run) : unknown_key;
    const bool has_new_key = std::exchange(run.stored_key, key) != key && is_open;
    if (has_new_key && !MOLDAU_MUTANT("share-keys-not-stored-again")) must_repeat_write_ = true;
    if (run.write == 0 && !has_new_key && !stores_all) continue;
    // Acknowledged and archived records are persisted alike so that their ranges merge. The state then stays small
    // however many records follow an incomplete record.
    StateBatch changed{first, run.last, state, run.deliveries, key};
    if (state == RecordState::acquired)  // a delivery is counted only when it ends
      changed = {first, run.last, RecordState::available, static_cast<int16_t>(run.deliveries - 1), key};
    else if (state == RecordState::by_key)
      changed = {first, run.last, RecordState::available, known_by_key};
    else if (is_final(state))
      changed = {first, run.last, RecordState::archived, 0};
    append_batch(write.batches, changed);
  }
  complete = std::max<int64_t>(complete - keys_.waiting(), 0);
  write.delivery_complete_count = static_cast<int32_t>(std::min<int64_t>(complete, INT32_MAX));
  return write;
}

void SharePartition::written(bool is_stored, int64_t now_ms) {
  MOLDAU_ASSERT(writing_ != 0);
  std::vector<std::pair<uint64_t, int64_t>> done;  // keys and offsets
  for (auto& entry : runs_) {
    Run& run = entry.second;
    if (run.write != writing_) continue;
    run.write = 0;
    if (is_stored) {
      run.state = run.next;
      run.holder.reset();
      const int64_t pause_ms = run.state == RecordState::available ? run.pause_ms : 0;
      run.locked_until_ms = pause_ms == 0 ? 0 : now_ms + pause_ms;
      if (pause_ms > 0)
        next_lock_end_ms_ = std::min(next_lock_end_ms_.value_or(run.locked_until_ms), run.locked_until_ms);
      if (run.state == RecordState::by_key) run.deliveries = 0;
      if (run.key == 0 || run.state == RecordState::available) continue;
      done.emplace_back(std::exchange(run.key, 0), entry.first);
      run.is_unsure = false;
    } else if (run.state == RecordState::by_key) {
      run.write = next_write_;
    } else {
      done_ -= length_of(entry) * int{is_final(run.next)};
      run.is_unsure |= run.key != 0 && run.next != RecordState::available;
    }
  }
  writing_ = 0;
  for (const auto& [key, offset] : done) {
    keys_.leave(key, offset);
    bring_next_forward(key);
  }
  if (!is_stored) {
    must_store_all_ |= must_repeat_write_;
    must_try_again_ = true;
    next_lock_end_ms_ = std::min(next_lock_end_ms_.value_or(INT64_MAX), now_ms + retry_ms);
  }
  settle();
}

// --- dead letters ---

std::vector<StateBatch> SharePartition::dead_letters() const {
  std::vector<StateBatch> letters;
  for (const auto& [first, run] : runs_)
    if (run.state == RecordState::archiving && run.write == 0)
      letters.push_back({first, run.last, run.state, run.deliveries});
  return letters;
}

void SharePartition::dead_lettered(int64_t first_offset, int64_t last_offset) {
  if (last_offset < start_) return;
  for (auto run = split(std::max(first_offset, start_)); run != runs_.end() && run->first <= last_offset; ++run) {
    if (run->second.state != RecordState::archiving || run->second.write != 0) continue;
    if (run->second.last > last_offset) (void)split(last_offset + 1);
    change(run, RecordState::archived);
  }
}

bool SharePartition::is_at_rest() const {
  return writing_ == 0 && !has_changed_ &&
         std::ranges::none_of(runs_, [](const auto& entry) { return entry.second.state == RecordState::acquired; });
}

std::vector<InFlightRange> SharePartition::in_flight_ranges(size_t most) const {
  std::vector<InFlightRange> ranges;
  for (const auto& [first, run] : runs_) {
    if (ranges.size() == most) break;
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
