// Fans a request out to its partitions. Each partition is handled on its owning shard, with shards running in parallel,
// and writes its result into a slot that the caller has preallocated.
#pragma once

#include <algorithm>
#include <concepts>
#include <functional>
#include <optional>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "broker/metered_time.h"
#include "metadata/image.h"
#include "replicas/partition.h"
#include "replicas/replicas.h"
#include "replicas/sleep.h"
#include "runtime/semaphore.h"
#include "security/gate.h"

namespace moldau::broker {

// A topic that the caller is authorized to access. `topic` is null if the topic does not exist.
struct ResolvedTopic {
  security::Authorized access;
  const metadata::Topic* topic = nullptr;

  [[nodiscard]] bool has(int32_t partition) const { return topic != nullptr && topic->find(partition) != nullptr; }
};

// Finds a topic by `id` if present, or else by name, and authorizes `operation` on the topic. Fails with
// UNKNOWN_TOPIC_ID or TOPIC_AUTHORIZATION_FAILED. An unknown name is not an error here, because authorization comes
// first: an unauthorized caller must not learn whether the topic exists.
template <security::Operation operation, protocol::ApiKey api>
[[nodiscard]] result<ResolvedTopic, protocol::ErrorCode> resolve_topic(security::Gate<api> gate,
                                                                       const metadata::MetadataImage& image,
                                                                       std::string_view name,
                                                                       std::optional<Uuid> id = std::nullopt) {
  const metadata::Topic* topic = id ? image.find_topic(*id) : image.find_topic(name);
  if (id && topic == nullptr) return fail(protocol::ErrorCode::unknown_topic_id);
  const auto access = gate.template may<operation, security::ResourceType::topic>(
      topic == nullptr ? name : std::string_view(topic->name));
  if (!access) return fail(protocol::ErrorCode::topic_authorization_failed);
  return ResolvedTopic{*access, topic};
}

// An operation on one partition. run() executes on the partition's owning shard. If this node does not lead the
// partition, reject() is called with the error instead. The partition stays valid until run() returns, even if
// it is deleted or moved away.
template <class Call>
concept PartitionOperation = requires(const Call& call, replicas::Partition& partition, protocol::ErrorCode error) {
  { call.access } -> std::convertible_to<security::Authorized>;
  { call.key } -> std::convertible_to<replicas::PartitionKey>;
  { call.run(partition) } -> std::same_as<runtime::task<void>>;
  call.reject(error);
};

// Whether this replica may serve the call. By default only the leader may; a call can override that by defining
// accepts().
template <PartitionOperation Call>
[[nodiscard]] bool can_serve(const Call& call, const replicas::Partition& partition) {
  if constexpr (requires { call.accepts(partition); })
    return call.accepts(partition);
  else
    return partition.may_serve_as_leader();
}

// Whether the call needs the partition awake. It does, unless it defines needs_log().
template <PartitionOperation Call>
[[nodiscard]] bool needs_log(const Call& call, const replicas::Partition& partition) {
  if constexpr (requires { call.needs_log(partition); })
    return call.needs_log(partition);
  else
    return true;
}

// The error for a replica that cannot serve the call. As in Kafka, a leader epoch mismatch takes precedence over
// NOT_LEADER_OR_FOLLOWER, because the epoch error shows whether the client or this node has the stale metadata
// (KIP-320).
template <PartitionOperation Call>
[[nodiscard]] protocol::ErrorCode replica_error(const Call& call, const replicas::Partition& partition) {
  const protocol::ErrorCode error = partition.unavailable_error();
  if constexpr (requires { call.current_leader_epoch; }) {
    const protocol::ErrorCode epoch_error = partition.check_leader_epoch(call.current_leader_epoch);
    if (error == protocol::ErrorCode::not_leader_or_follower && epoch_error != protocol::ErrorCode::none)
      return epoch_error;
  }
  return error;
}

// Whether a replica asks about a partition without a leader, to recover records (replicas/unclean_shutdown.h).
[[nodiscard]] inline bool is_log_comparison(int32_t replica_id, const metadata::Topic& topic, int32_t partition) {
  return replica_id >= 0 && topic.find(partition)->leader == metadata::no_leader;
}

// A general-purpose PartitionOperation, for requests where the overhead of two std::function objects per partition does
// not matter.
struct PartitionCall {
  security::Authorized access;  // topic authorization
  replicas::PartitionKey key;
  int32_t current_leader_epoch = -1;  // as sent by the client; -1 if unknown
  std::function<runtime::task<void>(replicas::Partition&)> run;
  std::function<void(protocol::ErrorCode)> reject;
  bool accepts_any_replica = false;
  std::function<bool(const replicas::Partition&)> can_run_asleep = nullptr;  // null means never
  bool is_overlapped = false;  // run() may wait for the store, and later calls may start meanwhile

