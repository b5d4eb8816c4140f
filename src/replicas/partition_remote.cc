// A partition's reads and lookups that involve remote storage (KIP-405).
#include "replicas/partition.h"
#include "replicas/remote_tier.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::Shard;
using runtime::task;
using storage::log_result;

static constexpr int64_t remote_read_timeout_ms = 30'000;

// Repeats `attempt` until it needs no further download.
template <class Value, class Attempt>
task<log_result<Value>> Partition::await_downloads(int64_t timeout_ms, Attempt attempt) {
  constexpr int64_t retry_interval_us = 200'000;  // a download may also be waiting for space in the cache
  const auto self = shared_from_this();
  const int32_t epoch = leader_epoch_;
  const int64_t deadline_us = Shard::current().now_us() + std::min<int64_t>(timeout_ms, INT32_MAX) * 1000;
  while (true) {
    const auto watch = std::make_shared<FetchWatch>(Shard::current());
    add_watch(watch, false);
    RemoteResult<Value> outcome = co_await attempt();
    if (outcome && !*outcome)
      co_await watch->wait_until(std::min(deadline_us, Shard::current().now_us() + retry_interval_us));
    watch->cancel();
    if (!outcome) co_return fail(std::move(outcome.error()));
    if (*outcome) co_return std::move(**outcome);
    if (is_retired_ || epoch != leader_epoch_)
      co_return fail(storage::Error(ErrorCode::not_leader_or_follower, "the leader has changed"));
    if (Shard::current().now_us() >= deadline_us)
      co_return fail(storage::Error(ErrorCode::request_timed_out, "timed out waiting for remote storage"));
  }
}

task<log_result<storage::ReadInfo>> Partition::read_remote(Offset offset, const ReadOptions& options) {
  const RemoteReadOptions remote_options{static_cast<uint32_t>(std::min<uint64_t>(options.max_bytes, INT32_MAX)),
                                         options.min_one_batch, options.read_committed, options.reader};
  const auto attempt = [&] { return context_.remote_tier->read(*this, offset, remote_options); };
  if (options.waits_for_download)
    co_return co_await await_downloads<storage::ReadInfo>(remote_read_timeout_ms, attempt);
  MOLDAU_CO_TRY(std::optional<storage::ReadInfo> read, co_await attempt());
  co_return std::move(read).value_or(storage::ReadInfo{});
}

task<log_result<std::vector<storage::AbortedTransaction>>> Partition::aborted_transactions_between(Offset from,
                                                                                                   Offset to) {
  const std::shared_ptr<storage::Log> log = log_;
  if (!log->config().is_tiered) co_return co_await log->aborted_transactions_between(from, to);
  co_return co_await await_downloads<std::vector<storage::AbortedTransaction>>(
      remote_read_timeout_ms, [&] { return context_.remote_tier->aborted_transactions_between(*this, from, to); });
}

task<log_result<std::optional<storage::OffsetLookupResult>>> Partition::offset_for_timestamp(int64_t timestamp_ms,
                                                                                             int64_t timeout_ms) {
  if (is_asleep()) {
    if (is_offline()) co_return fail(health()->offline_error());
    if (timestamp_ms != storage::earliest_timestamp && timestamp_ms != storage::earliest_local_timestamp)
      co_return std::nullopt;
    const bool is_empty = summary().start == summary().end;
    const LeaderEpoch epoch =
        is_empty && is_leader() && !is_mirrored() ? LeaderEpoch(leader_epoch_) : summary().first_epoch;
    co_return storage::OffsetLookupResult{.offset = summary().start, .leader_epoch = epoch};
  }
  const std::shared_ptr<storage::Log> log = log_;
  const bool is_known_locally = timestamp_ms == storage::earliest_timestamp ||
                                timestamp_ms == storage::latest_timestamp ||
                                timestamp_ms == storage::earliest_local_timestamp;
  if (!log->config().is_tiered || is_known_locally) co_return co_await log->offset_for_timestamp(timestamp_ms);
  const auto attempt = [&] { return context_.remote_tier->offset_for_timestamp(*this, timestamp_ms); };
  MOLDAU_CO_TRY(const auto found, co_await await_downloads<storage::OffsetLookupResult>(timeout_ms, attempt));
  co_return found.offset == no_offset ? std::nullopt : std::optional(found);
}

}  // namespace moldau::replicas
