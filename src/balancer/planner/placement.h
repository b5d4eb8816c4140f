// Placement: the planner's working copy of the replica assignment, with the rack and disk space rules. Brokers and
// partitions are identified by their positions in the ClusterModel. Pure.
#pragma once

#include "balancer/planner/local_search.h"
#include "balancer/planner/plan.h"

namespace moldau::balancer {

class Placement {
 public:
  struct Replica {
    size_t broker = 0;
    std::optional<size_t> new_disk;  // set if the replica has to be copied
  };

  // `model` must outlive this object.
  Placement(const ClusterModel& model, const Goals& goals);

  // The brokers that may receive replicas.
  [[nodiscard]] const std::vector<size_t>& eligible_brokers() const { return eligible_; }
  [[nodiscard]] bool is_eligible(size_t broker) const { return std::ranges::binary_search(eligible_, broker); }
  [[nodiscard]] const std::vector<Replica>& replicas(size_t partition) const { return replicas_[partition]; }
  [[nodiscard]] bool hosts(size_t partition, size_t broker) const;
  [[nodiscard]] Item item(size_t partition, size_t broker) const;

  // How many of the partition's other replicas are in the rack of `broker`.
  [[nodiscard]] int rack_conflicts(const Item& replica, size_t broker) const;
  // The broker's uncordoned disk with the most space, if the replica fits there.
  [[nodiscard]] std::optional<size_t> find_disk(const Item& replica, size_t broker) const;
  // The least loaded of the brokers that have space and the fewest rack conflicts, at most `max_rack_conflicts`.
  [[nodiscard]] std::optional<size_t> find_broker(const Item& replica, int max_rack_conflicts) const;
  // The topic of each partition, as a number.
  [[nodiscard]] const std::vector<size_t>& topics() const { return topics_; }

  // Moves a replica to find_disk() of broker `to`, which may be its current broker.
  void move_replica(const Item& replica, size_t to);
  void move_leader(size_t partition, size_t to);

 private:
  // Adds a replica to the totals (`sign` 1), or removes it (-1).
  void account(size_t partition, const Replica& replica, int sign);

  const ClusterModel& model_;
  std::vector<size_t> eligible_;
  std::vector<std::vector<Replica>> replicas_;  // by partition, the preferred leader first
  std::vector<size_t> topics_;                  // by partition
  std::vector<size_t> racks_;                   // by broker
  std::vector<Weight> loads_;                   // by broker
  Weight total_load_{};
  // By broker and disk. A departing replica adds nothing, because its files are deleted only some time after its move.
  std::vector<std::vector<int64_t>> headroom_bytes_;
};

}  // namespace moldau::balancer
