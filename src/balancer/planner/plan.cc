#include "balancer/planner/plan.h"

#include <fmt/format.h>

#include <climits>

#include "balancer/planner/placement.h"
#include "balancer/planner/topic_spread.h"
#include "base/human_readable.h"

namespace moldau::balancer {

namespace {

// New replicas fetch from the leader.
bool is_movable(const Partition& partition) { return partition.leader >= 0 && !partition.is_reassigning(); }

class PlacementSpace : public SearchSpace {
 public:
  PlacementSpace(Placement& placement, const std::vector<bool>& is_pinned, TopicSpread& topics)
      : placement_(placement), is_pinned_(is_pinned), topics_(topics) {}

  [[nodiscard]] bool keeps_topics_spread(const Item& item, size_t to, const Item* swapped) const override {
    return topics_.allows(item, to, swapped);
  }
  [[nodiscard]] double preference(const Item& item, size_t to) const override { return topics_.preference(item, to); }

 protected:
  Placement& placement_;
  const std::vector<bool>& is_pinned_;
  TopicSpread& topics_;
};

class ReplicaSpace final : public PlacementSpace {
 public:
  using PlacementSpace::PlacementSpace;

  static std::vector<Item> items_of(const Placement& placement) {
    std::vector<Item> items;
    for (size_t index = 0; index < placement.topics().size(); ++index)
      for (const Placement::Replica& replica : placement.replicas(index))
        if (placement.is_eligible(replica.broker)) items.push_back(placement.item(index, replica.broker));
    return items;
  }

  [[nodiscard]] bool can_move(const Item& item, size_t to) const override {
    return !is_pinned_[item.partition] && placement_.find_disk(item, to) && !placement_.hosts(item.partition, to) &&
           placement_.rack_conflicts(item, to) <= placement_.rack_conflicts(item, item.broker);
  }
  void move(const Item& item, size_t to) override {
    topics_.record_move(item, to);
    placement_.move_replica(item, to);
  }
  [[nodiscard]] bool are_moves_free() const override { return false; }
};

class LeaderSpace final : public PlacementSpace {
 public:
  using PlacementSpace::PlacementSpace;

  static std::vector<Item> items_of(const Placement& placement) {
    std::vector<Item> items;
    for (size_t index = 0; index < placement.topics().size(); ++index)
      if (const size_t leader = placement.replicas(index).front().broker; placement.is_eligible(leader))
        items.emplace_back(placement.item(index, leader)).weight[by_size] = 0;
    return items;
  }

  [[nodiscard]] bool can_move(const Item& item, size_t to) const override {
    return !is_pinned_[item.partition] && placement_.hosts(item.partition, to);
  }
  void move(const Item& item, size_t to) override {
    topics_.record_move(item, to);
    placement_.move_leader(item.partition, to);
  }
  [[nodiscard]] bool are_moves_free() const override { return true; }
};

class Planner {
 public:
  Planner(const ClusterModel& model, const Goals& goals)
      : model_(model), goals_(goals), placement_(model, goals), is_urgent_(model.partitions.size()) {
    for (const Partition& partition : model.partitions) {
      largest_first_.push_back(largest_first_.size());
      is_pinned_.push_back(!is_movable(partition) || !partition.offline.empty() || goals.pinned.contains(partition.id));
    }
    std::ranges::sort(largest_first_, {},
                      [&](size_t index) { return std::pair(-model.partitions[index].size_bytes, index); });
  }

  Plan plan() && {
    drain_brokers();
    replace_lost_replicas();
    for (size_t broker = 0; broker < model_.brokers.size() && !goals_.only_drains; ++broker)
      for (size_t disk = 0; disk < model_.brokers[broker].disks.size(); ++disk) relieve_disk(broker, disk);
    if (!plan_.undrained && !goals_.only_drains && !goals_.only_urgent) {
      separate_racks();
      const bool are_replicas_even = search<ReplicaSpace>();
      plan_.is_even = search<LeaderSpace>() && are_replicas_even;
    }
    plan_.loads.resize(model_.brokers.size());
    for (const bool is_urgent : {true, false})
      for (size_t index = 0; index < model_.partitions.size(); ++index)
        if (is_urgent_[index] == is_urgent) add_to_plan(index);
    warn_about_racks();
    return std::move(plan_);
  }

 private:
  void drain_brokers() {
    for (const size_t index : largest_first_)
      for (const Placement::Replica& replica : placement_.replicas(index)) {
        if (!contains(goals_.drained_brokers, model_.brokers[replica.broker].id)) continue;
        const Item item = placement_.item(index, replica.broker);
        if (!replace(item) && !plan_.undrained) plan_.undrained = explain_undrained(item);
      }
  }

  // Unlike an undrained broker, a replica that cannot be replaced holds up no other goal.
  void replace_lost_replicas() {
    std::optional<Problem> blocker;
    for (const size_t index : largest_first_)
      for (const int32_t broker : model_.partitions[index].offline) {
        const Item item = placement_.item(index, model_.position_of(broker));
        if (!goals_.lost_replicas.contains({model_.partitions[index].id, broker}) ||
            !placement_.hosts(index, item.broker))
          continue;
        if (!replace(item) && !blocker) blocker = explain_undrained(item);
      }
    if (blocker)
      plan_.warnings.push_back(
          {"a replica is offline, and the plan " + blocker->message,
           "Free space on its disk or replace it, as moldau doctor advises. Or: " + blocker->advice});
  }

