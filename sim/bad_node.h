// BadNode: repeatedly corrupts the files of one broker in a cluster. If that broker cannot rejoin, it replaces the
// disk, as an operator would.
//
// The same broker is used throughout a world. Corruption in old segments can go unnoticed while a broker is in every
// ISR, so there is no way to tell when it would be safe to corrupt another one. Owned by Faults.
#pragma once

#include <optional>

#include "corruption/corruption.h"
#include "crash_policy.h"
#include "runtime/simulated/world.h"
#include "server.h"

namespace moldau::sim {

class BadNode {
 public:
  BadNode(runtime::simulated::World& world, Server& broker, CrashPolicy& crash_policy);

  Server& broker;

  // Corrupts a file while the broker is running, or after stopping or killing it.
  void inject_fault();

 private:
  void corrupt();
  [[nodiscard]] std::optional<Corruption> draw_corruption(const Files& files);
  void monitor_health(int failed_checks);

  runtime::simulated::World& world_;
  CrashPolicy& crash_policy_;
  Files older_;  // the volume before the last corruption
};

}  // namespace moldau::sim
