#include "tiers/remote_reads.h"

#include "tiers/replica_view.h"

namespace moldau::tiers {

using protocol::ErrorCode;
using replicas::Partition;
using runtime::task;
using storage::AbortedTransaction;
using storage::OffsetLookupResult;

namespace {

// A partition's log at one moment. A result that combines remote and local segments is only valid if the boundary
// between them has not moved in the meantime.
struct ReadState {
  explicit ReadState(Partition& partition)
      : log(partition.shared_log()),
        cold{partition.topic(),
             {partition.topic_id(), partition.index()},
             history_of(*log),
             {log->log_start_offset(), log->local_start_offset()}},
        truncation_count(log->truncation_count()) {}

  [[nodiscard]] bool was_truncated() const { return truncation_count != log->truncation_count() || log->is_closed(); }
  [[nodiscard]] bool is_current() const { return !was_truncated() && cold.offsets.to == log->local_start_offset(); }

  std::shared_ptr<storage::Log> log;
  ColdLog cold;
  uint64_t truncation_count;
};

// Adds what the local segments hold. Null if the search must be repeated.
task<RemoteResult<std::vector<AbortedTransaction>>> complete_search(const ReadState& snapshot, AbortedSearch search) {
  if (search.is_complete) co_return std::move(search.found);
  const auto local = co_await snapshot.log->aborted_transactions_between(search.range.from, search.range.to);
  if (!snapshot.is_current()) co_return std::nullopt;
  if (!local) co_return fail(local.error());
  search.found.insert(search.found.end(), local->begin(), local->end());
  co_return std::move(search.found);
}

bool skips_uploaded_segments(const metadata::EffectiveConfig& config) {
  return config.get<"follower.fetch.last.tiered.offset.enable">();
}

}  // namespace

template <class Work>
auto RemoteReads::on_first_shard(Work work) -> std::invoke_result_t<Work&> {
  if (!has_store())
    co_return fail(storage::Error(ErrorCode::kafka_storage_error, "moldau.remote.store is not set on this broker"));
  co_return co_await runtime::call_on(context_.replicas.first_shard().shard, std::move(work));
}

task<RemoteResult<storage::ReadInfo>> RemoteReads::read(Partition& partition, Offset offset,
                                                        replicas::RemoteReadOptions options) {
  if (options.max_bytes == 0 && !options.min_one_batch) co_return storage::ReadInfo{};
  const ReadState snapshot(partition);
  storage::Log& log = *snapshot.log;
  // A new follower may not have the markers of the remote transactions yet.
  Offset limit = snapshot.cold.offsets.to;
  if (options.read_committed) limit = std::min(limit, log.producers().first_unstable_offset().value_or(limit));
  RemoteResult<ColdReader::Records> cold = ColdReader::Records{.is_past_last_batch = true};
  if (offset >= snapshot.cold.offsets.from && offset < snapshot.cold.offsets.to)
    cold = co_await on_first_shard([&] { return reader_.read(snapshot.cold, offset, limit, options); });
  if (offset < log.log_start_offset())
    co_return fail(storage::Error(ErrorCode::offset_out_of_range, "the records were deleted"));
  if (snapshot.was_truncated()) co_return std::nullopt;
  MOLDAU_CO_TRY(std::optional<ColdReader::Records> records, std::move(cold));
  if (!records) co_return std::nullopt;
  if (records->is_past_last_batch) {
    const auto isolation =
        options.read_committed ? storage::ReadIsolation::committed : storage::ReadIsolation::high_watermark;
    auto local = co_await log.read(std::max(offset, snapshot.cold.offsets.to), options.max_bytes, options.min_one_batch,
                                   isolation);
    if (!snapshot.is_current()) co_return std::nullopt;
    co_return local;
  }
  MOLDAU_CO_TRY(const auto aborted, co_await complete_search(snapshot, std::move(records->aborted)));
  if (!aborted) co_return std::nullopt;
  for (const AbortedTransaction& transaction : *aborted)
    records->range.aborted.push_back({transaction.producer_id, transaction.first_offset});
  co_return std::move(records->range);
}

task<RemoteResult<std::vector<AbortedTransaction>>> RemoteReads::aborted_transactions_between(Partition& partition,
                                                                                              Offset from, Offset to) {
  const ReadState snapshot(partition);
  std::optional search = AbortedSearch{.range = {std::max(from, snapshot.cold.offsets.from), to}};
  if (const OffsetRange range = search->range; range.from < snapshot.cold.offsets.to) {
    MOLDAU_CO_TRY(search,
                  co_await on_first_shard([&] { return runtime::ready(reader_.find_aborted(snapshot.cold, range)); }));
  }
  if (!search) co_return std::nullopt;
  co_return co_await complete_search(snapshot, std::move(*search));
}

// ListOffsets for the latest tiered offset (KIP-1005) and the earliest offset that is not uploaded (KIP-1023).
task<RemoteResult<OffsetLookupResult>> RemoteReads::find_upload_offset(const ColdLog& cold, int64_t timestamp_ms) {
  MOLDAU_CO_TRY(const RemoteLog* remote, metadata_.log_of(cold.partition));
  const Offset end = uploaded_end(*remote, cold.offsets.to, cold.history);
  const bool is_latest_tiered = timestamp_ms == storage::latest_tiered_timestamp;
  if (end == cold.offsets.from && (is_latest_tiered || end == cold.history.end)) co_return OffsetLookupResult{};
  const Offset offset = is_latest_tiered ? end - 1 : end;
  co_return OffsetLookupResult{-1, offset, cold.history.epochs.epoch_of(offset).value_or(no_leader_epoch)};
}

task<RemoteResult<OffsetLookupResult>> RemoteReads::offset_for_timestamp(Partition& partition, int64_t timestamp_ms) {
  const ReadState snapshot(partition);
  const ColdLog& cold = snapshot.cold;
  if (timestamp_ms < storage::max_timestamp)
    co_return co_await on_first_shard([&] { return find_upload_offset(cold, timestamp_ms); });
  const auto local = co_await snapshot.log->offset_for_timestamp(timestamp_ms);
  if (!snapshot.is_current()) co_return std::nullopt;
  if (!local) co_return fail(local.error());
  const OffsetLookupResult local_result = local->value_or(OffsetLookupResult{});
  if (cold.offsets.from == cold.offsets.to) co_return local_result;
  if (timestamp_ms == storage::max_timestamp) {
    MOLDAU_CO_TRY(timestamp_ms,
                  co_await on_first_shard([&] { return runtime::ready(reader_.max_timestamp_ms(cold)); }));
    timestamp_ms = std::max({timestamp_ms, local_result.timestamp_ms, int64_t{0}});
  }
  MOLDAU_CO_TRY(const auto found, co_await on_first_shard([&] { return reader_.find_timestamp(cold, timestamp_ms); }));
  if (!found) co_return std::nullopt;
  co_return found->offset == no_offset ? local_result : *found;
}

task<int64_t> RemoteReads::segment_timestamp_ms(Partition& partition, Offset offset) {
  ReadState snapshot(partition);
  snapshot.cold.offsets = {offset, offset + 1};
  const auto found = co_await on_first_shard([&] { return runtime::ready(reader_.max_timestamp_ms(snapshot.cold)); });
  co_return found.value_or(-1);
}

task<replicas::RemoteTier::PendingPrefix> RemoteReads::load_prefix(Partition& partition, int32_t broker) {
  const PendingPrefix pending = std::make_shared<PendingPrefix::element_type>();
  const replicas::ReplicaShard& shard = context_.replicas.shard_of(partition.topic_id(), partition.index());
  const FollowerQuery query{.topic = partition.topic(),
                            .partition = {partition.topic_id(), partition.index()},
                            .leader = broker,
                            .leader_epoch = partition.leader_epoch(),
                            .skips_uploaded = skips_uploaded_segments(shard.config)};
  const log_result<> started = co_await on_first_shard([&] {
    if (!context_.stop.is_stopping()) prefix_loads_.spawn(run_prefix_load(query, pending));
    return runtime::ready(log_result<>{});
  });
  if (!started) *pending = fail(started.error());
  co_return pending;
}

task<void> RemoteReads::run_prefix_load(FollowerQuery query, PendingPrefix pending) {
  const auto slot = co_await prefix_slots_.acquire();
  log_result<storage::RemotePrefix> prefix = co_await find_follower_start(context_, metadata_, leaders_, query);
  co_await runtime::call_on(context_.replicas.shard_of(query.partition.topic_id, query.partition.index).shard, [&] {
    *pending = std::move(prefix);
    return runtime::ready();
  });
}

task<void> RemoteReads::stop() {
  co_await leaders_.stop();
  co_await prefix_loads_.join();
}

}  // namespace moldau::tiers
