// The key-ordered delivery mode of SharePartition.
#include <algorithm>
#include <ranges>

#include "base/assert.h"
#include "share/partition/share_partition.h"

namespace moldau::share {

// Even after key ordering is disabled, records that are already blocked still need their keys.
bool SharePartition::needs_keys(const DeliveryLimits& limits) const {
  return limits.is_key_ordered || std::ranges::any_of(runs_, [](const auto& entry) {
           return entry.second.state == RecordState::complete_or_blocked;
         });
}

// Returns the offset up to which the log must be scanned to recover record keys after loading: the end of the last
// complete_or_blocked run that has not been scanned, or 0 if there is none.
int64_t SharePartition::key_recovery_end() const {
  if (scanned_end_offset_ >= end_offset_) return 0;
  for (const auto& [first, run] : std::views::reverse(runs_)) {
    if (run.last_offset < scanned_end_offset_) break;
    if (run.state == RecordState::complete_or_blocked) return run.last_offset + 1;
  }
  return 0;
}

// Called when a record is gone from the log and its key was not persisted (Apache Kafka's share coordinator stores no
// keys). The deleted record may have been blocking any later record, so all unscanned complete_or_blocked records
// become available, possibly causing redelivery.
void SharePartition::abort_key_recovery() {
  must_persist_all_ = true;
  for (auto run = split(std::max(scanned_end_offset_, start_offset_)); run != runs_.end(); ++run) {
    if (run->second.state != RecordState::complete_or_blocked) continue;
    run->second.state = RecordState::available;
    run->second.pending_write = 0;
    completed_count_ -= run->second.last_offset - run->first + 1;
  }
}

// Returns the key hash to persist for `run`, whose records must be available or acquired.
uint64_t SharePartition::key_hash_to_persist(const RecordRun& run) const {
  if (run.key != 0) return run.key;
  return run.last_offset < scanned_end_offset_ ? no_key : run.persisted_key_hash;
}

bool SharePartition::acquire_in_order(const LockHolderPtr& holder, int64_t from, std::span<const ReadBatch> batches,
                                      const AcquireOptions& options, const DeliveryLimits& limits, int64_t now_ms,
                                      std::vector<AcquiredRange>& acquired) {
  int64_t remaining = options.max_records;
  for (const AcquiredRange& range : acquired) remaining -= range.last_offset - range.first_offset + 1;
  from = std::max(from, start_offset_);
  const int64_t recovery_end = this->key_recovery_end();
  for (const ReadBatch& batch : batches) {
    for (const ReadRecord& record : batch.records) {
      if (record.offset < from) continue;
      skip_undeliverable(from, record.offset - 1);
      if (remaining <= 0) return false;
      if (record.offset >= end_offset_ && remaining_capacity(limits) <= 0) return true;
      from = record.offset + 1;
      auto run = scan_record(record, limits);
      if (run == runs_.end() || record.offset < recovery_end || !is_acquirable(*run)) continue;
      const bool must_isolate = is_poison_suspect(run->second.delivery_count, limits.max_delivery_count);
      if (must_isolate && !acquired.empty()) return false;
      run = isolate(record.offset);
      lock(run->second, holder, limits, now_ms);
      add(acquired, {record.offset, record.offset, run->second.delivery_count});
      --remaining;
      if (must_isolate) return false;
    }
    skip_undeliverable(from, batch.last_offset);
    from = std::max(from, batch.last_offset + 1);
  }
  return remaining > 0;
}

// Registers the record's key the first time the record is scanned. Returns the run that contains the record, or end()
// if the record is complete or blocked.
SharePartition::RecordRuns::iterator SharePartition::scan_record(const ReadRecord& record,
                                                                 const DeliveryLimits& limits) {
  const auto& [offset, key] = record;
  const bool was_scanned = offset < scanned_end_offset_;
  scanned_end_offset_ = std::max(scanned_end_offset_, offset + 1);
  if (offset >= end_offset_) {
    MOLDAU_ASSERT(offset == end_offset_);
    const bool is_unordered = key == 0 || !limits.is_key_ordered;
    if (!is_unordered && !keys_.enqueue(key, offset)) {
      append_complete_or_blocked(offset, offset);
      return runs_.end();
    }
    end_offset_ = offset + 1;
    return runs_.emplace_hint(runs_.end(), offset, RecordRun{.last_offset = offset, .key = is_unordered ? 0 : key});
  }
  auto run = std::prev(runs_.upper_bound(offset));
  if (run->second.state == RecordState::complete_or_blocked && !was_scanned && keys_.has_incomplete_records(key)) {
    (void)keys_.enqueue(key, offset);
    has_changed_ = true;  // an earlier write may have counted the record as complete
  }
  if (is_final(run->second.state) || run->second.state == RecordState::archiving) return runs_.end();
  if (was_scanned || key == 0 || run->second.persisted_key_hash == no_key) return run;
  run = isolate(offset);
  run->second.key = key;
  const bool is_first = keys_.enqueue(key, offset);
  if (is_first || run->second.state != RecordState::available || run->second.pending_write != 0 ||
      run->second.delivery_count > 0)
    return run;
  run->second = {.last_offset = offset,
                 .state = RecordState::complete_or_blocked,
                 .pending_write = next_write_id_,
                 .next_state = RecordState::complete_or_blocked};
  ++completed_count_;
  return runs_.end();
}

// Skips undeliverable offsets: the records do not exist, have expired, or belong to an aborted transaction.
void SharePartition::skip_undeliverable(int64_t first, int64_t last) {
  if (last < first) return;
  scanned_end_offset_ = std::max(scanned_end_offset_, last + 1);
  for (auto run = runs_.upper_bound(first) == runs_.begin() ? runs_.begin() : std::prev(runs_.upper_bound(first));
       run != runs_.end() && run->first <= last; ++run) {
    if (run->second.last_offset < first || run->second.state != RecordState::available ||
        run->second.pending_write != 0)
      continue;
    if (run->first < first) run = split(first);
    if (run->second.last_offset > last) (void)split(last + 1);
    const uint64_t key = run->second.persisted_key_hash;
    if (key != no_key && key_recovery_end() > 0) {
      if (key != unknown_key) {  // keep blocking the key until its later records are known
        run = isolate(run->first);
        run->second.key = key;
        run->second.locked_until_ms = 0;
        (void)keys_.enqueue(key, run->first);
        continue;
      }
      abort_key_recovery();
    }
    finish(run, RecordState::archived);
  }
  if (last >= end_offset_) append_complete_or_blocked(std::max(first, end_offset_), last);
}

// Extends the in-flight range with offsets that are not deliverable now, because they are blocked or need no delivery.
void SharePartition::append_complete_or_blocked(int64_t first, int64_t last) {
  completed_count_ += last - first + 1;
  end_offset_ = last + 1;
  if (runs_.empty()) has_changed_ = true;  // the start offset advances
  RecordRun* const last_run = runs_.empty() ? nullptr : &std::prev(runs_.end())->second;
  if (last_run != nullptr && last_run->state == RecordState::complete_or_blocked &&
      last_run->pending_write == next_write_id_ && last_run->next_state == RecordState::complete_or_blocked)
    last_run->last_offset = last;
  else
    runs_.emplace_hint(runs_.end(), first,
                       RecordRun{.last_offset = last,
                                 .state = RecordState::complete_or_blocked,
                                 .pending_write = next_write_id_,
                                 .next_state = RecordState::complete_or_blocked});
}

// Makes a key's first incomplete record available. The record gets its own run, so that it appears in the persisted
// state.
void SharePartition::unblock(uint64_t key, int64_t offset) {
  const RecordRun& found = run_of(offset)->second;
  if (found.state != RecordState::complete_or_blocked ||
      (found.pending_write != 0 && found.next_state != RecordState::complete_or_blocked))
    return;
  const auto run = isolate(offset);
  run->second.key = key;
  run->second.pending_write = 0;
  transition(run, RecordState::available);
}

// Unblocks the key's first record that will still be incomplete after the next state write.
void SharePartition::unblock_next(uint64_t key) {
  for (const int64_t offset : keys_.offsets_of(key)) {
    if (!may_be_complete(run_of(offset)->second)) return unblock(key, offset);
  }
}

}  // namespace moldau::share
