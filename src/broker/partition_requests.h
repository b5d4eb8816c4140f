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
#include "security/gate.h"

namespace moldau::broker {

// A topic to which the caller has access. `topic` is null if it does not exist.
struct ResolvedTopic {
  security::Authorized access;
  const metadata::Topic* topic = nullptr;

  [[nodiscard]] bool has(int32_t partition) const { return topic != nullptr && topic->find(partition) != nullptr; }
};

// Finds a topic by id if the version of the request has ids, or else by name, and checks access to it. Fails with
// UNKNOWN_TOPIC_ID or TOPIC_AUTHORIZATION_FAILED. An unknown name is not an error here, because access is checked
// first: a caller without access must not learn whether the topic exists.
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
// partition, reject() is called with the error instead.
template <class Call>
concept AsksPartition = requires(const Call& call, replicas::Partition& partition, protocol::ErrorCode error) {
  { call.access } -> std::convertible_to<security::Authorized>;
  { call.key } -> std::convertible_to<replicas::PartitionKey>;
  { call.run(partition) } -> std::same_as<runtime::task<void>>;
  call.reject(error);
};

// Whether this replica may serve the call. Only the leader may, unless the call defines accepts().
template <AsksPartition Call>
[[nodiscard]] bool may_answer(const Call& call, const replicas::Partition& partition) {
  if constexpr (requires { call.accepts(partition); })
    return call.accepts(partition);
  else
    return partition.may_serve_as_leader();
}

// The error for a replica that cannot serve the call. As in Kafka, a leader epoch mismatch takes precedence: it tells
// the client whether its own metadata or this node's is stale (KIP-320).
template <AsksPartition Call>
[[nodiscard]] protocol::ErrorCode error_of_replica(const Call& call, const replicas::Partition& partition) {
  const protocol::ErrorCode error = partition.refusal();
  if constexpr (requires { call.current_leader_epoch; }) {
    const protocol::ErrorCode of_epoch = partition.check_leader_epoch(call.current_leader_epoch);
    if (error == protocol::ErrorCode::not_leader_or_follower && of_epoch != protocol::ErrorCode::none) return of_epoch;
  }
  return error;
}

// For requests where the cost of two std::functions does not matter.
struct PartitionCall {
  security::Authorized access;  // topic authorization
  replicas::PartitionKey key;
  int32_t current_leader_epoch = -1;  // as sent by the client; -1 if unknown
  std::function<runtime::task<void>(replicas::Partition&)> run;
  std::function<void(protocol::ErrorCode)> reject;
  bool takes_any_replica = false;

  [[nodiscard]] bool accepts(const replicas::Partition& partition) const {
    return takes_any_replica || partition.may_serve_as_leader();
  }
};

// A call declares `static constexpr bool is_concurrent = true` if its partitions may wait a long time for other
// brokers.
template <class Call>
inline constexpr bool is_concurrent = requires { requires Call::is_concurrent; };

template <AsksPartition Call>
runtime::task<void> call_partitions_here(replicas::ReplicaShard& shard, const std::vector<Call>& calls) {
  runtime::Scope answers;
  size_t served = 0;
  // Each concurrent call uses kilobytes while it waits, so limit the number of duplicate partitions in a request.
  constexpr size_t max_repeats = 2000;
  std::unordered_set<const replicas::Partition*> named;
  auto is_excess = [&, repeats = size_t{0}](const replicas::Partition* partition) mutable {
    return calls.size() > max_repeats && !named.insert(partition).second && ++repeats > max_repeats;
  };
  for (const Call& call : calls) {
    if (&shard.replicas.home_of(call.key.topic_id, call.key.partition) != &shard) continue;
    // Never yield between appends: the connection's next request could overtake them.
    if (!is_concurrent<Call> && ++served % 16 == 0 && shard.shard.is_turn_long()) co_await runtime::yield();
    replicas::Partition* partition = shard.find(call.key.topic_id, call.key.partition);
    if (partition == nullptr)
      call.reject(shard.absent_error(call.key));
    else if (!may_answer(call, *partition))
      call.reject(error_of_replica(call, *partition));
    else if (is_concurrent<Call> && is_excess(partition))
      call.reject(protocol::ErrorCode::invalid_request);
    else if (is_concurrent<Call> && calls.size() > 1)
      answers.spawn(call.run(*partition));
    else
      co_await call.run(*partition);
  }
  if (answers.running() > 0) co_await answers.join();
}

// Runs each shard's calls in order, sequentially unless they are concurrent, and different shards in parallel.
// `metered_client`, if not null, is charged for the time spent on other shards.
template <AsksPartition Call>
runtime::task<void> call_partitions(replicas::Replicas& replicas, std::vector<Call> calls,
                                    MeteredClientPtr payer = nullptr) {
  const auto home_of = [&](const Call& call) { return &replicas.home_of(call.key.topic_id, call.key.partition); };
  const auto call_there = [&, here = &runtime::Shard::current()](replicas::ReplicaShard& shard) {
    auto answers = call_partitions_here(shard, calls);
    const bool is_timed = payer != nullptr && payer->time.bucket != nullptr;
    return is_timed && &shard.shard != here ? charge_time(payer, std::move(answers)) : std::move(answers);
  };
  if (calls.empty()) co_return;
  if (std::ranges::adjacent_find(calls, std::not_equal_to(), home_of) == calls.end()) {
    replicas::ReplicaShard& home = *home_of(calls.front());
    if (&home.shard == &runtime::Shard::current()) co_return co_await call_there(home);
    co_return co_await runtime::call_on(home.shard, [&] { return call_there(home); });
  }
  std::vector<bool> is_home(replicas.shards.size(), false);
  for (const Call& call : calls) is_home[static_cast<size_t>(home_of(call)->shard.index())] = true;
  co_await replicas.shards.on_some([&](size_t shard) { return is_home[shard]; }, call_there);
}

}  // namespace moldau::broker
