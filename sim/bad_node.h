// BadNode: damages the files of one broker of a cluster again and again, and does what an operator would if that broker
// stays out: replaces its disk.
//
// It is the same broker throughout a world. Damage in old segments can stay unnoticed while a broker is in every ISR,
// so there is no telling when another one could take its turn. Owned by Faults.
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

  // While the broker runs, or after it was stopped or killed.
  void strike();

 private:
  void damage();
  [[nodiscard]] std::optional<Damage> draw_damage(const Files& files);
  void look_after(int complaints);

  runtime::simulated::World& world_;
  UncleanEnds& unclean_ends_;
  Files older_;  // the volume before the last damage
};

}  // namespace moldau::sim
