#include "balancer/planner/placement.h"

#include <map>
#include <tuple>

#include "base/assert.h"

namespace moldau::balancer {

Placement::Placement(const ClusterModel& model, const Goals& goals) : model_(model), loads_(model.brokers.size()) {
  std::map<std::optional<std::string>, size_t> rack_numbers;
  for (const Broker& broker : model.brokers) {
    if (broker.accepts_replicas() && !contains(goals.drained_brokers, broker.id)) eligible_.push_back(racks_.size());
    racks_.push_back(rack_numbers.try_emplace(broker.rack, rack_numbers.size()).first->second);
    std::vector<int64_t>& headroom = headroom_bytes_.emplace_back();
    for (const Disk& disk : broker.disks)
      headroom.push_back(disk.is_cordoned ? -1 : disk.headroom_bytes(goals.target_disk_percent()));
  }
  for (size_t index = 0; index < model.partitions.size(); ++index) {
    const Partition& partition = model.partitions[index];
    const bool is_same_topic = index > 0 && model.partitions[index - 1].id.topic == partition.id.topic;
    topics_.push_back(is_same_topic ? topics_.back() : index);
    std::vector<Replica>& replicas = replicas_.emplace_back();
    for (const int32_t broker : without(partition.replicas, partition.removing))
      account(index, replicas.emplace_back(model.position_of(broker)), 1);
  }
}

bool Placement::hosts(size_t partition, size_t broker) const {
  return std::ranges::find(replicas_[partition], broker, &Replica::broker) != replicas_[partition].end();
}

Item Placement::item(size_t partition, size_t broker) const {
  return {
      partition, broker, {1, model_.partitions[partition].size_bytes, model_.partitions[partition].bytes_per_second}};
}

int Placement::rack_conflicts(const Item& replica, size_t broker) const {
  return static_cast<int>(std::ranges::count_if(replicas_[replica.partition], [&](const Replica& other) {
    return other.broker != replica.broker && racks_[other.broker] == racks_[broker];
  }));
}

std::optional<size_t> Placement::find_disk(const Item& replica, size_t broker) const {
  const std::vector<int64_t>& headroom = headroom_bytes_[broker];
  const auto largest = std::ranges::max_element(headroom);
  if (largest == headroom.end() || *largest < replica.weight[by_size]) return std::nullopt;
  return static_cast<size_t>(largest - headroom.begin());
}

std::optional<size_t> Placement::find_broker(const Item& replica, int max_rack_conflicts) const {
  std::optional<std::tuple<int, double, size_t>> best;
  for (const size_t broker : eligible_) {
    const int conflicts = rack_conflicts(replica, broker);
    if (conflicts > max_rack_conflicts || hosts(replica.partition, broker) || !find_disk(replica, broker)) continue;
    double load = 0;  // emphasizes the dimensions in which the replica is heavy
    for (const Dimension dimension : dimensions) {
      const auto total = static_cast<double>(total_load_[dimension] + 1);
      load += static_cast<double>(loads_[broker][dimension]) / total * static_cast<double>(replica.weight[dimension]) /
              total;
    }
    if (const std::tuple rank(conflicts, load, broker); !best || rank < *best) best = rank;
  }
  return best ? std::optional(std::get<size_t>(*best)) : std::nullopt;
}

void Placement::move_replica(const Item& replica, size_t to) {
  Replica& slot = *std::ranges::find(replicas_[replica.partition], replica.broker, &Replica::broker);
  const std::optional<size_t> disk = find_disk(replica, to);
  MOLDAU_ASSERT(disk.has_value());
  const bool undoes_move =
      to != replica.broker && contains(model_.partitions[replica.partition].replicas, model_.brokers[to].id);
  account(replica.partition, slot, -1);
  slot = {to, undoes_move ? std::nullopt : disk};
  account(replica.partition, slot, 1);
}

void Placement::move_leader(size_t partition, size_t to) {
  std::vector<Replica>& replicas = replicas_[partition];
  std::swap(replicas.front(), *std::ranges::find(replicas, to, &Replica::broker));
}

void Placement::account(size_t partition, const Replica& replica, int sign) {
  const Weight weight = item(partition, replica.broker).weight;
  for (const Dimension dimension : dimensions) {
    loads_[replica.broker][dimension] += sign * weight[dimension];
    total_load_[dimension] += sign * weight[dimension];
  }
  if (replica.new_disk) headroom_bytes_[replica.broker][*replica.new_disk] -= sign * weight[by_size];
}

}  // namespace moldau::balancer
