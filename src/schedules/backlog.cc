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
  unread_ = unread_.without(source.surviving(journal.target().intent, journal.target().intent_leader_epoch));
}

int64_t Backlog::count() const {
  int64_t count = lanes_.count() + building_count_ + undeliverable_.offsets.count() + unread_.count();
  for (const auto& [producer, offsets] : undecided_) count += offsets.count();
  return count;
}

Attempt<> Backlog::catch_up() {
  const int64_t now_ms = source_.now_ms();
  const int64_t high_watermark = source_.log().high_watermark().value();
  unread_.add({end_offset_, high_watermark});
  end_offset_ = std::max(end_offset_, high_watermark);
  std::erase_if(undecided_, [this](const auto& open) {
    const auto& [producer, offsets] = open;
    const bool is_decided = offsets.empty() || offsets.ranges()->first < source_.undecided_from(producer);
    if (is_decided) unread_.add(offsets);
    return is_decided;
  });
  const OffsetSet wanted = std::exchange(unread_, {});
  for (OffsetSet::Cursor rest = wanted.ranges(); rest; co_await runtime::yield()) {
    const int64_t from = rest->first;
    if (auto read = co_await read_chunk(rest); !read) {
      unread_ = wanted.without(OffsetSet({0, from}));
      co_return read;
    }
  }
  context_.waiting_bytes += lanes_.size_bytes() - std::exchange(reported_bytes_, lanes_.size_bytes());
  caught_up_ms_ = now_ms;
  co_return result<void, Failure>();
}

Attempt<> Backlog::read_chunk(OffsetSet::Cursor& wanted) {
  const runtime::Mutex::Held turn = co_await context_.reading.lock();
  MOLDAU_CO_TRY(const Source::Chunk chunk, co_await source_.read(wanted));
  delivery::ScheduledRecords found;
  co_await context_.run(chunk.takes_long, [&] { found = delivery::read_schedule(chunk.slices, options_); });
  for (const WaitingRun& run : found.waiting)
    if (lanes_.can_hold(run.offsets))
      lanes_.add(run);
    else
      set_aside(run.offsets, "it is more than 2^44 offsets after the log start offset");
  for (const auto& [producer, offsets] : chunk.undecided) undecided_[producer].add(offsets);
  if (!chunk.damaged.empty()) set_aside(chunk.damaged, "the log is corrupt, and no in-sync replica can repair it");
  undeliverable_.add(found.undeliverable);
  journal_.add_done(chunk.skipped);
  journal_.add_done(found.absent);
  co_return result<void, Failure>();
}

// Returns no batches if the records exceed their memory budget.
Attempt<Backlog::Batches> Backlog::build(const OffsetSet& offsets, DueRecords& records) {
  for (OffsetSet::Cursor rest = offsets.ranges(); rest && !records.is_over_budget();) {
    MOLDAU_CO_TRY(const Source::Chunk chunk, co_await source_.read(rest));
    co_await context_.run(chunk.takes_long, [&] { records.add(chunk.slices); });
    if (context_.shard.shard.is_turn_long()) co_await runtime::yield();
  }
  std::vector<delivery::DueBatch> batches;
  if (!records.is_over_budget()) co_await context_.run(records.takes_long(), [&] { batches = records.build(); });
  size_t size_bytes = 0;
  for (const delivery::DueBatch& batch : batches) size_bytes += batch.bytes.capacity();
  co_return Batches{std::move(batches), 0, TransferBudget::Charge(context_.transfers, size_bytes)};
}

Attempt<Backlog::Batches> Backlog::take_due(int64_t max_count) {
  const runtime::Mutex::Held turn = co_await context_.reading.lock();
  co_await context_.transfers.wait_for_room();
  const int64_t now_ms = source_.now_ms();
  const std::vector<WaitingRun> runs =
      lanes_.take_due(std::min(now_ms, caught_up_ms_) + (MOLDAU_MUTANT("delivered-early") ? 1000 : 0),
                      std::min(max_count, count_at_once_));
  OffsetSet offsets;
  for (const WaitingRun& run : runs) offsets.add(run.offsets);
  DueRecords records(options_, now_ms, false);
  building_count_ = offsets.count();
  auto batches = co_await build(offsets, records);
  building_count_ = 0;
  if (!batches || records.is_over_budget()) {
    for (const WaitingRun& run : runs) lanes_.add(run);
    if (batches) count_at_once_ = static_cast<int64_t>(records.count() + 1) / 2;
    co_return batches;
  }
  const size_t fitting = DueRecords::max_bytes / 2 * records.count() / (records.size_bytes() + 1);
  count_at_once_ =
      std::clamp<int64_t>(records.count() == 0 ? 1'000 : static_cast<int64_t>(fitting), 1, 4 * count_at_once_);
  batches->expired = records.expired().count();
  journal_.add_done(records.expired());
  OffsetSet copied = records.expired();
  for (const delivery::DueBatch& batch : batches->all) copied.add(batch.offsets);
  put_back(offsets.without(copied));  // corrupted since they were first read
  co_return batches;
}

Attempt<Backlog::Batches> Backlog::rebuild(const OffsetSet& offsets) {
  const runtime::Mutex::Held turn = co_await context_.reading.lock();
  co_await context_.transfers.wait_for_room();
  DueRecords records(options_, source_.now_ms(), true);
  co_return co_await build(offsets, records);
}

int64_t Backlog::cancel(OffsetRange offsets) {
  offsets = {std::max<int64_t>(offsets.first, 0), std::min(offsets.end, end_offset_)};
  const OffsetSet cancelled =
      OffsetSet(offsets).without(source_.surviving(journal_.target().intent, journal_.target().intent_leader_epoch));
  const int64_t before = count();
  lanes_.erase(offsets);
  for (auto& [producer, open] : undecided_) open = open.without(cancelled);
  retry_undeliverable();  // recomputes first_reason, whose record may have been canceled
  unread_ = unread_.without(cancelled);
  journal_.add_done(cancelled);
  return before - count();
}

}  // namespace moldau::schedules
