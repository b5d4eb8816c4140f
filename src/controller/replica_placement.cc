#include "controller/replica_placement.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

namespace moldau::controller {

namespace {

using Random = std::function<uint64_t()>;

void shuffle(auto& values, const Random& random) {
  for (size_t i = values.size(); i > 1; --i) std::swap(values[i - 1], values[random() % i]);
}

// Returns brokers round-robin, each at most once per round. Each round starts one broker later.
class BrokerRing {
 public:
  void add(int32_t broker) { brokers_.push_back(broker); }
  void randomize_start(const Random& random) {
    std::ranges::sort(brokers_);
    if (!brokers_.empty()) offset_ = random() % brokers_.size();
  }
  void shuffle_with(const Random& random) { shuffle(brokers_, random); }
  std::optional<int32_t> next(size_t round) {
    if (brokers_.empty()) return std::nullopt;
    if (round_ != round) {
      round_ = round;
      index_ = 0;
      offset_ = (offset_ + 1) % brokers_.size();
    }
    if (index_ >= brokers_.size()) return std::nullopt;
    return brokers_[(index_++ + offset_) % brokers_.size()];
  }

 private:
  std::vector<int32_t> brokers_;
  size_t index_ = 0;
  size_t offset_ = 0;
  size_t round_ = 0;
};

struct Rack {
  BrokerRing unfenced;
  BrokerRing fenced;
  std::optional<int32_t> next(size_t round) {
    if (const auto broker = unfenced.next(round)) return broker;
    return fenced.next(round);
  }
};

class Racks {
 public:
  Racks(const std::vector<UsableBroker>& brokers, const Random& random) : random_(random) {
    std::map<std::optional<std::string>, Rack> by_name;
    for (const UsableBroker& broker : brokers) {
      Rack& rack = by_name[broker.rack];
      (broker.fenced ? rack.fenced : rack.unfenced).add(broker.id);
      if (!broker.fenced) ++unfenced_;
    }
    for (auto& [name, rack] : by_name) {
      rack.fenced.randomize_start(random_);
      rack.unfenced.randomize_start(random_);
      racks_.push_back(std::move(rack));
    }
    if (!racks_.empty()) offset_ = random_() % racks_.size();
  }

  std::vector<int32_t> place(size_t replication_factor) {
    if (round_ == unfenced_ && unfenced_ > 1) {
      shuffle(racks_, random_);
      for (Rack& rack : racks_) {
        rack.fenced.shuffle_with(random_);
        rack.unfenced.shuffle_with(random_);
      }
      round_ = 0;
    }
    if (offset_ == racks_.size()) offset_ = 0;
    std::vector<int32_t> replicas;
    size_t leader_rack = offset_;
    std::optional<int32_t> leader;
    while (!(leader = racks_[leader_rack].unfenced.next(round_))) leader_rack = (leader_rack + 1) % racks_.size();
    replicas.push_back(*leader);

    // Take the other replicas rack by rack, skipping the leader's rack on the first pass.
    size_t rack = offset_;
    bool skipped_leader_rack = false;
    while (replicas.size() < replication_factor) {
      if (rack == leader_rack && !skipped_leader_rack) {
        skipped_leader_rack = true;
      } else if (const auto broker = racks_[rack].next(round_)) {
        replicas.push_back(*broker);
      }
      rack = (rack + 1) % racks_.size();
    }
    ++round_;
    ++offset_;
    return replicas;
  }

 private:
  const Random& random_;
  std::vector<Rack> racks_;
  size_t unfenced_ = 0;
  size_t round_ = 0;
  size_t offset_ = 0;
};

}  // namespace

result<std::vector<std::vector<int32_t>>, std::string> place_replicas(const std::vector<UsableBroker>& brokers,
                                                                      int32_t partitions, int16_t replication_factor,
                                                                      const Random& random) {
  if (replication_factor <= 0)
    return fail(
        fmt::format("Invalid replication factor {}: the replication factor must be positive.", replication_factor));
  if (std::ranges::all_of(brokers, &UsableBroker::fenced))
    return fail(std::string("All brokers are currently fenced, or have all their log directories cordoned."));
  if (static_cast<size_t>(replication_factor) > brokers.size())
    return fail(
        fmt::format("The target replication factor of {} cannot be reached because only {} broker(s) are "
                    "registered or some brokers have all their log directories cordoned.",
                    replication_factor, brokers.size()));
  Racks racks(brokers, random);
  std::vector<std::vector<int32_t>> placed;
  for (int32_t i = 0; i < partitions; ++i) placed.push_back(racks.place(static_cast<size_t>(replication_factor)));
  return placed;
}

}  // namespace moldau::controller
