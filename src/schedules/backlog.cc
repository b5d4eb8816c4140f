#include "schedules/backlog.h"

namespace moldau::schedules {

using delivery::DueRecords;
using delivery::OffsetRange;
using delivery::OffsetSet;
using delivery::PendingRange;

Backlog::Backlog(ScheduleContext& context, SourcePartition& source, Journal& journal,
                 const delivery::DeliveryOptions& options)
    : context_(context),
      source_(source),
      journal_(journal),
      options_(options),
      end_offset_(source.log().high_watermark().value()),
      pending_records_(source.log().log_start_offset().value()),
      unread_offsets_({0, end_offset_}) {
  MOLDAU_ASSERT(journal.is_loaded());
  unread_offsets_ = unread_offsets_.without(journal.done_offsets());
  unread_offsets_ = unread_offsets_.without(source.untruncated_offsets(journal.target_progress().intent_offsets,
                                                                       journal.target_progress().intent_leader_epoch));
}

int64_t Backlog::count() const {
  int64_t count = pending_records_.count() + building_count_ + undeliverable_.offsets.count() + unread_offsets_.count();
  for (const auto& [producer, offsets] : open_txn_offsets_) count += offsets.count();
  return count;
}

AsyncResult<> Backlog::catch_up() {
  const int64_t now_ms = source_.now_ms();
  const int64_t high_watermark = source_.log().high_watermark().value();
  unread_offsets_.add({end_offset_, high_watermark});
  end_offset_ = std::max(end_offset_, high_watermark);
  std::erase_if(open_txn_offsets_, [this](const auto& open) {
    const auto& [producer, offsets] = open;
    const bool has_txn_completed = offsets.empty() || offsets.ranges()->first < source_.first_unstable_offset(producer);
    if (has_txn_completed) unread_offsets_.add(offsets);
    return has_txn_completed;
  });
  const OffsetSet cursor = std::exchange(unread_offsets_, {});
  for (OffsetSet::Cursor rest = cursor.ranges(); rest; co_await runtime::yield()) {
    const int64_t from = rest->first;
    if (auto read = co_await read_chunk(rest); !read) {
      unread_offsets_ = cursor.without(OffsetSet({0, from}));
      co_return read;
    }
  }
  context_.pending_bytes +=
      pending_records_.size_bytes() - std::exchange(reported_bytes_, pending_records_.size_bytes());
  caught_up_ms_ = now_ms;
  co_return result<void, ScheduleError>();
}

AsyncResult<> Backlog::read_chunk(OffsetSet::Cursor& cursor) {
  const runtime::Mutex::Guard guard = co_await context_.read_mutex.lock();
  MOLDAU_CO_TRY(const SourcePartition::Chunk chunk, co_await source_.read(cursor));
  delivery::ScheduledRecords found;
  co_await context_.run_maybe_off_shard(chunk.is_expensive,
                                        [&] { found = delivery::read_scheduled_records(chunk.slices, options_); });
  for (const PendingRange& range : found.pending)
    if (pending_records_.can_hold(range.offsets))
      pending_records_.add(range);
    else
      mark_undeliverable(range.offsets, "the record is more than 2^44 offsets past the log start offset");
  for (const auto& [producer, offsets] : chunk.in_open_transaction) open_txn_offsets_[producer].add(offsets);
  if (!chunk.corrupt.empty())
    mark_undeliverable(chunk.corrupt, "the log is corrupt, and no in-sync replica can repair it");
  undeliverable_.add(found.undeliverable);
  journal_.add_done(chunk.skipped);
  journal_.add_done(found.absent);
  co_return result<void, ScheduleError>();
}

// Returns no batches if the records exceed their memory budget.
AsyncResult<Backlog::DueBatches> Backlog::build(const OffsetSet& offsets, DueRecords& records) {
  for (OffsetSet::Cursor rest = offsets.ranges(); rest && !records.is_over_budget();) {
    MOLDAU_CO_TRY(const SourcePartition::Chunk chunk, co_await source_.read(rest));
    co_await context_.run_maybe_off_shard(chunk.is_expensive, [&] { records.add(chunk.slices); });
    if (context_.shard.shard.should_yield()) co_await runtime::yield();
  }
  std::vector<delivery::DueBatch> batches;
  if (!records.is_over_budget())
    co_await context_.run_maybe_off_shard(records.is_expensive(), [&] { batches = records.build(); });
  size_t size_bytes = 0;
  for (const delivery::DueBatch& batch : batches) size_bytes += batch.bytes.capacity();
  co_return DueBatches{std::move(batches), 0, context_.transfer_bytes.consume(size_bytes)};
}

AsyncResult<Backlog::DueBatches> Backlog::take_due(int64_t max_count) {
  const runtime::Mutex::Guard guard = co_await context_.read_mutex.lock();
  (void)co_await context_.transfer_bytes.acquire();  // the size is known only afterward
  const int64_t now_ms = source_.now_ms();
  const std::vector<PendingRange> due_ranges =
      pending_records_.take_due(std::min(now_ms, caught_up_ms_), std::min(max_count, max_records_per_take_));
  OffsetSet offsets;
  for (const PendingRange& range : due_ranges) offsets.add(range.offsets);
  DueRecords records(options_, now_ms, false);
  building_count_ = offsets.count();
  auto batches = co_await build(offsets, records);
  building_count_ = 0;
  if (!batches || records.is_over_budget()) {
    for (const PendingRange& range : due_ranges) pending_records_.add(range);
    if (batches) max_records_per_take_ = static_cast<int64_t>(records.count() + 1) / 2;
    co_return batches;
  }
  const size_t records_that_fit = DueRecords::max_bytes / 2 * records.count() / (records.size_bytes() + 1);
  max_records_per_take_ = std::clamp<int64_t>(records.count() == 0 ? 1'000 : static_cast<int64_t>(records_that_fit), 1,
                                              4 * max_records_per_take_);
  batches->expired = records.expired().count();
  journal_.add_done(records.expired());
  OffsetSet copied = records.expired();
  for (const delivery::DueBatch& batch : batches->all) copied.add(batch.offsets);
  requeue(offsets.without(copied));  // these records became unreadable after they were first read
  co_return batches;
}

AsyncResult<Backlog::DueBatches> Backlog::rebuild(const OffsetSet& offsets) {
  const runtime::Mutex::Guard guard = co_await context_.read_mutex.lock();
  (void)co_await context_.transfer_bytes.acquire();  // the size is known only afterward
  DueRecords records(options_, source_.now_ms(), true);
  co_return co_await build(offsets, records);
}

int64_t Backlog::cancel(OffsetRange offsets) {
  offsets = {std::max<int64_t>(offsets.first, 0), std::min(offsets.end, end_offset_)};
  const OffsetSet cancelled = OffsetSet(offsets).without(source_.untruncated_offsets(
      journal_.target_progress().intent_offsets, journal_.target_progress().intent_leader_epoch));
  const int64_t before = count();
  pending_records_.erase(offsets);
  for (auto& [producer, open] : open_txn_offsets_) open = open.without(cancelled);
  retry_undeliverable();  // recomputes first_reason, which may describe a canceled record
  unread_offsets_ = unread_offsets_.without(cancelled);
  journal_.add_done(cancelled);
  return before - count();
}

}  // namespace moldau::schedules
