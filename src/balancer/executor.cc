#include "balancer/executor.h"

namespace moldau::balancer {

using protocol::ErrorCode;

static client::TopicPartition topic_partition(const PartitionId& id) { return {id.topic, id.index}; }

task<client_result<>> Executor::recover(const ClusterModel& model) {
  MOLDAU_CO_TRY(const auto defaults, co_await client::describe_broker_configs(cluster_, std::nullopt, std::nullopt));
  const std::optional<Owner> owner = throttle_owner(defaults);
  // A balancer of the other kind may be alive, as long as something is moving.
  if (!owner || (owner != owner_ && std::ranges::any_of(model.partitions, &Partition::is_moving)))
    co_return client_result<>{};
  MOLDAU_CO_CHECK(co_await throttle_.adopt(model, defaults));
  scheduler_.adopt(model, runtime::Shard::current().now_ms());
  co_return client_result<>{};
}

task<client_result<>> Executor::step(const ClusterModel& model, const Goals& goals, Limits limits, Actions& actions) {
  actions = scheduler_.advance(model, goals, static_cast<size_t>(limits.max_moves), runtime::Shard::current().now_ms());
  MOLDAU_CO_CHECK(co_await cancel(model, actions.cancellations));
  std::vector<Move> active = scheduler_.active_moves();
  if (active.empty()) co_return co_await throttle_.remove();
  MOLDAU_CO_CHECK(co_await throttle_.apply(std::move(active), limits.bytes_per_second));
  MOLDAU_CO_CHECK(co_await start(model, actions));
  std::vector<client::TopicPartition> elections;
  for (const PartitionId& partition : actions.elections) elections.push_back(topic_partition(partition));
  // The scheduler repeats the elections that fail.
  if (!elections.empty())
    MOLDAU_CO_CHECK(co_await client::elect_leaders(cluster_, client::ElectionType::preferred, elections));
  co_return client_result<>{};
}

task<client_result<>> Executor::abort(const ClusterModel& model) {
  std::vector<PartitionId> cancellations;
  for (const Move& move : scheduler_.active_moves()) {
    const Partition* partition = model.find(move.partition);
    if (partition != nullptr && without(partition->replicas, partition->removing) == move.to)
      cancellations.push_back(move.partition);
  }
  MOLDAU_CO_CHECK(co_await cancel(model, std::move(cancellations)));
  scheduler_ = {};
  co_return co_await throttle_.remove();
}

// A partition's error means that its move has completed in the meantime, or that the controller considers the
// cancellation unsafe. Either way, the next model shows the outcome.
task<client_result<>> Executor::cancel(const ClusterModel& model, std::vector<PartitionId> partitions) {
  // A move between log directories is canceled by naming the current directory.
  for (const PartitionId& id : partitions)
    for (const Partition* partition = model.find(id); const ReplicaLog& log : partition->logs)
      if (!log.is_future && partition->find_log(log.broker, true) != nullptr)
        (void)co_await client::move_replica(cluster_, id.topic, id.index, model.find(log.broker)->disks[log.disk].path,
                                            log.broker);
  std::erase_if(partitions, [&](const PartitionId& id) { return !can_cancel(*model.find(id)); });
  std::vector<client::NewPartitionReassignment> cancellations;
  for (const PartitionId& partition : partitions) cancellations.push_back({topic_partition(partition), std::nullopt});
  MOLDAU_CO_TRY(const auto errors, co_await client::reassign(cluster_, std::move(cancellations)));
  // A cancellation leaves the replicas that were being removed last, which can change the preferred leader.
  std::vector<client::NewPartitionReassignment> original_orders;
  for (const Move& move : scheduler_.active_moves())
    if (std::ranges::count(partitions, move.partition) > 0 &&
        std::ranges::count(errors, topic_partition(move.partition), &client::PartitionError::partition) == 0)
      original_orders.push_back({topic_partition(move.partition), move.from});
  MOLDAU_CO_CHECK(
      co_await client::reassign(cluster_, std::move(original_orders), client::ReplicationFactor::must_stay));
  co_return client_result<>{};
}

// A broker that does not have the replica yet responds with REPLICA_NOT_AVAILABLE, but remembers the directory
// (KIP-113). Left to itself, it would choose the directory with the fewest partitions, however full.
task<client_result<>> choose_directories(client::Cluster& cluster, const ClusterModel& model, const Move& move) {
  for (const Move::Directory& directory : move.directories) {
    if (model.find(directory.broker)->disks.size() < 2) continue;
    const auto moved = co_await client::move_replica(cluster, move.partition.topic, move.partition.index,
                                                     directory.path, directory.broker);
    if (!moved && moved.error().code != ErrorCode::replica_not_available) co_return moved;
  }
  co_return client_result<>{};
}

task<client_result<>> Executor::start(const ClusterModel& model, Actions& actions) {
  std::vector<client::NewPartitionReassignment> targets;
  std::vector<client::PartitionError> errors;
  for (const Move& move : actions.starts) {
    const auto chosen = co_await choose_directories(cluster_, model, move);
    if (chosen)
      targets.push_back({topic_partition(move.partition), move.to});
    else
      errors.push_back({topic_partition(move.partition), chosen.error()});
  }
  MOLDAU_CO_TRY(const auto rejected,
                co_await client::reassign(cluster_, std::move(targets), client::ReplicationFactor::must_stay));
  errors.insert(errors.end(), rejected.begin(), rejected.end());
  for (const Move& move : actions.starts) scheduler_.record_accepted(move.partition);
  for (const auto& [partition, error] : errors) {
    const PartitionId id{partition.topic, partition.partition};
    scheduler_.record_rejected(id);
    if (error.code != ErrorCode::unknown_topic_or_partition)
      actions.abandoned.emplace_back(id, Problem{error.message, error.advice});
  }
  co_return client_result<>{};
}

}  // namespace moldau::balancer