  bool replace(const Item& replica) {
    is_urgent_[replica.partition] = true;
    const auto to = placement_.find_broker(replica, INT_MAX);
    if (!to || !is_movable(model_.partitions[replica.partition])) return false;
    placement_.move_replica(replica, *to);
    return true;
  }

  [[nodiscard]] Problem explain_undrained(const Item& item) const {
    const Partition& partition = model_.partitions[item.partition];
    const std::string subject =
        fmt::format("cannot move {} off broker {}: ", partition.id.name(), model_.brokers[item.broker].id);
    if (partition.leader < 0)
      return {subject + "it has no leader to replicate from",
              "Start one of its brokers, or delete the topic if they are permanently lost"};
    if (partition.is_reassigning())
      return {subject + "it is being reassigned", "Wait for that to complete: moldau cluster reassign --list"};
    if (std::ranges::all_of(placement_.eligible_brokers(),
                            [&](size_t broker) { return placement_.hosts(item.partition, broker); }))
      return {subject + fmt::format("too few brokers are eligible for its {}",
                                    pluralize(partition.replicas.size(), "replica")),
              "Start or uncordon another broker, or lower the replication factor"};
    return {
        subject + fmt::format("its {} would fill every eligible disk beyond {}%",
                              format_size(static_cast<uint64_t>(partition.size_bytes)), goals_.target_disk_percent()),
        "Add a broker or a disk, shorten the retention, or use moldau cluster balance --drain with a higher "
        "--max-disk-percent"};
  }

  void relieve_disk(size_t broker, size_t disk_index) {
    const int32_t id = model_.brokers[broker].id;
    const Disk& disk = model_.brokers[broker].disks[disk_index];
    if (disk.headroom_bytes(goals_.max_disk_percent) >= 0 || contains(goals_.drained_brokers, id) ||
        goals_.relieved_disks.contains({id, disk.path}))
      return;
    std::vector<Item> items;
    int64_t freed_bytes = 0;
    for (const size_t index : largest_first_) {
      const Partition& partition = model_.partitions[index];
      const ReplicaLog* log = partition.find_log(id);
      if (log == nullptr || log->disk != disk_index) continue;
      if (partition.is_leaving(*log) || !placement_.hosts(index, broker))  // the latter is being replaced
        freed_bytes += log->size_bytes;
      else if (log->size_bytes > 0 && is_movable(partition))
        items.push_back(placement_.item(index, broker));
    }
    const int64_t excess_bytes = -disk.headroom_bytes(goals_.target_disk_percent());
    while (freed_bytes < excess_bytes && !items.empty()) {
      // The smallest replica that frees enough, or else the largest.
      auto next = std::ranges::partition_point(
          items, [&](const Item& item) { return item.weight[by_size] >= excess_bytes - freed_bytes; });
      if (next != items.begin()) --next;
      if (move_off_disk(*next)) freed_bytes += model_.partitions[next->partition].find_log(id)->size_bytes;
      items.erase(next);
    }
    if (freed_bytes > 0) plan_.relieved_disks.emplace(id, disk.path);
    if (freed_bytes + disk.headroom_bytes(goals_.max_disk_percent) < 0)
      plan_.warnings.push_back(
          {fmt::format("{} on broker {} is more than {}% full, and not enough replicas can move off it", disk.path, id,
                       goals_.max_disk_percent),
           "Add a broker or a disk, or shorten the retention"});
  }

  // Prefers another disk of the same broker, which leaves the assignment unchanged.
  bool move_off_disk(const Item& item) {
    const auto to = placement_.find_disk(item, item.broker)
                        ? item.broker
                        : placement_.find_broker(item, placement_.rack_conflicts(item, item.broker));
    if (!to) return false;
    placement_.move_replica(item, *to);
    is_urgent_[item.partition] = is_pinned_[item.partition] = true;
    return true;
  }

  void separate_racks() {
    // While broker.rack is being rolled out, the first broker with a rack would otherwise attract every partition.
    if (!std::ranges::all_of(placement_.eligible_brokers(),
                             [&](size_t broker) { return model_.brokers[broker].rack.has_value(); }))
      return;
    for (const size_t index : largest_first_)
      for (size_t position = placement_.replicas(index).size(); position-- > 0;) {  // followers first
        const Item item = placement_.item(index, placement_.replicas(index)[position].broker);
        const int conflicts = placement_.rack_conflicts(item, item.broker);
        if (conflicts == 0 || is_pinned_[index]) continue;
        if (const auto to = placement_.find_broker(item, conflicts - 1)) placement_.move_replica(item, *to);
      }
  }

