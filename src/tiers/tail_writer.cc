#include "tiers/tail_writer.h"

#include "protocol/legacy_batch.h"
#include "replicas/topic_settings.h"
#include "tiers/bucket/segment_objects.h"
#include "tiers/replica_view.h"

namespace moldau::tiers {

using replicas::Partition;
using replicas::ReplicaShard;
using runtime::task;

task<log_result<>> BackupServices::check_for_writing() {
  const log_result<> checked = co_await ownership.check_for_writing();
  co_return checked ? checked : fail(interrupted_error());
}

task<log_result<>> BackupServices::check_for_deleting() {
  const log_result<> checked = co_await ownership.check_for_deleting();
  co_return checked ? checked : fail(interrupted_error());
}

bool TailWriter::is_listing_due() const {
  return !listed_us_ || context_.now_us() - *listed_us_ >= context_.options.sweep_interval_ms * 1000;
}

task<log_result<>> TailWriter::run_round(Offset target) {
  const log_result<> outcome = co_await update(target);
  if (!outcome) listed_us_.reset();  // a request that failed may have taken effect
  co_return outcome;
}

task<log_result<>> TailWriter::update(Offset target) {
  if (is_listing_due()) MOLDAU_CO_CHECK(co_await list());
  MOLDAU_CO_CHECK(co_await catch_up(target, false));
  MOLDAU_CO_CHECK(co_await remove_obsolete());
  if (!plan().needs_rewrite || is_copy_disabled_) co_return log_result<>{};
  MOLDAU_CO_CHECK(co_await rewrite());
  co_return co_await remove_obsolete();
}

task<log_result<>> TailWriter::list() {
  const Slots::Guard slot = co_await services_.slots.acquire();
  MOLDAU_CO_CHECK(co_await services_.check_for_writing());
  MOLDAU_CO_TRY(const objects::Listing listing,
                to_log_result(co_await context_.store->list(tails_prefix(partition_), objects::ListDepth::recursive)));
  tails_.clear();
  for (const objects::ObjectInfo& object : listing.objects) {
    const std::optional<Tail> tail = parse_tail(object);
    if (!tail) continue;
    if (tail->writer > leader_epoch_) co_return fail(interrupted_error());  // this leader has been replaced
    if (tail->writer == leader_epoch_) next_sequence_ = std::max(next_sequence_, tail->sequence + 1);
    tails_.push_back(*tail);
  }
  listed_us_ = context_.now_us();
  co_return log_result<>{};
}

task<log_result<>> TailWriter::refresh() {
  if (context_.is_stopping) co_return fail(interrupted_error());
  bool is_tiered = false;
  MOLDAU_CO_CHECK(co_await context_.on_partition(partition_, [&](ReplicaShard& shard, Partition& partition) {
    const storage::Log& log = partition.log();
    if (!partition.is_leader_in(leader_epoch_) || !partition.may_serve_as_leader() ||
        log.corruption().needs_truncation())
      return runtime::ready(log_result<>(fail(interrupted_error())));
    source_ = {.history = history_of(log), .log_start = log.log_start_offset(), .start = log.local_start_offset()};
    if (log.latest_epoch() < leader_epoch_) (void)source_.history.epochs.assign(leader_epoch_, log.log_end_offset());
    if (log.config().is_compacted) source_.compacted_bytes = log.size_bytes();
    high_watermark_ = log.high_watermark();
    is_tiered = log.config().is_tiered;
    is_copy_disabled_ =
        is_tiered && replicas::topic_config(shard, *shard.image, partition.topic()).remote_log_copy_disable;
    return runtime::ready(log_result<>{});
  }));
  if (!is_tiered) co_return log_result<>{};
  // Until the remote segments are known, the tails repeat some of them.
  if (const auto remote = services_.metadata.log_of(partition_))
    source_.start = uploaded_end(**remote, source_.start, source_.history);
  co_return log_result<>{};
}

// Compaction removes a record in favor of a later one, which may be beyond the target. So gaps raise the target.
task<log_result<>> TailWriter::catch_up(Offset target, bool has_slot) {
  std::optional<bool> had_tails;
  for (bool has_gaps = false;;) {
    Slots::Guard slot(nullptr, nullptr);
    if (!has_slot) slot = co_await services_.slots.acquire();
    MOLDAU_CO_CHECK(co_await refresh());
    if (has_gaps) target = high_watermark_;
    const Offset end = plan().end;
    if (end >= target || is_copy_disabled_) co_return log_result<>{};
    if (!had_tails) had_tails = end > source_.start;
    MOLDAU_CO_TRY(Records records, co_await read({end, target}));
    if (records.offsets.to == end) co_return fail(interrupted_error());
    has_gaps = records.has_gaps;
    const bool follows_gap = *had_tails && has_gaps;
    MOLDAU_CO_CHECK(co_await put(std::move(records), follows_gap));
  }
}

// Like a consumer that starts over, this sees every tombstone that it needs if it takes less than delete.retention.ms.
task<log_result<>> TailWriter::rewrite() {
  const Offset end = plan().end;
  for (Offset next = source_.start; next < end; next = std::max(next, source_.start)) {
    const Slots::Guard slot = co_await services_.slots.acquire();
    MOLDAU_CO_TRY(Records records, co_await read({next, end}));
    if (records.offsets.to == next) break;
    next = records.offsets.to;
    MOLDAU_CO_CHECK(co_await refresh());
    // The records that superseded those in the gaps must reach the store first. Nor should new ones wait.
    MOLDAU_CO_CHECK(co_await catch_up(high_watermark_, true));
    MOLDAU_CO_CHECK(co_await put(std::move(records), false));
  }
  co_return log_result<>{};
}

static task<log_result<>> confirm_tail_writer(Partition& partition, LeaderEpoch epoch) {
  const bool is_confirmed = co_await partition.confirm_leadership();
  if (!is_confirmed || !partition.is_leader_in(epoch)) co_return fail(interrupted_error());
  co_return log_result<>{};
}

task<log_result<>> TailWriter::remove_obsolete() {
  if (const TailPlan before = plan(); before.needs_marker) {
    const Slots::Guard slot = co_await services_.slots.acquire();
    MOLDAU_CO_CHECK(co_await put({.offsets = {before.end, before.end}}, false));
  }
  const std::vector<Tail> obsolete = plan().obsolete;
  if (obsolete.empty()) co_return log_result<>{};
  MOLDAU_CO_CHECK(co_await context_.on_partition(partition_, [this](ReplicaShard&, Partition& partition) {
    return confirm_tail_writer(partition, leader_epoch_);
  }));
  for (const Tail& tail : obsolete) {
    const Slots::Guard slot = co_await services_.slots.acquire();
    MOLDAU_CO_CHECK(co_await services_.check_for_deleting());
    MOLDAU_CO_CHECK(to_log_result(co_await context_.store->remove(tail.key())));
    std::erase_if(tails_, [&](const Tail& other) { return other.recency() == tail.recency(); });
  }
  co_return log_result<>{};
}

task<log_result<TailWriter::Records>> TailWriter::read_log(Partition& partition, LeaderEpoch epoch, OffsetRange offsets,
                                                           uint64_t max_bytes) {
  const auto step_bytes = static_cast<uint32_t>(max_bytes / 16);
  const std::shared_ptr<storage::Log> log = partition.shared_log();
  Records records{.offsets = {offsets.from, offsets.from}};
  Offset& next = records.offsets.to;
  while (next < offsets.to && records.batches.size() + step_bytes <= max_bytes) {
    const auto found = co_await log->read(next, step_bytes, true, storage::ReadIsolation::high_watermark);
    if (!found && found.error().code == protocol::ErrorCode::offset_out_of_range) co_return fail(interrupted_error());
    if (!found) co_return fail(storage::Error(found.error()));
    if (found->size_bytes == 0) break;  // the log ends with a gap
    const size_t begin = records.batches.size();
    records.batches.resize(begin + found->size_bytes);
    const MutableByteView bytes = MutableByteView(records.batches).subspan(begin);
    MOLDAU_CO_TRY(const size_t read_bytes, co_await found->file->read_at(found->position, bytes));
    if (!partition.is_leader_in(epoch)) co_return fail(interrupted_error());
    const Offset before = next;
    size_t used_bytes = 0;
    protocol::BatchCursor cursor(bytes.first(read_bytes));
    for (auto batch = cursor.next(); batch && *batch && next < offsets.to; batch = cursor.next()) {
      const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
      const bool is_within = header.base_offset < offsets.to;
      const bool is_thinned = header.magic == 2 && header.count <= header.last_offset_delta;
      records.has_gaps = records.has_gaps || header.base_offset > next || is_thinned;
      next = is_within ? header.next_offset() : offsets.to;
      if (is_within) used_bytes = cursor.position();
    }
    if (next <= before)
      co_return fail(
          storage::Error(protocol::ErrorCode::corrupt_message, fmt::format("cannot read offset {}", before)));
    records.batches.resize(begin + used_bytes);
    co_await runtime::yield();
  }
  co_return records;
}

task<log_result<TailWriter::Records>> TailWriter::read(OffsetRange offsets) {
  MOLDAU_CO_CHECK(co_await services_.check_for_writing());
  co_return co_await context_.on_partition(partition_, [this, offsets](ReplicaShard&, Partition& partition) {
    return read_log(partition, leader_epoch_, offsets, max_tail_bytes());
  });
}

task<log_result<>> TailWriter::put(Records records, bool follows_gap) {
  Tail tail{.partition = partition_,
            .from = records.offsets.from,
            .to = records.offsets.to,
            .epoch = epoch_before(source_.history.epochs, records.offsets.to),
            .log_start = std::min(source_.log_start, records.offsets.from),
            .writer = leader_epoch_,
            .sequence = next_sequence_++,
            .follows_gap = follows_gap};
  result<Bytes, std::string> object;
  co_await context_.environment().run_low_priority(
      [&] { object = encode_tail(tail, std::move(records.batches), source_.history.epochs); });
  if (!object) co_return fail(storage::Error(protocol::ErrorCode::corrupt_message, std::move(object.error())));
  if (!co_await context_.throttle(context_.copy_throttle, tail.size_bytes)) co_return fail(interrupted_error());
  MOLDAU_CO_CHECK(co_await services_.check_for_writing());
  MOLDAU_CO_CHECK(to_log_result(co_await context_.store->put(tail.key(), std::move(*object))));
  tails_.push_back(tail);
  co_return log_result<>{};
}

}  // namespace moldau::tiers
