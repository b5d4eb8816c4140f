#include "coordinators/group_coordinators.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/log.h"
#include "coordinators/record_batches.h"
#include "protocol/topic_name.h"
#include "replicas/partition.h"

namespace moldau::coordinators {

using protocol::ErrorCode;
using replicas::Partition;
using replicas::ReplicaShard;
using runtime::task;
using Answer = GroupCoordinators::Hosts::Answer;

static groups::GroupConfig group_config(const metadata::GroupsConfig& from, const runtime::MemoryPlan& plan) {
  groups::GroupConfig to;
  to.min_session_timeout_ms = from.group_min_session_timeout_ms;
  to.max_session_timeout_ms = from.group_max_session_timeout_ms;
  to.initial_rebalance_delay_ms = from.group_initial_rebalance_delay_ms;
  to.max_group_size = from.group_max_size;
  to.offset_metadata_max_length = from.offset_metadata_max_bytes;
  to.offsets_retention_ms = from.offsets_retention_ms;
  to.offsets_retention_check_interval_ms = from.offsets_retention_check_interval_ms;
  to.max_classic_group_bytes = plan.descriptions_bytes;
  to.consumer = from.consumer;
  to.share = from.share;
  to.streams = from.streams;
  return to;
}

static EpochAppends::Batch encode(const groups::Append& append, int64_t now_ms) {
  if (append.marker)
    return {append.id,
            protocol::marker_batch(*append.marker, now_ms),
            {.transaction_version = append.marker->transaction_version}};
  protocol::BatchOptions options;
  uint64_t verification_guard = 0;
  if (append.producer) {
    options.producer_id = append.producer->id;
    options.producer_epoch = append.producer->epoch;
    options.base_sequence = 0;  // always 0, as in Kafka: coordinator sequences are not validated
    options.is_transactional = true;
    verification_guard = append.producer->verification_guard;
  }
  return {append.id, batch_of_records(append.records, now_ms, options), {.verification_guard = verification_guard}};
}

GroupCoordinators::GroupCoordinators(replicas::Replicas& replicas, TransactionVerifier& verifier,
                                     ShareCoordinators& shares)
    : replicas_(replicas),
      verifier_(verifier),
      shares_(shares),
      hosts_(replicas, protocol::offsets_topic),
      working_(replicas.environment.shards(), [](const runtime::Shard&) { return std::make_unique<Working>(); }) {}

// --- leadership changes ---

task<void> GroupCoordinators::became_leader(ReplicaShard&, Partition& partition) {
  if (partition.topic() != protocol::offsets_topic || is_stopped_) return runtime::ready();
  const auto make = [this] {
    return groups::CoordinatorShard(
        group_config(replicas_.config.groups, replicas_.environment.memory_plan()),
        [this] { return replicas_.environment.random(); },
        [this] { return replicas_.shards.of(runtime::Shard::current()).image; });
  };
  const auto perform = [this, index = partition.index(),
                        epoch = LeaderEpoch(partition.leader_epoch())](groups::Output& output) {
    runtime::Scope& working = working_.of(runtime::Shard::current()).tasks;
    for (groups::InitializeShareState& asked : output.initialize)
      working.spawn(initialize(index, epoch, std::move(asked)));
    for (groups::DeleteShareState& asked : output.erase) working.spawn(erase(std::move(asked)));
  };
  hosts_.start(std::make_unique<Hosts::Host>(replicas_.environment, partition,
                                             replicas_.config.groups.offsets_commit_timeout_ms, encode, make, perform));
  return runtime::ready();
}

task<void> GroupCoordinators::resigned(ReplicaShard&, Partition& partition) {
  return partition.topic() == protocol::offsets_topic ? hosts_.stop(partition.index()) : runtime::ready();
}

void GroupCoordinators::topics_deleted(ReplicaShard& shard, std::span<const metadata::TopicPtr> topics) {
  std::vector<groups::DeletedTopic> deleted;
  for (const metadata::TopicPtr& topic : topics) deleted.push_back({topic->name, topic->id});
  for (const auto& [partition, host] : hosts_.of(shard.shard))
    host->handle([deleted](groups::CoordinatorShard& coordinator, int64_t now_ms) {
      return coordinator.on_topics_deleted(deleted, now_ms);
    });
}

task<void> GroupCoordinators::stop() {
  is_stopped_ = true;  // a metadata update may still make this node a leader
  co_await hosts_.stop_all();
  co_await working_.on_all([](Working& working) { return working.tasks.join(); });
}

// --- share groups ---

task<void> GroupCoordinators::for_each_share(const std::string& group, const groups::Partitions& partitions,
                                             std::function<task<void>(share::StateKey)> work) {
  constexpr size_t max_requests = 512;
  const auto counted = [](Working& of_shard, task<void> request) -> task<void> {
    ++of_shard.requests;
    co_await std::move(request);
    --of_shard.requests;
    of_shard.answered.notify_one();
  };
  Working& working = working_.of(runtime::Shard::current());
  runtime::Scope asking;
  {
    const runtime::Mutex::Held turn = co_await working.queue.lock();
    for (const auto& [topic_id, indexes] : partitions)
      for (const int32_t index : indexes) {
        while (working.requests == max_requests) co_await working.answered.wait();
        if (runtime::Shard::current().is_turn_long()) co_await runtime::yield();
        asking.spawn(counted(working, work({group, topic_id, index})));
      }
  }
  co_await asking.join();
}

task<void> GroupCoordinators::initialize(int32_t partition, LeaderEpoch epoch, groups::InitializeShareState asked) {
  Working& working = working_.of(runtime::Shard::current());
  const auto [entry, is_first] = working.initializing.emplace(asked.group, epoch);
  if (!is_first) co_return;  // the group retries later
  const auto find_host = [&] {
    Hosts::Host* const host = hosts_.find(partition);
    return host != nullptr && host->partition().leader_epoch() == epoch.value() ? host : nullptr;
  };
  groups::Partitions initialized;
  const auto initialize_one = [&](share::StateKey key) -> task<void> {
    if (find_host() == nullptr) co_return;
    const share::InitializeState request{key, 0,
                                         asked.known_topics.contains(key.topic_id) ? 0 : share::no_start_offset};
    share::StateAnswer answer = co_await shares_.ask(request);
    if (answer.error == ErrorCode::fenced_state_epoch) {  // stale state from a deleted group with the same name
      (void)co_await shares_.ask(share::DeleteState{key});
      answer = co_await shares_.ask(request);
    }
    if (answer.error == ErrorCode::none)
      initialized[key.topic_id].push_back(key.partition);
    else
      log_warning("share group {}: cannot initialize share-partition state: {} {}", key.group,
                  protocol::error_name(answer.error), answer.message);
  };
  co_await for_each_share(asked.group, asked.partitions, initialize_one);
  working.initializing.erase(entry);
  Hosts::Host* const host = find_host();
  if (host == nullptr) co_return;
  for (auto& [topic_id, indexes] : initialized) std::ranges::sort(indexes);
  host->handle([group = asked.group, initialized](groups::CoordinatorShard& coordinator, int64_t now_ms) {
    return coordinator.on_initialized(group, initialized, now_ms);
  });
}

task<void> GroupCoordinators::erase(groups::DeleteShareState asked) {
  Working& working = working_.of(runtime::Shard::current());
  const auto entry = working.erasing.insert(asked.group);
  co_await for_each_share(asked.group, asked.partitions, [this](share::StateKey key) -> task<void> {
    (void)co_await shares_.ask(share::DeleteState{std::move(key)});
  });
  working.erasing.erase(entry);
  working.erased.notify_all();
}

task<Answer> GroupCoordinators::add_shared_topics(groups::Call call, groups::SharedTopicsRequest request) {
  const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
  const int32_t partition = coordinator_partition_of(*image, protocol::offsets_topic, request.group);
  co_return co_await hosts_.at_home(*image, partition, [&]() -> task<Answer> {
    Working& working = working_.of(runtime::Shard::current());
    while (working.erasing.contains(request.group)) co_await working.erased.wait();
    co_return co_await hosts_.ask_here(partition, std::move(call), std::move(request));
  });
}

// --- requests ---

task<Answer> GroupCoordinators::ask(security::Authorized access, groups::Call call, groups::Request request) {
  MOLDAU_ASSERT(access.resource() == security::ResourceType::group);
  if (auto* shared = std::get_if<groups::SharedTopicsRequest>(&request); shared != nullptr && !shared->add.empty())
    return add_shared_topics(std::move(call), std::move(*shared));
  return hosts_.ask(access.name(), std::move(call), std::move(request));
}

task<Answer> GroupCoordinators::fetch_offsets(groups::OffsetFetchGroup request) {
  const std::string group = request.group.group_id;
  co_return co_await hosts_.ask(group, {.version = 10}, std::move(request));
}

task<Answer> GroupCoordinators::verify_and_ask(int32_t partition, groups::Call call,
                                               groups::TransactionalCommit commit) {
  Hosts::Host* const host = hosts_.find(partition);
  if (host == nullptr) co_return fail(hosts_.reason_for_absence(partition));
  const auto guard = co_await verify_transaction(verifier_, host->partition(),
                                                 {.transactional_id = commit.request.transactional_id,
                                                  .producer_id = ProducerId(commit.request.producer_id),
                                                  .producer_epoch = ProducerEpoch(commit.request.producer_epoch),
                                                  .client = support_of_offset_commit(call.version)},
                                                 storage::no_sequence);
  // Old clients do not expect NETWORK_EXCEPTION here; COORDINATOR_LOAD_IN_PROGRESS makes them retry.
  if (!guard)
    co_return fail(guard.error() == ErrorCode::network_exception ? ErrorCode::coordinator_load_in_progress
                                                                 : guard.error());
  commit.verification_guard = *guard;
  co_return co_await hosts_.ask_here(partition, std::move(call), std::move(commit));
}

task<Answer> GroupCoordinators::commit_in_transaction(security::Authorized access, groups::Call call,
                                                      protocol::TxnOffsetCommitRequest request) {
  MOLDAU_ASSERT(access.resource() == security::ResourceType::group);
  const replicas::ReplicaShard& shard = replicas_.shards.of(runtime::Shard::current());
  const metadata::MetadataImagePtr image = shard.image;
  groups::TransactionalCommit commit{std::move(request)};
  if (!must_verify(shard, support_of_offset_commit(call.version)))
    co_return co_await ask(access, std::move(call), std::move(commit));
  const int32_t partition = coordinator_partition_of(*image, protocol::offsets_topic, access.name());
  co_return co_await hosts_.at_home(*image, partition,
                                    [&] { return verify_and_ask(partition, std::move(call), std::move(commit)); });
}

task<ErrorCode> GroupCoordinators::end_transaction(int32_t partition, protocol::TransactionMarker marker) {
  const Answer answer = co_await hosts_.ask_here(partition, {}, marker);
  co_return answer ? std::get<groups::MarkerWritten>(*answer).error_code : answer.error();
}

task<std::vector<GroupCoordinators::Part>> GroupCoordinators::ask_for_groups(
    [[maybe_unused]] security::Authorized access, groups::Call call, const std::vector<std::string>& groups,
    MakeRequest make) {
  const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
  std::map<int32_t, Part> parts;
  std::set<std::string_view> seen;  // deduplicate, so that repeated group ids cannot inflate the response
  for (const std::string& group : groups) {
    if (!seen.insert(group).second) continue;
    parts
        .try_emplace(coordinator_partition_of(*image, protocol::offsets_topic, group),
                     Part{{}, fail(ErrorCode::not_coordinator)})
        .first->second.groups.push_back(group);
  }
  const auto ask_for = [&](int32_t partition, Part& part) -> task<void> {
    part.answer =
        co_await hosts_.at_home(*image, partition, [&] { return hosts_.ask_here(partition, call, make(part.groups)); });
  };
  runtime::Scope asking;
  for (auto& [partition, part] : parts) asking.spawn(ask_for(partition, part));
  co_await asking.join();
  std::vector<Part> answered;
  for (auto& [partition, part] : parts) answered.push_back(std::move(part));
  co_return answered;
}

task<ErrorCode> GroupCoordinators::list(Hosts::TakePage take) {
  return hosts_.list(groups::GroupPage{}, std::move(take));
}

}  // namespace moldau::coordinators