  // Spreads each topic, and then evens out the totals. Returns whether every broker ends within the tolerance.
  template <class Space>
  bool search() {
    const auto search_in = [&](Placement& placement) {
      std::vector<Item> items = Space::items_of(placement);
      TopicSpread topics(placement.topics(), placement.eligible_brokers(), items, goals_.tolerance.percent);
      Space space(placement, is_pinned_, topics);
      SearchResult result;
      // Evening out can make way for spreading. It never undoes that, so this ends.
      for (bool is_first = true; topics.spread(space, items) || is_first; is_first = false) {
        const SearchResult round = even_out(space, items, placement.eligible_brokers(), goals_.tolerance);
        result = {.is_even = round.is_even, .gain = result.gain + round.gain};
        items = Space::items_of(placement);
      }
      return result;
    };
    if (goals_.tolerance.min_gain > 0) {
      std::vector<Item> items = Space::items_of(placement_);
      TopicSpread topics(placement_.topics(), placement_.eligible_brokers(), items, drift_tolerance.percent);
      Space space(placement_, is_pinned_, topics);
      if (!topics.spread(space, items))
        if (Placement trial = placement_; search_in(trial).gain < goals_.tolerance.min_gain) return false;
    }
    return search_in(placement_).is_even;
  }

  void add_to_plan(size_t index) {
    const Partition& partition = model_.partitions[index];
    Move move{.partition = partition.id, .from = partition.replicas, .is_urgent = is_urgent_[index]};
    for (const Placement::Replica& replica : placement_.replicas(index)) {
      const Broker& broker = model_.brokers[replica.broker];
      plan_.loads[replica.broker].add(partition, move.to.empty());
      move.to.push_back(broker.id);
      if (!replica.new_disk) continue;
      move.directories.push_back({broker.id, broker.disks[*replica.new_disk].path});
      move.bytes += partition.size_bytes;
    }
    const int32_t leader = move.to.front();
    const bool changes_leader =
        leader != move.from.front() || (leader != partition.leader && contains(partition.isr, leader));
    if (is_movable(partition) && (move.copies_data() || changes_leader)) plan_.moves.push_back(std::move(move));
  }

  void warn_about_racks() {
    const auto count_racks = [&](const BrokerIds& brokers) {
      std::set<std::string_view> racks;
      for (const int32_t broker : brokers)
        if (const auto& rack = model_.find(broker)->rack) racks.insert(*rack);
      return racks.size();
    };
    const auto count = std::ranges::count_if(
        plan_.moves, [&](const Move& move) { return count_racks(move.to) < count_racks(move.from); });
    if (count > 0)
      plan_.warnings.push_back(
          {fmt::format("{} will span fewer racks", pluralize(static_cast<size_t>(count), "partition")),
           "Set broker.rack on every broker, and keep a broker with free space in each rack"});
  }

  const ClusterModel& model_;
  const Goals& goals_;
  Placement placement_;
  std::vector<size_t> largest_first_;  // all partitions
  std::vector<bool> is_pinned_;        // by partition
  std::vector<bool> is_urgent_;
  Plan plan_;
};

}  // namespace

int64_t Plan::bytes() const {
  int64_t total = 0;
  for (const Move& move : moves) total += move.bytes;
  return total;
}

Plan plan_balance(const ClusterModel& model, const Goals& goals) { return Planner(model, goals).plan(); }

bool is_moving_urgently(const ClusterModel& model, const Goals& goals, const Partition& partition) {
  return std::ranges::any_of(partition.removing, [&](int32_t id) { return goals.must_replace(partition.id, id); }) ||
         std::ranges::any_of(partition.logs, [&](const ReplicaLog& log) {
           return partition.is_leaving(log) &&
                  model.find(log.broker)->disks[log.disk].headroom_bytes(goals.max_disk_percent) < 0;
         });
}

std::optional<Problem> find_health_problem(const ClusterModel& model, const Goals& goals) {
  for (const Broker& broker : model.brokers)
    if (broker.state == Broker::State::unresponsive)
      return Problem{fmt::format("broker {} is not responding", broker.id),
                     "Check that it is running, and that its advertised listener is reachable"};
  for (const Partition& partition : model.partitions)
    for (const int32_t id : partition.replicas) {
      if (contains(goals.drained_brokers, id) || contains(partition.adding, id)) continue;
      const Broker& broker = *model.find(id);
      if (broker.state == Broker::State::down)
        return Problem{fmt::format("broker {} is down", id),
                       fmt::format("Start it. If it is running, its /health shows why it is fenced. If it is "
                                   "permanently lost: moldau cluster drain {}",
                                   id)};
      if (contains(partition.removing, id)) continue;  // its move may have just completed
      const ReplicaLog* log = partition.find_log(id);
      const bool is_disk_full = log != nullptr && broker.disks[log->disk].headroom_bytes(goals.max_disk_percent) < 0;
      const bool can_catch_up = partition.leader >= 0 && !is_disk_full && !contains(partition.offline, id);
      if (!contains(partition.isr, id) && can_catch_up)
        return Problem{fmt::format("the replica of {} on broker {} is out of sync", partition.id.name(), id),
                       "Wait until it has caught up; if it does not, run moldau doctor"};
    }
  return std::nullopt;
}

}  // namespace moldau::balancer
