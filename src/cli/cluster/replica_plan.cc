#include "cli/cluster/replica_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>

#include "base/assert.h"

namespace moldau::cli {

void apply_reassignments(std::vector<client::TopicMetadata>& topics,
                         const std::vector<client::Reassignment>& reassignments) {
  for (client::TopicMetadata& topic : topics)
    for (size_t index = 0; index < topic.partitions.size(); ++index) {
      const client::TopicPartition topic_partition{topic.name, static_cast<int32_t>(index)};
      for (const auto& reassignment :
           std::ranges::equal_range(reassignments, topic_partition, {}, &client::Reassignment::partition))
        std::erase_if(topic.partitions[index].replicas, [&](int32_t replica) {
          return std::ranges::find(reassignment.removing_replicas, replica) != reassignment.removing_replicas.end();
        });
    }
}

namespace {

using Replicas = std::vector<int32_t>;
constexpr int32_t vacant_slot = -1;

class ReplicaPlanner {
 public:
  ReplicaPlanner(const client::ClusterDescription& cluster, const PlacementGoal& goal) : goal_(goal) {
    for (const auto& broker : cluster.brokers) racks_[broker.id] = broker.rack;
  }

  void count_replicas(const std::string& topic, const Replicas& replicas) {
    for (size_t i = 0; i < replicas.size(); ++i) {
      if (replicas[i] == vacant_slot) continue;
      ++replica_counts_[replicas[i]];
      ++topic_replica_counts_[{topic, replicas[i]}];
      if (i == 0) ++topic_leader_counts_[{topic, replicas[i]}], ++leader_counts_[replicas[i]];
    }
  }

  // Returns the replica list with retained replicas in their original positions and `vacant_slot` in each position to
  // be filled.
  [[nodiscard]] Replicas remove_evicted_replicas(Replicas replicas) const {
    const size_t factor = goal_.replication_factor.value_or(replicas.size());
    for (int32_t& replica : replicas)
      if (goal_.evicted_brokers.contains(replica)) replica = vacant_slot;
    while (replicas.size() > factor) {
      const auto first_vacancy = std::ranges::find(replicas, vacant_slot);
      replicas.erase(first_vacancy == replicas.end() ? std::prev(first_vacancy) : first_vacancy);
    }
    replicas.resize(factor, vacant_slot);
    return replicas;
  }

  // Fills the vacant slots. Returns false if there are too few brokers.
  [[nodiscard]] bool fill_vacant_slots(const std::string& topic, Replicas& replicas) {
    Replicas added;
    while (std::ranges::count(replicas, vacant_slot) > std::ssize(added)) {
      const auto chosen = choose_broker(topic, replicas, added);
      if (!chosen) return false;
      added.push_back(*chosen);
    }
    if (added.empty()) return true;
    // The first replica is the preferred leader, so order the new replicas to balance leadership too.
    std::ranges::sort(added, {}, [&](int32_t broker) {
      return std::tuple(topic_leader_counts_[{topic, broker}], leader_counts_[broker], broker);
    });
    auto next = added.begin();
    for (int32_t& replica : replicas)
      if (replica == vacant_slot) replica = *next++;
    if (replicas.front() == added.front())
      ++topic_leader_counts_[{topic, added.front()}], ++leader_counts_[added.front()];
    for (const int32_t broker : added) ++replica_counts_[broker], ++topic_replica_counts_[{topic, broker}];
    return true;
  }

 private:
  std::optional<int32_t> choose_broker(const std::string& topic, const Replicas& kept, const Replicas& added) {
    using Cost = std::tuple<int64_t, int64_t, int64_t, int32_t>;
    std::optional<Cost> best;
    for (const int32_t broker : goal_.target_brokers) {
      const auto contains_broker = [&](const Replicas& list) { return std::ranges::find(list, broker) != list.end(); };
      if (contains_broker(kept) || contains_broker(added)) continue;
      const auto is_in_same_rack = [&](int32_t other) {
        return other != vacant_slot && racks_[other] == racks_[broker];
      };
      const int64_t same_rack_count =
          std::ranges::count_if(kept, is_in_same_rack) + std::ranges::count_if(added, is_in_same_rack);
      const Cost cost{same_rack_count, topic_replica_counts_[{topic, broker}], replica_counts_[broker], broker};
      if (!best || cost < *best) best = cost;
    }
    return best ? std::optional(std::get<int32_t>(*best)) : std::nullopt;
  }

  const PlacementGoal& goal_;
  std::map<int32_t, std::optional<std::string>> racks_;
  std::map<int32_t, int64_t> replica_counts_;  // number of replicas on each broker
  std::map<int32_t, int64_t> leader_counts_;   // number of preferred leaders on each broker
  std::map<std::pair<std::string, int32_t>, int64_t> topic_replica_counts_;
  std::map<std::pair<std::string, int32_t>, int64_t> topic_leader_counts_;
};

}  // namespace

result<std::vector<ReplicaMove>, std::string> plan_moves(const client::ClusterDescription& cluster,
                                                         const std::vector<client::TopicMetadata>& topics,
                                                         const PlacementGoal& goal) {
  for (const int32_t broker : goal.target_brokers) MOLDAU_ASSERT(!goal.evicted_brokers.contains(broker));
  ReplicaPlanner planner(cluster, goal);
  std::vector<ReplicaMove> moves;
  for (const client::TopicMetadata& topic : topics) {
    const bool is_selected = !goal.topics || goal.topics->contains(topic.name);
    for (size_t index = 0; index < topic.partitions.size(); ++index) {
      const Replicas& replicas = topic.partitions[index].replicas;
      Replicas kept = is_selected ? planner.remove_evicted_replicas(replicas) : replicas;
      planner.count_replicas(topic.name, kept);
      if (kept != replicas) moves.push_back({{topic.name, static_cast<int32_t>(index)}, replicas, std::move(kept)});
    }
  }
  for (ReplicaMove& move : moves)
    if (!planner.fill_vacant_slots(move.partition.topic, move.to))
      return fail(fmt::format("{}-{} needs {} replicas, but there are too few eligible brokers", move.partition.topic,
                              move.partition.partition, move.to.size()));
  return moves;
}

bool has_completed(const ReplicaMove& move, const std::vector<int32_t>& replicas,
                   std::optional<int32_t> drained_broker) {
  return drained_broker ? std::ranges::count(replicas, *drained_broker) == 0
                        : std::ranges::is_permutation(replicas, move.to);
}

}  // namespace moldau::cli