  [[nodiscard]] bool accepts(const replicas::Partition& partition) const {
    return accepts_any_replica || partition.may_serve_as_leader();
  }
  [[nodiscard]] bool needs_log(const replicas::Partition& partition) const {
    return !can_run_asleep || !can_run_asleep(partition);
  }
};

// A call type declares `static constexpr bool is_concurrent = true` if run() may wait a long time for other brokers.
// Such calls run concurrently on their shard instead of one after another.
template <class Call>
inline constexpr bool is_concurrent = requires { requires Call::is_concurrent; };

template <PartitionOperation Call>
runtime::task<void> run_call(const Call& call, std::shared_ptr<replicas::Partition> partition) {
  co_await call.run(*partition);
}

template <PartitionOperation Call>
runtime::task<void> wake_and_run_call(replicas::ReplicaShard& shard, const Call& call,
                                      std::shared_ptr<replicas::Partition> partition) {
  if (const protocol::ErrorCode error = co_await replicas::wake(shard, partition); error != protocol::ErrorCode::none)
    co_return call.reject(error);
  if (!can_serve(call, *partition)) co_return call.reject(replica_error(call, *partition));
  co_await call.run(*partition);
}

template <PartitionOperation Call>
[[nodiscard]] bool is_overlapped(const Call& call) {
  if constexpr (requires { call.is_overlapped; })
    return call.is_overlapped;
  else
    return false;
}

inline runtime::task<void> run_in_slot(runtime::task<void> work, runtime::Semaphore::Units) {
  co_await std::move(work);
}

template <PartitionOperation Call>
runtime::task<void> call_local_partitions(replicas::ReplicaShard& shard, const std::vector<Call>& calls) {
  runtime::Semaphore overlap_slots(32);
  runtime::Scope work;
  size_t served_count = 0;
  // Each concurrent call uses kilobytes of memory while it waits, so limit the number of duplicate partitions in a
  // request.
  constexpr size_t max_duplicates = 2000;
  std::unordered_set<const replicas::Partition*> seen;
  auto is_excess = [&, duplicates = size_t{0}](const replicas::Partition* partition) mutable {
    return calls.size() > max_duplicates && !seen.insert(partition).second && ++duplicates > max_duplicates;
  };
  for (const Call& call : calls) {
    if (&shard.replicas.shard_of(call.key.topic_id, call.key.partition) != &shard) continue;
    // Never yield between concurrent calls, which include appends: the connection's next request could overtake the
    // remaining appends and reorder a producer's batches.
    if (!is_concurrent<Call> && ++served_count % 16 == 0 && shard.shard.should_yield()) co_await runtime::yield();
    std::optional<runtime::Semaphore::Units> slot;
    if (is_overlapped(call)) slot.emplace(co_await overlap_slots.acquire());
    const auto found = shard.partitions.find(call.key);
    std::shared_ptr<replicas::Partition> partition = found == shard.partitions.end() ? nullptr : found->second;
    if (partition == nullptr)
      call.reject(shard.missing_partition_error(call.key));
    else if (!can_serve(call, *partition))
      call.reject(replica_error(call, *partition));
    else if (is_concurrent<Call> && is_excess(partition.get()))
      call.reject(protocol::ErrorCode::invalid_request);
    else if (const bool must_wake = partition->needs_waking() && needs_log(call, *partition);
             is_concurrent<Call> && calls.size() > 1)
      work.spawn(must_wake ? wake_and_run_call(shard, call, std::move(partition))
                           : run_call(call, std::move(partition)));
    else if (slot)
      work.spawn(run_in_slot(
          must_wake ? wake_and_run_call(shard, call, std::move(partition)) : run_call(call, std::move(partition)),
          *std::move(slot)));
    else if (must_wake)
      co_await wake_and_run_call(shard, call, std::move(partition));
    else
      co_await call.run(*partition);
  }
  if (work.running() > 0) co_await work.join();
}

// Runs each call on its partition's owning shard, with shards running in parallel. On each shard, calls start in order
// and, unless `is_concurrent` or `is_overlapped` is set, run one at a time. `metered_client`, if not null, is charged
// for the time spent on other shards.
template <PartitionOperation Call>
runtime::task<void> call_partitions(replicas::Replicas& replicas, std::vector<Call> calls,
                                    MeteredClientPtr metered_client = nullptr) {
  const auto shard_of = [&](const Call& call) { return &replicas.shard_of(call.key.topic_id, call.key.partition); };
  const auto run_on_shard = [&, origin = &runtime::Shard::current()](replicas::ReplicaShard& shard) {
    auto work = call_local_partitions(shard, calls);
    const bool has_request_quota = metered_client != nullptr && metered_client->request_time.bucket != nullptr;
    return has_request_quota && &shard.shard != origin ? charge_request_time(metered_client, std::move(work))
                                                       : std::move(work);
  };
  if (calls.empty()) co_return;
  if (std::ranges::adjacent_find(calls, std::not_equal_to(), shard_of) == calls.end()) {
    replicas::ReplicaShard& owner = *shard_of(calls.front());
    if (&owner.shard == &runtime::Shard::current()) co_return co_await run_on_shard(owner);
    co_return co_await runtime::call_on(owner.shard, [&] { return run_on_shard(owner); });
  }
  std::vector<bool> has_calls(replicas.shards.size(), false);
  for (const Call& call : calls) has_calls[static_cast<size_t>(shard_of(call)->shard.index())] = true;
  co_await replicas.shards.on_some([&](size_t shard) { return has_calls[shard]; }, run_on_shard);
}

}  // namespace moldau::broker
