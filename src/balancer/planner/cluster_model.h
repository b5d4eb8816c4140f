// ClusterModel: where a cluster's replicas are, and what they weigh. Plain data, and the only input to the planner.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace moldau::balancer {

using BrokerIds = std::vector<int32_t>;

[[nodiscard]] inline bool contains(const BrokerIds& ids, int32_t id) { return std::ranges::find(ids, id) != ids.end(); }
[[nodiscard]] BrokerIds without(BrokerIds ids, const BrokerIds& excluded);

// An online log directory.
struct Disk {
  std::string path;
  int64_t total_bytes = -1;  // -1 if unknown, which imposes no limit
  int64_t free_bytes = -1;
  bool is_cordoned = false;  // KIP-1066

  // The bytes that can be added until the disk is `percent` full; negative if it is fuller than that.
  [[nodiscard]] int64_t headroom_bytes(int32_t percent) const;
};

struct Broker {
  enum class State : uint8_t {
    running,
    unresponsive,  // unfenced, but its log directories could not be described
    down,          // fenced or unregistered
  };

  int32_t id = -1;
  std::optional<std::string> rack;
  State state = State::running;
  std::vector<Disk> disks;                // empty unless running
  std::vector<std::string> failed_disks;  // the paths of its offline log directories
  std::vector<std::string> hung_disks;    // those of them that return when their disk responds
  std::vector<std::string> disks_with_losses;

  [[nodiscard]] bool accepts_replicas() const { return !std::ranges::all_of(disks, &Disk::is_cordoned); }
};

struct PartitionId {
  std::string topic;
  int32_t index = 0;

  [[nodiscard]] std::string name() const { return topic + "-" + std::to_string(index); }
  friend auto operator<=>(const PartitionId&, const PartitionId&) = default;
};

struct ReplicaLog {
  int32_t broker = -1;
  size_t disk = 0;  // an index into Broker::disks
  int64_t size_bytes = 0;
  bool is_future = false;  // the destination of a move between log directories (KIP-113)
};

struct Partition {
  PartitionId id;
  BrokerIds replicas;  // the preferred leader first; includes `adding` and `removing`
  BrokerIds isr;
  BrokerIds adding;
  BrokerIds removing;
  BrokerIds
      offline;  // running brokers whose replica is out of service: its disk is full or has failed, or it is corrupt
  int32_t leader = -1;
  int64_t size_bytes = 0;        // of the largest replica
  int64_t bytes_per_second = 0;  // produce traffic
  std::vector<ReplicaLog> logs;  // on running brokers

  [[nodiscard]] bool is_reassigning() const { return !adding.empty() || !removing.empty(); }
  // Whether a replica is moving to another broker or log directory.
  [[nodiscard]] bool is_moving() const { return is_reassigning() || std::ranges::any_of(logs, &ReplicaLog::is_future); }
  // Whether it has a move that can complete. New replicas fetch from the leader.
  [[nodiscard]] bool is_copying() const { return leader >= 0 && is_moving(); }
  [[nodiscard]] const ReplicaLog* find_log(int32_t broker, bool is_future = false) const;
  // Whether the move in progress will delete this log.
  [[nodiscard]] bool is_leaving(const ReplicaLog& log) const;
  // The bytes that a replica on `broker` has yet to fetch.
  [[nodiscard]] int64_t missing_bytes(int32_t broker, bool is_future = false) const;
  // How far the move in progress is, from 0 to 100.
  [[nodiscard]] int64_t copied_percent() const;
};

struct ClusterModel {
  std::vector<Broker> brokers;        // sorted by id; includes every broker that a partition names
  std::vector<Partition> partitions;  // sorted by id

  // These return null if there is no such broker or partition.
  [[nodiscard]] const Broker* find(int32_t broker) const;
  [[nodiscard]] const Partition* find(const PartitionId& partition) const;
  // The position in `brokers` of a broker that must exist.
  [[nodiscard]] size_t position_of(int32_t broker) const;
  [[nodiscard]] std::vector<std::string> topic_names() const;
};

struct BrokerLoad {
  int64_t replicas = 0;
  int64_t leaders = 0;
  int64_t size_bytes = 0;
  int64_t bytes_per_second = 0;  // written to its replicas

  void add(const Partition& partition, bool is_leader);
};

// The load of each broker, in the order of ClusterModel::brokers. Replicas that are still being added do not count.
[[nodiscard]] std::vector<BrokerLoad> broker_loads(const ClusterModel& model);

}  // namespace moldau::balancer
