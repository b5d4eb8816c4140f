// Sends a request to the partitions that it names. Each partition answers on its home shard, all shards in parallel,
// and writes its result to a place that the caller has prepared.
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

// A request to one partition. answer() runs on the partition's home shard. If this node does not lead the partition,
// refuse() gets the error instead.
template <class Call>
concept AsksPartition = requires(const Call& call, replicas::Partition& partition, protocol::ErrorCode error) {
  { call.access } -> std::convertible_to<security::Authorized>;
  { call.key } -> std::convertible_to<replicas::PartitionKey>;
  { call.answer(partition) } -> std::same_as<runtime::task<void>>;
  call.refuse(error);
};

// Whether this replica may answer. Only the leader does, unless the call decides itself.
template <AsksPartition Call>
[[nodiscard]] bool may_answer(const Call& call, const replicas::Partition& partition) {
  if constexpr (requires { call.takes(partition); })
    return call.takes(partition);
  else
    return partition.may_serve_as_leader();
}

// Why a replica that may not answer does not. As in Kafka, a wrong leader epoch comes first: it tells the client
// whether its own metadata is outdated or this node's (KIP-320).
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
  security::Authorized access;  // to the topic
  replicas::PartitionKey key;
  int32_t current_leader_epoch = -1;  // that the client knows; -1: none
  std::function<runtime::task<void>(replicas::Partition&)> answer;
  std::function<void(protocol::ErrorCode)> refuse;
  bool takes_any_replica = false;

  [[nodiscard]] bool takes(const replicas::Partition& partition) const {
    return takes_any_replica || partition.may_serve_as_leader();
  }
};

// A call may declare `static constexpr bool is_concurrent = true`, because its partitions may wait long for other
// brokers.
template <class Call>
inline constexpr bool is_concurrent = requires { requires Call::is_concurrent; };

template <AsksPartition Call>
runtime::task<void> call_partitions_here(replicas::ReplicaShard& shard, const std::vector<Call>& calls) {
  runtime::Scope answers;
  size_t served = 0;
  // Each concurrent call takes kilobytes while it waits, so a request cannot have thousands for one partition.
  constexpr size_t max_repeats = 2000;
  std::unordered_set<const replicas::Partition*> named;
  auto is_excess = [&, repeats = size_t{0}](const replicas::Partition* partition) mutable {
    return calls.size() > max_repeats && !named.insert(partition).second && ++repeats > max_repeats;
  };
  for (const Call& call : calls) {
    if (&shard.replicas.home_of(call.key.topic_id, call.key.partition) != &shard) continue;
    // Not between appends, because the connection's next request would overtake them.
    if (!is_concurrent<Call> && ++served % 16 == 0 && shard.shard.is_turn_long()) co_await runtime::yield();
    replicas::Partition* partition = shard.find(call.key.topic_id, call.key.partition);
    if (partition == nullptr)
      call.refuse(shard.absent_error(call.key));
    else if (!may_answer(call, *partition))
      call.refuse(error_of_replica(call, *partition));
    else if (is_concurrent<Call> && is_excess(partition))
      call.refuse(protocol::ErrorCode::invalid_request);
    else if (is_concurrent<Call> && calls.size() > 1)
      answers.spawn(call.answer(*partition));
    else
      co_await call.answer(*partition);
  }
  if (answers.running() > 0) co_await answers.join();
}

// Runs the calls of each shard in the order of `calls`, one after the other unless they are concurrent, and different
// shards in parallel. `payer`, if not null, is charged for the time that they take on other shards.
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
