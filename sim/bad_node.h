// BadNode: repeatedly corrupts the files of one broker in a cluster. If that broker cannot rejoin, it replaces the
// disk, as an operator would.
//
// The same broker is used throughout a world. Corruption in old segments can go unnoticed while a broker is in every
// ISR, so there is no way to tell when it would be safe to corrupt another one. Owned by Faults.
#pragma once

#include <optional>

#include "damage/damage.h"
#include "runtime/simulated/world.h"
#include "server.h"
#include "unclean_ends.h"

namespace moldau::sim {

class BadNode {
 public:
  BadNode(runtime::simulated::World& world, Server& broker, UncleanEnds& unclean_ends);

  Server& broker;

  // Corrupts a file while the broker is running, or after stopping or killing it.
  void strike();

 private:
  void damage();
  [[nodiscard]] std::optional<Damage> draw_damage(const Files& files);
  void look_after(int complaints);

  runtime::simulated::World& world_;
  UncleanEnds& unclean_ends_;
  Files older_;  // the volume before the last corruption
};

}  // namespace moldau::sim
