// Builds cluster models for tests and benchmarks, and evaluates plans independently of the planner.
#pragma once

#include <fmt/format.h>

#include <cmath>
#include <random>

#include "balancer/planner/plan.h"

namespace moldau::balancer {

inline constexpr int64_t gigabyte = 1'000'000'000;

struct ModelForTest : ClusterModel {
  // Brokers are numbered from 1, and assigned to the racks in turn. Each has one disk of unknown size.
  explicit ModelForTest(int broker_count, int racks = 0) {
    for (int id = 1; id <= broker_count; ++id) {
      brokers.push_back({.id = id, .disks = {{.path = "/data"}}});
      if (racks > 0) brokers.back().rack = std::to_string(id % racks);
    }
  }

  Broker& broker(int id) { return brokers[position_of(id)]; }

  // Adds `count` healthy partitions. Every 50 partitions form a topic.
  void add(int count, const BrokerIds& replicas, int64_t size_bytes = gigabyte, int64_t bytes_per_second = 0) {
    for (int i = 0; i < count; ++i) {
      const auto number = static_cast<int32_t>(partitions.size());
      partitions.push_back({.id = {fmt::format("t{:04}", number / 50), number % 50},
                            .size_bytes = size_bytes,
                            .bytes_per_second = bytes_per_second});
      assign(partitions.back(), replicas);
    }
  }

  // Takes a follower out of service, as a failed disk does.
  void take_offline(size_t index, int32_t id) {
    Partition& partition = partitions[index];
    partition.offline.push_back(id);
    std::erase(partition.isr, id);
    std::erase_if(partition.logs, [id](const ReplicaLog& log) { return log.broker == id; });
  }

  void apply(const Plan& plan) {
    for (const Move& move : plan.moves)
      assign(partitions[static_cast<size_t>(find(move.partition) - partitions.data())], move.to);
  }

  [[nodiscard]] std::vector<int64_t> loads(int64_t BrokerLoad::* field) const {
    std::vector<int64_t> values;
    for (const BrokerLoad& load : broker_loads(*this)) values.push_back(load.*field);
    return values;
  }
  [[nodiscard]] double mean(int64_t BrokerLoad::* field) const {
    double total = 0;
    for (const int64_t value : loads(field)) total += static_cast<double>(value);
    return total / static_cast<double>(brokers.size());
  }
  // The largest relative deviation of any broker from the mean, in any dimension.
  [[nodiscard]] double max_deviation() const {
    double worst = 0;
    for (const auto field :
         {&BrokerLoad::replicas, &BrokerLoad::leaders, &BrokerLoad::size_bytes, &BrokerLoad::bytes_per_second})
      if (const double average = mean(field); average > 0)
        for (const int64_t value : loads(field))
          worst = std::max(worst, std::abs(static_cast<double>(value) - average) / average);
    return worst;
  }
  // No plan that brings every broker within 10% of the mean size can move fewer bytes.
  [[nodiscard]] double lower_bound_bytes() const {
    const double average = mean(&BrokerLoad::size_bytes);
    double surplus = 0;
    double deficit = 0;
    for (const int64_t value : loads(&BrokerLoad::size_bytes)) {
      surplus += std::max(0.0, static_cast<double>(value) - 1.1 * average);
      deficit += std::max(0.0, 0.9 * average - static_cast<double>(value));
    }
    return std::max(surplus, deficit);
  }

 private:
  static void assign(Partition& partition, const BrokerIds& replicas) {
    partition.replicas = partition.isr = replicas;
    partition.leader = replicas.front();
    partition.logs.clear();
    partition.offline.clear();
    for (const int32_t id : replicas) partition.logs.push_back({.broker = id, .size_bytes = partition.size_bytes});
  }
};

struct Shape {
  const char* name = "";
  int empty_percent = 0;  // of the brokers
  int racks = 0;
  double size_sigma = 1;  // of the log-normal distribution of partition sizes
  double count_skew = 1;  // above 1, brokers with lower ids have more replicas
  double size_skew = 0;   // above 0, they have larger partitions
};

inline constexpr Shape shapes[] = {
    {.name = "one_new_broker", .empty_percent = 1},
    {.name = "tenth_new_in_racks", .empty_percent = 10, .racks = 5},
    {.name = "half_new", .empty_percent = 50},
    {.name = "equal_sizes", .empty_percent = 20, .size_sigma = 0},
    {.name = "heavy_tail", .empty_percent = 10, .racks = 3, .size_sigma = 2},
    {.name = "skewed_counts", .count_skew = 1.5},
    {.name = "skewed_sizes", .size_skew = 4},
};

// A cluster with replication factor 3. A partition's traffic depends on its size and on a random retention.
inline ModelForTest random_model(const Shape& shape, int brokers, int partitions, uint64_t seed = 1) {
  ModelForTest model(brokers, shape.racks);
  std::mt19937_64 random(seed);
  std::uniform_real_distribution<double> uniform;
  std::normal_distribution<double> normal;
  const int occupied = brokers * (100 - shape.empty_percent) / 100;
  for (int i = 0; i < partitions; ++i) {
    BrokerIds replicas;
    while (replicas.size() < 3) {
      const int id = 1 + static_cast<int>(std::pow(uniform(random), shape.count_skew) * occupied);
      const auto conflicts = [&](int other) { return shape.racks > 0 ? (other - id) % shape.racks == 0 : other == id; };
      if (std::ranges::none_of(replicas, conflicts)) replicas.push_back(id);
    }
    const double size =
        gigabyte * std::exp(shape.size_sigma * normal(random) - shape.size_skew * replicas.front() / brokers);
    model.add(1, replicas, static_cast<int64_t>(size),
              static_cast<int64_t>(size / 10'000 * std::exp(normal(random) / 2)));
  }
  return model;
}

}  // namespace moldau::balancer
