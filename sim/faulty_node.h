// FaultyNode: repeatedly corrupts the files of one broker in a cluster. If that broker cannot rejoin, FaultyNode
// replaces its disk, as an operator would.
//
// The same broker is targeted throughout a simulation run. Corruption in old segments can go unnoticed while the broker
// is in every ISR, so corrupting a second broker could destroy the last intact copy of a record. Owned by Faults.
#pragma once

#include <optional>

#include "corruption/corruption.h"
#include "crash_policy.h"
#include "runtime/simulated/world.h"
#include "server.h"

namespace moldau::sim {

class FaultyNode {
 public:
  FaultyNode(runtime::simulated::World& world, Server& broker, CrashPolicy& crash_policy);

  Server& broker;

  // Corrupts a file, either while the broker is running or after stopping or killing the broker.
  void inject_fault();

 private:
  void corrupt();
  [[nodiscard]] std::optional<Corruption> pick_corruption(const Files& files);
  void monitor_health(int failed_checks);

  runtime::simulated::World& world_;
  CrashPolicy& crash_policy_;
  Files previous_files_;  // the files as they were before the last corruption
};

}  // namespace moldau::sim
