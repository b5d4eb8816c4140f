#include "schedules/backlog.h"

#include "base/mutant.h"

namespace moldau::schedules {

using delivery::DueRecords;
using delivery::OffsetRange;
using delivery::OffsetSet;
using delivery::WaitingRun;

Backlog::Backlog(Context& context, Source& source, Journal& journal, const delivery::DeliveryOptions& options)
    : context_(context),
      source_(source),
      journal_(journal),
      options_(options),
      end_offset_(source.log().high_watermark().value()),
      lanes_(source.log().log_start_offset().value()),
      unread_({0, end_offset_}) {
  MOLDAU_ASSERT(journal.is_loaded());
  if (!MOLDAU_MUTANT("delivered-records-forgotten")) unread_ = unread_.without(journal.done());
  unread_ = unread_.without(source.surviving_offsets(journal.target().intent, journal.target().intent_leader_epoch));
}

int64_t Backlog::count() const {
  int64_t count = lanes_.count() + building_count_ + undeliverable_.offsets.count() + unread_.count();
  for (const auto& [producer, offsets] : undecided_) count += offsets.count();
  return count;
}

AsyncResult<> Backlog::catch_up() {
  const int64_t now_ms = source_.now_ms();
  const int64_t high_watermark = source_.log().high_watermark().value();
  unread_.add({end_offset_, high_watermark});
  end_offset_ = std::max(end_offset_, high_watermark);
  std::erase_if(undecided_, [this](const auto& open) {
    const auto& [producer, offsets] = open;
    const bool is_decided = offsets.empty() || offsets.ranges()->first < source_.first_undecided_offset(producer);
    if (is_decided) unread_.add(offsets);
    return is_decided;
  });
  const OffsetSet cursor = std::exchange(unread_, {});
  for (OffsetSet::Cursor rest = cursor.ranges(); rest; co_await runtime::yield()) {
    const int64_t from = rest->first;
    if (auto read = co_await read_chunk(rest); !read) {
      unread_ = cursor.without(OffsetSet({0, from}));
      co_return read;
    }
  }
  context_.waiting_bytes += lanes_.size_bytes() - std::exchange(reported_bytes_, lanes_.size_bytes());
  caught_up_ms_ = now_ms;
  co_return result<void, Failure>();
}

AsyncResult<> Backlog::read_chunk(OffsetSet::Cursor& cursor) {
  const runtime::Mutex::Guard guard = co_await context_.read_mutex.lock();
  MOLDAU_CO_TRY(const Source::Chunk chunk, co_await source_.read(cursor));
  delivery::ScheduledRecords found;
  co_await context_.run(chunk.is_expensive, [&] { found = delivery::read_schedule(chunk.slices, options_); });
  for (const WaitingRun& run : found.waiting)
    if (lanes_.can_hold(run.offsets))
      lanes_.add(run);
    else
      mark_undeliverable(run.offsets, "the record is more than 2^44 offsets past the log start offset");
  for (const auto& [producer, offsets] : chunk.undecided) undecided_[producer].add(offsets);
  if (!chunk.corrupt.empty())
    mark_undeliverable(chunk.corrupt, "the log is corrupt, and no in-sync replica can repair it");
  undeliverable_.add(found.undeliverable);
  journal_.add_done(chunk.skipped);
  journal_.add_done(found.absent);
  co_return result<void, Failure>();
}

// Returns no batches if the records exceed their memory budget.
AsyncResult<Backlog::Batches> Backlog::build(const OffsetSet& offsets, DueRecords& records) {
  for (OffsetSet::Cursor rest = offsets.ranges(); rest && !records.is_over_budget();) {
    MOLDAU_CO_TRY(const Source::Chunk chunk, co_await source_.read(rest));
    co_await context_.run(chunk.is_expensive, [&] { records.add(chunk.slices); });
    if (context_.shard.shard.is_turn_long()) co_await runtime::yield();
  }
  std::vector<delivery::DueBatch> batches;
  if (!records.is_over_budget()) co_await context_.run(records.is_expensive(), [&] { batches = records.build(); });
  size_t size_bytes = 0;
  for (const delivery::DueBatch& batch : batches) size_bytes += batch.bytes.capacity();
  co_return Batches{std::move(batches), 0, TransferBudget::Charge(context_.transfers, size_bytes)};
}

AsyncResult<Backlog::Batches> Backlog::take_due(int64_t max_count) {
  const runtime::Mutex::Guard guard = co_await context_.read_mutex.lock();
  co_await context_.transfers.wait_for_capacity();
  const int64_t now_ms = source_.now_ms();
  const std::vector<WaitingRun> runs =
      lanes_.take_due(std::min(now_ms, caught_up_ms_) + (MOLDAU_MUTANT("delivered-early") ? 1000 : 0),
                      std::min(max_count, max_records_per_take_));
  OffsetSet offsets;
  for (const WaitingRun& run : runs) offsets.add(run.offsets);
  DueRecords records(options_, now_ms, false);
  building_count_ = offsets.count();
  auto batches = co_await build(offsets, records);
  building_count_ = 0;
  if (!batches || records.is_over_budget()) {
    for (const WaitingRun& run : runs) lanes_.add(run);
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

AsyncResult<Backlog::Batches> Backlog::rebuild(const OffsetSet& offsets) {
  const runtime::Mutex::Guard guard = co_await context_.read_mutex.lock();
  co_await context_.transfers.wait_for_capacity();
  DueRecords records(options_, source_.now_ms(), true);
  co_return co_await build(offsets, records);
}

int64_t Backlog::cancel(OffsetRange offsets) {
  offsets = {std::max<int64_t>(offsets.first, 0), std::min(offsets.end, end_offset_)};
  const OffsetSet cancelled = OffsetSet(offsets).without(
      source_.surviving_offsets(journal_.target().intent, journal_.target().intent_leader_epoch));
  const int64_t before = count();
  lanes_.erase(offsets);
  for (auto& [producer, open] : undecided_) open = open.without(cancelled);
  retry_undeliverable();  // recomputes first_reason, which may describe a canceled record
  unread_ = unread_.without(cancelled);
  journal_.add_done(cancelled);
  return before - count();
}

}  // namespace moldau::schedules
