#include "coordinators/group_coordinators.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/log.h"
#include "coordinators/record_batches.h"
#include "coordinators/surviving_ends.h"
#include "protocol/topic_name.h"
#include "replicas/partition.h"
#include "runtime/backoff.h"
#include "storage/log/log_integrity.h"

namespace moldau::coordinators {

using protocol::ErrorCode;
using replicas::Partition;
using replicas::ReplicaShard;
using runtime::task;
using GroupResult = GroupCoordinators::Hosts::Result;

static groups::GroupConfig group_config(const metadata::GroupsConfig& from, const runtime::MemoryPlan& plan) {
  groups::GroupConfig to;
  to.min_session_timeout_ms = from.group_min_session_timeout_ms;
  to.max_session_timeout_ms = from.group_max_session_timeout_ms;
  to.initial_rebalance_delay_ms = from.group_initial_rebalance_delay_ms;
  to.max_group_size = from.group_max_size;
  to.offset_metadata_max_length = from.offset_metadata_max_bytes;
  to.offsets_retention_ms = from.offsets_retention_ms;
  to.offsets_retention_check_interval_ms = from.offsets_retention_check_interval_ms;
  to.reads_added_partitions_from_start = from.reads_added_partitions_from_start;
  to.max_classic_group_bytes = plan.describe_responses_bytes;
  to.consumer = from.consumer;
  to.share = from.share;
  to.streams = from.streams;
  return to;
}

static CoordinatorAppender::Batch encode(const groups::Append& append, int64_t now_ms) {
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
                                     ShareCoordinators& share_coordinators)
    : replicas_(replicas),
      verifier_(verifier),
      share_coordinators_(share_coordinators),
      hosts_(replicas, protocol::offsets_topic),
      operations_(replicas.environment.shards(),
                  [](const runtime::Shard&) { return std::make_unique<ShareStateOperations>(); }),
      unchecked_(replicas.environment.shards(),
                 [](const runtime::Shard&) { return std::make_unique<UncheckedPartitions>(); }) {}

// --- leadership changes ---

GroupCoordinators::Hosts::Host* GroupCoordinators::find_host(int32_t partition, LeaderEpoch epoch) const {
  Hosts::Host* const host = hosts_.find(partition);
  return host != nullptr && host->partition().leader_epoch() == epoch.value() ? host : nullptr;
}

task<void> GroupCoordinators::opened(ReplicaShard& shard, Partition& partition,
                                     const metadata::Partition& registration) {
  if (partition.topic() != protocol::offsets_topic ||
      !(partition.had_power_loss() || partition.log().corruption().has_lost_tail()))
    return runtime::ready();
  // Brokers that were back sooner may have begun new epochs. No commit is newer than the fencing of a replica that is
  // still eligible.
  const bool was_fenced_in_sync = image_when_fenced_ && registration.may_be_elected(replicas_.config.node_id.value());
  unchecked_.of(shard.shard)[partition.index()] = {.image = was_fenced_in_sync ? image_when_fenced_ : shard.image};
  return runtime::ready();
}

GroupCoordinators::Unchecked* GroupCoordinators::find_unchecked(ReplicaShard& shard, Partition& partition) {
  UncheckedPartitions& all = unchecked_.of(shard.shard);
  const auto found = partition.topic() == protocol::offsets_topic ? all.find(partition.index()) : all.end();
  if (found == all.end()) return nullptr;
  const Offset end = partition.log().log_end_offset();
  if (found->second.followed_from.value_or(end) == end) return &found->second;
  all.erase(found);
  return nullptr;
}

task<void> GroupCoordinators::became_follower(ReplicaShard& shard, Partition& partition) {
  if (Unchecked* unchecked = find_unchecked(shard, partition)) {
    const bool has_leader = partition.leader_id() != metadata::no_leader;
    unchecked->followed_from = has_leader ? std::optional(partition.log().log_end_offset()) : std::nullopt;
  }
  return runtime::ready();
}

task<void> GroupCoordinators::check_offsets(ReplicaShard& shard, int32_t partition, LeaderEpoch epoch,
                                            metadata::MetadataImagePtr before) {
  // A partition that stays without a leader must not keep a group from the others.
  constexpr int64_t max_withheld_ms = 30'000;
  hosts_.find(partition)->handle([](groups::CoordinatorShard& coordinator, int64_t now_ms) {
    coordinator.suspect_offsets(now_ms + max_withheld_ms);
    return groups::Output{};
  });
  bool has_rewound = false;
  runtime::Backoff backoff({.initial_ms = 5, .max_ms = 1000});
  while (Hosts::Host* host = find_host(partition, epoch)) {
    if (std::optional<groups::SurvivingEnds> suspects = host->machine().suspect_partitions()) {
      // After another power loss, nothing would show that an unflushed correction is missing.
      const std::shared_ptr<storage::Log> log = host->partition().shared_log();
      if (has_rewound && log->recovery_point() < log->log_end_offset()) (void)co_await log->flush();
      if (suspects->empty()) co_return;
      const groups::SurvivingEnds ends = co_await find_surviving_ends(shard, *before, std::move(*suspects));
      if (host = find_host(partition, epoch); host == nullptr) co_return;
      host->handle([&](groups::CoordinatorShard& coordinator, int64_t now_ms) {  // runs now: the host has loaded
        groups::Output output = coordinator.on_surviving_ends(ends, now_ms);
        has_rewound = has_rewound || !output.appends.empty();
        return output;
      });
    }
    co_await backoff.wait();
  }
}

task<void> GroupCoordinators::became_leader(ReplicaShard& shard, Partition& partition) {
  if (partition.topic() != protocol::offsets_topic || is_stopped_) return runtime::ready();
  const auto factory = [this] {
    return groups::CoordinatorShard(
        group_config(replicas_.config.groups, replicas_.environment.memory_plan()),
        [this] { return replicas_.environment.random(); },
        [this] { return replicas_.shards.of(runtime::Shard::current()).image; });
  };
  const auto on_side_effects = [this, index = partition.index(),
                                epoch = LeaderEpoch(partition.leader_epoch())](groups::Output& output) {
    runtime::Scope& operations = operations_.of(runtime::Shard::current()).tasks;
    for (groups::InitializeShareState& command : output.share_states_to_initialize)
      operations.spawn(initialize_share_state(index, epoch, std::move(command)));
    for (groups::DeleteShareState& command : output.share_states_to_delete)
      operations.spawn(delete_share_state(std::move(command)));
  };
  hosts_.start(std::make_unique<Hosts::Host>(replicas_.environment, partition,
                                             replicas_.config.groups.offsets_commit_timeout_ms, encode, factory,
                                             on_side_effects));
  if (const Unchecked* unchecked = find_unchecked(shard, partition))
    operations_.of(shard.shard)
        .tasks.spawn(check_offsets(shard, partition.index(), LeaderEpoch(partition.leader_epoch()), unchecked->image));
  unchecked_.of(shard.shard).erase(partition.index());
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
  is_stopped_ = true;  // Set first, so that a concurrent metadata update cannot start another coordinator.
  co_await hosts_.stop_all();
  co_await operations_.on_all([](ShareStateOperations& operations) { return operations.tasks.join(); });
}

// --- share groups ---

task<void> GroupCoordinators::for_each_share_partition(const std::string& group, const groups::Partitions& partitions,
                                                       std::function<task<void>(share::SharePartitionKey)> work) {
  constexpr size_t max_requests = 512;
  const auto track_in_flight = [](ShareStateOperations& shard_operations, task<void> request) -> task<void> {
    ++shard_operations.in_flight_requests;
    co_await std::move(request);
    --shard_operations.in_flight_requests;
    shard_operations.completed.notify_one();
  };
  ShareStateOperations& operations = operations_.of(runtime::Shard::current());
  runtime::Scope scope;
  {
    const runtime::Mutex::Guard lock = co_await operations.fifo_mutex.lock();
    for (const auto& [topic_id, indexes] : partitions)
      for (const int32_t index : indexes) {
        while (operations.in_flight_requests == max_requests) co_await operations.completed.wait();
        if (runtime::Shard::current().should_yield()) co_await runtime::yield();
        scope.spawn(track_in_flight(operations, work({group, topic_id, index})));
      }
  }
  co_await scope.join();
}

task<void> GroupCoordinators::initialize_share_state(int32_t partition, LeaderEpoch epoch,
                                                     groups::InitializeShareState command) {
  ShareStateOperations& operations = operations_.of(runtime::Shard::current());
  const auto [entry, is_first] = operations.initializing_groups.emplace(command.group, epoch);
  if (!is_first) co_return;  // an initialization is already in progress; the group coordinator retries later
  groups::Partitions initialized;
  // NOLINTNEXTLINE(*-capturing-lambda-coroutines): the closure outlives the task
  const auto initialize_one = [&](share::SharePartitionKey key) -> task<void> {
    if (find_host(partition, epoch) == nullptr) co_return;
    const share::InitializeState request{key, 0,
                                         command.known_topics.contains(key.topic_id) ? 0 : share::no_start_offset};
    share::StateResult response = co_await share_coordinators_.send(request);
    if (response.error == ErrorCode::fenced_state_epoch) {  // stale state from a deleted group with the same name
      (void)co_await share_coordinators_.send(share::DeleteState{key});
      response = co_await share_coordinators_.send(request);
    }
    if (response.error == ErrorCode::none)
      initialized[key.topic_id].push_back(key.partition);
    else
      log_warning("share group {}: cannot initialize share-partition state: {} {}", key.group,
                  protocol::error_name(response.error), response.message);
  };
  co_await for_each_share_partition(command.group, command.partitions, initialize_one);
  operations.initializing_groups.erase(entry);
  Hosts::Host* const host = find_host(partition, epoch);
  if (host == nullptr) co_return;
  for (auto& [topic_id, indexes] : initialized) std::ranges::sort(indexes);
  host->handle([group = command.group, initialized](groups::CoordinatorShard& coordinator, int64_t now_ms) {
    return coordinator.on_initialized(group, initialized, now_ms);
  });
}

task<void> GroupCoordinators::delete_share_state(groups::DeleteShareState command) {
  ShareStateOperations& operations = operations_.of(runtime::Shard::current());
  const auto entry = operations.deleting_groups.insert(command.group);
  // NOLINTNEXTLINE(*-capturing-lambda-coroutines): the closure outlives the task
  const auto delete_one = [this](share::SharePartitionKey key) -> task<void> {
    (void)co_await share_coordinators_.send(share::DeleteState{std::move(key)});
  };
  co_await for_each_share_partition(command.group, command.partitions, delete_one);
  operations.deleting_groups.erase(entry);
  operations.deletion_completed.notify_all();
}

task<GroupResult> GroupCoordinators::add_share_topics(groups::Call call, groups::ShareGroupTopicsRequest request) {
  const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
  const int32_t partition = coordinator_partition_of(*image, protocol::offsets_topic, request.group);
  // NOLINTNEXTLINE(*-capturing-lambda-coroutines): the closure outlives the task
  co_return co_await hosts_.on_owning_shard(*image, partition, [&]() -> task<GroupResult> {
    ShareStateOperations& operations = operations_.of(runtime::Shard::current());
    while (operations.deleting_groups.contains(request.group)) co_await operations.deletion_completed.wait();
    co_return co_await hosts_.submit_local(partition, std::move(call), std::move(request));
  });
}

// --- requests ---

// A deposed coordinator does not know the offsets that its successor has committed. An exactly-once processor that
// resumed from older ones would process records twice, and nothing would fence it.
task<GroupResult> GroupCoordinators::fetch_stable_offsets(std::string_view group, groups::Call call,
                                                          groups::Request request) {
  const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
  const int32_t index = coordinator_partition_of(*image, protocol::offsets_topic, group);
  // NOLINTNEXTLINE(*-capturing-lambda-coroutines): the closure outlives the task
  co_return co_await hosts_.on_owning_shard(*image, index, [&]() -> task<GroupResult> {
    if (Hosts::Host* const host = hosts_.find(index); host != nullptr && host->partition().may_serve_as_leader()) {
      const bool is_confirmed = co_await host->partition().confirm_leadership(Partition::Proof::metadata_or_isr);
      if (!is_confirmed) co_return fail(ErrorCode::not_coordinator);
    }
    co_return co_await hosts_.submit_local(index, std::move(call), std::move(request));
  });
}

task<GroupResult> GroupCoordinators::submit(security::Authorized access, groups::Call call, groups::Request request) {
  MOLDAU_ASSERT(access.resource() == security::ResourceType::group);
  if (auto* share_request = std::get_if<groups::ShareGroupTopicsRequest>(&request);
      share_request != nullptr && !share_request->add.empty())
    return add_share_topics(std::move(call), std::move(*share_request));
  if (const auto* fetch = std::get_if<groups::OffsetFetchGroup>(&request); fetch != nullptr && fetch->require_stable)
    return fetch_stable_offsets(access.name(), std::move(call), std::move(request));
  return hosts_.submit(access.name(), std::move(call), std::move(request));
}

task<GroupResult> GroupCoordinators::fetch_offsets(groups::OffsetFetchGroup request) {
  const std::string group = request.group.group_id;
  co_return co_await hosts_.submit(group, {.version = 10}, std::move(request));
}

task<GroupResult> GroupCoordinators::mirror(groups::MirroredOffsets request) {
  const std::string group = request.group;
  co_return co_await hosts_.submit(group, {.memory_alarm = replicas_.environment.memory_alarm()}, std::move(request));
}

task<GroupResult> GroupCoordinators::verify_and_submit(int32_t partition, groups::Call call,
                                                       groups::TransactionalCommit commit) {
  Hosts::Host* const host = hosts_.find(partition);
  if (host == nullptr) co_return fail(hosts_.no_coordinator_error(partition));
  const auto guard = co_await verify_transaction(verifier_, host->partition(),
                                                 {.transactional_id = commit.request.transactional_id,
                                                  .producer_id = ProducerId(commit.request.producer_id),
                                                  .producer_epoch = ProducerEpoch(commit.request.producer_epoch),
                                                  .client_support = offset_commit_transaction_support(call.version)},
                                                 storage::no_sequence);
  // Old clients do not expect NETWORK_EXCEPTION here; COORDINATOR_LOAD_IN_PROGRESS makes them retry.
  if (!guard)
    co_return fail(guard.error() == ErrorCode::network_exception ? ErrorCode::coordinator_load_in_progress
                                                                 : guard.error());
  commit.verification_guard = *guard;
  co_return co_await hosts_.submit_local(partition, std::move(call), std::move(commit));
}

task<GroupResult> GroupCoordinators::commit_in_transaction(security::Authorized access, groups::Call call,
                                                           protocol::TxnOffsetCommitRequest request) {
  MOLDAU_ASSERT(access.resource() == security::ResourceType::group);
  const replicas::ReplicaShard& shard = replicas_.shards.of(runtime::Shard::current());
  const metadata::MetadataImagePtr image = shard.image;
  groups::TransactionalCommit commit{std::move(request)};
  if (!must_verify(shard, offset_commit_transaction_support(call.version)))
    co_return co_await submit(access, std::move(call), std::move(commit));
  const int32_t partition = coordinator_partition_of(*image, protocol::offsets_topic, access.name());
  co_return co_await hosts_.on_owning_shard(
      *image, partition, [&] { return verify_and_submit(partition, std::move(call), std::move(commit)); });
}

task<ErrorCode> GroupCoordinators::end_transaction(int32_t partition, protocol::TransactionMarker marker) {
  const GroupResult response = co_await hosts_.submit_local(partition, {}, marker);
  co_return response ? std::get<groups::WriteMarkerResult>(*response).error_code : response.error();
}

task<std::vector<GroupCoordinators::PartialResult>> GroupCoordinators::submit_for_groups(
    [[maybe_unused]] security::Authorized access, groups::Call call, const std::vector<std::string>& groups,
    RequestFactory make_request) {
  const metadata::MetadataImagePtr image = replicas_.shards.of(runtime::Shard::current()).image;
  std::map<int32_t, PartialResult> parts;
  std::set<std::string_view> seen;  // deduplicate, so that repeated group ids cannot inflate the response
  for (const std::string& group : groups) {
    if (!seen.insert(group).second) continue;
    parts
        .try_emplace(coordinator_partition_of(*image, protocol::offsets_topic, group),
                     PartialResult{{}, fail(ErrorCode::not_coordinator)})
        .first->second.groups.push_back(group);
  }
  // NOLINTNEXTLINE(*-capturing-lambda-coroutines): the closure outlives the task
  const auto submit_part = [&](int32_t partition, PartialResult& part) -> task<void> {
    part.response = co_await hosts_.on_owning_shard(
        *image, partition, [&] { return hosts_.submit_local(partition, call, make_request(part.groups)); });
  };
  runtime::Scope scope;
  for (auto& [partition, part] : parts) scope.spawn(submit_part(partition, part));
  co_await scope.join();
  std::vector<PartialResult> completed;
  for (auto& [partition, part] : parts) completed.push_back(std::move(part));
  co_return completed;
}

task<void> GroupCoordinators::visit_groups(VisitGroups visit) const {
  return hosts_.visit_in_slices(
      [visit = std::move(visit)](const groups::CoordinatorShard& coordinator, std::string first) {
        const groups::GroupRange range = coordinator.slice_from(std::move(first));
        visit(coordinator, range);
        return range.end;
      });
}

task<ErrorCode> GroupCoordinators::list(Hosts::PageHandler on_page) {
  return hosts_.list(groups::ListGroupsPageRequest{}, std::move(on_page));
}

}  // namespace moldau::coordinators
