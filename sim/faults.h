// Faults: injects the faults specified by a simulation run's Plan, and heals them afterward.
//
// Owned by the scenario; must stay alive for the whole run.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "crash_policy.h"
#include "faulty_node.h"
#include "plan.h"
#include "runtime/simulated/world.h"
#include "server.h"

namespace moldau::sim {

// The targets of fault injection.
struct FaultTargets {
  std::vector<Server*> brokers;      // one element in a single-node run
  std::vector<Server*> controllers;  // empty for a single node; same as `brokers` in combined mode
  std::vector<std::string> clients;  // client hosts
  std::function<void(const std::string& host)> kill_client;
  objects::SimulatedBucket* bucket = nullptr;
};

class Faults {
 public:
  Faults(const Plan& plan, runtime::simulated::World& world, FaultTargets targets);

  // Schedules the plan's faults until `end_us`.
  void schedule(int64_t end_us);
  // Ends all faults.
  void heal();
  // The broker whose files are being corrupted; null if there is none.
  [[nodiscard]] const Server* faulty_node() const { return faulty_node_ ? &faulty_node_->broker : nullptr; }

 private:
  void schedule_in_cluster();
  void schedule_with_tiering();
  void repeat(int64_t interval_us, std::function<void()> fault);
  [[nodiscard]] std::vector<Server*> servers() const;
  [[nodiscard]] Server& pick_broker();
  [[nodiscard]] const std::string& pick_client();
  [[nodiscard]] std::pair<std::string, std::string> pick_link();

  void crash_broker();
  void restart_controller();
  void start_long_outage();
  void stop_all();
  void isolate_client();
  void block_link();
  void slow_link();
  void swap_addresses();
  void slow_disk();
  void fill_disk();
  void fail_sync();
  void replace_disk();
  void cluster_power_loss();
  void lose_sector(const Server& broker);
  void disturb_store();
  void heal_store();
  void force_unclean_election();

  const Plan& plan_;
  runtime::simulated::World& world_;
  FaultTargets targets_;
  CrashPolicy crash_policy_;
  std::optional<FaultyNode> faulty_node_;
  int64_t begin_us_ = 0;
  int64_t end_us_ = 0;
  int64_t unclean_election_end_us_ = 0;
  int store_fault_count_ = 0;
};

}  // namespace moldau::sim
