#include "balancer/planner/cluster_model.h"

#include "base/assert.h"

namespace moldau::balancer {

BrokerIds without(BrokerIds ids, const BrokerIds& excluded) {
  std::erase_if(ids, [&](int32_t id) { return contains(excluded, id); });
  return ids;
}

int64_t Disk::headroom_bytes(int32_t percent) const {
  constexpr int64_t unlimited = INT64_MAX / 2;
  if (total_bytes <= 0 || free_bytes < 0) return unlimited;
  return std::min(unlimited, free_bytes - total_bytes / 100 * (100 - percent));
}

const ReplicaLog* Partition::find_log(int32_t broker, bool is_future) const {
  for (const ReplicaLog& log : logs)
    if (log.broker == broker && log.is_future == is_future) return &log;
  return nullptr;
}

bool Partition::is_leaving(const ReplicaLog& log) const {
  return !log.is_future && (contains(removing, log.broker) || find_log(log.broker, true) != nullptr);
}

int64_t Partition::missing_bytes(int32_t broker, bool is_future) const {
  const ReplicaLog* log = find_log(broker, is_future);
  return std::max<int64_t>(0, size_bytes - (log == nullptr ? 0 : log->size_bytes));
}

int64_t Partition::copied_percent() const {
  int64_t max_missing_bytes = 0;
  for (const int32_t broker : adding) max_missing_bytes = std::max(max_missing_bytes, missing_bytes(broker));
  for (const ReplicaLog& log : logs)
    if (log.is_future) max_missing_bytes = std::max(max_missing_bytes, missing_bytes(log.broker, true));
  return size_bytes == 0 ? 100 : (size_bytes - max_missing_bytes) * 100 / size_bytes;
}

const Broker* ClusterModel::find(int32_t broker) const {
  const auto found = std::ranges::lower_bound(brokers, broker, {}, &Broker::id);
  return found != brokers.end() && found->id == broker ? &*found : nullptr;
}

const Partition* ClusterModel::find(const PartitionId& partition) const {
  const auto found = std::ranges::lower_bound(partitions, partition, {}, &Partition::id);
  return found != partitions.end() && found->id == partition ? &*found : nullptr;
}

size_t ClusterModel::position_of(int32_t broker) const {
  const Broker* found = find(broker);
  MOLDAU_ASSERT(found != nullptr);
  return static_cast<size_t>(found - brokers.data());
}

std::vector<std::string> ClusterModel::topic_names() const {
  std::vector<std::string> names;
  for (const Partition& partition : partitions)
    if (names.empty() || names.back() != partition.id.topic) names.push_back(partition.id.topic);
  return names;
}

void BrokerLoad::add(const Partition& partition, bool is_leader) {
  ++replicas;
  leaders += is_leader ? 1 : 0;
  size_bytes += partition.size_bytes;
  bytes_per_second += partition.bytes_per_second;
}

std::vector<BrokerLoad> broker_loads(const ClusterModel& model) {
  std::vector<BrokerLoad> loads(model.brokers.size());
  for (const Partition& partition : model.partitions)
    for (const int32_t broker : partition.replicas)
      if (!contains(partition.adding, broker))
        loads[model.position_of(broker)].add(partition, broker == partition.leader);
  return loads;
}

}  // namespace moldau::balancer
